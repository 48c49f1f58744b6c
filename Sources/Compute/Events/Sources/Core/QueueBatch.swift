// The messages that a poller has collected within one batching window.

struct QueueBatch: Sendable {
  private let size: Int
  private var indices: [String: Int] = [:]
  private var bytes: Int = 0
  private(set) var messages: [SourceRecord] = []

  init(size: Int) { self.size = size }

  var missing: Int { size - messages.count }
  var isFull: Bool { missing <= 0 || bytes >= SourceRecord.batchBytesMax }

  mutating func add(_ received: [SourceRecord]) {
    for message in received {
      // A message whose visibility timeout ends within the window arrives again. Only its last receipt handle is valid.
      if let index = indices[message.id] {
        messages[index] = message
        continue
      }
      indices[message.id] = messages.count
      bytes += message.bytes.count
      messages.append(message)
    }
  }
}
