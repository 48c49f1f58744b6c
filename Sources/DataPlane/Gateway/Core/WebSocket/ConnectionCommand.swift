// The calls of the `@connections` API as values, and their encoding on the peer link.
import Runtime

/// A message for clients.
struct OutboundMessage: Equatable, Sendable {
  var payload: [UInt8]
  var isBinary: Bool
}

/// One call, already authorized.
struct ConnectionCommand: Equatable, Sendable {
  enum Action: UInt8, Sendable {
    case post, describe, close, join, leave, broadcast, list

    /// Whether every worker of every node takes part.
    var isClusterWide: Bool { self == .broadcast || self == .list }
  }

  var action: Action
  var stage: StageKey
  /// The connection that is meant. For `list`, the last one of the previous page.
  var connection: ConnectionID?
  /// Empty if the call names none.
  var group: String = ""
  var message: OutboundMessage = OutboundMessage(payload: [], isBinary: false)
  var limit: Int = 0
  /// The same for all attempts of an SDK's call, so that a retry delivers nothing twice. 0 if the caller sent no such id.
  var retryKey: UInt64 = 0

  static let groupBytesMax: Int = 128
  static let pageSizeMax: Int = 1_000

  func write(to writer: inout ByteWriter) {
    writer.write(action.rawValue)
    writer.write(stage.value)
    writer.write(UInt8(connection == nil ? 0 : 1))
    connection?.write(to: &writer)
    writer.write(string: group)
    writer.write(UInt16(clamping: limit))
    writer.write(retryKey)
    writer.write(UInt8(message.isBinary ? 1 : 0))
    writer.writeLengthPrefixed(message.payload)
  }
}

extension ConnectionCommand {
  init(from reader: inout ByteReader) throws(ByteReadError) {
    guard let action = Action(rawValue: try reader.readUInt8()) else { throw .notAllowed(at: reader.position) }
    self.init(action: action, stage: StageKey(value: try reader.readUInt64()))
    if try reader.readUInt8() == 1 { connection = try ConnectionID(from: &reader) }
    group = try reader.readString(limit: ConnectionCommand.groupBytesMax)
    (limit, retryKey) = (Int(try reader.readUInt16()), try reader.readUInt64())
    message.isBinary = try reader.readUInt8() == 1
    message.payload = Array(try reader.readLengthPrefixed(limit: reader.remaining))
  }
}

/// A connection as `GetConnection` describes it.
struct ConnectionSummary: Sendable {
  let record: ConnectionRecord
  let lastActiveAtMilliseconds: UInt64
  let groups: [String]
}

/// The outcome of a command on one worker, or merged from several.
struct CommandResult: Sendable {
  enum Status: UInt8, Sendable {
    case done, gone, tooManyGroups
    /// A node that is believed alive did not respond.
    case unreachable
  }

  var status: Status = .done
  /// How many connections got a broadcast, or match a list.
  var count: Int = 0
  var connections: [ConnectionSummary] = []

  /// Adds another part of a cluster-wide command. Only the first `limit` connections, by id, are kept.
  mutating func merge(_ other: CommandResult, limit: Int) {
    if other.status != .done { status = other.status }
    count += other.count
    if !other.connections.isEmpty {
      connections = Array((connections + other.connections).sorted { $0.record.id < $1.record.id }.prefix(limit))
    }
  }

  var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.write(status.rawValue)
    writer.write(UInt32(clamping: count))
    for connection in connections {
      connection.record.write(to: &writer)
      writer.write(connection.lastActiveAtMilliseconds)
      writer.write(UInt16(clamping: connection.groups.count))
      for group in connection.groups { writer.write(string: group) }
    }
    return writer.bytes
  }
}

extension CommandResult {
  init?(_ bytes: [UInt8]) {
    // SAFETY: the array outlives the reader, and everything is copied out of it.
    guard let result = bytes.withUnsafeBytes({ try? CommandResult(reading: $0) }) else { return nil }
    self = result
  }

  private init(reading bytes: UnsafeRawBufferPointer) throws(ByteReadError) {
    var reader = ByteReader(bytes)
    guard let status = Status(rawValue: try reader.readUInt8()) else { throw .notAllowed(at: 0) }
    self.init(status: status, count: Int(try reader.readUInt32()))
    while !reader.isAtEnd {
      let (record, lastActive) = (try ConnectionRecord.read(from: &reader), try reader.readUInt64())
      var groups: [String] = []
      for _ in 0..<(try reader.readUInt16()) { groups.append(try reader.readString(limit: ConnectionCommand.groupBytesMax)) }
      connections.append(ConnectionSummary(record: record, lastActiveAtMilliseconds: lastActive, groups: groups))
    }
  }
}
