// Splits a streamed result into its JSON metadata and its payload (API Gateway developer guide, "Set up a Lambda proxy integration with
// payload response streaming").

/// Collects the start of a stream until the delimiter of eight null bytes has arrived.
struct StreamPrelude {
  enum Progress: Equatable {
    case incomplete
    case complete(metadata: ArraySlice<UInt8>, payload: ArraySlice<UInt8>)
    /// The delimiter does not end within `bytesMax`.
    case tooLong
  }

  static let bytesMax: Int = 16 << 10
  static let delimiterBytes: Int = 8

  private var collected: [UInt8] = []
  /// The number of null bytes at the end of `collected`.
  private var nulls: Int = 0

  /// Adds the next piece of the stream. Do not call it again after a result other than `incomplete`.
  mutating func add(_ piece: [UInt8]) -> Progress {
    for (index, byte) in piece.enumerated() {
      if collected.count == StreamPrelude.bytesMax { return .tooLong }
      collected.append(byte)
      nulls = byte == 0 ? nulls + 1 : 0
      if nulls == StreamPrelude.delimiterBytes { return .complete(metadata: collected.dropLast(nulls), payload: piece[(index + 1)...]) }
    }
    return .incomplete
  }
}
