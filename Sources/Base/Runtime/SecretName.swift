// Which names say of their values that nobody is to read them in a log or on an operator's page.

public enum SecretName {
  private static let parts = ["secret", "token", "passw", "credential"]
  private static let endings = ["authorization", "auth", "cookie", "key", "pass", "pwd", "signature"]

  /// - Parameter name: of a field, a parameter or a variable, in any case: `x-amzn-Remapped-Authorization` is one, and `backendToken`.
  public static func matches(_ name: String) -> Bool {
    let name = name.lowercased()
    return parts.contains { name.contains($0) } || endings.contains { name.hasSuffix($0) }
  }
}
