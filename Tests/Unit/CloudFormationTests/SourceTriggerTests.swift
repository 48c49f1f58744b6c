// Mappings and notifications in templates.
import APIModel
import CloudFormation
import Runtime
import Testing

struct SourceTriggerTests {
  private let queue = "arn:aws:sqs:us-east-1:000000000000:q"

  private func started(_ resources: String, values: [String: String] = [:]) throws -> StackDefinition {
    var given = inputs(values: values)
    (given.startsTriggers, given.takesInventory) = (true, true)
    return try expand(resources, given)
  }

  @Test func aMistakeCountsOnlyInATriggerThatStarts() throws {
    let worker = function("F", events: "'Q': {'Type': 'SQS', 'Properties': {'Queue': '\(queue)', 'BatchSize': 'many'}}")
    #expect(try expand(worker).findings.problems == [])
    #expect(try started(worker, values: ["FQ": "ignore"]).findings.problems == [])
    #expect(try started(worker).findings.unsupported.first?.hasPrefix("the trigger FQ cannot start: BatchSize must be") == true)
  }

  @Test func aBucketKeepsItsOtherNotificationsAndGetsAQueueForItsFunction() throws {
    let notifications =
      "'NotificationConfiguration': {'QueueConfigurations': [{'Event': 'a', 'Queue': 'own'}], "
      + "'LambdaConfigurations': [{'Event': 'b', 'Function': {'Fn::GetAtt': ['F', 'Arn']}}]}"
    let resources = function("F") + ", " + resource("B", "S3::Bucket", notifications)
    #expect(try started(resources).findings.missing == ["BFEventQueue.Arn"])
    let stack = try started(resources, values: ["BFEventQueue.Arn": queue])
    let bucket = try #require(stack.inventory.resources.first { $0.logicalID == "B" })
    let expected = value("{'QueueConfigurations': [{'Event': 'a', 'Queue': 'own'}, {'Event': 'b', 'Queue': '\(queue)'}]}")
    #expect(bucket.properties["NotificationConfiguration"] == expected)
    #expect(stack.triggers.map { $0.notification?.queue.description } == [queue])
  }

  @Test func anSQSSubscriptionIsAMappingAndSurvivesStorage() throws {
    let events = "'T': {'Type': 'SNS', 'Properties': {'Topic': 'arn:aws:sns:us-east-1:000000000000:t', 'SqsSubscription': true}}"
    let stack = try started(function("F", events: events), values: ["FTQueue.Arn": queue])
    let trigger = try #require(stack.triggers.first)
    #expect(trigger.mapping?.source.description == queue && FunctionTrigger(json: trigger.json) == trigger)
    #expect(stack.inventory.resources.map(\.logicalID) == ["F", "FTQueue", "FTQueuePolicy", "FTEventSubscription"])
  }
}
