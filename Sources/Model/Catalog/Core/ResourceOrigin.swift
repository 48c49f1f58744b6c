// Where a served resource is defined, and therefore where it can be changed.

/// The cases are in the order of their precedence: of two claims to one id, the lesser origin wins.
public enum ResourceOrigin: Hashable, Comparable, Sendable {
  /// `tidegate.yaml`, or a document that it names, on any node of the cluster.
  case file
  /// A template under `stacks`, by the stack's name.
  case stack(String)
  /// AWS's management APIs, CloudFormation included.
  case awsAPI
  case kubernetes
  case adminAPI

  /// The value of `origin` in listings.
  public var label: String {
    switch self {
    case .file: "file"
    case .stack(let name): "stack:\(name)"
    case .awsAPI: "aws_api"
    case .kubernetes: "kubernetes"
    case .adminAPI: "admin_api"
    }
  }

  /// Whether the resource comes from the operator's configuration files.
  public var isConfigured: Bool {
    switch self {
    case .file, .stack: true
    case .awsAPI, .kubernetes, .adminAPI: false
    }
  }

  /// Whether the operator defines the resource, and not a deployer or a user of Kubernetes.
  public var isOperator: Bool { isConfigured || self == .adminAPI }

  /// For messages, after "is defined by".
  public var source: String {
    switch self {
    case .file: "a configuration file"
    case .stack(let name): "the stack \(name) of a configuration file"
    case .awsAPI: "a deployer through the AWS API"
    case .kubernetes: "an object in Kubernetes"
    case .adminAPI: "an operator through the admin API"
    }
  }

  /// Why a resource of this origin cannot be changed through another interface.
  /// - Parameter subject: such as `The API key acme`.
  public func readOnlyMessage(_ subject: String) -> String {
    let remedy: String = isConfigured ? "Edit the \(self == .file ? "file" : "template") and reload." : "Change it there."
    return "\(subject) is defined by \(source) and is read-only here. \(remedy)"
  }
}
