// Reads the records of one shard in order, within the service's rate limit.
import APIModel
import AWSWire
import Runtime

// SAFETY: only its reader's chain of callbacks uses it.
final class ShardCursor: @unchecked Sendable {
  private let stream: StreamPoller
  private let shard: String
  /// Earlier records are skipped.
  private let startTime: Double?
  private var iterator: String?
  /// Leads past the shard's history. It was taken a moment after `startTime`, so the oldest page is read first: where the history is
  /// that short, the records of that moment are delivered too.
  private var shortcut: String?
  private var isSkipping: Bool = false
  /// The last record that was read.
  private var sequence: String?
  private var pace: ReadPace = ReadPace(secondsBehind: 0)
  private(set) var nextRead: MonotonicTime = .zero
  /// Since when reads have found nothing new, in seconds since 1970.
  private(set) var idleSince: Double?
  private(set) var isAtEnd: Bool = false

  init(_ stream: StreamPoller, shard: String, startTime: Double?) {
    self.stream = stream
    self.shard = shard
    self.startTime = startTime
  }

  func move(to checkpoint: ShardCheckpoint) {
    sequence = checkpoint.sequence
    shortcut = sequence == nil && startTime != nil ? checkpoint.startIterator : nil
  }

  /// After an error, the next call continues behind the last record that was returned.
  func read(_ completion: @escaping Completion<[SourceRecord]>) {
    let began: MonotonicTime = SystemTime().monotonic()
    let onPage: Completion<ShardPage> = { [self] result in
      nextRead = began + ReadPace.catchUpInterval
      switch result {
      case .success(let page): completion(.success(accept(page, readAt: began)))
      case .failure(let error): completion(recover(from: error) ? .success([]) : .failure(error))
      }
    }
    if let iterator { return stream.client.page(of: shard, iterator: iterator, role: stream.roleARN, onPage) }
    if sequence == nil { isSkipping = !stream.client.isKinesis }
    pace = ReadPace(secondsBehind: StreamShard.openingTime(of: shard).map { SystemTime().wall().fractionalSeconds - $0 } ?? 0)
    stream.client.page(of: shard, at: position, role: stream.roleARN, onPage)
  }

  private var position: StreamClient.Position {
    if let sequence { return .after(sequence: sequence) }
    if let startTime, stream.client.isKinesis { return .time(startTime) }
    return .oldest
  }

  private func accept(_ page: ShardPage, readAt began: MonotonicTime) -> [SourceRecord] {
    let now: Double = SystemTime().wall().fractionalSeconds
    let records: [SourceRecord] = skipHistory(page.records)
    isAtEnd = page.next == nil
    if let end = shortcut.take(), records.isEmpty {
      iterator = end
      isSkipping = false
      pace = ReadPace(secondsBehind: now - (startTime ?? now))
      return []
    }
    iterator = page.next
    sequence = page.records.last?.id ?? sequence
    pace.note(page, isClosed: stream.isClosed(shard), now: now)
    idleSince = page.records.isEmpty && !pace.isBehind ? idleSince ?? now : nil
    nextRead = max(began + pace.interval, SystemTime().monotonic() + pace.rest)
    return records
  }

  /// DynamoDB has no iterator for a time. It rounds times down to the second, and some compatible servers to the minute.
  private func skipHistory(_ records: [SourceRecord]) -> [SourceRecord] {
    guard isSkipping, let startTime else { return records }
    let precision: Double = records.allSatisfy { Int($0.arrival) % 60 == 0 } ? 60 : 1
    let rest: ArraySlice<SourceRecord> = records.drop { $0.arrival + precision <= startTime }
    isSkipping = rest.isEmpty
    return Array(rest)
  }

  /// - Returns: whether a new iterator is all that it takes.
  private func recover(from error: any Error) -> Bool {
    guard !StreamClient.isTransient(error) else { return false }
    let response: ServiceError? = (error as? ServiceCaller.Failure)?.response
    let isTrimmed: Bool = response?.code == "TrimmedDataAccessException"
    if iterator.take() != nil { return isTrimmed || response?.code == "ExpiredIteratorException" }
    if isTrimmed, sequence == nil, let end = shortcut.take() {
      iterator = end
      return true
    }
    // A Kinesis stream that is deleted and created again has the same ARN and shard ids.
    let isForeign: Bool = response.map { $0.code == "InvalidArgumentException" && $0.message.contains("SequenceNumber") } ?? false
    guard isTrimmed || isForeign, sequence.take() != nil else { return false }
    let problem: String = "the checkpoint of \(Shown.text(shard)) is no longer in the stream, so later records may have expired unread"
    stream.source.host.warn(problem + "; reading continues at its oldest record", about: stream.source.trigger)
    return true
  }
}
