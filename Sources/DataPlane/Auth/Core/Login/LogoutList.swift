// The sessions that have logged out and not yet expired. Nodes merge their lists bucket by bucket, in any order.
import Runtime

public struct LogoutList: Sendable {
  public struct Entry: Hashable, Sendable {
    public let session: UInt64
    /// In seconds since 1970.
    public let expires: Int64

    public init(session: UInt64, expires: Int64) { (self.session, self.expires) = (session, expires) }

    public var bucket: Int { Int(session % LogoutList.bucketCount) }
  }

  /// The number is fixed, so that logouts cannot fill the cluster's register.
  static let bucketCount: UInt64 = 4096
  /// So many fit one register value. A full bucket drops the entry that expires first.
  static let entriesPerBucketMax: Int = 28

  private var buckets: [Int: [Entry]] = [:]

  public init() {}

  public func contains(_ session: UInt64) -> Bool {
    buckets[Int(session % LogoutList.bucketCount)]?.contains { $0.session == session } ?? false
  }

  /// - Returns: whether the list has changed.
  public mutating func merge(_ entries: [Entry], now: Int64) -> Bool {
    var isChanged: Bool = false
    for (bucket, added) in Dictionary(grouping: entries, by: \.bucket) {
      let old: [Entry] = self.entries(in: bucket, now: now)
      let all: [Entry] = Set(old + added).filter { $0.expires > now }.sorted { ($0.expires, $0.session) > ($1.expires, $1.session) }
      buckets[bucket] = Array(all.prefix(LogoutList.entriesPerBucketMax))
      isChanged = isChanged || buckets[bucket] != old
    }
    return isChanged
  }

  public func entries(in bucket: Int, now: Int64) -> [Entry] { buckets[bucket]?.filter { $0.expires > now } ?? [] }

  public func entries(now: Int64) -> [Entry] { buckets.keys.sorted().flatMap { entries(in: $0, now: now) } }

  /// A line for each entry: the session's id in hexadecimal, a space, and its expiry in decimal.
  public static func encode(_ entries: [Entry]) -> [UInt8] { entries.flatMap { "\(String($0.session, radix: 16)) \($0.expires)\n".utf8 } }

  /// Skips other lines.
  public static func decode(_ bytes: [UInt8]) -> [Entry] {
    bytes.split(separator: 0x0A).compactMap { line in
      let words: [String] = line.split(separator: 0x20).map { String(decoding: $0, as: UTF8.self) }
      guard words.count == 2, let session = UInt64(words[0], radix: 16), let expires = Int64(words[1]) else { return nil }
      return Entry(session: session, expires: expires)
    }
  }
}
