// What an authorizer has established about a caller, and the form in which it travels between nodes.
import Proxy
import Runtime
import Synchronization
import VTL

/// The result of a successful authorization. It is immutable, so an authorizer can cache it and return it for many requests.
public final class CallerIdentity: Sendable {
  /// `$context.authorizer`: the principal id, token claims and scopes, or an authorizer's context.
  public let authorizer: ContextValue
  /// Values of `$context.identity`, such as an IAM caller's ARN.
  public let attributes: [ContextKey: String]
  /// The API key that the authorizer chose (`usageIdentifierKey`).
  public let usageKey: [UInt8]?
  /// The JSON of `requestContext.authorizer` in events of format 1.0. Nil: `authorizer` is written.
  public let eventV1: [UInt8]?
  /// The same for format 2.0. Nil: the member is left out.
  public let eventV2: [UInt8]?
  /// For the authorizer's own use. It is not part of the digest and does not reach other nodes.
  public let attachment: (any Sendable)?
  /// Computed on first use, because only cached routes need it.
  private let serialized: AtomicLazyReference<Serialized> = AtomicLazyReference()

  private final class Serialized: Sendable {
    let bytes: [UInt8]
    let digest: SHA256Digest

    // SAFETY: the hasher only reads the bytes during the call.
    init(_ bytes: [UInt8]) {
      self.bytes = bytes
      digest = bytes.withUnsafeBytes { SHA256Hasher().digest($0) }
    }
  }

  public init(
    authorizer: ContextValue = .absent, attributes: [ContextKey: String] = [:], usageKey: [UInt8]? = nil, eventV1: [UInt8]? = nil,
    eventV2: [UInt8]? = nil, attachment: (any Sendable)? = nil
  ) {
    self.authorizer = authorizer
    self.attributes = attributes
    self.usageKey = usageKey
    self.eventV1 = eventV1
    self.eventV2 = eventV2
    self.attachment = attachment
  }

  /// The form for the peer link. Two identities have the same encoding only if everything but their attachments is equal.
  public var encoded: [UInt8] { serializedForm.bytes }

  /// The SHA-256 of `encoded`, for cache keys.
  public var digest: SHA256Digest { serializedForm.digest }

  private var serializedForm: Serialized { serialized.load() ?? serialized.storeIfNil(Serialized(IdentityCoding.encode(self))) }

  /// A value of `authorizer` by its dotted path, such as `claims.sub`. A name may itself contain dots, as namespaced claims do.
  public func value(at path: some StringProtocol) -> ContextValue { authorizer.value(at: Substring(path).utf8) }

  /// A verified claim, or else a value of the authorizer's context.
  func claim(_ name: String) -> ArraySlice<UInt8>? {
    authorizer.value(at: "claims"[...].utf8).value(at: name[...].utf8).text ?? value(at: name).text
  }
}

extension ContextValue {
  func value(at path: Substring.UTF8View) -> ContextValue {
    guard case .members(let members) = self else { return .absent }
    if let exact = members.first(where: { $0.name.utf8.elementsEqual(path) }) { return exact.value }
    for member in members where path.starts(with: member.name.utf8) {
      let rest = path.dropFirst(member.name.utf8.count)
      guard rest.first == UInt8(ascii: ".") else { continue }
      let found = member.value.value(at: rest.dropFirst())
      if case .absent = found { continue }
      return found
    }
    return .absent
  }

  /// The value as a header, a mapping or a log shows it. Nil for a map.
  var text: ArraySlice<UInt8>? {
    switch self {
    case .absent, .members: nil
    case .text(let text): text
    case .integer(let number): Array(String(number).utf8)[...]
    case .bool(let isTrue): Array((isTrue ? "true" : "false").utf8)[...]
    }
  }
}
