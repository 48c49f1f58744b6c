// Writes a response that the gateway has built to the client.
import Proxy
import Runtime

/// The head of a response that the gateway builds.
enum ResponseHead {
  /// The most header lines, and their bytes: as many as the engine accepts from a backend.
  static let fieldsMax: Int = 240
  static let bytesMax: Int = 96 << 10

  /// The status line and the header lines, without framing and without the blank line. Nil if they exceed a limit.
  static func text(_ status: Int, _ fields: [MessageField], _ worker: Worker) -> TextBuffer? {
    if fields.count > fieldsMax { return nil }
    var head = TextBuffer()
    head.append(statusLine: status)
    // The engine writes the framing and the connection's headers, whatever a backend sent or a definition maps.
    let isPlain = fields.place(of: "content-length") == nil && fields.place(of: "connection") == nil
    head.append(lines: isPlain ? fields : fields.filter { !$0.isNamed("content-length") && !$0.isNamed("connection") })
    // SAFETY: the line is the worker's, bounded by its count, and copied at once.
    if fields.place(of: "date") == nil { head.append(worker.dateLine.assumingMemoryBound(to: UInt8.self)) }
    if head.count > bytesMax { return nil }
    return head
  }

  static func bytes(_ status: Int, _ fields: [MessageField], _ worker: Worker) -> [UInt8]? {
    guard let head = text(status, fields, worker) else { return nil }
    return head.bytes
  }
}

extension LocalReply {
  /// Sends a whole response, or fails the request if the response's head is too large.
  func send(_ answer: StageAnswer) {
    if !sendIfValid(answer) { fail(.internalError) }
  }

  /// - Returns: false, with nothing sent, if the response's head is too large.
  // SAFETY: the engine sends or copies the head and the body during the call.
  func sendIfValid(_ answer: StageAnswer) -> Bool {
    guard let head = ResponseHead.text(answer.status, answer.fields, worker) else { return false }
    answer.body.withUnsafeBufferPointer { body in
      send(
        StoredAnswer(
          status: answer.status, head: head.start, headCount: head.count, added: head.start, addedCount: 0,
          body: body.baseAddress ?? UnsafePointer(head.start), bodyCount: body.count))
    }
    return true
  }
}

extension TextBuffer {
  mutating func append(statusLine status: Int) {
    let reason = ReasonPhrase.bytes(status)
    append("HTTP/1.1 ")
    append(decimal: UInt64(status))
    append(0x20)
    append(UnsafeBufferPointer(start: reason.start, count: reason.count))
    append("\r\n")
  }
}
