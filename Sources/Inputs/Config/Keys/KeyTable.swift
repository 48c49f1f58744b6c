// The types in which ConfigurationTable is written: keys, value shapes, defaults and descriptions. ConfigurationChecker validates a
// document with them, and ConfigurationReference documents them; neither refers to a key by name.
import APIModel
import Auth
import Runtime

/// A mapping with known keys.
public struct SectionTable: Sendable {
  /// The heading in the reference, unique among all sections.
  public let name: String
  let doc: String
  public let keys: [KeyEntry]

  public init(name: String, doc: String, keys: [KeyEntry]) {
    (self.name, self.doc, self.keys) = (name, doc, keys)
  }

  public func key(_ name: String) -> KeyEntry? { keys.first { $0.name == name } }
}

/// One key of a section.
public struct KeyEntry: Sendable {
  public enum Status: Sendable {
    case inEffect
    /// Checked and accepted with a warning; a later release acts on it.
    case notYet
    /// Refused: the document protects or serves something that this build cannot.
    case refused
  }

  public let name: String
  let shape: Shape
  /// YAML text, checked by `shape` like a document's own value; nil when the key may be absent.
  public let fallback: String?
  public let required: Bool
  public let secret: Bool
  public let status: Status
  let doc: String

  init(
    _ name: String, _ shape: Shape, _ fallback: String? = nil, required: Bool = false, secret: Bool = false,
    status: Status = .inEffect, _ doc: String
  ) {
    self.name = name
    self.shape = shape
    self.fallback = fallback
    self.required = required
    self.secret = secret
    self.status = status
    self.doc = doc
  }

  /// An optional key without a default.
  public static func optional(
    _ name: String, _ shape: Shape, secret: Bool = false, status: Status = .inEffect, _ doc: String
  ) -> KeyEntry {
    KeyEntry(name, shape, nil, secret: secret, status: status, doc)
  }

  public static func required(_ name: String, _ shape: Shape, _ doc: String) -> KeyEntry { KeyEntry(name, shape, nil, required: true, doc) }
}

/// What a value looks like.
public indirect enum Shape: Sendable {
  case text(TextForm)
  /// One of some words; words of `refused` are known and not in this build.
  case choice([String], refused: [String] = [])
  case integer(ClosedRange<Int>)
  case number(ClosedRange<Double>)
  case flag
  /// `zero` says what 0 means; without it 0 is refused.
  case duration(zero: String?)
  /// `zero` says what 0 means; without it 0 is refused.
  case size(zero: String?)
  case list(Shape, atLeast: Int)
  /// A mapping with free keys of a form.
  case map(keys: TextForm, Shape)
  case section(SectionTable)
  /// A scalar, or the long form with more to say.
  case either(Shape, SectionTable)
  /// One section, or a list of some; checked, it is a list.
  case some(SectionTable, atMost: Int)
  /// An IAM policy: a mapping, JSON text or the path of a file. Checked, it is JSON text.
  case policy(PolicyDocument.Kind)
  /// Mappings and lists that a reader of their own checks, or the path of a file. Checked, all its scalars are texts.
  case document
}

/// What a text looks like.
public enum TextForm: String, Sendable, CaseIterable {
  case any, nonEmpty, name, path, certificate, privateKey, ticketKey, accessLog
  case listenAddress, peerAddress, seed, endpoint, network, hostPattern, hostName, authority
  case urlPath, fieldName, fieldValue, retryCondition, status, routeKey, base64Key, requestRate, limitSubject, apiKey, sha256, serviceURL,
    collectorURL, metricSink, logFormat, roleARN, rolePattern

  /// Why `text` does not have this form, or nil. Files are looked at elsewhere.
  public func refusal(of text: String) -> Quantities.Refusal? {
    do throws(Quantities.Refusal) {
      switch self {
      case .any: break
      case .nonEmpty, .path, .certificate, .privateKey, .ticketKey, .accessLog:
        if text.isEmpty { throw .init("is empty") }
        if self != .nonEmpty, text.utf8.contains(0) { throw .init("a path cannot contain a NUL character") }
        if self == .accessLog, text.hasPrefix(SyslogAddress.scheme) { _ = try SyslogAddress.parse(text) }
      case .name: try Self.checkName(text)
      case .listenAddress: try Self.checkListen(text)
      case .peerAddress: _ = try HostPort.parse(text)
      case .seed: _ = try HostPort.parse(text.hasPrefix("dns:") ? String(text.dropFirst(4)) : text)
      case .endpoint: _ = try EndpointAddress.parse(text)
      case .network: try Self.checkNetwork(text)
      case .hostPattern: try Self.checkHostPattern(text)
      case .hostName: if let reason = HostPort.nameFault(text) { throw .init(reason) }
      case .authority: try Self.checkAuthority(text)
      case .urlPath: try Self.checkURLPath(text)
      case .fieldName:
        guard !text.isEmpty, text.utf8.count <= 256, text.utf8.allSatisfy(Characters.isToken) else {
          throw .init("`\(Shown.text(text))` is not a header name (RFC 9110 §5.1)")
        }
      case .fieldValue:
        guard text.utf8.allSatisfy({ $0 == 9 || ($0 >= 0x20 && $0 != 0x7F) }) else {
          throw .init("a header value cannot contain control characters (RFC 9110 §5.5)")
        }
      case .retryCondition:
        guard !Self.retryConditions.contains(text) else { return nil }
        guard let codes = try? StatusSet.codes(text), codes.lowerBound >= 400 else {
          let words = Self.retryConditions.joined(separator: ", ")
          throw .init("`\(Shown.text(text))` is not a retry condition; use \(words), a status of 400 to 599, or `5xx`")
        }
      case .status: _ = try StatusSet.codes(text)
      case .routeKey: if text.isEmpty || text.utf8.count > 4096 { throw .init("a route key has 1 to 4096 bytes") }
      case .base64Key: try Self.checkKey(text)
      case .requestRate: _ = try Throttle(rate: text)
      case .limitSubject: _ = try LimitSubject(text)
      case .apiKey:
        // API Gateway API reference, "CreateApiKey".
        guard (20...128).contains(text.utf8.count), text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
          throw .init("an API key has 20 to 128 visible ASCII characters; `openssl rand -hex 20` makes one")
        }
      case .serviceURL: _ = try ServiceURL.parse(text)
      case .collectorURL: _ = try ServiceURL.parse(text, takesPath: true)
      case .metricSink:
        if text.isEmpty { throw .init("is empty") }
        if text.hasPrefix("tcp://") { _ = try HostPort.parse(String(text.dropFirst(6))) }
      case .logFormat: break  // `CompilerChecks` checks it.
      case .roleARN, .rolePattern: try Self.checkRole(text, isPattern: self == .rolePattern)
      case .sha256:
        if SHA256Digest(hex: text) == nil { throw .init("a SHA-256 has 64 hexadecimal digits; `printf %s KEY | sha256sum` makes one") }
      }
      return nil
    } catch { return error }
  }

  /// Whether a text of this form names a file.
  public func isFile(_ text: String) -> Bool {
    if self == .metricSink { return MetricDestination(text) == .file(text) }
    return self != .accessLog || !["off", "stdout"].contains(text) && !text.hasPrefix(SyslogAddress.scheme)
  }

  static let retryConditions = ["connect_failure", "reset", "timeout", "refused_stream", "gateway_error"]

  private static func checkName(_ text: String) throws(Quantities.Refusal) {
    let fits =
      !text.isEmpty && text.utf8.count <= 64
      && text.utf8.allSatisfy { Characters.isLetter($0) || Characters.isDigit($0) || $0 == 0x2D || $0 == 0x5F || $0 == 0x2E }
    if !fits { throw .init("`\(Shown.text(text))` is not a valid name; use 1 to 64 letters, digits, `-`, `_` and `.`") }
  }

  private static func checkRole(_ text: String, isPattern: Bool) throws(Quantities.Refusal) {
    let parts: [Substring] = text.split(separator: ":", omittingEmptySubsequences: false)
    guard parts.count == 6, parts[0] == "arn", parts[2] == "iam", parts[3].isEmpty, parts[4].utf8.count == 12,
      parts[4].utf8.allSatisfy(Characters.isDigit), parts[5].hasPrefix("role/"), !parts[5].hasSuffix("/"),
      text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }), !text.dropLast(isPattern ? 1 : 0).contains("*")
    else {
      let wildcard: String = isPattern ? ", with `*` only at the end" : ""
      throw .init("`\(Shown.text(text))` is not a role's ARN; write `arn:aws:iam::111122223333:role/NAME`\(wildcard)")
    }
  }

  private static func checkListen(_ text: String) throws(Quantities.Refusal) {
    let address = try HostPort.parse(text, portMin: 0)
    guard address.isAddress || address.host == "localhost" else {
      throw .init("`\(Shown.text(address.host))` is a name; a listener is bound to an IP address of this machine")
    }
  }

  private static func checkNetwork(_ text: String) throws(Quantities.Refusal) {
    guard AddressRange(text) != nil else {
      throw .init("`\(Shown.text(text))` is not a network; write an IP address with its prefix, such as `10.0.0.0/8` or `fd00::/8`")
    }
    if AddressRange.hasHostBits(text) { throw .init("`\(text)` has bits set beyond its prefix; write the first address of the network") }
  }

  private static func checkHostPattern(_ text: String) throws(Quantities.Refusal) {
    if text == "*" || HostPort.addressBytes(text) != nil { return }
    if text.utf8.contains(UInt8(ascii: ":")) {
      throw .init("a host has no port and no scheme; write `example.com`, `*.example.com` or `*`")
    }
    let name = text.hasPrefix("*.") ? String(text.dropFirst(2)) : text
    if name.utf8.contains(UInt8(ascii: "*")) { throw .init("`*` must be the whole host or its first label: `*` or `*.example.com`") }
    if let reason = HostPort.nameFault(name) { throw .init(reason) }
  }

  private static func checkAuthority(_ text: String) throws(Quantities.Refusal) {
    if HostPort.nameFault(text) == nil { return }
    _ = try HostPort.parse(text)
  }

  private static func checkURLPath(_ text: String) throws(Quantities.Refusal) {
    guard text.utf8.first == UInt8(ascii: "/") else { throw .init("a path starts with `/`") }
    guard text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && $0 != UInt8(ascii: "#") }) else {
      throw .init("a path may contain only visible ASCII without `#`; percent-encode the rest")
    }
  }

  /// Base64 (RFC 4648 §4) of 32 bytes: 43 characters and one `=`.
  private static func checkKey(_ text: String) throws(Quantities.Refusal) {
    let bytes = Array(text.utf8)
    let fits =
      bytes.count == 44 && bytes[43] == UInt8(ascii: "=")
      && bytes[..<43].allSatisfy { Characters.isLetter($0) || Characters.isDigit($0) || $0 == 0x2B || $0 == 0x2F }
      && "AEIMQUYcgkosw048".utf8.contains(bytes[42])
    if !fits { throw .init("a key is the base64 of 32 bytes (44 characters); `openssl rand -base64 32` makes one") }
  }
}
