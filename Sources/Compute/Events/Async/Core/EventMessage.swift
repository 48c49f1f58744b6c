// What event stores send each other, and the binary form of events on the link and on disk.
import Catalog
import Runtime

/// Asks a store to delete its version of an event, unless that has a greater epoch.
struct DeletionNotice: Equatable, Sendable {
  let store: StoreID
  let id: EventID
  let epoch: UInt64
  let time: Int
}

/// A request or a response. An empty request only asks who is there.
struct EventMessage: Sendable {
  enum Status: UInt8, Sendable { case ready, leaving, refusing }

  struct Copy: Sendable {
    var event: AsyncEvent
    let payload: [UInt8]
    let response: [UInt8]
  }

  let sender: StoreID
  /// A request for another store is not applied.
  var receiver: StoreID = 0
  var status: Status = .ready
  var copies: [Copy] = []
  var notices: [DeletionNotice] = []
}

/// An encoded value begins with a version byte.
protocol EventFormat {
  func write(to writer: inout ByteWriter)
  init(from reader: inout ByteReader) throws
}

extension EventFormat {
  var encoded: [UInt8] {
    var writer: ByteWriter = ByteWriter(reserving: 128)
    writer.write(UInt8(1))
    write(to: &writer)
    return writer.bytes
  }

  static func decode(_ bytes: [UInt8]) throws -> Self {
    // SAFETY: the reader checks every access, and decoded values copy what they keep.
    try bytes.withUnsafeBytes { memory in
      var reader: ByteReader = ByteReader(memory)
      guard try reader.readUInt8() == 1 else { throw ByteReadError.notAllowed(at: 0) }
      return try Self(from: &reader)
    }
  }
}

extension EventID: EventFormat {
  func write(to writer: inout ByteWriter) { for word in [high, low] { writer.write(word) } }
  init(from reader: inout ByteReader) throws { (high, low) = try (reader.readUInt64(), reader.readUInt64()) }
}

extension DeletionNotice: EventFormat {
  func write(to writer: inout ByteWriter) {
    id.write(to: &writer)
    for word in [store, epoch] { writer.write(word) }
    writer.write(number: time)
  }

  init(from reader: inout ByteReader) throws {
    (id, store, epoch, time) = try (EventID(from: &reader), reader.readUInt64(), reader.readUInt64(), reader.number())
  }
}

extension EventMessage: EventFormat {
  func write(to writer: inout ByteWriter) {
    for word in [sender, receiver] { writer.write(word) }
    writer.write(status.rawValue)
    writer.write(number: copies.count)
    for copy in copies { for part in [copy.event.encoded, copy.payload, copy.response] { writer.writeLengthPrefixed(part) } }
    writer.write(number: notices.count)
    for notice in notices { notice.write(to: &writer) }
  }

  init(from reader: inout ByteReader) throws {
    (sender, receiver, status) = try (reader.readUInt64(), reader.readUInt64(), reader.choice())
    for _ in 0..<(try reader.number()) {
      try copies.append(Copy(event: .decode(reader.part()), payload: reader.part(), response: reader.part()))
    }
    for _ in 0..<(try reader.number()) { notices.append(try DeletionNotice(from: &reader)) }
  }
}

extension AsyncEvent: EventFormat {
  func write(to writer: inout ByteWriter) {
    id.write(to: &writer)
    let texts: [String?] = [
      function.name, function.origin.label, qualifier, traceID, executedVersion, error, deliveryError, condition?.rawValue, firing?.key,
    ]
    for text in texts { writer.write(string: text ?? "") }
    if let firing { writer.write(number: firing.time) }
    for number in [depth, payloadBytes, responseBytes, accepted, due, attempts, rejections] { writer.write(number: number) }
    writer.write(bytes: [phase.rawValue, isCopy ? 1 : 0, isCopied ? 1 : 0])
    writer.writeLengthPrefixed(reports.map(\.rawValue))
    writer.write(number: superseded.count)
    for word in superseded + [partner, epoch] { writer.write(word) }
    // Release 0.3.0 reads no further, and writes no tenant.
    if let tenantID { writer.write(string: tenantID) }
  }

  init(from reader: inout ByteReader) throws {
    let id: EventID = try EventID(from: &reader)
    guard let name = try reader.text(), let label = try reader.text(),
      let origin = [ResourceOrigin.file, .awsAPI, .adminAPI, .stack(String(label.dropFirst("stack:".count)))].first(where: {
        $0.label == label
      })
    else { throw ByteReadError.notAllowed(at: reader.position) }
    self.init(id: id, function: FunctionID(name, from: origin))
    (qualifier, traceID, executedVersion) = try (reader.text(), reader.text(), reader.text())
    (error, deliveryError, condition) = try (reader.text(), reader.text(), reader.text().flatMap(Condition.init))
    if let key = try reader.text() { firing = Firing(key: key, time: try reader.number()) }
    (depth, payloadBytes, responseBytes) = try (reader.number(), reader.number(), reader.number())
    (accepted, due, attempts, rejections) = try (reader.number(), reader.number(), reader.number(), reader.number())
    (phase, isCopy, isCopied) = try (reader.choice(), reader.readUInt8() == 1, reader.readUInt8() == 1)
    reports = try reader.part().compactMap(Report.init)
    for _ in 0..<(try reader.number()) { superseded.append(try reader.readUInt64()) }
    (partner, epoch) = try (reader.readUInt64(), reader.readUInt64())
    if reader.remaining > 0 { tenantID = try reader.text() }
  }
}

extension ByteWriter {
  fileprivate mutating func write(number: Int) { writeVarint(UInt64(clamping: number)) }
}

extension ByteReader {
  /// The bound keeps sums from overflowing.
  fileprivate mutating func number() throws -> Int { Int(min(try readVarint(), 1 << 44)) }

  fileprivate mutating func part() throws -> [UInt8] { Array(try readLengthPrefixed(limit: remaining)) }

  /// Nil if it is empty.
  fileprivate mutating func text() throws -> String? {
    let bytes: [UInt8] = try part()
    return bytes.isEmpty ? nil : String(decoding: bytes, as: UTF8.self)
  }

  fileprivate mutating func choice<Value: RawRepresentable<UInt8>>() throws -> Value {
    guard let value = Value(rawValue: try readUInt8()) else { throw ByteReadError.notAllowed(at: position) }
    return value
  }
}
