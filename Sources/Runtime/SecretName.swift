// Which names say of their values that nobody is to read them in a log or on an operator's page.

public enum SecretName {
  private static let endings = [
    "authorization", "cookie", "api-key", "apikey", "api_key", "token", "secret", "password", "passwd", "signature", "credential",
  ]

  /// - Parameter name: of a field, a parameter or a variable, in any case: `x-amzn-Remapped-Authorization` is one, and `backendToken`.
  public static func matches(_ name: String) -> Bool {
    let name = name.lowercased()
    return endings.contains { name.hasSuffix($0) }
  }
}
