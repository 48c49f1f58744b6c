// Where metrics in the CloudWatch embedded format are written.
import APIModel

public enum MetricDestination: Equatable, Sendable {
  case stdout
  case file(String)
  case agent(HostPort)

  /// - Parameter text: as `TextForm.metricSink` has it; nil for `off`.
  public init?(_ text: String) {
    switch text {
    case "off": return nil
    case "stdout": self = .stdout
    case _ where text.hasPrefix("tcp://"):
      guard let address = try? HostPort.parse(String(text.dropFirst(6))) else { return nil }
      self = .agent(address)
    case _: self = .file(text)
    }
  }
}
