// The JA3 and JA4 fingerprints of a TLS client hello (RFC 8446 §4.1.2).
import APIModel
import Proxy

struct ClientHello {
  private let arena: TextArena = TextArena(blockBytes: 4096)
  private let version: Int
  private let ciphers: [Int]
  private var types: [Int] = []
  private var extensions: [Int: ArraySlice<UInt8>] = [:]

  static func fingerprints(_ record: ClientHelloRecord) -> (ja3: [UInt8], ja4: [UInt8])? {
    if record.fingerprints == nil, let hello = ClientHello(record.message) {
      (record.fingerprints, record.message) = ((Array(hello.ja3.utf8), Array(hello.ja4.utf8)), [])
    }
    return record.fingerprints
  }

  init?(_ message: [UInt8]) {
    guard message.count > 38, message[0] == 1 else { return nil }
    var rest: ArraySlice<UInt8> = message[4...]
    version = rest.takeNumber(bytes: 2)
    rest.removeFirst(32)
    _ = rest.takeVector(lengthBytes: 1)
    ciphers = rest.takeVector(lengthBytes: 2).codes
    _ = rest.takeVector(lengthBytes: 1)
    rest = rest.takeVector(lengthBytes: 2)
    while rest.count >= 4 {
      types += rest.prefix(2).codes
      let type: Int = rest.takeNumber(bytes: 2)
      extensions[type] = rest.takeVector(lengthBytes: 2)
    }
  }

  var ja3: String {
    let (groups, pointFormats): ([Int], [Int]) = (list(10, lengthBytes: 2).codes, list(11, lengthBytes: 1).map { Int($0) })
    let fields: [String] = [[version], ciphers, types, groups, pointFormats].map { $0.map { String($0) }.joined(separator: "-") }
    return hash(.md5, fields.joined(separator: ","))
  }

  var ja4: String {
    func count(_ codes: [Int]) -> String { (codes.count < 10 ? "0" : "") + String(min(codes.count, 99)) }
    func joined(_ codes: [Int]) -> String { codes.map { hex($0, digits: 4) }.joined(separator: ",") }
    func short(_ text: String) -> Substring { text.isEmpty ? "000000000000" : hash(.sha256, text).prefix(12) }
    let newest: Int = list(43, lengthBytes: 1).codes.max() ?? version
    let name: String = (0x301...0x304).contains(newest) ? "1\(newest - 0x301)" : "00"
    let signatures: [Int] = list(13, lengthBytes: 2).codes
    let others: String = joined(types.filter { $0 != 0 && $0 != 16 }.sorted()) + (signatures.isEmpty ? "" : "_" + joined(signatures))
    let head: String = "t\(name)\(extensions[0] == nil ? "i" : "d")\(count(ciphers))\(count(types))\(firstProtocol)"
    return "\(head)_\(short(joined(ciphers.sorted())))_\(short(others))"
  }

  /// The first and last character of the first ALPN name.
  private var firstProtocol: String {
    var names: ArraySlice<UInt8> = list(16, lengthBytes: 2)
    let name: ArraySlice<UInt8> = names.takeVector(lengthBytes: 1)
    guard let first = name.first, let last = name.last else { return "00" }
    if first.digitValue < 36 && last.digitValue < 36 { return String(decoding: [first, last], as: UTF8.self) }
    return hex(Int(first & 0xF0 | last & 0x0F), digits: 2)
  }

  private func list(_ type: Int, lengthBytes: Int) -> ArraySlice<UInt8> { extensions[type]?.dropFirst(lengthBytes) ?? [] }

  private func hex(_ value: Int, digits: Int) -> String { arena.text(bytesMax: digits) { $0.put(hex: value, digits: digits) }.text }

  private func hash(_ algorithm: WAFTransformation, _ text: String) -> String {
    algorithm.apply(to: arena.copy(text.utf8), in: arena).buffer.map { hex(Int($0), digits: 2) }.joined()
  }
}

extension ArraySlice<UInt8> {
  fileprivate mutating func takeNumber(bytes: Int) -> Int {
    defer { self = dropFirst(bytes) }
    return prefix(bytes).reduce(0) { $0 << 8 | Int($1) }
  }

  fileprivate mutating func takeVector(lengthBytes: Int) -> ArraySlice<UInt8> {
    let length: Int = takeNumber(bytes: lengthBytes)
    defer { self = dropFirst(length) }
    return prefix(length)
  }

  /// 16-bit numbers, without GREASE values (RFC 8701).
  fileprivate var codes: [Int] {
    var rest: ArraySlice<UInt8> = self
    return (0..<count / 2).map { _ in rest.takeNumber(bytes: 2) }.filter { (code: Int) in code & 0x0F != 0x0A || code >> 8 != code & 0xFF }
  }
}
