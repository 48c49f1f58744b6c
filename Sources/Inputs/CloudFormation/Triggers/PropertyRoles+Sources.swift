// What this gateway does with the properties of mappings, and of SAM's events for queues, streams, buckets, topics and buses.

extension PropertyRoles {
  static let sources: String = """
    Lambda::EventSourceMapping Event::SQS Event::DynamoDB Event::Kinesis implemented: BatchSize:x Enabled:x FilterCriteria:x
      FunctionResponseTypes:x MaximumBatchingWindowInSeconds:x ignored: KmsKeyArn MetricsConfig ;
    Lambda::EventSourceMapping Event::DynamoDB Event::Kinesis implemented: BisectBatchOnFunctionError:x DestinationConfig:x
      MaximumRecordAgeInSeconds:x MaximumRetryAttempts:x ParallelizationFactor:x StartingPosition:x StartingPositionTimestamp:x
      TumblingWindowInSeconds:x ;
    Lambda::EventSourceMapping Event::SQS implemented: ScalingConfig:x noticed: ProvisionedPollerConfig ;
    Lambda::EventSourceMapping implemented: EventSourceArn FunctionName ignored: Tags noticed: LoggingConfig
      refused: AmazonManagedKafkaEventSourceConfig:x DocumentDBEventSourceConfig:x Queues:x SelfManagedEventSource:x
      SelfManagedKafkaEventSourceConfig:x SourceAccessConfigurations:x Topics:x ;
    Event::SQS implemented: Queue ; Event::DynamoDB Event::Kinesis implemented: Stream ; Event::S3 implemented: Bucket Events Filter:x ;
    Event::SNS implemented: FilterPolicy:x FilterPolicyScope RedrivePolicy:x Region SqsSubscription:x Topic ;
    Event::CloudWatchEvent Event::EventBridgeRule implemented: DeadLetterConfig:x Enabled EventBusName Input InputPath InputTransformer:x
      Pattern:x RetryPolicy:x RuleName State Target:x
    """
}
