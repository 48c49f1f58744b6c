// The requests that change API keys through the admin API, and their results.
import APIModel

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

/// The result of a change.
public enum KeyOutcome: Sendable, Equatable {
  /// Only a change that creates or rotates the key has its `value`, because the node stores just a digest.
  case done(APIKey, value: String?, ChangeReceipt)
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
