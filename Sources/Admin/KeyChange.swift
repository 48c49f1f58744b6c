// The requests that change API keys through the admin API, and their results.

/// A change to an API key that an operator requests.
public enum KeyChange: Sendable, Equatable {
  /// As many plans as fit into an entry of the cluster's register, whatever their names.
  public static let plansMax: Int = 5

  case create(name: String, plans: [String])
  /// Gives the key a new value and keeps its usage.
  case rotate(name: String)
  case change(name: String, isEnabled: Bool?, plans: [String]?)
  case delete(name: String)

  public var name: String {
    switch self {
    case .create(let name, _), .rotate(let name), .change(let name, _, _), .delete(let name): name
    }
  }
}

/// An API key as operators see it.
public struct ShownKey: Sendable, Equatable {
  public var name: String
  public var isEnabled: Bool
  public var plans: [String]
  /// Whether another origin than the admin API has it.
  public var isInFile: Bool
  /// Set only in the response that creates or rotates the key, because the node stores just a digest.
  public var value: String?
  /// Where it is defined, as `ResourceOrigin.label` has it.
  public var origin: String = "admin_api"
  /// What the AWS API calls it, if that is not `name`.
  public var displayName: String?
  /// The name of the key that has precedence for the same value.
  public var servedAs: String?

  public init(
    name: String, isEnabled: Bool, plans: [String], isInFile: Bool, value: String? = nil, origin: String = "admin_api",
    displayName: String? = nil, servedAs: String? = nil
  ) {
    (self.name, self.isEnabled, self.plans, self.isInFile) = (name, isEnabled, plans, isInFile)
    (self.value, self.origin, self.displayName, self.servedAs) = (value, origin, displayName, servedAs)
  }
}

/// A usage plan as operators see it.
public struct ShownPlan: Sendable, Equatable {
  public var name: String
  public var displayName: String
  public var origin: String
  public var apis: [String]

  public init(name: String, displayName: String, origin: String, apis: [String]) {
    (self.name, self.displayName, self.origin, self.apis) = (name, displayName, origin, apis)
  }
}

/// The result of a change.
public enum KeyOutcome: Sendable, Equatable {
  case done(ShownKey, ChangeReceipt)
  case imported(KeyImportSummary, ChangeReceipt)
  case refused(KeyRefusal)
}

/// Why a change to the keys was not made.
public struct KeyRefusal: Error, Sendable, Equatable {
  /// Of the HTTP response.
  public let status: Int
  public let message: String

  public init(_ status: Int, _ message: String) { (self.status, self.message) = (status, message) }

  /// The same refusal for a row of an imported file.
  public func at(line: Int) -> KeyRefusal { KeyRefusal(status, "Line \(line): \(message) No key was imported.") }
}

public struct KeyImportSummary: Sendable, Equatable {
  public var created: Int = 0
  public var updated: Int = 0
  public var unchanged: Int = 0
  public var warnings: [String] = []

  public init(created: Int = 0, updated: Int = 0, unchanged: Int = 0, warnings: [String] = []) {
    (self.created, self.updated, self.unchanged, self.warnings) = (created, updated, unchanged, warnings)
  }
}
