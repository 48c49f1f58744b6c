// An entry of a function's `sources`: its keys, and their translation into a trigger.
import APIModel
import Runtime

struct SourceSection {
  static let table: SectionTable = SectionTable(
    name: "sources of a function", doc: "A queue or a stream that is polled for the function.",
    keys: [
      .required("arn", .text(.nonEmpty), "The ARN of an SQS queue, a DynamoDB stream or a Kinesis stream."),
      .init("enabled", .flag, "true", "With `false`, nothing is polled. A stream keeps its checkpoints."),
      .optional(
        "unwrap", .choice(["s3", "sns", "events"]), "The queue carries this service's events, which the function gets one by one."),
      .optional("batch", .integer(1...10_000), "The most records in one call: by default 10 for a queue and 100 for a stream."),
      .optional("window", .duration(zero: "no waiting"), "How long to wait for a full batch, in whole seconds up to 5m."),
      .optional("filters", .list(.text(.nonEmpty), atLeast: 1), "Event patterns as JSON text. Records that match none are dropped."),
      .optional("partial_failures", .flag, "The function may return `batchItemFailures`."),
      .optional("concurrency", .integer(2...1_000), "For a queue: the most calls at a time in the whole cluster."),
      .optional("start", .choice(["latest", "trim_horizon", "at_timestamp"]), "Required for a stream: where reading begins."),
      .optional("start_time", .integer(0...10_000_000_000), "For `at_timestamp`: seconds since 1970."),
      .optional("parallel", .integer(1...10), "For a stream: calls at a time for each shard. Records with one key stay in order."),
      .optional("retries", .integer(0...10_000), "For a stream: retries before a batch is given up. Unlimited by default."),
      .optional("max_age", .duration(zero: nil), "For a stream: older records are given up. From one minute to seven days."),
      .optional("bisect", .flag, "For a stream: a batch that fails is split in two."),
      .optional("tumbling_window", .duration(zero: nil), "For a stream: calls pass on a state within windows of this length, up to 15m."),
      .optional("on_failure", .text(.nonEmpty), "For a stream: the ARN of a queue, topic or bucket for reports of what was given up."),
    ])

  /// AWS's name for each key.
  private static let properties: KeyValuePairs<String, String> = [
    "arn": "EventSourceArn", "batch": "BatchSize", "window": "MaximumBatchingWindowInSeconds", "filters": "FilterCriteria",
    "partial_failures": "FunctionResponseTypes", "concurrency": "ScalingConfig", "start": "StartingPosition",
    "start_time": "StartingPositionTimestamp", "parallel": "ParallelizationFactor", "retries": "MaximumRetryAttempts",
    "max_age": "MaximumRecordAgeInSeconds", "bisect": "BisectBatchOnFunctionError", "tumbling_window": "TumblingWindowInSeconds",
    "on_failure": "DestinationConfig",
  ]

  let section: ConfigurationSection

  static func triggers(of name: String, _ function: ConfigurationSection) -> [FunctionTrigger] {
    function.sections("sources").compactMap { section in
      guard let kind = try? SourceSection(section: section).kind() else { return nil }
      var trigger: FunctionTrigger = FunctionTrigger(name: name, scope: "file:" + section.needText("arn"), function: name, kind: kind)
      trigger.isEnabled = section.needFlag("enabled")
      return trigger
    }
  }

  static func check(_ function: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    var seen: Set<String> = []
    for section in function.sections("sources") {
      let isFaulty: Bool = section.values.values.contains { if case .faulty = $0.content { true } else { false } }
      guard let arn = section.text("arn"), !isFaulty else { continue }
      if !seen.insert(arn).inserted { checker.fault(section.mark, section.path, "has the same `arn` as an earlier source; remove one") }
      do throws(TriggerError) { _ = try SourceSection(section: section).kind() } catch {
        let key: String = properties.first { $0.value == error.property }?.key ?? "arn"
        let reason: String = section[key] == nil ? "is required for a stream; write `latest` or `trim_horizon`" : error.description
        checker.fault(section[key]?.mark ?? section.mark, "\(section.path).\(key)", reason)
      }
    }
  }

  private func kind() throws(TriggerError) -> FunctionTrigger.Kind {
    var request: JSONValue = [:]
    for (key, property) in SourceSection.properties { request[at: property] = value(key) }
    guard let service = section.text("unwrap").flatMap(QueuedNotification.Service.init) else {
      return .mapping(try EventSourceMapping(json: request))
    }
    if let other = request.members.dropFirst().first { throw TriggerError(other.name, "cannot be combined with `unwrap`; remove it") }
    guard let queue = (try? EventSourceMapping(json: request))?.source else {
      throw TriggerError("EventSourceArn", "must be the ARN of a queue, because the source has `unwrap`")
    }
    return .notification(QueuedNotification(service, source: queue.description, queue: queue))
  }

  private func value(_ key: String) -> JSONValue {
    switch (key, section[key]?.content) {
    case ("filters", .list?): ["Filters": .array(section.texts(key).map { ["Pattern": .string($0)] })]
    case ("partial_failures", .flag(let flag)?): flag ? ["ReportBatchItemFailures"] : []
    case ("concurrency", .integer(let count)?): ["MaximumConcurrency": JSONValue(count)]
    case ("on_failure", .text(let arn)?): ["OnFailure": ["Destination": .string(arn)]]
    case (_, .text(let text)?): .string(key == "start" ? text.uppercased() : text)
    case (_, .integer(let number)?): JSONValue(number)
    case (_, .flag(let flag)?): .bool(flag)
    case (_, .duration(let duration)?): JSONValue(duration / .seconds(1))
    case _: .null
    }
  }
}
