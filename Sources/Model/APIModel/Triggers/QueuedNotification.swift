// A bucket, topic or event bus whose events reach a function through an SQS queue.
import Runtime

/// The service applies its own filters and input transformations before it writes to the queue.
public struct QueuedNotification: Equatable, Sendable {
  public enum Service: String, Hashable, Sendable, CaseIterable { case s3, sns, events }

  public var service: Service
  /// For people: the bucket, topic or bus.
  public var source: String
  public var queue: ResourceARN

  public init(_ service: Service, source: String, queue: ResourceARN) { (self.service, self.source, self.queue) = (service, source, queue) }

  public init?(json: JSONValue) {
    guard let service = json[text: "service"].flatMap(Service.init), let queue = json[text: "queue"].flatMap(ResourceARN.init) else {
      return nil
    }
    self.init(service, source: json[text: "source"] ?? "", queue: queue)
  }

  public var json: JSONValue { ["service": .string(service.rawValue), "source": .string(source), "queue": .string(queue.description)] }
}
