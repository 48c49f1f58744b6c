// What a node publishes about itself for DNS, and which addresses follow from what all have published.
import Runtime

struct DNSMember: Equatable, Sendable {
  /// The process that wrote it. An entry of an earlier process does not count.
  var generation: UInt64
  /// `dns.name`. Nodes with different names do not list each other.
  var name: String
  var isReady: Bool
  var answersQueries: Bool
  var sendsUpdates: Bool
  var addresses: [SocketAddress]

  var bytes: [UInt8] {
    let flags: String = (isReady ? "r" : "-") + (answersQueries ? "q" : "-") + (sendsUpdates ? "u" : "-")
    return Array(([String(generation), name, flags] + addresses.map(\.hostText)).joined(separator: " ").utf8)
  }

  /// The addresses of the ready members, without repetition. If none is ready, `own` is better than an empty answer.
  static func addresses(of members: [DNSMember], or own: DNSMember) -> [SocketAddress] {
    let ready: Set<SocketAddress> = Set(members.filter(\.isReady).flatMap(\.addresses))
    return ready.isEmpty ? own.addresses : ready.sorted { ($0.high, $0.low) < ($1.high, $1.low) }
  }
}

extension DNSMember {
  init?(bytes: [UInt8]) {
    let words: [String] = String(decoding: bytes, as: UTF8.self).split(separator: " ").map(String.init)
    guard words.count >= 3, let generation = UInt64(words[0]) else { return nil }
    self.init(
      generation: generation, name: words[1], isReady: words[2].contains("r"), answersQueries: words[2].contains("q"),
      sendsUpdates: words[2].contains("u"), addresses: words[3...].compactMap { SocketAddress(host: $0, port: 0) })
  }
}
