// The settings with which a queue or a stream is polled for a function.
import Runtime

/// Every source translates its own format into the members of `CreateEventSourceMapping`, so all have the same rules and defaults.
public struct EventSourceMapping: Equatable, Sendable {
  public enum Service: String, Hashable, Sendable { case sqs, dynamodb, kinesis }

  public enum StartingPosition: String, Hashable, Sendable {
    case latest = "LATEST"
    case timestamp = "AT_TIMESTAMP"
    case oldest = "TRIM_HORIZON"
  }

  /// Settings of Kafka, MQ and DocumentDB sources.
  public static let foreignSettings: [String] = [
    "SelfManagedEventSource", "AmazonManagedKafkaEventSourceConfig", "SelfManagedKafkaEventSourceConfig", "DocumentDBEventSourceConfig",
    "SourceAccessConfigurations", "Topics", "Queues",
  ]
  private static let streamSettings: [String] = [
    "StartingPosition", "StartingPositionTimestamp", "ParallelizationFactor", "MaximumRetryAttempts", "MaximumRecordAgeInSeconds",
    "BisectBatchOnFunctionError", "TumblingWindowInSeconds",
  ]
  private static let filtersMax: Int = 10

  public let source: ResourceARN
  public let service: Service
  public private(set) var batchSize: Int = 10
  public private(set) var windowSeconds: Int = 0
  /// A record must match one of them, if there are any.
  public private(set) var filters: [EventPattern] = []
  public private(set) var reportsItemFailures: Bool = false
  /// For a queue: the most batches in flight in the whole cluster.
  public private(set) var concurrencyMax: Int?
  public private(set) var startingPosition: StartingPosition = .latest
  /// Seconds since 1970.
  public private(set) var startingTime: Double?
  public private(set) var parallelBatches: Int = 1
  /// Nil is unlimited.
  public private(set) var retriesMax: Int?
  public private(set) var ageSecondsMax: Int?
  public private(set) var bisects: Bool = false
  public private(set) var tumblingSeconds: Int = 0
  public private(set) var onFailure: ResourceARN?

  public var isFIFO: Bool { service == .sqs && source.resource.hasSuffix(".fifo") }

  /// Numbers and flags may be text, as in templates.
  public init(json: JSONValue) throws(TriggerError) {
    let supported: String = "Tidegate polls only SQS, DynamoDB Streams and Kinesis."
    for name in EventSourceMapping.foreignSettings where !json[at: name].unlessEmpty.isNull {
      throw TriggerError(name, "\(name) is not supported. \(supported)")
    }
    guard let text = json[text: "EventSourceArn"] else { throw TriggerError("EventSourceArn", "Unrecognized event source.") }
    guard let arn = ResourceARN(text), let service = Service(rawValue: arn.service), EventSourceMapping.isSource(arn, of: service) else {
      throw TriggerError("EventSourceArn", "\(Shown.text(text)) is not the ARN of a queue or a stream. \(supported)")
    }
    (source, self.service) = (arn, service)
    batchSize = try json.whole("BatchSize", in: 1...(isFIFO ? 10 : 10_000)) ?? (service == .sqs ? 10 : 100)
    windowSeconds = try json.whole("MaximumBatchingWindowInSeconds", in: 0...300) ?? 0
    let types: [JSONValue] = try json.list("FunctionResponseTypes")
    guard types.allSatisfy({ $0 == "ReportBatchItemFailures" }) else {
      throw TriggerError("FunctionResponseTypes", "FunctionResponseTypes may have only ReportBatchItemFailures.")
    }
    reportsItemFailures = !types.isEmpty
    try readFilters(json.map("FilterCriteria", of: "Filters").list("Filters"))
    concurrencyMax = try json.map("ScalingConfig", of: "MaximumConcurrency").whole("MaximumConcurrency", in: 2...1_000)
    let destinations: JSONValue = try json.map("DestinationConfig", of: "OnFailure", "OnSuccess")
    let destination: JSONValue = try destinations.map("OnFailure", of: "Destination", "Type")[at: "Destination"].unlessEmpty
    guard destinations[at: "OnSuccess"].unlessEmpty.isNull, service != .sqs || destination.isNull else {
      throw EventSourceMapping.unsupported("DestinationConfig")
    }
    if service == .sqs { try checkQueue(json) } else { try readStream(json, destination: destination) }
  }

  /// The members that Lambda's API shows.
  public var json: JSONValue {
    var json: JSONValue = [
      "EventSourceArn": .string(source.description), "BatchSize": JSONValue(batchSize),
      "MaximumBatchingWindowInSeconds": JSONValue(windowSeconds),
      "FunctionResponseTypes": reportsItemFailures ? ["ReportBatchItemFailures"] : [],
    ]
    if !filters.isEmpty { json[at: "FilterCriteria"] = ["Filters": .array(filters.map { ["Pattern": .string($0.text)] })] }
    if let concurrencyMax { json[at: "ScalingConfig"] = ["MaximumConcurrency": JSONValue(concurrencyMax)] }
    guard service != .sqs else { return json }
    if let startingTime { json[at: "StartingPositionTimestamp"] = JSONValue(startingTime) }
    var destination: JSONValue = [:]
    destination[text: "Destination"] = onFailure?.description
    return json.merging([
      "StartingPosition": .string(startingPosition.rawValue), "ParallelizationFactor": JSONValue(parallelBatches),
      "MaximumRetryAttempts": JSONValue(retriesMax ?? -1), "MaximumRecordAgeInSeconds": JSONValue(ageSecondsMax ?? -1),
      "BisectBatchOnFunctionError": .bool(bisects), "TumblingWindowInSeconds": JSONValue(tumblingSeconds),
      "DestinationConfig": ["OnFailure": destination],
    ])
  }

  private static func isSource(_ arn: ResourceARN, of service: Service) -> Bool {
    let parts: [Substring] = arn.resource.split(separator: "/")
    guard !arn.region.isEmpty else { return false }
    switch service {
    case .sqs: return arn.resource.allSatisfy { $0.isLetter || $0.isNumber || "-_.".contains($0) }
    case .dynamodb: return parts.count == 4 && parts[0] == "table" && parts[2] == "stream"
    case .kinesis: return parts.count >= 2 && parts[0] == "stream"
    }
  }

  private static func unsupported(_ name: String) -> TriggerError {
    TriggerError(name, "Unsupported \(name) parameter for given event source mapping type.")
  }

  private mutating func readFilters(_ entries: [JSONValue]) throws(TriggerError) {
    guard entries.count <= EventSourceMapping.filtersMax else {
      throw TriggerError("FilterCriteria", "A mapping has at most \(EventSourceMapping.filtersMax) filters.")
    }
    for entry in entries { filters.append(try EventPattern(entry[text: "Pattern"] ?? entry[at: "Pattern"].text())) }
  }

  private func checkQueue(_ json: JSONValue) throws(TriggerError) {
    for name in EventSourceMapping.streamSettings where ![.null, false, 0].contains(json[at: name]) {
      throw EventSourceMapping.unsupported(name)
    }
    if isFIFO, windowSeconds > 0 {
      throw TriggerError("MaximumBatchingWindowInSeconds", "Batching window is not supported for FIFO queues")
    }
    if batchSize > 10, windowSeconds == 0 {
      throw TriggerError("BatchSize", "Maximum batch window in seconds must be greater than 0 if maximum batch size is greater than 10")
    }
  }

  private mutating func readStream(_ json: JSONValue, destination: JSONValue) throws(TriggerError) {
    if concurrencyMax != nil { throw EventSourceMapping.unsupported("ScalingConfig") }
    try readStart(json)
    parallelBatches = try json.whole("ParallelizationFactor", in: 1...10) ?? 1
    retriesMax = try json.whole("MaximumRetryAttempts", in: 0...10_000, unlimited: -1)
    ageSecondsMax = try json.whole("MaximumRecordAgeInSeconds", in: 60...604_800, unlimited: -1)
    tumblingSeconds = try json.whole("TumblingWindowInSeconds", in: 0...900) ?? 0
    if tumblingSeconds > 0, parallelBatches > 1 {
      throw TriggerError("ParallelizationFactor", "A tumbling window has one state for each shard, so ParallelizationFactor must be 1.")
    }
    let flag: JSONValue = json[at: "BisectBatchOnFunctionError"].or(false)
    guard let bisects = flag.boolValue ?? flag.stringValue.flatMap({ Bool($0.lowercased()) }) else {
      throw TriggerError("BisectBatchOnFunctionError", "BisectBatchOnFunctionError must be true or false.")
    }
    (self.bisects, onFailure) = (bisects, destination.stringValue.flatMap(ResourceARN.init))
    guard destination.isNull || ["sqs", "sns", "s3"].contains(onFailure?.service) && onFailure?.resource.hasSuffix(".fifo") == false else {
      throw TriggerError("DestinationConfig", "The destination must be the ARN of a standard queue, a standard topic or a bucket.")
    }
  }

  private mutating func readStart(_ json: JSONValue) throws(TriggerError) {
    func violation(_ value: String, _ rule: String) -> String {
      "1 validation error detected: Value \(value) at 'startingPosition' failed to satisfy constraint: Member must \(rule)"
    }
    let name: String = "StartingPosition"
    guard let text = json[text: name] else { throw TriggerError(name, violation("null", "not be null.")) }
    guard let position = StartingPosition(rawValue: text) else {
      let rule: String = "satisfy enum value set: [LATEST, AT_TIMESTAMP, TRIM_HORIZON]"
      throw TriggerError(name, violation("'\(Shown.text(text))'", rule), code: "ValidationException")
    }
    if position == .timestamp, service == .dynamodb { throw TriggerError(name, "Unsupported starting position for arn type: \(source)") }
    let time: JSONValue = json[at: "StartingPositionTimestamp"]
    (startingPosition, startingTime) = (position, time.doubleValue ?? time.stringValue.flatMap { Double($0) })
    guard position == .timestamp ? (0...1e10).contains(startingTime ?? -1) : time.isNull else {
      throw TriggerError(name, "AT_TIMESTAMP needs StartingPositionTimestamp, in seconds since 1970, and no other position takes it.")
    }
  }
}

extension JSONValue {
  fileprivate func whole(_ name: String, in range: ClosedRange<Int>, unlimited: Int? = nil) throws(TriggerError) -> Int? {
    let value: JSONValue = self[at: name]
    let number: Int? = (value.numberText ?? value.stringValue).flatMap { Double($0) }.flatMap { Int(exactly: $0) }
    if value.isNull || number != nil && number == unlimited { return nil }
    guard let number, range.contains(number) else {
      throw TriggerError(name, "\(name) must be a whole number from \(range.lowerBound) to \(range.upperBound).")
    }
    return number
  }

  fileprivate func list(_ name: String) throws(TriggerError) -> [JSONValue] {
    guard let items = self[at: name].or([]).arrayValue else { throw TriggerError(name, "\(name) must be a list.") }
    return items
  }

  fileprivate func map(_ name: String, of known: String...) throws(TriggerError) -> JSONValue {
    guard self[at: name].or([:]).objectValue?.allSatisfy({ known.contains($0.name) }) == true else {
      throw TriggerError(name, "\(name) must be a map with \(known[0]).")
    }
    return self[at: name]
  }
}
