// Lambda's metrics for asynchronous calls and streams, and where each is stored.
import APIModel
import Runtime

/// A function has a further series for each group of these, with the group as its stage. They use only those parts of a `TrafficCount`
/// that release 0.2.0 ignores for functions.
public enum EventMetric: String, CaseIterable, Sendable {
  case received = "AsyncEventsReceived"
  case dropped = "AsyncEventsDropped"
  case age = "AsyncEventAge"
  case deadLetterErrors = "DeadLetterErrors"
  case deliveryFailures = "DestinationDeliveryFailures"
  case iteratorAge = "IteratorAge"
  // These have a mapping's id in the place of a function's name.
  case polledRecords = "PolledEventCount"
  case filteredRecords = "FilteredOutEventCount"
  case invokedRecords = "InvokedEventCount"
  case failedRecords = "FailedInvokeEventCount"
  case deletedRecords = "DeletedEventCount"
  case droppedRecords = "DroppedEventCount"
  case reportedRecords = "OnFailureDestinationDeliveredEventCount"

  static let mappingGroup: String = "mapping-"

  var group: String {
    switch self {
    case .received, .dropped, .age: "async"
    case .deadLetterErrors, .deliveryFailures: "delivery"
    case .iteratorAge: "streams"
    case .polledRecords, .filteredRecords: EventMetric.mappingGroup + "polls"
    case .invokedRecords, .failedRecords: EventMetric.mappingGroup + "calls"
    case .deletedRecords: EventMetric.mappingGroup + "deletions"
    case .droppedRecords, .reportedRecords: EventMetric.mappingGroup + "failures"
    }
  }

  /// Nil for an age.
  private var counter: WritableKeyPath<TrafficCount, UInt64>? {
    switch self {
    case .received, .deadLetterErrors, .polledRecords, .invokedRecords, .deletedRecords, .droppedRecords: \.cacheHits
    case .dropped, .deliveryFailures, .filteredRecords, .failedRecords, .reportedRecords: \.cacheMisses
    case .age, .iteratorAge: nil
    }
  }

  var unit: String { counter == nil ? "Milliseconds" : "Count" }

  public func series(function: String) -> TrafficSeries { TrafficSeries(kind: .function, api: function, stage: group) }

  /// - Parameter value: a number of events, or one age in milliseconds.
  public func record(_ value: UInt64, in count: inout TrafficCount) {
    count.requests += 1
    if let counter { count[keyPath: counter] += value } else { count.bytes.record(value, in: HistogramLayout.trafficBytes) }
  }

  func samples(_ count: TrafficCount) -> MetricSamples {
    counter.map { .ones(count[keyPath: $0], of: count[keyPath: $0]) } ?? .values(count.bytes, HistogramLayout.trafficBytes, scale: 1)
  }
}
