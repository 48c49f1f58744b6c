// Splits the output of a process into log lines, and limits their length and rate.

/// The state of one process's output.
struct LogSplitter {
  static let lineBytesMax: Int = 64 << 10
  static let bytesPerSecond: Int = 2 << 20
  static let burstBytes: Int = 4 << 20
  /// Each call adds this much to the allowance, so that a busy function can still log every call.
  static let bytesPerCall: Int = 4 << 10
  /// Added to the length of each line, so that the number of lines is limited too.
  private static let lineCost: Int = 64
  /// Once output is being dropped, logging resumes when this much allowance has built up.
  private static let resumeBytes: Int = 1 << 20

  private var line: [UInt8] = []
  /// Whether the rest of an overlong line is being skipped.
  private var isSkipping: Bool = false
  private var allowance: Int = LogSplitter.burstBytes
  private var refilled: UInt64 = 0
  private var droppedBytes: Int = 0

  mutating func callBegan() { allowance = min(allowance + LogSplitter.bytesPerCall, LogSplitter.burstBytes) }

  /// - Parameter now: monotonic nanoseconds.
  mutating func append(_ bytes: ArraySlice<UInt8>, now: UInt64, emit: (String) -> Void) {
    let earned: Int = Int(min(now - refilled, 10_000_000_000)) * LogSplitter.bytesPerSecond / 1_000_000_000
    (allowance, refilled) = (min(allowance + earned, LogSplitter.burstBytes), now)
    if allowance >= LogSplitter.resumeBytes { reportDropped(emit) }
    var rest: ArraySlice<UInt8> = bytes
    while !rest.isEmpty && allowance > 0 && droppedBytes == 0 {
      let end: Int? = rest.firstIndex(of: 0x0a)
      let piece: ArraySlice<UInt8> = rest[..<(end ?? rest.endIndex)]
      rest = rest.dropFirst(piece.count + 1)
      allowance -= piece.count
      if !isSkipping {
        isSkipping = line.count + piece.count > LogSplitter.lineBytesMax
        line += piece.prefix(LogSplitter.lineBytesMax - line.count)
        if isSkipping { emit(takeLine() + " [truncated]") } else if end != nil { emit(takeLine()) }
      }
      if end != nil { isSkipping = false }
    }
    droppedBytes += rest.count
  }

  /// Emits an unfinished line. Call it when a call or the process ends.
  mutating func flush(emit: (String) -> Void) {
    if !line.isEmpty { emit(takeLine()) }
    isSkipping = false
    reportDropped(emit)
  }

  private mutating func reportDropped(_ emit: (String) -> Void) {
    guard droppedBytes > 0 else { return }
    if !line.isEmpty { emit(takeLine()) }
    emit("LOGS_DROPPED \(droppedBytes) bytes: the process wrote more than \(LogSplitter.bytesPerSecond >> 20) MiB of logs per second")
    (droppedBytes, isSkipping) = (0, false)
  }

  /// Replaces control characters, which could drive a terminal. Tabs and inner carriage returns belong to Lambda's format.
  private mutating func takeLine() -> String {
    defer { line.removeAll(keepingCapacity: true) }
    allowance -= LogSplitter.lineCost
    if line.last == 0x0d { line.removeLast() }
    line.withUnsafeMutableBufferPointer { line in
      for index in line.indices where line[index] < 0x20 && line[index] != 0x09 && line[index] != 0x0d { line[index] = UInt8(ascii: "?") }
    }
    return String(decoding: line, as: UTF8.self)
  }
}
