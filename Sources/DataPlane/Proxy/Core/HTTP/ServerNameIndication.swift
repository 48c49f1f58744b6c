// Finds the server name in the first bytes of a TLS connection, before any handshake (RFC 8446 §4.1.2, RFC 6066 §3).
import Runtime

enum ServerNameIndication: Equatable {
  case incomplete
  /// The bytes are no client hello, or it has no server name.
  case absent
  /// In lower case.
  case name(String)

  /// The hello may be spread over several records (RFC 8446 §5.1).
  // SAFETY: the reader checks every length, and nothing outlives the call.
  init(_ bytes: UnsafeRawBufferPointer) {
    var (records, message): (ByteReader, [UInt8]) = (ByteReader(bytes), [])
    do {
      while message.count < 4 || message.count < 4 + message[1...3].reduce(0, { $0 << 8 | Int($1) }) {
        guard try records.readUInt8() == 22 else {
          self = .absent
          return
        }
        try records.skip(2)
        message += try records.readBytes(Int(try records.readUInt16()))
      }
      self = (try? message.withUnsafeBytes(Self.read(hello:))) ?? .absent
    } catch { self = .incomplete }
  }

  // SAFETY: as above.
  private static func read(hello bytes: UnsafeRawBufferPointer) throws -> Self {
    var hello: ByteReader = ByteReader(bytes)
    guard try hello.readUInt8() == 1 else { return .absent }
    // The length, version and random value; the session id; the cipher suites; the compression methods.
    try hello.skip(37)
    try hello.skip(Int(try hello.readUInt8()))
    try hello.skip(Int(try hello.readUInt16()))
    try hello.skip(Int(try hello.readUInt8()))
    var extensions: ByteReader = ByteReader(try hello.readBytes(Int(try hello.readUInt16())))
    while try extensions.readUInt16() != 0 { try extensions.skip(Int(try extensions.readUInt16())) }
    // The lengths of the extension and of its list, and the type of the name.
    try extensions.skip(5)
    return .name(String(decoding: try extensions.readBytes(Int(try extensions.readUInt16())).map(ASCII.lowercased), as: UTF8.self))
  }
}
