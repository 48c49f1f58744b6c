import Gossip

@testable import Node

extension RevisionDigest {
  /// A made-up one for each letter.
  static func made(_ letter: Character) -> RevisionDigest {
    RevisionDigest(bytes: [UInt8](repeating: letter.asciiValue!, count: byteCount))!
  }
}

extension RegisterEntry {
  /// A deployment at a time, in milliseconds.
  static func made(_ api: String, _ letter: Character?, at time: UInt64, by writer: UInt64 = 1, over previous: RegisterEntry? = nil) -> Self
  {
    let before = previous.flatMap { RegisteredDeployment($0)?.deployment }
    let value = Deployment(letter.map { .made($0) }, api: "the \(api)", node: "node-\(writer)", over: before)
    let version = WriteVersion(HybridStamp(milliseconds: time), by: MemberID(writer))
    return RegisterEntry(name: Deployment.name(of: api), value: value.value, version: version, over: previous)
  }
}
