// A recorded request as text for a terminal.
import APIModel
import Admin
import Runtime

enum RecordText {
  static func line(_ request: JSONValue, namesNode: Bool) -> String {
    let parts: [String?] = [
      request[text: "time"].map { String($0.dropFirst(11).prefix(12)) }, namesNode ? request[text: "node"] : nil, request[text: "method"],
      request[text: "path"], request[at: "status"] == 0 ? "aborted" : request[at: "status"].text(), duration(request),
      request[text: "reason"],
    ]
    return TerminalText.singleLine(parts.compactMap(\.self).filter { !$0.isEmpty }.joined(separator: " "))
  }

  static func details(_ request: JSONValue, bodies: Bool) -> [String] {
    func body(_ label: String, _ body: JSONValue) -> [String] {
      guard bodies, let size = body["bytes"]?.intValue, size > 0 else { return [] }
      return block(label, [body[text: "text"] ?? "(\(size) bytes)"])
    }
    func message(_ label: String, _ name: String) -> [String] {
      guard let line = request[at: name][text: "line"] else { return [] }
      return block(label, [line] + request[at: name][at: "headers"].elements.map { $0.strings.joined(separator: ": ") })
        + body(label, request[at: name][at: "body"])
    }
    var lines: [String] = message(">", "request")
    for step in request[at: "steps"].elements {
      let detail: String = step[at: "detail"].unlessEmpty.stringValue.map { " (\($0))" } ?? ""
      lines += block(
        step.isTrue("failed") ? "!" : "*", ["\(step[text: "name"] ?? "")\(detail), \(duration(step)): \(step[text: "decision"] ?? "")"])
    }
    lines += message(">>", "integration_request") + message("<<", "integration_response")
    for call in request[at: "calls"].elements {
      lines += block("function", ["\(call[text: "function"] ?? ""), \(call[at: "duration_ms"].isNull ? "still running" : duration(call))"])
      lines += body("  event", call[at: "event"]) + block("  log", call[at: "log"].strings)
      lines += call[text: "error"].map { block("  error", [$0] + call[at: "stack_trace"].strings) } ?? body("  result", call[at: "result"])
    }
    return lines + message("<", "response") + [""]
  }

  private static func block(_ label: String, _ texts: [String]) -> [String] {
    texts.flatMap { $0.split(whereSeparator: \.isNewline) }.map { "  \(label) \(TerminalText.singleLine(String($0)))" }
  }

  private static func duration(_ value: JSONValue) -> String { Figures.milliseconds(value["duration_ms"]?.doubleValue) }
}
