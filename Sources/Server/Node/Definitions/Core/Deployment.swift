// Owns what all nodes know of an API's deployment: which revision rules, who deployed it, and what it replaced. It is the value of the
// API's name in the register that the cluster shares; the revision's bytes are fetched from whoever has them.
import Gossip
import Runtime

/// An API's deployment, or that it was withdrawn.
struct Deployment: Sendable, Equatable {
  /// Revisions that a deployment remembers to have replaced.
  static let replacedMax = 10
  private static let textMax = 128

  /// nil: the API was withdrawn.
  var digest: RevisionDigest?
  /// The API's name, for people.
  var api: String
  /// The node that deployed it, by its name.
  var node: String
  /// Marks of the revisions before it, the latest first.
  var replaced: [UInt64]

  /// - Parameter previous: what it replaces.
  init(_ digest: RevisionDigest?, api: String, node: String, over previous: Deployment?) {
    self.digest = digest
    self.api = Deployment.cut(api)
    self.node = Deployment.cut(node)
    let before = (previous?.digest.map { [$0.mark] } ?? []) + (previous?.replaced ?? [])
    var seen: Set<UInt64> = []
    replaced = Array(before.filter { $0 != digest?.mark && seen.insert($0).inserted }.prefix(Deployment.replacedMax))
  }

  /// The longest prefix of whole characters that fits.
  private static func cut(_ text: String) -> String {
    var kept = text
    while kept.utf8.count > textMax { kept.removeLast() }
    return kept
  }

  // MARK: in the register

  static let prefix = Array("api/".utf8)

  /// The register's name for an API.
  static func name(of api: String) -> [UInt8] { prefix + Array(api.utf8) }

  /// The API's identifier; nil for a name that is not a deployment's.
  static func api(of name: [UInt8]) -> String? {
    name.starts(with: prefix) ? String(validating: name.dropFirst(prefix.count), as: UTF8.self) : nil
  }

  var value: [UInt8] {
    var writer = ByteWriter()
    writer.writeLengthPrefixed(digest?.bytes ?? [])
    writer.write(string: api)
    writer.write(string: node)
    writer.writeVarint(UInt64(replaced.count))
    for mark in replaced { writer.write(mark) }
    return writer.bytes
  }

  /// nil for what is none. What a later version adds behind it is left unread.
  init?(_ value: [UInt8]) {
    let read = try? ByteReader.decode(value) { reader throws(ByteReadError) -> (RevisionDigest?, String, String, [UInt64]) in
      let digest = try reader.readDigest()
      let api = try reader.readString(limit: Deployment.textMax)
      let node = try reader.readString(limit: Deployment.textMax)
      var replaced: [UInt64] = []
      for _ in 0..<min(try reader.readVarint(), UInt64(Deployment.replacedMax)) { replaced.append(try reader.readUInt64()) }
      return (digest, api, node, replaced)
    }
    guard let read else { return nil }
    (digest, api, node, replaced) = read
  }
}

/// A deployment as the register has it.
struct RegisteredDeployment: Sendable, Equatable {
  let entry: RegisterEntry
  let deployment: Deployment

  /// nil for an entry that is no deployment.
  init?(_ entry: RegisterEntry) {
    guard !entry.isDeleted, let deployment = Deployment(entry.value) else { return nil }
    self.entry = entry
    self.deployment = deployment
  }

  var digest: RevisionDigest? { deployment.digest }
  /// When it was deployed, milliseconds since 1970.
  var milliseconds: UInt64 {
    let stamped = entry.version.stamp.milliseconds
    return stamped < RegisteredDeployment.foundingEnd ? (RegisteredDeployment.foundingEnd - stamped) * 10 : stamped
  }

  /// Milliseconds of a time in 1987, before all that a clock says.
  private static let foundingEnd: UInt64 = 1 << 39

  /// The stamp of what a node deploys because it starts and has heard of no deployment. It may only not have met those who know of one, so
  /// that this must lose against all that was deployed before: such stamps run backwards from `foundingEnd`, in hundredths of a second.
  static func foundingStamp(at time: WallTime) -> HybridStamp {
    HybridStamp(milliseconds: foundingEnd - min(max(time.nanoseconds / 10_000_000, 1), foundingEnd))
  }
}
