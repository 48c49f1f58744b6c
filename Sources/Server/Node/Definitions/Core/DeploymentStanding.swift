// Owns what a node says to the others of the APIs that it serves, and what follows from that for who waits for a deployment. Asking is
// DeploymentService's.
import Runtime

/// What one node serves.
public struct DeploymentStanding: Sendable, Equatable {
  private static let format: UInt8 = 1
  private static let reasonBytesMax = 1_024

  public struct API: Sendable, Equatable {
    /// nil: the API is not served.
    var served: RevisionDigest?
    /// What rules and cannot be served there.
    var refused: RevisionDigest?
    /// Why not; empty where nothing was refused.
    var reason = ""
  }

  /// Grows with each change; from a random number on, so that one life of a node is not taken for another.
  var serial: UInt64
  /// By identifier.
  var apis: [String: API]

  /// What a node has made of a deployment.
  enum Verdict: Sendable, Equatable {
    case applied
    case refused(api: String, reason: String)
    case awaited
  }

  /// - Parameter expected: revisions by API; nil for one that was withdrawn.
  func verdict(on expected: [String: RevisionDigest?]) -> Verdict {
    var isWhole = true
    for (id, digest) in expected.sorted(by: { $0.key < $1.key }) {
      let api = apis[id] ?? API()
      if api.served == digest { continue }
      if let digest, api.refused == digest { return .refused(api: id, reason: api.reason) }
      if digest == nil, !api.reason.isEmpty, api.refused == nil { return .refused(api: id, reason: api.reason) }
      isWhole = false
    }
    return isWhole ? .applied : .awaited
  }

  // MARK: bytes

  var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.write(DeploymentStanding.format)
    writer.write(serial)
    writer.writeVarint(UInt64(apis.count))
    for (id, api) in apis.sorted(by: { $0.key < $1.key }) {
      writer.write(string: id)
      writer.writeLengthPrefixed(api.served?.bytes ?? [])
      writer.writeLengthPrefixed(api.refused?.bytes ?? [])
      var reason = api.reason
      while reason.utf8.count > DeploymentStanding.reasonBytesMax { reason.removeLast(max(1, reason.count / 8)) }
      writer.write(string: reason)
    }
    return writer.bytes
  }

  init(serial: UInt64, apis: [String: API]) {
    self.serial = serial
    self.apis = apis
  }

  init(_ bytes: [UInt8]) throws(ByteReadError) {
    self = try ByteReader.decode(bytes) { reader throws(ByteReadError) -> DeploymentStanding in
      guard try reader.readUInt8() == DeploymentStanding.format else { throw .notAllowed(at: 0) }
      var standing = DeploymentStanding(serial: try reader.readUInt64(), apis: [:])
      for _ in 0..<(try reader.readVarint()) {
        let id = try reader.readString(limit: 1 << 10)
        let served = try reader.readDigest()
        let refused = try reader.readDigest()
        let reason = try reader.readString(limit: DeploymentStanding.reasonBytesMax)
        standing.apis[id] = API(served: served, refused: refused, reason: reason)
      }
      return standing
    }
  }
}
