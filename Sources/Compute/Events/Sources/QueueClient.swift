// The calls of SQS. They need no permission beyond those that Lambda's own pollers need.
import APIModel
import AWSWire
import Runtime

struct QueueClient: Sendable {
  /// A stopping node waits for deletions, so they give up sooner.
  private static let failuresAfterStopMax: Int = 4

  let source: RunningSource
  let service: SourceClient

  init(_ queue: ResourceARN, for source: RunningSource) {
    self.source = source
    service = SourceClient(queue, for: source)
  }

  func receive(atMost count: Int, waitSeconds: Int, then completion: @escaping Completion<[SourceRecord]>) {
    let request: JSONValue = [
      "MaxNumberOfMessages": JSONValue(min(count, EntryRetries.entriesPerCall)), "WaitTimeSeconds": JSONValue(waitSeconds),
      "AttributeNames": ["All"], "MessageAttributeNames": ["All"],
    ]
    service.call("ReceiveMessage", request) { result in
      completion(result.map { $0[at: "Messages"].elements.map { SourceRecord(message: $0, queue: service.arn) } })
    }
  }

  /// `completion` gets nil if the attribute cannot be read.
  func attribute(_ name: String, then completion: @escaping @Sendable (Int?) -> Void) {
    service.call("GetQueueAttributes", ["AttributeNames": [.string(name)]]) { result in
      completion((try? result.get())?[at: "Attributes"][text: name].flatMap { Int($0) })
    }
  }

  /// A lost deletion runs the function again, so it shows in the source's status.
  func delete(_ messages: [SourceRecord], then next: @escaping Step) {
    guard !messages.isEmpty else { return SourceThreads.steps.run(next) }
    change("DeleteMessageBatch", entries(of: messages), [:]) { [count = messages.count] end in
      source.count(.deleted, end.succeeded)
      source.attempt("deletion") {
        guard end.succeeded < count else { return }
        throw SourceError("DeleteMessageBatch failed for \(count - end.succeeded) messages, which will arrive again: \(end.lastError)")
      }
      next()
    }
  }

  /// Makes messages visible again at once. If that fails, their visibility timeout does it.
  func release(_ messages: [SourceRecord], then next: @escaping Step) {
    change("ChangeMessageVisibilityBatch", entries(of: messages), ["VisibilityTimeout": 0]) { _ in next() }
  }

  private func entries(of messages: [SourceRecord]) -> EntryRetries { EntryRetries(messages.map { $0.json[text: "receiptHandle"] ?? "" }) }

  private func change(_ action: String, _ retries: EntryRetries, _ settings: JSONValue, _ end: @escaping @Sendable (EntryRetries) -> Void) {
    let entries: [JSONValue] = retries.next.enumerated().map { settings.merging(["Id": .string("\($0)"), "ReceiptHandle": .string($1)]) }
    service.call(action, ["Entries": .array(entries)]) { result in
      var rest: EntryRetries = retries
      var requestedDelay: Duration = .zero
      switch result {
      case .success(let response): rest.note(failed: response[at: "Failed"].elements.compactMap { EntryRetries.FailedEntry(json: $0) })
      case .failure(let error):
        let failure: ServiceCaller.Failure? = error as? ServiceCaller.Failure
        requestedDelay = failure?.retryAfter ?? .zero
        rest.note(error: "\(error)", isTransient: failure?.isTransient == true || failure?.response?.code.contains("Throttl") == true)
      }
      let isCutShort: Bool = source.signal.isStopped && rest.failures >= QueueClient.failuresAfterStopMax
      if rest.next.isEmpty || isCutShort { return end(rest) }
      // The jitter spreads the batches that were throttled together.
      let delay: Duration = max(rest.delay * Double.random(in: 0.75...1.25), requestedDelay)
      SourceThreads.after(delay) { [rest] in change(action, rest, settings, end) }
    }
  }
}
