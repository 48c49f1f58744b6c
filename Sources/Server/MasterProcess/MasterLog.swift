// The master's log: one JSON line on standard error for each change of state.
import CEpoll
import Glibc
import Runtime

enum MasterLog {
  enum Level: String {
    case info, warn, error
  }

  /// - Parameters:
  ///   - event: a short sentence without variable parts.
  ///   - fields: names and texts, in the order in which they are to appear.
  static func line(_ level: Level, _ event: String, _ fields: [(String, String)] = []) {
    let time = CrashReport.timestamp(tg_now(CLOCK_REALTIME))
    var text = "{\"time\":\"\(time)\",\"level\":\"\(level.rawValue)\",\"from\":\"master\",\"message\":\(quoted(event))"
    for (name, value) in fields { text += ",\(quoted(name)):\(quoted(value))" }
    _ = CrashReport.writeAll(STDERR_FILENO, TerminalText.escaped(Array((text + "}\n").utf8)))
  }

  private static func quoted(_ text: String) -> String { JSONValue.string(text).text() }
}
