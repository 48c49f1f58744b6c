// The log entries and metrics of the Kubernetes source.
import Runtime

public struct KubernetesLogEntry {
  public let isWarning: Bool
  public let message: StaticString
  public let fields: KeyValuePairs<String, JSONValue>
}

final class SourceMonitor: Sendable {
  enum Metric: String, CaseIterable {
    case synced, objects, leader
    case pendingWrites = "pending_writes"
    case requests = "requests_total"
    case lists = "lists_total"
    case watchEvents = "watch_events_total"
    case writes = "writes_total"

    var details: (label: String?, help: String) {
      switch self {
      case .synced: ("kind", "1 while the node follows the changes of a kind; 0 while it serves the last known state.")
      case .objects: ("kind", "Kubernetes objects that the node knows. Secrets and ConfigMaps count only if they are named.")
      case .leader: (nil, "1 if this node holds the Lease and writes to the API server.")
      case .pendingWrites: (nil, "Statuses, Services and events that this node has yet to write.")
      case .requests: ("status", "Finished requests to the API server, by status; `none` if there was no complete response.")
      case .lists: ("kind", "Complete lists: one at the start, and one whenever a watch cannot resume.")
      case .watchEvents: ("kind", "Changes received from the API server.")
      case .writes: ("result", "Attempts to write to the API server: `written`, `unchanged`, `conflict` or `failed`.")
      }
    }
  }

  private let log: @Sendable (KubernetesLogEntry) -> Void
  private let values: Locked<[Metric: [String: Int]]> = Locked([.leader: ["": 0], .pendingWrites: ["": 0]])

  init(log: @escaping @Sendable (KubernetesLogEntry) -> Void) { self.log = log }

  func info(_ message: StaticString, _ fields: KeyValuePairs<String, JSONValue> = [:]) {
    log(KubernetesLogEntry(isWarning: false, message: message, fields: fields))
  }

  func warn(_ message: StaticString, _ fields: KeyValuePairs<String, JSONValue>) {
    log(KubernetesLogEntry(isWarning: true, message: message, fields: fields))
  }

  func add(_ metric: Metric, _ label: String, _ amount: Int = 1) {
    values.withLock { $0[metric, default: [:]][label, default: 0] += amount }
  }

  func set(_ metric: Metric, _ label: String = "", to value: Int) { values.withLock { $0[metric, default: [:]][label] = value } }

  var families: [MetricFamily] { Self.families(of: values.withLock { $0 }) }

  static func families(of values: [Metric: [String: Int]]) -> [MetricFamily] {
    Metric.allCases.map { metric in
      let isCounter: Bool = metric.rawValue.hasSuffix("_total")
      let series: [MetricSeries] = values[metric, default: [:]].sorted { $0.key < $1.key }.map { label, value in
        MetricSeries(
          labels: metric.details.label.map { [$0: label] } ?? MetricLabels.none,
          value: isCounter ? .counter(UInt64(value)) : .gauge(Int64(value)))
      }
      return MetricFamily(
        name: "tidegate_kubernetes_" + metric.rawValue, help: metric.details.help, kind: isCounter ? .counter : .gauge(.max), series: series
      )
    }
  }
}
