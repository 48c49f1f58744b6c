// Formats a line of the node's log: a JSON object with the time, the level, the source, the message and the message's fields.
import Runtime

enum LogLine {
  /// Bytes of a line, its newline included: what a pipe takes in one piece (PIPE_BUF), so that lines of several processes never mix.
  static let bytesMax = 4096
  /// Bytes of one text among the fields; longer ones are cut.
  static let textBytesMax = 1024

  /// - Parameters:
  ///   - level: `debug`, `info`, `warn` or `error`.
  ///   - from: who speaks, such as `master` or `node`.
  ///   - message: a short sentence without variable parts.
  ///   - fields: in the order in which they are to appear; those that do not fit are left out, and `"cut":true` says so.
  static func bytes(
    _ time: WallTime, level: StaticString, from: String, _ message: String, _ fields: some Sequence<(key: String, value: JSONValue)>
  ) -> [UInt8] {
    var line = JSONWriter()
    line.write(raw: "{\"time\":")
    line.write(quoted: time.rfc3339)
    line.write(raw: ",\"level\":\"")
    line.write(raw: level)
    line.write(raw: "\",\"from\":")
    line.write(quoted: from)
    line.write(raw: ",\"message\":")
    line.write(.string(cut(message)))
    var result = TerminalText.escaped(line.bytes)
    let end: StaticString = ",\"cut\":true}\n"
    var isCut = false
    for (key, value) in fields {
      var field = JSONWriter()
      field.write(raw: ",")
      field.write(quoted: key)
      field.write(raw: ":")
      field.write(cut(value))
      let shown: [UInt8] = TerminalText.escaped(field.bytes)
      if result.count + shown.count + end.utf8CodeUnitCount > bytesMax { isCut = true } else { result += shown }
    }
    result += Array((isCut ? end.description : "}\n").utf8)
    return result
  }

  private static func cut(_ value: JSONValue) -> JSONValue {
    guard case .string(let text) = value else { return value }
    return .string(cut(text))
  }

  private static func cut(_ text: String) -> String {
    guard text.utf8.count > textBytesMax else { return text }
    return String(decoding: text.utf8.prefix(textBytesMax), as: UTF8.self) + "…"
  }
}
