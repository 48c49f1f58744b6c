// The IAM role whose credentials a local function gets.

public struct ExecutionRole: Hashable, Sendable {
  public var name: String
  /// Policies as JSON text. A role of the same name on the node adds its own.
  public var documents: [String] = []
  /// The names of managed policies. Those that the node does not know grant nothing.
  public var managedPolicies: [String] = []
  /// The role's ARN at AWS, if it is known. The operator decides whether the node assumes it.
  public var arn: String?
  /// The entry of `stacks` that declares the function. Set only together with `arn`.
  public var stack: String?

  public init(name: String) { self.name = name }
}
