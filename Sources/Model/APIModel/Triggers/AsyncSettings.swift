// How a function's asynchronous calls are retried, and where their results go.
import Runtime

/// Lambda's `EventInvokeConfig` and `DeadLetterConfig`. Nil means Lambda's default.
public struct AsyncSettings: Equatable, Sendable {
  public enum Destination: Sendable {
    case onSuccess, onFailure, deadLetter

    /// Why this ARN cannot be such a destination. Nil if it can.
    public func refusal(of text: String) -> String? {
      let (services, names): ([String], String) =
        switch self {
        case .onSuccess: (["sqs", "sns", "lambda", "events"], "a queue, a topic, a function or an event bus")
        case .onFailure: (["sqs", "sns", "lambda", "events", "s3"], "a queue, a topic, a function, an event bus or a bucket")
        case .deadLetter: (["sqs", "sns"], "a queue or a topic")
        }
      guard let arn = ResourceARN(text), services.contains(arn.service) else { return "\(Shown.text(text)) is not the ARN of \(names)" }
      return arn.resource.hasSuffix(".fifo") ? "\(Shown.text(text)) is FIFO; Lambda sends only to standard queues and topics" : nil
    }
  }

  public static let retryRange: ClosedRange<Int> = 0...2
  public static let ageRange: ClosedRange<Int> = 60...21_600

  public var retries: Int?
  public var ageMaxSeconds: Int?
  /// An ARN. In a configuration file, it can also be the name of a function.
  public var onSuccess: String?
  public var onFailure: String?
  /// It applies to the calls of all versions.
  public var deadLetter: String?
  /// The wait before the first retry. Only a configuration file sets it and `queueMax`, so they are not stored.
  public var retryDelay: Duration?
  /// The most events that wait on one node.
  public var queueMax: Int?

  public init() {}

  public init?(json: JSONValue) {
    (retries, ageMaxSeconds) = (json["retries"]?.intValue.map { Int($0) }, json["max_age"]?.intValue.map { Int($0) })
    (onSuccess, onFailure, deadLetter) = (json[text: "on_success"], json[text: "on_failure"], json[text: "dead_letter"])
    guard retries.map(AsyncSettings.retryRange.contains) ?? true, ageMaxSeconds.map(AsyncSettings.ageRange.contains) ?? true else {
      return nil
    }
  }

  public var json: JSONValue {
    var json: JSONValue = [:]
    if let retries { json[at: "retries"] = JSONValue(retries) }
    if let ageMaxSeconds { json[at: "max_age"] = JSONValue(ageMaxSeconds) }
    json[text: "on_success"] = onSuccess
    json[text: "on_failure"] = onFailure
    json[text: "dead_letter"] = deadLetter
    return json
  }

  /// Of an uploaded function's settings, whether a stack or the Lambda API has made them.
  public static func triggerID(function: String, qualifier: String) -> String {
    FunctionTrigger.id(name: "\(function):\(qualifier)", scope: "async")
  }

  public var destinations: [String] { [onSuccess, onFailure, deadLetter].compactMap(\.self) }
}
