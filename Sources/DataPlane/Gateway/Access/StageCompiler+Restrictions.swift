// Compiles a stage's resource policy and its other restrictions.
import APIModel
import Auth
import Runtime

extension StageCompiler {
  /// Call it before the operations are compiled. After an error no route is served.
  mutating func compileRestrictions() {
    let pointer: DocumentPointer = DocumentPointer(["x-amazon-apigateway-policy"])
    let document: JSONValue? = api.access.policy == nil ? definition.policy : .none
    let missing: [String] = MissingValue.names(inAny: [document?.text() ?? ""])
    report(missing: missing, in: "the resource policy", at: pointer)
    do {
      restrictions = try StageRestrictions(api.access, document: missing.isEmpty ? document : .none, identity: identity)
    } catch {
      fail(DocumentPointer(pointer.tokens + error.path), "in the resource policy, \(error.message)")
    }
    restrictions.security = api.access.security.filled(with: definition.endpoint.security)
    restrictions.webACL = stage.webACL ?? api.access.webACL
    if definition.isPrivate, restrictions.exposure == .everywhere {
      restrictions.exposure = definition.policy == nil && api.access.policy == nil ? .privateListenersIfAny : .privateListeners
    }
  }
}

extension APIDefinition {
  /// Why the resource policy cannot be enforced. Nil if it can, if there is none, or if it still lacks values.
  public var policyError: PolicyError? {
    guard let policy, !MissingValue.occurs(in: policy.text()) else { return nil }
    do { _ = try PolicyDocument(json: policy, kind: .resource, name: "") } catch { return error }
    return nil
  }

  fileprivate var isPrivate: Bool {
    kind == .rest && (endpoint.scopes.contains(.private) || (endpoint.scopes.isEmpty && !endpoint.vpcEndpointIDs.isEmpty))
  }
}
