// What is known about a WebSocket connection apart from its socket. It is enough to send `$disconnect` from another node.
import Runtime

final class ConnectionRecord: Sendable {
  let id: ConnectionID
  let apiID: String
  let stage: String
  let connectedAtMilliseconds: UInt64
  /// The `Host` of the handshake.
  let host: String
  let sourceIP: String
  let userAgent: String?
  let listenerPort: UInt16
  let isSecure: Bool
  /// The result of the authorization at `$connect`.
  let identity: CallerIdentity?
  let apiKeyName: String?

  private static let textBytesMax: Int = 1 << 20

  init(
    id: ConnectionID, apiID: String, stage: String, connectedAtMilliseconds: UInt64, host: String, sourceIP: String, userAgent: String?,
    listenerPort: UInt16, isSecure: Bool, identity: CallerIdentity?, apiKeyName: String?
  ) {
    (self.id, self.apiID, self.stage, self.connectedAtMilliseconds) = (id, apiID, stage, connectedAtMilliseconds)
    (self.host, self.sourceIP, self.userAgent, self.listenerPort, self.isSecure) = (host, sourceIP, userAgent, listenerPort, isSecure)
    (self.identity, self.apiKeyName) = (identity, apiKeyName)
  }

  var stageKey: StageKey { StageKey(apiID: apiID, stage: stage) }

  func write(to writer: inout ByteWriter) {
    id.write(to: &writer)
    for text in [apiID, stage, host, sourceIP, userAgent ?? "", apiKeyName ?? ""] { writer.write(string: text) }
    writer.write(connectedAtMilliseconds)
    writer.write(listenerPort)
    writer.write(UInt8(isSecure ? 1 : 0))
    writer.writeLengthPrefixed(identity?.encoded ?? [])
  }

  static func read(from reader: inout ByteReader) throws(ByteReadError) -> ConnectionRecord {
    let id = try ConnectionID(from: &reader)
    var texts: [String] = []
    for _ in 0..<6 { texts.append(try reader.readString(limit: textBytesMax)) }
    let (connectedAt, port, isSecure) = (try reader.readUInt64(), try reader.readUInt16(), try reader.readUInt8() == 1)
    let identity: [UInt8] = Array(try reader.readLengthPrefixed(limit: textBytesMax))
    return ConnectionRecord(
      id: id, apiID: texts[0], stage: texts[1], connectedAtMilliseconds: connectedAt, host: texts[2], sourceIP: texts[3],
      userAgent: texts[4].isEmpty ? nil : texts[4], listenerPort: port, isSecure: isSecure,
      identity: identity.isEmpty ? nil : IdentityCoding.decode(identity[...]), apiKeyName: texts[5].isEmpty ? nil : texts[5])
  }
}

/// Names a stage of an API on every node and across deployments.
struct StageKey: Hashable, Sendable {
  let value: UInt64

  init(value: UInt64) { self.value = value }

  init(apiID: String, stage: String) { value = StableHash.hash(stage, seed: StableHash.hash(apiID)) }
}
