// What this gateway does with the properties of SAM's schedules, and with the settings of asynchronous calls.

extension PropertyRoles {
  static let asyncCalls: String = """
    Event::Schedule Event::ScheduleV2 implemented: Input Name RetryPolicy:x State DeadLetterConfig:x ignored: Description RoleArn ;
    Event::Schedule implemented: Enabled:x Schedule ignored: Target ;
    Event::ScheduleV2 implemented: EndDate GroupName ScheduleExpression ScheduleExpressionTimezone StartDate
      ignored: FlexibleTimeWindow OmitName recorded: KmsKeyArn PermissionsBoundary ;
    Lambda::Function implemented: DeadLetterConfig ; Serverless::Function implemented: DeadLetterQueue EventInvokeConfig ;
    Lambda::Function.DeadLetterConfig implemented: TargetArn:x ;
    Serverless::Function.DeadLetterQueue implemented: TargetArn:x ignored: Type ;
    Lambda::EventInvokeConfig implemented: FunctionName:x Qualifier:x ;
    Lambda::EventInvokeConfig Serverless::Function.EventInvokeConfig implemented: DestinationConfig:o MaximumEventAgeInSeconds:x
      MaximumRetryAttempts:x ;
    Lambda::EventInvokeConfig.DestinationConfig Serverless::Function.EventInvokeConfig.DestinationConfig
      implemented: OnFailure:o OnSuccess:o ;
    Lambda::EventInvokeConfig.DestinationConfig.OnFailure Lambda::EventInvokeConfig.DestinationConfig.OnSuccess
    Serverless::Function.EventInvokeConfig.DestinationConfig.OnFailure Serverless::Function.EventInvokeConfig.DestinationConfig.OnSuccess
      implemented: Destination:x ignored: Type
    """
}
