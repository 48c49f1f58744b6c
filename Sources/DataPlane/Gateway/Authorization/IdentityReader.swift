// Reads the values of an authorizer's identity sources from a request.
import APIModel
import Auth
import Proxy
import Runtime

/// The plan of an authorizer that reads credentials from the request.
protocol CredentialPlan: AuthorizerPlan {
  var reader: IdentityReader { get }
}

struct IdentityReader: Sendable {
  private enum Source: Sendable {
    case header([UInt8])
    case query(ArraySlice<UInt8>)
    case cookie([UInt8])
    case stageVariable(String)
    /// Nil for a name that `$context` does not have. Its value is always missing.
    case context(ContextVariable?)
  }

  let identity: [IdentitySource]
  private let sources: [Source]
  /// The name of the header, if that is the only source. It can be read without allocating.
  private let onlyHeader: [UInt8]?

  init(_ identity: [IdentitySource]) {
    self.identity = identity
    sources = identity.map { source in
      switch source {
      case .header(let name): .header(Array(name.utf8))
      case .query(let name): .query(Array(name.utf8)[...])
      case .cookie(let name): .cookie(Array((name + "=").utf8))
      case .stageVariable(let name): .stageVariable(name)
      case .context(let name): .context(ContextVariable(name))
      }
    }
    onlyHeader = if sources.count == 1, case .header(let name) = sources[0] { name } else { nil }
  }

  /// Nil if a value is missing or empty. Also nil if it is given twice, because the backend might read the one that was not checked.
  func values(in request: RoutedRequest) -> [ArraySlice<UInt8>]? {
    var values: [ArraySlice<UInt8>] = []
    for source in sources {
      guard let value = value(of: source, in: request), !value.isEmpty else { return nil }
      values.append(value)
    }
    return values
  }

  /// What the client has sent in the identifying headers and query parameters. Logs mask it, whatever their names are.
  func credentials(in request: Invocation) -> [ArraySlice<UInt8>] {
    sources.flatMap { source -> [ArraySlice<UInt8>] in
      switch source {
      case .header, .query: allValues(of: source, in: request)
      case .cookie, .stageVariable, .context: []
      }
    }
  }

  /// Where a client puts its credentials: `header`, `query` or `cookie`, and the name.
  var fields: [(place: String, name: String)] {
    identity.compactMap { source in
      switch source {
      case .header(let name): ("header", name)
      case .query(let name): ("query", name)
      case .cookie(let name): ("cookie", name)
      case .stageVariable, .context: nil
      }
    }
  }

  /// Whether a source is a header, a query parameter or a cookie.
  var namesCredentials: Bool {
    sources.contains { source in
      switch source {
      case .header, .query, .cookie: true
      case .stageVariable, .context: false
      }
    }
  }

  /// Every value of each source.
  func allValues(in request: Invocation) -> [[ArraySlice<UInt8>]] { sources.map { allValues(of: $0, in: request) } }

  /// Calls `use` with the first source's value, without the scheme `Bearer`. Returns nil if there is none.
  // SAFETY: the bytes belong to the request's head or to `value`, and are valid during `use`.
  @inline(__always)
  func withToken<Result>(in request: RoutedRequest, _ use: (UnsafeRawBufferPointer) -> Result) -> Result? {
    guard let onlyHeader else { return values(in: request)?.first?.withUnsafeBytes { use(IdentityReader.withoutScheme($0)) } }
    guard let value = onlyHeader.withUnsafeBufferPointer({ request.view.only($0) }), value.count > 0 else { return nil }
    return use(IdentityReader.withoutScheme(UnsafeRawBufferPointer(start: value.start, count: value.count)))
  }

  /// RFC 6750 §2.1. AWS also accepts a token without the scheme.
  // SAFETY: the load is within the bytes, and the result is a part of them.
  static func withoutScheme(_ value: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
    // "bearer " in little-endian order; the mask makes the letters lower case.
    guard value.count >= 8,
      (value.loadUnaligned(as: UInt64.self).littleEndian | 0x2020_2020_2020) & 0xFF_FFFF_FFFF_FFFF == 0x20_7265_7261_6562
    else { return value }
    return UnsafeRawBufferPointer(rebasing: value.dropFirst(7).drop { $0 == 0x20 })
  }

  private func value(of source: Source, in request: RoutedRequest) -> ArraySlice<UInt8>? {
    if case .header(let name) = source { return name.withUnsafeBufferPointer { request.view.only($0) }.map { ArraySlice($0.bytes) } }
    let values: [ArraySlice<UInt8>] = allValues(of: source, in: request.invocation)
    return values.count == 1 ? values[0] : nil
  }

  private func allValues(of source: Source, in request: Invocation) -> [ArraySlice<UInt8>] {
    switch source {
    case .header(let name): return request.text.fields.filter { $0.isNamed(name[...]) }.map(\.value)
    case .query(let name): return request.query.filter { $0.name == name }.map(\.value)
    case .cookie(let prefix):
      let cookies = request.text.fields.filter { $0.isNamed("cookie") }.flatMap { $0.value.split(separator: UInt8(ascii: ";")) }
      return cookies.map(ASCII.trimmed).filter { $0.starts(with: prefix) }.map { $0.dropFirst(prefix.count) }
    case .stageVariable(let name): return request.stageVariable(name).map { [$0] } ?? []
    case .context(let variable): return variable.flatMap { request.context($0) }.map { [$0] } ?? []
    }
  }
}
