// Separates the messages of our bootstraps from the log text around them. Both travel through one pipe, which keeps them in order.
import Glibc
import Runtime

/// A frame is the process's marker, the call's number (4 bytes, little-endian), its duration in microseconds (4), the length of the
/// body (2), the kind (2), and the body. It is written at once and fits into `PIPE_BUF`, so no other writer can split it.
struct ChannelDecoder {
  enum Kind: Int {
    /// The handler is loaded, and the bootstrap reads events from its pipe.
    case ready
    /// The body continues in the next frame.
    case part
    case result, error
    /// An error after which the process exits.
    case fatalError
  }

  struct Message: Equatable {
    var kind: Kind
    var callNumber: UInt32
    var nanoseconds: UInt64
    /// Nil if it exceeded the limit.
    var body: [UInt8]?
  }

  enum Item: Equatable {
    case text([UInt8])
    case message(Message)
  }

  static let headerBytes: Int = 20
  static let frameBytesMax: Int = 4096

  private let marker: [UInt8]
  private let bodyBytesMax: Int
  /// The start of a frame whose rest has not been read yet.
  private var held: [UInt8] = []
  private var body: [UInt8] = []
  private var bodyBytes: Int = 0

  var isInsideMessage: Bool { bodyBytes > 0 }

  /// The first byte occurs neither in UTF-8 nor again in the marker. The rest is random, so logged data cannot pass for a frame.
  static func makeMarker(using generator: inout some RandomNumberGenerator) -> [UInt8] {
    [0xff] + (1..<8).map { _ in UInt8.random(in: 0..<0xff, using: &generator) }
  }

  init(marker: [UInt8], bodyBytesMax: Int) { (self.marker, self.bodyBytesMax) = (marker, bodyBytesMax) }

  mutating func decode(_ bytes: ArraySlice<UInt8>) -> [Item] {
    let input: ArraySlice<UInt8> = held.isEmpty ? bytes : (held + bytes)[...]
    return input.withUnsafeBytes { scan($0) }
  }

  private mutating func scan(_ input: UnsafeRawBufferPointer) -> [Item] {
    var items: [Item] = []
    var position: Int = 0
    while position < input.count {
      let start: Int = findMarker(in: input, from: position)
      if start > position { items.append(.text(Array(input[position..<start]))) }
      position = start
      let bodyStart: Int = start + ChannelDecoder.headerBytes
      guard bodyStart <= input.count else { break }
      func word(_ offset: Int) -> UInt32 { UInt32(littleEndian: input.loadUnaligned(fromByteOffset: start + offset, as: UInt32.self)) }
      let end: Int = bodyStart + Int(word(16) & 0xffff)
      guard end <= input.count else { break }
      position = end
      bodyBytes += end - bodyStart
      if bodyBytes <= bodyBytesMax { body += UnsafeRawBufferPointer(rebasing: input[bodyStart..<end]) }
      guard let kind = Kind(rawValue: Int(word(16) >> 16)), kind != .part else { continue }
      let whole: [UInt8]? = bodyBytes <= bodyBytesMax ? body : nil
      items.append(.message(Message(kind: kind, callNumber: word(8), nanoseconds: UInt64(word(12)) * 1000, body: whole)))
      (body, bodyBytes) = ([], 0)
    }
    held = Array(input[position...])
    return items
  }

  /// The index of the next marker, of a start of one that reaches the end of the input, or of that end.
  private func findMarker(in input: UnsafeRawBufferPointer, from position: Int) -> Int {
    guard let base = input.baseAddress else { return input.count }
    var index: Int = position
    while let found = memchr(base + index, 0xff, input.count - index) {
      index = UnsafeRawPointer(found) - base
      if memcmp(found, marker, min(marker.count, input.count - index)) == 0 { return index }
      index += 1
    }
    return input.count
  }
}
