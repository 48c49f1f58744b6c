// The response of an OpenTelemetry collector to one message.
import Runtime

public enum CollectorAnswer: Equatable, Sendable {
  case taken
  /// It accepted the message except for this many spans or data points, which must not be sent again.
  case partlyTaken(rejected: Int)
  /// It will never take that.
  case refused(String)
  /// It may take it later.
  case failed(String)
  /// It may take it later, and asks for a delay with `Retry-After`.
  case postponed(String, Duration)
}
