// Passes the bytes of a watch from the HTTP client's thread to the source's queue, as lines.
import Runtime

final class WatchStream: Sendable {
  private struct State {
    var lines: [UInt8] = []
    var partial: [UInt8] = []
    var isClosed: Bool = false
  }

  /// A watch that gets this far ahead is ended, and resumes from the last event that was handled.
  private static let backlogBytesMax: Int = 16 << 20

  private let state: Locked<State> = Locked(State())

  /// - Returns: false if the watch must end.
  func append(_ bytes: [UInt8]) -> Bool {
    state.withLock { state in
      guard !state.isClosed, state.lines.count + state.partial.count + bytes.count <= Self.backlogBytesMax else { return false }
      if let end = bytes.lastIndex(of: UInt8(ascii: "\n")) {
        state.lines += state.partial + bytes[...end]
        state.partial = Array(bytes[(end + 1)...])
      } else {
        state.partial += bytes
      }
      return true
    }
  }

  func takeLines() -> [ArraySlice<UInt8>] { state.withLock { exchange(&$0.lines, with: []) }.split(separator: UInt8(ascii: "\n")) }

  func close() { state.withLock { $0 = State(isClosed: true) } }
}
