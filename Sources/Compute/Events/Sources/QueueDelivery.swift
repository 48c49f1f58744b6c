// Passes received messages to the function, and deletes those that are done. The queue itself repeats the others.
import APIModel
import AWSWire
import Runtime

struct QueueDelivery: Sendable {
  private let client: QueueClient
  private let completion: Completion<Void>

  /// - Parameter completion: gets an error if the function could not be called.
  init(_ client: QueueClient, then completion: @escaping Completion<Void>) {
    self.client = client
    self.completion = completion
  }

  private var source: RunningSource { client.source }

  func deliver(_ messages: [SourceRecord]) {
    let trigger: FunctionTrigger = source.trigger
    source.count(.polled, messages.count)
    if let notification = trigger.notification { return forward(messages[...], from: notification.service, done: []) }
    guard let mapping = trigger.mapping else { preconditionFailure("the trigger \(trigger.id) has no queue") }
    source.check(mapping.filters, against: messages)
    var wanted: [SourceRecord] = []
    var filtered: [SourceRecord] = []
    for message in messages { if message.passes(mapping.filters) { wanted.append(message) } else { filtered.append(message) } }
    source.count(.filtered, filtered.count)
    let batches: [[SourceRecord]] = SourceRecord.batches(wanted, countMax: mapping.batchSize)
    client.delete(filtered) { invoke(batches, by: mapping) }
  }

  private func invoke(_ batches: [[SourceRecord]], by mapping: EventSourceMapping) {
    guard let batch = batches.first else { return completion(.success(())) }
    let event: [UInt8] = SourceRecord.event(batch)
    let began: MonotonicTime = SystemTime().monotonic()
    source.invoke(event, traceID: traceID(of: batch[0])) { response in
      let result: FunctionResult
      do { result = try response.get() } catch { return completion(.failure(error)) }
      let outcome: BatchOutcome = BatchOutcome(result, of: batch, reportsItemFailures: mapping.reportsItemFailures)
      source.note(outcome, of: batch, in: "function")
      if let failure = MessageFailure(outcome, of: batch, result: result, queue: mapping.source.resource) {
        source.report(failure, event: event, result: result.payload, duration: SystemTime().monotonic() - began)
      }
      let blockedGroups: Set<String> = mapping.isFIFO ? Set(batch.indices.filter(outcome.hasFailed).map { batch[$0].key }) : []
      let rest: [[SourceRecord]] = batches.dropFirst().map { $0.filter { !blockedGroups.contains($0.key) } }
      client.delete(batch.indices.filter { !outcome.hasFailed($0) }.map { batch[$0] }) { invoke(rest.filter { !$0.isEmpty }, by: mapping) }
    }
  }

  /// These services call functions asynchronously, so a message is done when its event is stored.
  private func forward(_ messages: ArraySlice<SourceRecord>, from service: QueuedNotification.Service, done: [SourceRecord]) {
    guard let message = messages.first else { return client.delete(done) { completion(.success(())) } }
    let next: @Sendable (_ isDone: Bool) -> Void = { isDone in
      SourceThreads.steps.run { forward(messages.dropFirst(), from: service, done: isDone ? done + [message] : done) }
    }
    switch NotificationEvent(body: message.json[text: "body"] ?? "", from: service, subscription: source.trigger.id) {
    case .test: next(true)
    case .foreign:
      let hint: String = service == .sns ? "; raw message delivery must be off" : ""
      source.count(.failed, 1)
      let error: SourceError = SourceError("the message \(Shown.text(message.id)) is not from \(service) and stays in the queue\(hint)")
      source.report(error, in: "function", messages: [message.id])
      next(false)
    case .event(let payload):
      source.invoke(payload, mode: .event, traceID: traceID(of: message)) { response in
        switch response {
        case .failure(let error): client.delete(done) { completion(.failure(error)) }
        case .success(let result):
          source.note(result.isFunctionError ? .failed : .succeeded, of: [message], in: "function")
          next(!result.isFunctionError)
        }
      }
    }
  }

  /// The sender chooses it, and it becomes a header field.
  private func traceID(of message: SourceRecord) -> String? {
    message.json[at: "attributes"][text: "AWSTraceHeader"].flatMap { text in
      text.utf8.count <= 256 && text.utf8.allSatisfy { $0 >= 0x20 && $0 < 0x7F } ? text : nil
    }
  }
}
