// Decides how soon a shard is read again. All consumers of a shard share its five reads a second.
import Runtime

/// A response of `GetRecords`.
struct ShardPage: Sendable {
  var records: [SourceRecord] = []
  /// Nil at the end of a closed shard.
  var next: String?
  /// Only Kinesis reports it.
  var secondsBehind: Double?
}

struct ReadPace {
  static let catchUpInterval: Duration = .milliseconds(250)
  private static let kinesisBytesPerSecond: Int = 2 << 20
  /// DynamoDB ends a page at 1,000 records or 1 MB, and an item has up to 400 KB.
  private static let fullPage: (records: Int, bytes: Int) = (1_000, 500_000)
  /// DynamoDB closes a shard after about four hours.
  private static let shardSeconds: Double = 4 * 3_600
  private static let freshSeconds: Double = 5
  /// An empty page of DynamoDB may be a gap in the history or the newest position. It is assumed to cover this much time.
  private static let emptyPageSeconds: Double = 60

  /// For DynamoDB, an estimate.
  private var secondsBehind: Double
  private(set) var isBehind: Bool = true
  /// From the last response to the next read, for Kinesis's limit on bytes.
  private(set) var rest: Duration = .zero

  init(secondsBehind: Double) { self.secondsBehind = min(secondsBehind, ReadPace.shardSeconds) }

  /// From the start of the last read to the next.
  var interval: Duration { isBehind ? ReadPace.catchUpInterval : .seconds(1) }

  mutating func note(_ page: ShardPage, isClosed: Bool, now: Double) {
    let bytes: Int = page.records.reduce(0) { $0 + $1.bytes.count }
    if let reported = page.secondsBehind {
      let dataBytes: Int = page.records.reduce(0) { $0 + ($1.json[at: "kinesis"][text: "data"]?.utf8.count ?? 0) } / 4 * 3
      rest = .milliseconds(dataBytes * 1_000 / ReadPace.kinesisBytesPerSecond)
      isBehind = reported >= 1
      return
    }
    secondsBehind = page.records.last.map { min(now - $0.arrival, ReadPace.shardSeconds) } ?? secondsBehind - ReadPace.emptyPageSeconds
    let isFull: Bool = page.records.count >= ReadPace.fullPage.records || bytes >= ReadPace.fullPage.bytes
    isBehind = isFull || isClosed || secondsBehind > ReadPace.freshSeconds
  }
}
