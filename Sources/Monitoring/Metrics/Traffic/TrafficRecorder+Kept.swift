// Owns for how long counts of requests are kept. Holding the disk to that is TrafficRecorder's.
import Config
import Runtime

extension TrafficRecorder {
  /// For how long counts are kept, in minutes.
  public struct Kept: Sendable {
    var byMinute: UInt32
    /// Summed up by the hour.
    var byHour: UInt32
    /// Bytes that all of it may take on disk.
    var bytesMax: UInt64

    /// What is kept where that takes too much: half as long each time.
    func shortened(_ times: UInt32) -> Kept {
      Kept(byMinute: max(byMinute >> times, min(byMinute, 180)), byHour: max(byHour >> times, min(byHour, 1440)), bytesMax: bytesMax)
    }
  }
}

extension TrafficRecorder.Kept {
  public init(_ metrics: Configuration.Metrics) {
    func minutes(_ duration: Duration) -> UInt32 { UInt32(clamping: duration.wholeNanoseconds / 60_000_000_000) }
    self.init(byMinute: minutes(metrics.keep), byHour: minutes(metrics.keepHours), bytesMax: UInt64(metrics.bytesMax))
  }
}
