// The Serverless Framework's rules for turning names and paths into parts of logical ids.

enum ServerlessNames {
  static func capitalized(_ name: String) -> String { name.prefix(1).uppercased() + name.dropFirst() }
  static func alphanumeric(_ name: String) -> String { capitalized(name.words().joined()) }

  /// Of a function, a layer or an authorizer: `get-user` becomes `GetDashuser`.
  static func normalized(_ name: String) -> String { alphanumeric(spelled(name, [("-", "Dash"), ("_", "Underscore")])) }

  /// `users/{userId}` becomes `UsersUseridVar`.
  static func path(_ path: String) -> String {
    path.parts(separatedBy: "/").map { alphanumeric(spelled($0.lowercased(), [("-", "Dash"), ("}", "Var")])) }.joined()
  }

  /// `$connect` becomes `Sconnect`.
  static func route(_ key: String) -> String {
    spelled(key, [("$", "S"), ("/", "Slash"), ("-", "Dash"), ("_", "Underscore"), (".", "Period")]).words().joined()
  }

  /// `application/json` becomes `ApplicationJson`.
  static func titled(_ text: String) -> String { text.words().map(capitalized).joined() }

  private static func spelled(_ text: String, _ words: [(String, String)]) -> String {
    words.reduce(text) { $0.replacingAll($1.0, with: $1.1) }
  }
}
