// When a function is called by the clock, and with which event.
import Runtime

public struct FunctionSchedule: Equatable, Sendable {
  /// The AWS service whose syntax and events apply: EventBridge's rules, or EventBridge Scheduler.
  public enum Service: String, Hashable, Sendable { case events, scheduler }

  public static let inputBytesMax: Int = 256 << 10
  public static let ageRange: ClosedRange<Int> = 60...86_400

  public var service: Service
  /// Of the rule or the schedule. Handlers find it in the event's `resources`.
  public var arn: String
  public var expression: String
  /// A name of the tz database. Nil means UTC.
  public var timeZone: String?
  /// In Unix time. Both are inclusive, and `at` ignores them.
  public var start: Int?
  public var end: Int?
  /// JSON that replaces the event. With `inputPaths`, it is the template of an input transformer.
  public var input: String?
  public var inputPaths: [String: String]?
  /// The part of the event that the function gets, such as `$.time`.
  public var inputPath: String?
  /// How late a missed time may still fire.
  public var ageMaxSeconds: Int = FunctionSchedule.ageRange.upperBound
  /// Scheduler's `ActionAfterCompletion`.
  public var isDeletedAfterCompletion: Bool = false

  public init(_ service: Service, arn: String, expression: String) {
    (self.service, self.arn, self.expression) = (service, arn, expression)
  }

  /// Takes the input and the maximum age from a target as AWS's APIs and templates have it, and validates the result.
  public mutating func complete(target: JSONValue) throws(TriggerError) {
    func text(_ value: JSONValue) -> String? { value.isNull || value == "" ? nil : value.stringValue ?? value.text() }
    let transformer: JSONValue = target[at: "InputTransformer"]
    (input, inputPath) = (text(target[at: "Input"]), text(target[at: "InputPath"]))
    if !transformer.isNull {
      guard input == nil else { throw TriggerError("Input", "Input, InputPath and InputTransformer exclude each other") }
      input = text(transformer[at: "InputTemplate"]) ?? ""
      inputPaths = Dictionary(transformer[at: "InputPathsMap"].members.map { ($0.name, text($0.value) ?? "") }) { _, last in last }
    }
    if let age = text(target[at: "RetryPolicy"][at: "MaximumEventAgeInSeconds"]) { ageMaxSeconds = Int(age) ?? 0 }
    try validate()
  }

  /// Names the settings of a target that have no effect. At AWS they concern only the delivery to the function's queue.
  public static func warning(about target: JSONValue) -> String? {
    // Tools send AWS's default, which means retrying until the maximum age, as is done here.
    let isDefault: Bool = [.null, 185, "185"].contains(target[at: "RetryPolicy"][at: "MaximumRetryAttempts"])
    let names: [String] =
      (isDefault ? [] : ["MaximumRetryAttempts"]) + (target[at: "DeadLetterConfig"].members.isEmpty ? [] : ["DeadLetterConfig"])
    if names.isEmpty { return nil }
    return "a schedule does not use \(names.joined(separator: " or ")); set retries and a failure destination on the function"
  }

  public func validate() throws(TriggerError) {
    _ = try ScheduleExpression(expression, for: service)
    if let timeZone { _ = try TimeZoneFile.read(timeZone) }
    if let start, let end, start > end { throw TriggerError("EndDate", "the end is before the start") }
    guard FunctionSchedule.ageRange.contains(ageMaxSeconds) else {
      throw TriggerError("RetryPolicy", "MaximumEventAgeInSeconds must be from 60 to 86400")
    }
    for path in Array((inputPaths ?? [:]).values) + [inputPath ?? "$"] where path != "$" && !path.hasPrefix("$.") {
      throw TriggerError(inputPaths == nil ? "InputPath" : "InputTransformer", "\(Shown.text(path)) is not a path such as $.time")
    }
    guard let input else { return }
    guard input.utf8.count <= FunctionSchedule.inputBytesMax else { throw TriggerError("Input", "the input is larger than 256 KiB") }
    guard inputPath == nil else { throw TriggerError("InputPath", "Input, InputPath and InputTransformer exclude each other") }
    do { _ = try JSONValue.parse(ScheduledEvent(self, time: .zero, id: "id").payload) } catch {
      throw TriggerError(inputPaths == nil ? "Input" : "InputTransformer", "the input is not JSON: \(error)")
    }
  }
}

extension FunctionSchedule {
  public init?(json: JSONValue) {
    guard let service = json[text: "service"].flatMap(Service.init), let arn = json[text: "arn"], let expression = json[text: "expression"]
    else { return nil }
    func number(_ name: String) -> Int? { json[name]?.intValue.map { Int($0) } }
    self.init(service, arn: arn, expression: expression)
    (timeZone, input, inputPath) = (json[text: "time_zone"], json[text: "input"], json[text: "input_path"])
    (start, end, ageMaxSeconds) = (number("start"), number("end"), number("max_age") ?? ageMaxSeconds)
    isDeletedAfterCompletion = json.isTrue("delete")
    inputPaths = json["input_paths"].map { Dictionary($0.members.map { ($0.name, $0.value.stringValue ?? "") }) { _, last in last } }
  }

  public var json: JSONValue {
    var json: JSONValue = ["service": .string(service.rawValue), "arn": .string(arn), "expression": .string(expression)]
    for (name, text) in [("time_zone", timeZone), ("input", input), ("input_path", inputPath)] { json[text: name] = text }
    for case (let name, let number?) in [("start", start), ("end", end), ("max_age", ageMaxSeconds)] { json[at: name] = JSONValue(number) }
    if let inputPaths { json[at: "input_paths"] = .object(inputPaths.sorted(by: <).map { JSONMember($0.key, .string($0.value)) }) }
    if isDeletedAfterCompletion { json[at: "delete"] = true }
    return json
  }
}
