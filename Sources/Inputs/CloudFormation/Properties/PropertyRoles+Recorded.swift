// The properties that a deployed stack accepts without an effect, and those of the resource types that only a deployed stack creates.

extension PropertyRoles {
  static let recorded: String = """
    Resource recorded: Connectors:x CreationPolicy UpdatePolicy ;
    Template recorded: Hooks:x ; Template.Parameters.* recorded: AllowedPattern ;
    Serverless::Application CloudFormation::Stack implemented: Parameters:x recorded: NotificationARNs Tags TimeoutInMinutes ;
    CloudFormation::Stack implemented: TemplateURL:x ;
    IAM::Role recorded: Path ;
    SSM::Parameter implemented: DataType Description Name Policies:x Tags:x Tier Type Value recorded: AllowedPattern ;
    CloudWatch::Alarm implemented: AlarmName ComparisonOperator DatapointsToAlarm Dimensions:x EvaluationPeriods MetricName Namespace Period
      Statistic Threshold ignored: ActionsEnabled AlarmActions AlarmDescription InsufficientDataActions OKActions
      recorded: ActionConfiguration:x EvaluateLowSampleCountPercentile EvaluationCriteria:x EvaluationInterval EvaluationWindow:x
      ExtendedStatistic Metrics:x Tags:x ThresholdMetricId TreatMissingData Unit WarmUpConfiguration:x ;
    CDK::Metadata ignored: Analytics:x Modules:x ;
    Logs::LogGroup implemented: LogGroupName RetentionInDays recorded: BearerTokenAuthenticationEnabled
      DataProtectionPolicy:x DeletionProtectionEnabled FieldIndexPolicies:x KmsKeyId LogGroupClass ResourcePolicyDocument:x Tags ;
    ApiGateway::RestApi ApiGatewayV2::Api Serverless::Api Serverless::HttpApi Serverless::WebSocketApi recorded: FailOnWarnings Tags ;
    ApiGateway::RestApi Serverless::Api recorded: Mode ; ApiGatewayV2::Api recorded: CredentialsArn ;
    ApiGateway::RestApi.EndpointConfiguration Serverless::Api.EndpointConfiguration recorded: VpcEndpointIds VPCEndpointIds ;
    ApiGateway::Stage ApiGatewayV2::Stage ApiGateway::Deployment.StageDescription Serverless::Api
      recorded: CacheClusterSize Tags TracingEnabled ;
    ApiGateway::Stage ApiGateway::Deployment.StageDescription recorded: DocumentationVersion ;
    ApiGatewayV2::ApiGatewayManagedOverrides.Stage recorded: AutoDeploy ;
    ApiGateway::Stage.MethodSettings ApiGateway::Deployment.StageDescription ApiGateway::Deployment.StageDescription.MethodSettings
    Serverless::Api.MethodSettings recorded: CacheDataEncrypted ;
    ApiGateway::ApiKey recorded: CustomerId Tags ; ApiGateway::UsagePlan Serverless::Api.Auth.UsagePlan recorded: Tags ;
    ApiGateway::DomainName ApiGatewayV2::DomainName Serverless::Api.Domain Serverless::HttpApi.Domain Serverless::WebSocketApi.Domain
      recorded: CertificateArn ;
    ApiGateway::DomainNameV2 recorded: CertificateArn Tags ;
    ApiGateway::ClientCertificate ApiGateway::DomainNameAccessAssociation recorded: Tags ;
    ApiGateway::DomainName ApiGatewayV2::DomainName recorded: DomainNameConfigurations RegionalCertificateArn Tags ;
    Serverless::Api.Domain Serverless::HttpApi.Domain Serverless::WebSocketApi.Domain recorded: Route53 ;
    Serverless::Function Lambda::Function recorded: CapacityProviderConfig CodeSigningConfigArn FunctionScalingConfig KmsKeyArn
      RecursiveLoop RuntimeManagementConfig SnapStart Tags VpcConfig ;
    Lambda::Function recorded: TracingConfig ; Serverless::Function recorded: RolePath SourceKMSKeyArn Tracing ;
    Serverless::Function.LoggingConfig Lambda::Function.LoggingConfig recorded: LogGroup
    """
}
