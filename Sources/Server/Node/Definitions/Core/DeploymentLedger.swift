// Owns what a node remembers of deployments over a restart: what rules, what it serves itself, what its files said when they were weighed
// last, and which revisions are worth keeping. Writing it to a disk is the store's.
import Gossip
import Runtime

/// A node's memory of the APIs that were deployed.
struct DeploymentLedger: Sendable, Equatable {
  /// Revisions of an API that are kept, besides those that rule or are served.
  static let historyMax = 10
  private static let format: UInt8 = 1

  /// A revision whose bytes are here.
  struct Kept: Sendable, Equatable {
    var digest: RevisionDigest
    /// When it was deployed, milliseconds since 1970, and by which node.
    var milliseconds: UInt64
    var node: String
  }

  struct API: Sendable, Equatable {
    /// What the cluster last agreed on, as far as it was heard here.
    var ruling: RegisteredDeployment?
    /// What this node serves: another one where the ruling revision cannot be served here.
    var served: RevisionDigest?
    /// The revision of the node's own file when it was weighed last.
    var last: RevisionDigest?
    /// The API's first file, which names it where it has no other name and cannot be read.
    var path: String?
    /// The latest first.
    var history: [Kept] = []

    /// Whether a revision's bytes are here.
    func keeps(_ digest: RevisionDigest) -> Bool { served == digest || history.contains { $0.digest == digest } }
  }

  /// By identifier. Iterated in the order of `ids` only.
  private(set) var apis: [String: API] = [:]

  init() {}

  var ids: [String] { apis.keys.sorted() }
  subscript(_ id: String) -> API { apis[id] ?? API() }

  /// The APIs that came from a file. A template can have several.
  func ids(ofPath path: String) -> [String] { ids.filter { apis[$0]?.path == path } }

  // MARK: changes

  /// Takes in what the register says of a name.
  /// - Parameter now: given where the register itself tells it, which may have stamped it anew.
  /// - Returns: whether that is news.
  mutating func hear(_ entry: RegisterEntry, now: WallTime = .distantFuture) -> Bool {
    guard let id = Deployment.api(of: entry.name), let heard = RegisteredDeployment(entry) else { return false }
    if let known = apis[id]?.ruling, !entry.replaces(known.entry, now: now) { return false }
    apis[id, default: API()].ruling = heard
    return true
  }

  /// What the node's file says has been weighed.
  mutating func weigh(_ id: String, last: RevisionDigest?, path: String?) {
    if case let known = self[id], known.last == last, known.path == path { return }
    apis[id, default: API()].last = last
    apis[id]?.path = path
    if apis[id] == API() { apis[id] = nil }
  }

  /// - Parameter digest: nil: the API is not served.
  mutating func serve(_ id: String, _ digest: RevisionDigest?) {
    if apis[id]?.served == digest { return }
    apis[id, default: API()].served = digest
    if apis[id] == API() { apis[id] = nil }
  }

  /// The bytes of the revision that rules are here now.
  mutating func keepRuling(_ id: String) {
    guard let ruling = apis[id]?.ruling else { return }
    guard let digest = ruling.digest else {
      apis[id]?.history = []
      return
    }
    let latest: Kept = Kept(digest: digest, milliseconds: ruling.milliseconds, node: ruling.deployment.node)
    if apis[id]?.history.first == latest { return }
    var history = self[id].history.filter { $0.digest != digest }
    history.insert(latest, at: 0)
    apis[id]?.history = Array(history.prefix(DeploymentLedger.historyMax))
  }

  /// Forgets what this node has agreed on with itself alone: in a cluster it would be newer than what was deployed there before.
  mutating func forgetRulings(by writer: MemberID) {
    for id in ids where apis[id]?.ruling?.entry.version.writer == writer { apis[id]?.ruling = nil }
  }

  /// All revisions whose bytes are to be kept.
  var revisions: Set<RevisionDigest> {
    var revisions: Set<RevisionDigest> = Set(minimumCapacity: apis.count)
    for api in apis.values {
      for kept in api.history { revisions.insert(kept.digest) }
      if let digest = api.ruling?.digest { revisions.insert(digest) }
      if let digest = api.served { revisions.insert(digest) }
    }
    return revisions
  }

  /// The greatest stamp known, above which new ones are made.
  var lastStamp: HybridStamp { apis.values.compactMap { $0.ruling?.entry.version.stamp }.max() ?? .zero }

  // MARK: bytes

  var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.write(DeploymentLedger.format)
    writer.writeVarint(UInt64(apis.count))
    for id in ids {
      let api = self[id]
      var entry = ByteWriter(reserving: 256)
      api.ruling?.entry.encode(into: &entry)
      writer.write(string: id)
      writer.writeLengthPrefixed(entry.bytes)
      writer.writeLengthPrefixed(api.served?.bytes ?? [])
      writer.writeLengthPrefixed(api.last?.bytes ?? [])
      writer.write(string: api.path ?? "")
      writer.writeVarint(UInt64(api.history.count))
      for kept in api.history {
        writer.write(bytes: kept.digest.bytes)
        writer.writeVarint(kept.milliseconds)
        writer.write(string: kept.node)
      }
    }
    return writer.bytes
  }

  init(_ bytes: [UInt8]) throws(ByteReadError) {
    apis = try ByteReader.decode(bytes) { reader throws(ByteReadError) -> [String: API] in
      guard try reader.readUInt8() == DeploymentLedger.format else { throw .notAllowed(at: 0) }
      var apis: [String: API] = [:]
      for _ in 0..<(try reader.readVarint()) {
        let id = try reader.readString(limit: 1 << 10)
        apis[id] = try API(from: &reader)
      }
      try reader.expectEnd()
      return apis
    }
  }
}

extension DeploymentLedger.API {
  fileprivate init(from reader: inout ByteReader) throws(ByteReadError) {
    var entry = ByteReader(try reader.readLengthPrefixed(limit: 1 << 12))
    if !entry.isAtEnd { ruling = RegisteredDeployment(try RegisterEntry(from: &entry)) }
    served = try reader.readDigest()
    last = try reader.readDigest()
    let path = try reader.readString(limit: 1 << 16)
    self.path = path.isEmpty ? nil : path
    for _ in 0..<(try reader.readVarint()) {
      let start = reader.position
      guard let digest = RevisionDigest(bytes: Array(try reader.readBytes(RevisionDigest.byteCount))) else { throw .notAllowed(at: start) }
      let milliseconds = try reader.readVarint()
      history.append(.init(digest: digest, milliseconds: milliseconds, node: try reader.readString(limit: 1 << 10)))
    }
  }
}
