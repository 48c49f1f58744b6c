// Reads the records of one shard in order, within the service's rate limit.
import APIModel
import AWSWire
import Runtime

struct ShardCursor {
  private let stream: StreamPoller
  private let shard: String
  /// Earlier records are skipped.
  private let startTime: Double?
  private var iterator: String?
  private var isSkipping: Bool
  /// The last record that was read.
  private var sequence: String?
  private(set) var nextRead: MonotonicTime = .zero
  /// Since when reads have found nothing new, in seconds since 1970.
  private(set) var idleSince: Double?
  private(set) var isAtEnd: Bool = false

  init(_ stream: StreamPoller, shard: String, after sequence: String?, startTime: Double?) {
    (self.stream, self.shard, self.sequence, self.startTime) = (stream, shard, sequence, startTime)
    isSkipping = sequence == nil && !stream.client.isKinesis
  }

  /// After an error, the next call continues behind the last record that was returned.
  mutating func read() throws -> [SourceRecord] {
    let client: SourceClient = stream.client
    let began: MonotonicTime = SystemTime().monotonic()
    guard let page = try nextPage() else { return [] }
    let now: Double = SystemTime().wall().fractionalSeconds
    let name: String = stream.source.catalogFunction?.current.definition.role?.name ?? stream.source.function.name
    let role: String = "arn:aws:iam::\(stream.source.host.account):role/\(name)"
    let records: [SourceRecord] = page[at: "Records"].elements.map {
      client.isKinesis
        ? SourceRecord(kinesis: $0, shard: shard, stream: client.arn, role: role, now: now)
        : SourceRecord(change: $0, stream: client.arn, now: now)
    }
    let isIdle: Bool = records.isEmpty && page["MillisBehindLatest"]?.intValue ?? 0 == 0
    (iterator, sequence, idleSince) = (page[text: "NextShardIterator"], records.last?.id ?? sequence, isIdle ? idleSince ?? now : nil)
    isAtEnd = iterator == nil
    nextRead = began + .milliseconds(client.isKinesis ? (isIdle ? 1_000 : 200) : (isIdle ? 250 : 0))
    guard isSkipping, let startTime else { return records }
    // DynamoDB has no iterator for a time. It rounds times down to the second, and some compatible servers to the minute.
    let rest: ArraySlice<SourceRecord> = records.drop { $0.arrival + (Int($0.arrival) % 60 == 0 ? 60 : 1) <= startTime }
    isSkipping = rest.isEmpty
    return Array(rest)
  }

  /// Nil if a new iterator is needed.
  private mutating func nextPage() throws -> JSONValue? {
    let known: String? = iterator.take()
    do {
      return try stream.client.records(at: known ?? stream.client.iterator(of: shard, after: sequence, time: startTime))
    } catch let failure as ServiceCaller.Failure {
      // A Kinesis stream that is deleted and created again has the same ARN and shard ids.
      let isForeign: Bool = failure.response.map { $0.code == "InvalidArgumentException" && $0.message.contains("SequenceNumber") } ?? false
      if isForeign || failure.response?.code == "TrimmedDataAccessException", known == nil, sequence != nil {
        let problem: String = "the checkpoint of \(Shown.text(shard)) is no longer in the stream; reading continues at its oldest record"
        stream.source.host.warn(problem, about: stream.source.trigger)
        sequence = nil
      } else if failure.response?.code != "ExpiredIteratorException" || known == nil {
        if failure.isTransient { iterator = known }
        throw failure
      }
      return Optional<JSONValue>.none
    }
  }
}
