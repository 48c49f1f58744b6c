// Owns the binary form in which AWS's newer clients speak (RFC 8949; Smithy RPC v2 CBOR). Of its types there is what AWSValue has. Pure.
import Runtime

public struct CBORFault: Error, Equatable {
  public let reason: String
}

extension AWSValue {
  /// How deep values may lie in each other.
  private static let depthMax = 32

  /// - Parameter bytes: one item, and nothing behind it. No bytes are a structure without members.
  public init(cbor bytes: [UInt8]) throws(CBORFault) {
    if bytes.isEmpty {
      self = .members([])
      return
    }
    // SAFETY: the array outlives the call; what is read is copied out of it.
    let read = bytes.withUnsafeBytes { bytes in
      Result { () throws(CBORFault) -> AWSValue in
        var reader = ByteReader(bytes)
        let value = try reader.readCBOR(depth: AWSValue.depthMax)
        guard reader.isAtEnd else { throw CBORFault(reason: "something follows the value") }
        return value
      }
    }
    self = try read.get()
  }

  public var cbor: [UInt8] {
    var writer = ByteWriter(reserving: 1024)
    write(to: &writer)
    return writer.bytes
  }

  private func write(to writer: inout ByteWriter) {
    switch self {
    case .null: writer.write(UInt8(0xF6))
    case .bool(let value): writer.write(UInt8(value ? 0xF5 : 0xF4))
    case .integer(let value): value < 0 ? writer.writeHead(1, UInt64(~value)) : writer.writeHead(0, UInt64(value))
    case .number(let value): writer.writeBig(value)
    case .moment(let value):
      writer.writeHead(6, 1)
      writer.writeBig(value)
    case .text(let text):
      writer.writeHead(3, UInt64(text.utf8.count))
      writer.write(bytes: Array(text.utf8))
    case .list(let elements):
      writer.writeHead(4, UInt64(elements.count))
      for element in elements { element.write(to: &writer) }
    case .members(let members), .map(let members):
      writer.writeHead(5, UInt64(members.count))
      for member in members {
        AWSValue.text(member.name).write(to: &writer)
        member.value.write(to: &writer)
      }
    }
  }
}

extension ByteWriter {
  /// An item's type, 0 to 7, and its argument (§3).
  fileprivate mutating func writeHead(_ type: UInt8, _ argument: UInt64) {
    switch argument {
    case 0..<24: write(type << 5 | UInt8(argument))
    case 24..<0x100: write(bytes: [type << 5 | 24, UInt8(argument)])
    case 0x100..<0x1_0000: write(bytes: [type << 5 | 25] + withUnsafeBytes(of: UInt16(argument).bigEndian) { Array($0) })
    case 0x1_0000..<0x1_0000_0000: write(bytes: [type << 5 | 26] + withUnsafeBytes(of: UInt32(argument).bigEndian) { Array($0) })
    case _: write(bytes: [type << 5 | 27] + withUnsafeBytes(of: argument.bigEndian) { Array($0) })
    }
  }

  fileprivate mutating func writeBig(_ value: Double) {
    write(bytes: [0xFB] + withUnsafeBytes(of: value.bitPattern.bigEndian) { Array($0) })
  }
}

extension ByteReader {
  private static let broken = CBORFault(reason: "the bytes end within a value")

  private mutating func take(_ count: UInt64) throws(CBORFault) -> UnsafeRawBufferPointer {
    guard count <= UInt64(remaining), let bytes = try? readBytes(Int(count)) else { throw ByteReader.broken }
    return bytes
  }

  private mutating func takeNumber(_ count: Int) throws(CBORFault) -> UInt64 { try take(UInt64(count)).reduce(0) { $0 << 8 | UInt64($1) } }

  fileprivate mutating func readCBOR(depth: Int) throws(CBORFault) -> AWSValue {
    guard depth > 0 else { throw CBORFault(reason: "values lie too deep in each other") }
    let first = try takeNumber(1)
    let (type, short) = (first >> 5, first & 31)
    if type == 7 { return try readSimple(short) }
    /// Nil: as many as come before a break (§3.2.2).
    let argument: UInt64?
    switch short {
    case 0..<24: argument = short
    case 24...27: argument = try takeNumber(1 << Int(short - 24))
    case 31 where (2...5).contains(type): argument = nil
    case _: throw CBORFault(reason: "a length has an invalid form")
    }
    switch (type, argument) {
    case (0, let value?): return Int64(exactly: value).map { .integer($0) } ?? .number(Double(value))
    case (1, let value?): return Int64(exactly: value).map { .integer(~$0) } ?? .number(-1 - Double(value))
    case (2, _), (3, _):
      var bytes = argument == nil ? [] : Array(try take(argument!))
      while argument == nil {
        if try skipBreak() { break }
        guard case .text(let piece) = try readCBOR(depth: depth - 1) else { throw CBORFault(reason: "a string has an invalid chunk") }
        bytes += piece.utf8
      }
      return .text(String(decoding: bytes, as: UTF8.self))
    case (4, _):
      var elements: [AWSValue] = []
      while try hasMore(argument, elements.count) { elements.append(try readCBOR(depth: depth - 1)) }
      return .list(elements)
    case (5, _):
      var members: [AWSMember] = []
      while try hasMore(argument, members.count) {
        guard case .text(let name) = try readCBOR(depth: depth - 1) else { throw CBORFault(reason: "a member's name is not a string") }
        members.append(AWSMember(name, try readCBOR(depth: depth - 1)))
      }
      return .members(members)
    case (_, let tag):
      let value = try readCBOR(depth: depth - 1)
      // Seconds since 1970 (§3.4.2).
      return tag == 1 ? value.double.map { .moment($0) } ?? value : value
    }
  }

  private mutating func hasMore(_ count: UInt64?, _ read: Int) throws(CBORFault) -> Bool {
    if let count { return UInt64(read) < count }
    return try !skipBreak()
  }

  private mutating func skipBreak() throws(CBORFault) -> Bool {
    var ahead = self
    guard try ahead.takeNumber(1) == 0xFF else { return false }
    self = ahead
    return true
  }

  private mutating func readSimple(_ short: UInt64) throws(CBORFault) -> AWSValue {
    switch short {
    case 20, 21: return .bool(short == 21)
    case 22, 23: return .null
    case 25: return .number(Double(ByteReader.half(UInt16(try takeNumber(2)))))
    case 26: return .number(Double(Float(bitPattern: UInt32(try takeNumber(4)))))
    case 27: return .number(Double(bitPattern: try takeNumber(8)))
    case _: throw CBORFault(reason: "a simple value is unknown")
    }
  }

  /// A half-precision number (IEEE 754 binary16), which not every processor knows.
  private static func half(_ bits: UInt16) -> Float {
    let (exponent, fraction) = (Int(bits >> 10 & 31), Float(bits & 1023))
    let magnitude: Float
    switch exponent {
    case 0: magnitude = fraction / 16_777_216
    case 31: magnitude = fraction == 0 ? .infinity : .nan
    case _: magnitude = Float(sign: .plus, exponent: exponent - 15, significand: 1 + fraction / 1024)
    }
    return bits >> 15 == 0 ? magnitude : -magnitude
  }
}
