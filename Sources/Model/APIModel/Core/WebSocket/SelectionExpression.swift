// Parses the expressions that choose a WebSocket API's routes, models and templates.
import Runtime

/// Text mixed with variables, such as `${request.body.service}/${request.body.action}`.
public struct SelectionExpression: Hashable, Sendable {
  public enum Part: Hashable, Sendable {
    case text(String)
    /// A JSON path into the message, starting with `$`.
    case requestBody(String)
    /// A JSON path into the integration's response.
    case responseBody(String)
    case responseHeader(String)
    case responseStatus
    case context(String)
    case stageVariable(String)
  }

  public struct SyntaxError: Error, Equatable, Sendable {
    public let message: String
  }

  public let parts: [Part]

  /// As it was written.
  public let text: String

  /// A variable without braces runs to the end of the expression. A backslash makes the next dollar sign plain text.
  public init(_ expression: String) throws(SyntaxError) {
    self.text = expression
    var parts: [Part] = []
    var text: String = ""
    var rest: Substring = expression[...]
    while let character = rest.popFirst() {
      if character == "\\", rest.first == "$" {
        text.append(rest.removeFirst())
        continue
      }
      // Templates write `$default` without the backslash, and AWS accepts it.
      guard character == "$", rest != "default" else {
        text.append(character)
        continue
      }
      if !text.isEmpty { parts.append(.text(text)) }
      text = ""
      var name: Substring = rest
      if rest.first == "{" {
        guard let end = rest.firstIndex(of: "}") else { throw SyntaxError(message: "\"${\" has no closing \"}\"") }
        (name, rest) = (rest[..<end].dropFirst(), rest[end...].dropFirst())
      } else {
        rest = ""
      }
      parts.append(try SelectionExpression.variable(name))
    }
    self.parts = text.isEmpty ? parts : parts + [.text(text)]
  }

  private static func variable(_ name: Substring) throws(SyntaxError) -> Part {
    func after(_ prefix: String) -> String? { name.hasPrefix(prefix) ? String(name.dropFirst(prefix.count)) : nil }
    func path(_ prefix: String) -> String? { after(prefix).flatMap { $0.isEmpty || ".[".contains($0.prefix(1)) ? "$" + $0 : nil } }
    if let path = path("request.body") { return .requestBody(path) }
    if let path = path("integration.response.body") { return .responseBody(path) }
    if name.lowercased() == "integration.response.statuscode" { return .responseStatus }
    if let header = after("integration.response.header.") { return .responseHeader(header) }
    if let key = after("context.") { return .context(key) }
    if let variable = after("stageVariables.") { return .stageVariable(variable) }
    throw SyntaxError(
      message: "\"$\(Shown.text(String(name)))\" is not a variable; write $request.body.NAME, or \\$ for a plain dollar sign")
  }
}
