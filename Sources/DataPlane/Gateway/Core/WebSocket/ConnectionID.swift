// The id of a WebSocket connection, which says where the connection is.
import Runtime

/// The node, the worker and 112 random bits, written as 32 characters of URL-safe Base64.
public struct ConnectionID: Hashable, Sendable {
  let node: UInt64
  /// The worker's index in the highest 16 bits.
  private let middle: UInt64
  private let low: UInt64

  private static let alphabet: [UInt8] = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".utf8)
  private static let digits: [UInt8] = (0...255).map { byte in alphabet.firstIndex(of: byte).map(UInt8.init) ?? 255 }

  /// - Parameter random: from a cryptographic generator.
  init(node: UInt64, worker: Int, random: (UInt64, UInt64)) {
    (self.node, middle, low) = (node, UInt64(worker) << 48 | random.0 >> 16, random.1)
  }

  /// Nil for a text that no node has issued.
  public init?(_ text: ArraySlice<UInt8>) {
    guard text.count == 32 else { return nil }
    var (high, middle, low): (UInt64, UInt64, UInt64) = (0, 0, 0)
    for byte in text {
      let digit: UInt8 = ConnectionID.digits[Int(byte)]
      if digit == 255 { return nil }
      (high, middle, low) = (high << 6 | middle >> 58, middle << 6 | low >> 58, low << 6 | UInt64(digit))
    }
    (node, self.middle, self.low) = (high, middle, low)
  }

  var worker: Int { Int(middle >> 48) }

  public var text: [UInt8] {
    var text: [UInt8] = Array(repeating: 0, count: 32)
    var (high, middle, low): (UInt64, UInt64, UInt64) = (node, middle, low)
    for index in text.indices.reversed() {
      text[index] = ConnectionID.alphabet[Int(low & 63)]
      (high, middle, low) = (high >> 6, middle >> 6 | high << 58, low >> 6 | middle << 58)
    }
    return text
  }

  /// The random bits are enough, and clients cannot choose them.
  public func hash(into hasher: inout Hasher) { hasher.combine(low) }

  func write(to writer: inout ByteWriter) { for word in [node, middle, low] { writer.write(word) } }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    (node, middle, low) = (try reader.readUInt64(), try reader.readUInt64(), try reader.readUInt64())
  }
}

extension ConnectionID: Comparable {
  public static func < (left: ConnectionID, right: ConnectionID) -> Bool {
    (left.node, left.middle, left.low) < (right.node, right.middle, right.low)
  }
}
