// Small text formats of AWS's protocols: URI components, timestamps and the elements of STS's responses.
import Runtime

enum AWSText {
  /// Percent-encodes everything except the unreserved characters of RFC 3986 §2.3.
  static func uriEncoded(_ text: String) -> String {
    var result: String = ""
    for byte in text.utf8 {
      switch byte {
      case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, 0x2D, 0x2E, 0x5F, 0x7E: result.unicodeScalars.append(UnicodeScalar(byte))
      case _: result += "%" + (byte < 16 ? "0" : "") + String(byte, radix: 16, uppercase: true)
      }
    }
    return result
  }

  static func trimmed(_ text: some StringProtocol) -> String {
    var rest: Substring = Substring(text).drop(while: \.isWhitespace)
    while rest.last?.isWhitespace == true { rest.removeLast() }
    return String(rest)
  }

  /// Parses `2026-01-31T12:00:00Z`, also with a fraction (ignored) or a UTC offset.
  static func timestamp(_ text: String) -> WallTime? {
    let bytes: [UInt8] = Array(text.utf8)
    func number(_ start: Int, _ count: Int, in range: ClosedRange<Int64>) -> Int64? {
      guard start + count <= bytes.count, let value = UInt16(String(decoding: bytes[start..<start + count], as: UTF8.self)) else {
        return nil
      }
      return range.contains(Int64(value)) ? Int64(value) : nil
    }
    guard let year = number(0, 4, in: 1971...9999), let month = number(5, 2, in: 1...12), let day = number(8, 2, in: 1...31),
      let hour = number(11, 2, in: 0...23), let minute = number(14, 2, in: 0...59), let second = number(17, 2, in: 0...60)
    else { return nil }
    var seconds: Int64 = WallTime.days(year: year, month: month, day: day) * 86_400 + hour * 3600 + minute * 60 + second
    let zone: ArraySlice<UInt8> = bytes[19...].drop { $0 == UInt8(ascii: ".") || (0x30...0x39).contains($0) }
    if !["", "Z", "z", "UTC"].contains(String(decoding: zone, as: UTF8.self)) {
      guard zone.first == UInt8(ascii: "+") || zone.first == UInt8(ascii: "-"), zone.count == 5 || zone.count == 6,
        let hours = number(zone.startIndex + 1, 2, in: 0...23), let minutes = number(zone.endIndex - 2, 2, in: 0...59)
      else { return nil }
      seconds += (zone.first == UInt8(ascii: "+") ? -60 : 60) * (hours * 60 + minutes)
    }
    return WallTime(nanoseconds: UInt64(min(seconds, Int64.max / 1_000_000_000)) * 1_000_000_000)
  }

  /// The text of the first `<name>` element that has neither attributes nor children, which is all that STS's responses require.
  static func element(_ name: String, in xml: [UInt8]) -> String? {
    let pieces: [ArraySlice<UInt8>] = xml.split(separator: UInt8(ascii: "<"))
    let tag: [UInt8] = Array("\(name)>".utf8)
    guard let piece = pieces.first(where: { $0.starts(with: tag) }) else { return nil }
    let entities: [String: String] = ["lt": "<", "gt": ">", "quot": "\"", "apos": "'", "amp": "&"]
    let parts: [Substring] = String(decoding: piece.dropFirst(tag.count), as: UTF8.self)
      .split(separator: "&", omittingEmptySubsequences: false)
    let decoded: [String] = parts.dropFirst().map { part in
      let entity: Substring = part.prefix { $0 != ";" }
      return entities[String(entity)].map { $0 + part.dropFirst(entity.count + 1) } ?? "&\(part)"
    }
    return trimmed(String(parts[0]) + decoded.joined())
  }

  /// A service's message in a form that can be logged: its first line, bounded, without the given secrets.
  ///
  /// AWS quotes the signed header fields, including the session token, when it rejects a signature.
  static func loggable(_ message: String, hiding secrets: [String?]) -> String {
    var bytes: [UInt8] = Array(message.utf8.prefix { $0 >= 0x20 && $0 != 0x7F })
    let shownMax: Int = 500
    for case let secret? in secrets where !secret.isEmpty {
      let start: Int? = bytes.indices.prefix(shownMax).first { bytes[$0...].starts(with: secret.utf8) }
      if let start { bytes = Array(bytes[..<start]) + Array("[hidden]".utf8) }
    }
    return String(decoding: bytes.prefix(shownMax), as: UTF8.self)
  }
}
