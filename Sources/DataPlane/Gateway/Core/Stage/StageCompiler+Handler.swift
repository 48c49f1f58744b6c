// Chooses the operations that a handler serves instead of a mapped integration.
import APIModel
import Runtime

extension StageCompiler {
  /// - Returns: nil if the operation's requests are read, mapped and sent to its integration.
  mutating func handler(
    of operation: APIDefinition.Operation, _ integration: IntegrationPlan, name: String, at pointer: DocumentPointer
  ) -> (any RouteHandlerPlan)? {
    nil
  }
}
