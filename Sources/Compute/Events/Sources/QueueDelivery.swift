// Passes received messages to the function, and deletes those that are done. The queue itself repeats the others.
import APIModel
import AWSWire
import Runtime

struct QueueDelivery {
  let source: RunningSource
  let client: SourceClient

  func deliver(_ messages: [SourceRecord]) throws {
    let trigger: FunctionTrigger = source.trigger
    source.count(.polled, messages.count)
    if let mapping = trigger.mapping { try deliver(messages, by: mapping) }
    if let notification = trigger.notification { try forward(messages, from: notification.service) }
  }

  private func deliver(_ messages: [SourceRecord], by mapping: EventSourceMapping) throws {
    source.check(mapping.filters, against: messages)
    var (wanted, filtered): ([SourceRecord], [SourceRecord]) = ([], [])
    for message in messages { if message.passes(mapping.filters) { wanted.append(message) } else { filtered.append(message) } }
    source.count(.filtered, filtered.count)
    delete(filtered)
    var blockedGroups: Set<String> = []
    for whole in SourceRecord.batches(wanted, countMax: mapping.batchSize) {
      let batch: [SourceRecord] = whole.filter { !blockedGroups.contains($0.key) }
      guard let first = batch.first else { continue }
      let result: FunctionResult = try source.invoke(SourceRecord.event(batch), traceID: traceID(of: first))
      let outcome: BatchOutcome = BatchOutcome(result, of: batch, reportsItemFailures: mapping.reportsItemFailures)
      source.note(outcome, of: batch, in: "function")
      if mapping.isFIFO { blockedGroups.formUnion(batch.indices.filter(outcome.hasFailed).map { batch[$0].key }) }
      delete(batch.indices.filter { !outcome.hasFailed($0) }.map { batch[$0] })
    }
  }

  /// These services call functions asynchronously, so a message is done when its event is stored.
  private func forward(_ messages: [SourceRecord], from service: QueuedNotification.Service) throws {
    var done: [SourceRecord] = []
    defer { delete(done) }
    for message in messages {
      switch NotificationEvent(body: message.json[text: "body"] ?? "", from: service, subscription: source.trigger.id) {
      case .test: done.append(message)
      case .foreign:
        let hint: String = service == .sns ? "; raw message delivery must be off" : ""
        source.count(.failed, 1)
        source.report(
          SourceError("the message \(Shown.text(message.id)) is not from \(service) and stays in the queue\(hint)"), in: "function")
      case .event(let payload):
        let isStored: Bool = try !source.invoke(payload, mode: .event, traceID: traceID(of: message)).isFunctionError
        source.note(isStored ? .succeeded : .failed, of: [message], in: "function")
        if isStored { done.append(message) }
      }
    }
  }

  private func delete(_ messages: [SourceRecord]) {
    if !messages.isEmpty, source.attempt("deletion", { try client.delete(messages) }) != nil { source.count(.deleted, messages.count) }
  }

  /// The sender chooses it, and it becomes a header field.
  private func traceID(of message: SourceRecord) -> String? {
    message.json[at: "attributes"][text: "AWSTraceHeader"].flatMap { text in
      text.utf8.count <= 256 && text.utf8.allSatisfy { $0 >= 0x20 && $0 < 0x7F } ? text : nil
    }
  }
}
