// The binary encoding of a caller's identity. Every part has a tag or a length, so that different identities never encode alike.
import VTL

enum IdentityCoding {
  /// The deepest nesting of maps that is decoded.
  static let depthMax: Int = 64
  private static let version: UInt8 = 1

  private enum Tag: UInt8 {
    case absent, text, integer, isFalse, isTrue, members
  }

  static func encode(_ identity: CallerIdentity) -> [UInt8] {
    var bytes: [UInt8] = [version]
    append(identity.authorizer, to: &bytes)
    let attributes = identity.attributes.map { (name: $0.key.rawValue, value: ContextValue.text($0.value)) }
    append(.members(attributes.sorted { $0.name < $1.name }), to: &bytes)
    for part in [identity.usageKey, identity.eventV1, identity.eventV2] { append(part.map { .text($0[...]) } ?? .absent, to: &bytes) }
    return bytes
  }

  /// - Returns: nil unless `bytes` are exactly one encoded identity.
  static func decode(_ bytes: ArraySlice<UInt8>) -> CallerIdentity? {
    var rest = bytes
    guard rest.popFirst() == version, let authorizer = value(&rest), case .members(let pairs)? = value(&rest),
      let usageKey = value(&rest), let eventV1 = value(&rest), let eventV2 = value(&rest), rest.isEmpty
    else { return nil }
    var attributes: [ContextKey: String] = [:]
    for pair in pairs {
      guard let key = ContextKey(rawValue: pair.name), case .text(let text) = pair.value else { return nil }
      attributes[key] = String(decoding: text, as: UTF8.self)
    }
    return CallerIdentity(
      authorizer: authorizer, attributes: attributes, usageKey: usageKey.text.map(Array.init), eventV1: eventV1.text.map(Array.init),
      eventV2: eventV2.text.map(Array.init))
  }

  private static func append(_ value: ContextValue, to bytes: inout [UInt8]) {
    switch value {
    case .absent: bytes.append(Tag.absent.rawValue)
    case .bool(let isTrue): bytes.append((isTrue ? Tag.isTrue : Tag.isFalse).rawValue)
    case .text(let text):
      bytes.append(Tag.text.rawValue)
      bytes.append(counted: text)
    case .integer(let number):
      bytes.append(Tag.integer.rawValue)
      bytes.append(counted: String(number).utf8)
    case .members(let members):
      bytes.append(Tag.members.rawValue)
      bytes.append(length: members.count)
      for member in members {
        bytes.append(counted: member.name.utf8)
        append(member.value, to: &bytes)
      }
    }
  }

  private static func value(_ rest: inout ArraySlice<UInt8>, depth: Int = 0) -> ContextValue? {
    switch rest.popFirst().flatMap(Tag.init) {
    case nil: return nil
    case .absent: return .some(.absent)
    case .isFalse: return .bool(false)
    case .isTrue: return .bool(true)
    case .text: return counted(&rest).map { .text($0) }
    case .integer: return counted(&rest).flatMap { Int64(String(decoding: $0, as: UTF8.self)) }.map { .integer($0) }
    case .members:
      guard depth < depthMax, let count = length(&rest) else { return nil }
      var members: [(name: String, value: ContextValue)] = []
      for _ in 0..<count {
        guard let name = counted(&rest), let member = value(&rest, depth: depth + 1) else { return nil }
        members.append((String(decoding: name, as: UTF8.self), member))
      }
      return .members(members)
    }
  }

  private static func length(_ rest: inout ArraySlice<UInt8>) -> Int? {
    guard rest.count >= 4 else { return nil }
    defer { rest = rest.dropFirst(4) }
    return rest.prefix(4).reduce(0) { $0 << 8 | Int($1) }
  }

  private static func counted(_ rest: inout ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
    guard let count = length(&rest), count <= rest.count else { return nil }
    defer { rest = rest.dropFirst(count) }
    return rest.prefix(count)
  }
}

extension [UInt8] {
  /// Appends four bytes, the most significant first.
  mutating func append(length: Int) {
    for shift in stride(from: 24, through: 0, by: -8) { append(UInt8(truncatingIfNeeded: length >> shift)) }
  }

  /// Appends the length of `bytes`, then the bytes.
  mutating func append(counted bytes: some Collection<UInt8>) {
    append(length: bytes.count)
    append(contentsOf: bytes)
  }
}
