// Decodes `application/vnd.amazon.eventstream`, the framing of streamed Lambda responses.
import CZlib

struct EventStreamMessage: Equatable {
  /// The headers of type string. Headers of other types are skipped.
  var headers: [String: String]
  var payload: [UInt8]
}

/// Splits a byte stream into messages and checks both CRCs of each. Do not use it after it has thrown.
///
/// A message consists of its total length, the length of its headers, a CRC-32 of those eight bytes, the headers, the payload, and a
/// CRC-32 of everything before. Numbers are big-endian.
struct EventStreamDecoder {
  static let messageBytesMax: Int = 24 << 20
  private static let preludeBytes: Int = 12
  private static let checksumBytes: Int = 4
  /// Sizes of header values by type code. Nil: a 16-bit length precedes the value.
  private static let valueBytes: [Int?] = [0, 0, 1, 2, 4, 8, nil, nil, 8, 16]
  private static let stringType: Int = 7

  private var buffer: [UInt8] = []
  private var position: Int = 0

  mutating func append(_ bytes: some Sequence<UInt8>) {
    buffer.removeFirst(position)
    position = 0
    buffer.append(contentsOf: bytes)
  }

  /// Returns the next message, or nil if more bytes are needed.
  mutating func next() throws(AWSFailure) -> EventStreamMessage? {
    guard buffer.count - position >= Self.preludeBytes else { return nil }
    guard checksum(position..<position + 8) == number(at: position + 8, bytes: 4) else {
      throw AWSFailure("the event stream has a message with a wrong prelude checksum")
    }
    let (total, headerBytes): (Int, Int) = (number(at: position, bytes: 4), number(at: position + 4, bytes: 4))
    guard total <= Self.messageBytesMax, total >= Self.preludeBytes + headerBytes + Self.checksumBytes else {
      throw AWSFailure("the event stream has a message with an invalid length (\(total) bytes; the limit is \(Self.messageBytesMax))")
    }
    guard buffer.count - position >= total else { return nil }
    let (start, end): (Int, Int) = (position + Self.preludeBytes, position + total - Self.checksumBytes)
    guard checksum(position..<end) == number(at: end, bytes: 4) else {
      throw AWSFailure("the event stream has a message with a wrong checksum")
    }
    position += total
    return EventStreamMessage(headers: try headers(in: start..<start + headerBytes), payload: Array(buffer[start + headerBytes..<end]))
  }

  private func headers(in range: Range<Int>) throws(AWSFailure) -> [String: String] {
    var rest: ArraySlice<UInt8> = buffer[range]
    func take(_ count: Int) throws(AWSFailure) -> ArraySlice<UInt8> {
      guard count <= rest.count else { throw AWSFailure("the event stream has a truncated header") }
      defer { rest = rest.dropFirst(count) }
      return rest.prefix(count)
    }
    func takeNumber(_ count: Int) throws(AWSFailure) -> Int { try take(count).reduce(0) { $0 << 8 | Int($1) } }
    var headers: [String: String] = [:]
    while !rest.isEmpty {
      let name: ArraySlice<UInt8> = try take(takeNumber(1))
      let type: Int = try takeNumber(1)
      guard type < Self.valueBytes.count else { throw AWSFailure("the event stream has a header of the unknown type \(type)") }
      let count: Int = if let fixed = Self.valueBytes[type] { fixed } else { try takeNumber(2) }
      let value: ArraySlice<UInt8> = try take(count)
      if type == Self.stringType { headers[String(decoding: name, as: UTF8.self)] = String(decoding: value, as: UTF8.self) }
    }
    return headers
  }

  private func number(at start: Int, bytes count: Int) -> Int { buffer[start..<start + count].reduce(0) { $0 << 8 | Int($1) } }

  private func checksum(_ range: Range<Int>) -> Int {
    buffer[range].withUnsafeBufferPointer { Int(crc32(0, $0.baseAddress, uInt($0.count))) }
  }
}
