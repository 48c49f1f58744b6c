// Fills nginx's variables with the values of a request.
import APIModel
import Proxy
import Runtime

extension RequestTemplate {
  func values(in request: RoutedRequest) -> [ArraySlice<UInt8>] { variables.map { $0.value(in: request) } }

  func fieldValue(for request: RoutedRequest) -> String {
    let bytes: [UInt8] = zip(literals, values(in: request) + [[]]).flatMap { Array($0.utf8) + $1 }
    return String(decoding: bytes.map { $0 == 0x09 ? 0x20 : $0 }, as: UTF8.self)
  }

  /// Headers and cookies are percent-encoded, so that they cannot add a segment or a parameter.
  func url(for request: RoutedRequest) -> String {
    var url: [UInt8] = []
    func append(_ text: some Sequence<UInt8>) {
      for byte in text { PercentEncoding.append(byte, to: &url, isSafe: byte > 0x20 && byte < 0x7F) }
    }
    append(literals[0].utf8)
    for (variable, literal) in zip(variables, literals.dropFirst()) {
      switch variable {
      case .header, .cookie, .method: url += PercentEncoding.encoded(variable.value(in: request)).utf8
      case .scheme, .host, .authority, .requestURI, .escapedRequestURI, .uri, .args, .isArgs, .clientAddress:
        append(variable.value(in: request))
      }
      append(literal.utf8)
    }
    // A client must not turn a path into `//host`.
    if url.first == UInt8(ascii: "/") && literals[0].utf8.count < 2 { url = [UInt8(ascii: "/")] + url.drop { "/\\".utf8.contains($0) } }
    return String(decoding: url, as: UTF8.self)
  }
}

extension RequestTemplate.Variable {
  fileprivate func value(in request: RoutedRequest) -> ArraySlice<UInt8> {
    let view: RequestView = request.view
    func fields(_ name: String) -> [ArraySlice<UInt8>] {
      request.invocation.text.fields.filter { $0.name.lazy.map(ASCII.lowercased).elementsEqual(name.utf8) }.map(\.value)
    }
    switch self {
    case .scheme: return ArraySlice((view.isClientSecure ? "https" : "http").utf8)
    case .host: return ArraySlice(HostTable.name(in: view.authority).bytes)
    case .authority: return ArraySlice(view.authority.bytes)
    case .requestURI: return ArraySlice(view.path.bytes) + view.query.bytes
    case .escapedRequestURI: return ArraySlice(PercentEncoding.encoded(Self.requestURI.value(in: request)).utf8)
    case .uri: return ArraySlice(view.path.bytes)
    case .args: return ArraySlice(view.query.bytes.dropFirst())
    case .isArgs: return ArraySlice(view.query.bytes.prefix(1))
    case .method: return ArraySlice(request.method.bytes)
    case .clientAddress: return ArraySlice(request.invocation.origin.client.utf8)
    case .header(let name): return ArraySlice(fields(name).joined(separator: ", ".utf8))
    case .cookie(let name):
      let cookies: [ArraySlice<UInt8>] = fields("cookie").flatMap { $0.split(separator: UInt8(ascii: ";")) }.map(ASCII.trimmed)
      let values: [ArraySlice<UInt8>] = cookies.filter { $0.starts(with: "\(name)=".utf8) }.map { $0.dropFirst(name.utf8.count + 1) }
      return ArraySlice(values.joined(separator: ";".utf8))
    }
  }
}
