// Compiles who may call the operations of a stage.
import APIModel
import Runtime

extension StageCompiler {
  /// - Parameters:
  ///   - operation: nil for requests that match no operation.
  ///   - name: `GET /pets/{id}`; empty without an operation.
  mutating func access(of operation: APIDefinition.Operation?, name: String, at pointer: DocumentPointer) -> AccessRules {
    let callers: CallerChecks = operation.map { callerChecks(of: $0, name: name, at: pointer) } ?? CallerChecks(authentication: .unmatched)
    var rules: AccessRules = AccessRules(authorizers: callers.plans, takesKeyFromAuthorizer: definition.apiKeySource == .authorizer)
    restrictions.apply(to: &rules, callers.authentication)
    return rules
  }
}
