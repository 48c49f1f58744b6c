// Reads the timestamps of AWS's documents.
import Runtime

extension WallTime {
  /// Reads `2026-01-31T12:00:00Z`, also with a fraction (ignored) or a UTC offset.
  public init?(iso8601 text: String) {
    guard let time = AWSText.timestamp(text) else { return nil }
    self = time
  }
}
