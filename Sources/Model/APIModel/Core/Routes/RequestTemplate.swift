// Text with nginx's variables, such as `https://$host/login?rd=$escaped_request_uri`.
import Runtime

public struct RequestTemplate: Hashable, Sendable {
  public enum Variable: Hashable, Sendable {
    /// `authority` is the host with the port that the client has named.
    case scheme, host, authority, requestURI, escapedRequestURI, uri, args, isArgs
    case method, clientAddress
    /// In lower case.
    case header(String)
    case cookie(String)
  }

  public static let variablesMax: Int = 16

  private static let names: [String: Variable] = [
    "scheme": .scheme, "pass_access_scheme": .scheme, "host": .host, "http_host": .authority, "best_http_host": .authority,
    "request_uri": .requestURI, "escaped_request_uri": .escapedRequestURI, "uri": .uri, "args": .args, "query_string": .args,
    "is_args": .isArgs, "request_method": .method, "remote_addr": .clientAddress, "server_name": .host,
  ]

  public let text: String
  public private(set) var variables: [Variable] = []
  /// The text before, between and after the variables.
  public private(set) var literals: [String]

  public init(_ text: String) throws(RouteRuleError) {
    let parts: [Substring] = text.split(separator: "$", omittingEmptySubsequences: false)
    guard parts.count <= Self.variablesMax + 1 else { throw RouteRuleError("has more than \(Self.variablesMax) variables") }
    (self.text, literals) = (text, [String(parts[0])])
    for part in parts.dropFirst() {
      let braces: Int = part.hasPrefix("{") ? 1 : 0
      let name: Substring = part.dropFirst(braces).prefix { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
      guard let variable = Self.variable(String(name)), braces == 0 || part[name.endIndex...].hasPrefix("}") else {
        throw RouteRuleError("has the unsupported variable `$\(Shown.text(String(name)))`")
      }
      variables.append(variable)
      literals.append(String(part[name.endIndex...].dropFirst(braces)))
    }
  }

  private static func variable(_ name: String) -> Variable? {
    if let known = names[name] { return known }
    if name.hasPrefix("http_") { return .header(String(name.dropFirst(5).lowercased().map { $0 == "_" ? "-" : $0 })) }
    return name.hasPrefix("cookie_") ? .cookie(String(name.dropFirst(7))) : nil
  }
}
