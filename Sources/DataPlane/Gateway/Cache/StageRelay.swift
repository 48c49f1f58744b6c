// A request to a stage, and its answer, on their way between the client's node and the owner of the key. The link is HTTP/2, which spells
// names in lower case, and a hop, which adds fields; mappings and clients are to see neither.
import Cache
import Runtime

enum StageRelay {
  /// Of a question: the client's head in Base64.
  static let headField: StaticString = "tidegate-head"
  /// Of an answer: `hit`, the backend's status or 0, then the names of the answer's fields as they are spelled.
  private static let noteField: StaticString = "tidegate-stage"

  /// - Parameter text: the client's request.
  static func question(_ text: RequestText, _ question: PeerQuestion) -> [UInt8] {
    var head = TextBuffer()
    head.append(HeadFields(head: text.head).startLine)
    head.append("\r\n")
    // What the engine and admission read there.
    head.append(
      lines: text.fields.filter {
        $0.isNamed("host") || $0.isNamed("x-api-key") || $0.isNamed("traceparent") || $0.isNamed(Invocation.traceField)
      })
    head.append(question.lines)
    head.append(headField)
    head.append(": ")
    head.append(Base64Text.encode(text.head[...]))
    head.append("\r\n\r\n")
    return head.bytes
  }

  /// The client's request out of a question; nil where it has none.
  static func request(in question: RequestText) -> RequestText? {
    guard let head = question.fields.value(headField).flatMap(Base64Text.decode), head.contains(0x20), head.first != 0x20 else {
      return nil
    }
    return RequestText(sharing: head, path: question.path, query: question.query, host: question.host)
  }

  /// The field that goes behind an answer's own.
  static func note(_ fields: [MessageField], isHit: Bool, backendStatus: Int?) -> MessageField {
    var note = MessageField("\(noteField)", isHit ? "hit" : "\(backendStatus ?? 0)")
    for field in fields { note.value += [0x20] + field.name }
    return note
  }

  /// An answer's fields as the owner has made them; nil where its engine has answered instead.
  static func answer(_ fields: [MessageField]) -> (fields: [MessageField], isHit: Bool, backendStatus: Int?)? {
    guard let words = fields.value(noteField)?.split(separator: 0x20), let outcome = words.first else { return nil }
    var rest = fields
    let own = words.dropFirst().compactMap { name in
      rest.firstIndex { $0.isNamed(name) }.map { MessageField(name: name, value: rest.remove(at: $0).value) }
    }
    return (own, ASCII.equals(outcome, "hit"), ASCII.integer(outcome).flatMap { $0 > 0 ? $0 : nil })
  }
}
