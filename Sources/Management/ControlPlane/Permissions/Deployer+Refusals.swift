// The errors that a deployer gets for what its permissions do not allow.
import APIModel
import Runtime

extension Deployer {
  /// - Parameter action: what the key tried, such as `map the API orders`.
  public func refusal(to action: String, needs uses: [GrantUse]) -> ControlError {
    refusal("may not \(action). An operator can allow it with \(GrantUse.list(uses)) under `admin.permissions.\(keyID)`.")
  }

  func refusal(outOfScope what: String) -> ControlError {
    refusal("may not use \(Shown.text(what)), because it is limited to names that begin with \(prefixes.joined(separator: " or ")).")
  }

  func refusal(_ text: String) -> ControlError { ControlError(403, "AccessDeniedException", "The access key \(keyID) \(text)") }
}

extension FunctionRecord {
  public var author: Deployer? { Deployer(authorOf: json) }
}
