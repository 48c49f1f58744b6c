// Shows a progress line on a terminal while a command waits for a node.
import Dispatch
import Foundation
import Glibc
import Runtime

/// Counts the seconds on standard error, where that is a terminal, and leaves nothing behind.
final class WaitingLine {
  static func during<Result, Fault>(_ what: String, _ work: () throws(Fault) -> Result) throws(Fault) -> Result {
    let line = WaitingLine(for: what)
    defer { line?.end() }
    return try work()
  }

  private let queue = DispatchQueue(label: "waiting")
  private let timer: any DispatchSourceTimer

  /// - Parameter what: for whom it waits.
  private init?(for what: String) {
    guard isatty(STDERR_FILENO) == 1 else { return nil }
    timer = DispatchSource.makeTimerSource(queue: queue)
    var seconds = 0
    timer.setEventHandler {
      seconds += 1
      WaitingLine.write("\r\u{1B}[Kwaiting for \(what): \(seconds) s")
    }
    timer.schedule(deadline: .now() + 1, repeating: 1)
    timer.activate()
  }

  private func end() {
    queue.sync {
      timer.cancel()
      WaitingLine.write("\r\u{1B}[K")
    }
  }

  private static func write(_ text: String) { Terminal.error.write(text, isStyled: true) }
}
