// The properties of the resource types that are created here in some stacks, and skipped or passed to another server in others.

extension PropertyRoles {
  static let conditional: String = """
    Events::Rule conditional: implemented: Name ScheduleExpression State Targets ignored: Description EventBusName RoleArn Tags
      refused: EventPattern ;
    Scheduler::Schedule conditional: implemented: EndDate GroupName Name ScheduleExpression ScheduleExpressionTimezone StartDate State
      Target ignored: Description FlexibleTimeWindow noticed: KmsKeyArn ;
    Events::Rule.Targets Scheduler::Schedule.Target conditional: implemented: Arn DeadLetterConfig Id Input InputPath InputTransformer
      RetryPolicy ignored: RoleArn ;
    Scheduler::ScheduleGroup conditional: implemented: Name Tags ;
    S3::Bucket conditional: implemented: AccessControl:t=Private BucketName ignored: PublicAccessBlockConfiguration
      noticed: BucketEncryption LifecycleConfiguration Tags VersioningConfiguration ;
    ECR::Repository KMS::Alias KMS::Key S3::BucketPolicy skipped: conditional: ;
    Custom::LogRetention conditional: implemented: LogGroupName RemovalPolicy RetentionInDays ignored: SdkRetry ServiceToken
      noticed: LogGroupRegion ;
    Custom::S3BucketNotifications conditional: implemented: BucketName NotificationConfiguration
      ignored: Managed ServiceToken SkipDestinationValidation
    """
}
