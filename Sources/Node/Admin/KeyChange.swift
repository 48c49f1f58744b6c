// The requests that change API keys through the admin API, and their results.

/// A change to an API key that an operator requests.
enum KeyChange: Sendable, Equatable {
  /// As many plans as fit into an entry of the cluster's register, whatever their names.
  static let plansMax: Int = 5

  case create(name: String, plans: [String])
  /// Gives the key a new value and keeps its usage.
  case rotate(name: String)
  case change(name: String, isEnabled: Bool?, plans: [String]?)
  case delete(name: String)

  var name: String {
    switch self {
    case .create(let name, _), .rotate(let name), .change(let name, _, _), .delete(let name): name
    }
  }
}

/// An API key as operators see it.
struct ShownKey: Sendable, Equatable {
  var name: String
  var isEnabled: Bool
  var plans: [String]
  /// Whether another origin than the admin API has it.
  var isInFile: Bool
  /// Set only in the response that creates or rotates the key, because the node stores just a digest.
  var value: String?
  /// Where it is defined, as `ResourceOrigin.label` has it.
  var origin: String = "admin_api"
  /// What the AWS API calls it, if that is not `name`.
  var displayName: String?
  /// The name of the key that has precedence for the same value.
  var servedAs: String?
}

/// A usage plan as operators see it.
struct ShownPlan: Sendable, Equatable {
  var name: String
  var displayName: String
  var origin: String
  var apis: [String]
}

/// The result of a change.
enum KeyOutcome: Sendable, Equatable {
  case done(ShownKey, ChangeReceipt)
  case imported(KeyImportSummary, ChangeReceipt)
  case refused(KeyRefusal)
}

/// Why a change to the keys was not made.
struct KeyRefusal: Error, Sendable, Equatable {
  /// Of the HTTP response.
  let status: Int
  let message: String

  init(_ status: Int, _ message: String) { (self.status, self.message) = (status, message) }

  /// The same refusal for a row of an imported file.
  func at(line: Int) -> KeyRefusal { KeyRefusal(status, "Line \(line): \(message) No key was imported.") }
}

struct KeyImportSummary: Sendable, Equatable {
  var created: Int = 0
  var updated: Int = 0
  var unchanged: Int = 0
  var warnings: [String] = []
}
