// Translates the events of a `serverless.yml` for queues, streams, buckets, topics, buses and schedules into resources.
import Runtime

struct ServerlessSources {
  private static let mappingKeys: String = "arn batchSize enabled functionResponseType filterPatterns "
  private static let ruleKeys: String = "name description enabled input inputPath inputTransformer "
  /// The keys of each type of event.
  private static let keys: [String: String] = [
    "sqs": mappingKeys + "maximumBatchingWindow maximumConcurrency",
    "stream": mappingKeys + "type batchWindow startingPosition startingPositionTimestamp parallelizationFactor maximumRetryAttempts "
      + "maximumRecordAgeInSeconds bisectBatchOnFunctionError tumblingWindowInSeconds destinations",
    "s3": "bucket event rules existing forceDeploy", "sns": "arn topicName displayName filterPolicy filterPolicyScope redrivePolicy",
    "eventBridge": ruleKeys + "eventBus pattern schedule deadLetterQueueArn retryPolicy", "cloudwatchEvent": ruleKeys + "event",
    "schedule": "rate " + ruleKeys + "method timezone",
  ]
  private static let innerKeys: [(String, String)] = [
    ("destinations", "onFailure"), ("retryPolicy", "maximumEventAge maximumRetryAttempts"),
    ("redrivePolicy", "deadLetterTargetArn deadLetterTargetRef deadLetterTargetImport"),
  ]

  let service: ServerlessService
  let event: ServerlessService.Event

  private var function: Node { service.arn(ofFunction: event.function) }
  private var prefix: String { ServerlessNames.normalized(event.function) }

  /// - Parameter created: a `Ref` to the bucket, topic or bus, if the event creates it.
  /// - Returns: false for an event of another kind.
  func add(created: Node) -> Bool {
    guard let known = ServerlessSources.keys[event.type]?.words() else { return false }
    let isShort: Bool = !event.settings.isMap || Evaluator.call(in: event.settings) != nil
    let settings: Node = isShort ? [known[0]: event.settings] : event.settings
    reportUnknown(in: settings, known: known)
    for (key, inner) in ServerlessSources.innerKeys { reportUnknown(in: settings[key], known: inner.words()) }
    switch event.type {
    case "sqs", "stream": addMapping(settings)
    case "s3": addNotification(settings, bucket: created.or(settings["bucket"]))
    case "sns": addSubscription(settings, topic: created.or(settings["arn"]))
    case "schedule": addSchedules(settings)
    default: addRule(settings, bus: created.or(settings["eventBus"]))
    }
    return true
  }

  private func reportUnknown(in settings: Node, known: [String]) {
    for (key, value) in settings.members where !known.contains(key) {
      let hint: String = NearMiss.nearest(to: key, among: known).map { "; did you mean `\($0)`?" } ?? ""
      service.expansion.warn(at: value.origin, "`\(Shown.text(key))` of the `\(event.type)` event has no effect here\(hint)")
    }
  }

  /// The first id from `stem1` on that is free. Unlike `unusedID`, it does not change when other functions are added.
  private func numbered(_ stem: String) -> String {
    let number: Int = (1...Limits.resources).first { service.unusedID(stem + "\($0)") == stem + "\($0)" } ?? 0
    return stem + "\(number)"
  }

  private func add(_ id: String, _ type: String, _ properties: Node) {
    service.add(service.unusedID(id) == id ? id : numbered(id), type, at: event.settings, properties)
  }

  /// What the framework calls a queue, stream or topic in logical ids.
  private func name(of arn: Node) -> String {
    let argument: Node = Evaluator.call(in: arn)?.value ?? arn
    let joined: String? = arn["Fn::Join"].items.last?.items.last?.text
    var text: String = joined ?? argument.items.first?.text ?? ""
    if !arn["Fn::GetAtt"].isNull { text = text.parts(separatedBy: ".")[0] }
    return ServerlessNames.alphanumeric(text.parts(separatedBy: "/").dropFirst().first ?? text.parts(separatedBy: ":").last ?? "")
  }

  private func addMapping(_ settings: Node) {
    let arn: Node = settings["arn"]
    var properties: Node = [
      "FunctionName": function, "EventSourceArn": arn, "BatchSize": settings["batchSize"].or("10"), "Enabled": settings["enabled"],
      "MaximumBatchingWindowInSeconds": settings[event.type == "sqs" ? "maximumBatchingWindow" : "batchWindow"],
      "FunctionResponseTypes": Node(settings["functionResponseType"].items),
      "FilterCriteria": ["Filters": Node(settings["filterPatterns"].items.map { ["Pattern": $0] })],
    ]
    var kind: String = "SQS"
    if event.type == "sqs" {
      properties["ScalingConfig"]["MaximumConcurrency"] = settings["maximumConcurrency"]
    } else {
      kind = ServerlessNames.alphanumeric(settings["type"].text ?? arn.text?.parts(separatedBy: ":").dropFirst(2).first ?? "")
      properties["StartingPosition"] = settings["startingPosition"].or("TRIM_HORIZON")
      let copied: [String] = [
        "startingPositionTimestamp", "parallelizationFactor", "maximumRetryAttempts", "maximumRecordAgeInSeconds",
        "bisectBatchOnFunctionError", "tumblingWindowInSeconds",
      ]
      for key in copied { properties[ServerlessNames.capitalized(key)] = settings[key] }
      let destination: Node = settings["destinations"]["onFailure"]
      properties["DestinationConfig"]["OnFailure"]["Destination"] = destination["arn"].or(destination)
    }
    add("\(prefix)EventSourceMapping\(kind)\(name(of: arn))", "Lambda::EventSourceMapping", properties)
  }

  private func addNotification(_ settings: Node, bucket: Node) {
    let rules: [Node] = settings["rules"].items.flatMap(\.members).map { ["Name": Node($0.name), "Value": $0.value] }
    let entry: Node = [
      "LambdaFunctionArn": function, "Events": [settings["event"].or("s3:ObjectCreated:*")],
      "Filter": ["Key": ["FilterRules": Node(rules)]],
    ]
    let properties: Node = ["BucketName": bucket, "NotificationConfiguration": ["LambdaFunctionConfigurations": [entry]]]
    add(numbered(prefix + "CustomS3"), "Custom::S3BucketNotifications", properties)
  }

  private func addSubscription(_ settings: Node, topic: Node) {
    var properties: Node = [
      "Protocol": "lambda", "Endpoint": function, "TopicArn": topic, "FilterPolicy": settings["filterPolicy"],
      "FilterPolicyScope": settings["filterPolicyScope"],
    ]
    let redrive: Node = settings["redrivePolicy"]
    let imported: Node = redrive["deadLetterTargetImport"]["arn"]
    properties["RedrivePolicy"]["deadLetterTargetArn"] =
      redrive["deadLetterTargetRef"].text.map(Node.arn)
      ?? (imported.isNull ? redrive["deadLetterTargetArn"] : ["Fn::ImportValue": imported])
    add("\(prefix)SnsSubscription\(name(of: settings["topicName"].or(settings["arn"])))", "SNS::Subscription", properties)
  }

  private func addSchedules(_ settings: Node) {
    let isScheduler: Bool = settings["method"].text == "scheduler"
    if !isScheduler && settings["method"].or("eventBus").text != "eventBus" {
      service.expansion.warn(at: settings["method"].origin, "`method` must be `eventBus` or `scheduler`; the schedule uses `eventBus`")
    }
    if !isScheduler && !settings["timezone"].isNull {
      service.expansion.warn(at: settings["timezone"].origin, "`timezone` needs `method: scheduler`; the schedule uses UTC")
    }
    if settings["rate"].isList, settings["rate"].items.isEmpty {
      service.expansion.warn(at: settings["rate"].origin ?? event.settings.origin, "`rate` is an empty list, so the schedule never runs")
    }
    for rate in settings["rate"].or("").items {
      var properties: Node = ["Name": settings["name"], "ScheduleExpression": rate, "State": state(settings)]
      properties[isScheduler ? "Target" : "Targets"] = isScheduler ? target(settings) : [target(settings)]
      if isScheduler { properties["ScheduleExpressionTimezone"] = settings["timezone"] }
      let id: String = numbered(prefix + (isScheduler ? "SchedulerSchedule" : "EventsRuleSchedule"))
      add(id, isScheduler ? "Scheduler::Schedule" : "Events::Rule", properties)
    }
  }

  /// A value that is no flag is passed on, so that it is reported.
  private func state(_ settings: Node) -> Node {
    settings["enabled"].or("true").flag.map { $0 ? "ENABLED" : "DISABLED" } ?? settings["enabled"]
  }

  private func target(_ settings: Node) -> Node {
    let input: Node = settings["input"]
    var target: Node = [
      "Id": "Function", "Arn": function, "Input": input.isMap ? Node(input.json.text()) : input, "InputPath": settings["inputPath"],
    ]
    for (key, value) in settings["inputTransformer"].members { target["InputTransformer"][ServerlessNames.capitalized(key)] = value }
    target["DeadLetterConfig"]["Arn"] = settings["deadLetterQueueArn"]
    target["RetryPolicy"]["MaximumEventAgeInSeconds"] = settings["retryPolicy"]["maximumEventAge"]
    target["RetryPolicy"]["MaximumRetryAttempts"] = settings["retryPolicy"]["maximumRetryAttempts"]
    return target
  }

  private func addRule(_ settings: Node, bus: Node) {
    let properties: Node = [
      "Name": settings["name"], "Description": settings["description"], "EventBusName": bus, "Targets": [target(settings)],
      "EventPattern": settings["pattern"].or(settings["event"]), "State": state(settings), "ScheduleExpression": settings["schedule"],
    ]
    add(numbered(prefix + (event.type == "eventBridge" ? "EventBridgeRule" : "EventsRuleCloudWatchEvent")), "Events::Rule", properties)
  }
}
