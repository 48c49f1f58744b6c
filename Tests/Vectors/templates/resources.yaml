# For test_agreement.py: what a stack has besides routes.
Transform: AWS::Serverless-2016-10-31
Resources:
  Shop:
    Type: AWS::Serverless::Api
    Properties:
      StageName: prod
      AccessLogSetting: { DestinationArn: !GetAtt Access.Arn, Format: $context.requestId }
  Office:
    Type: AWS::Serverless::Api
    Properties:
      StageName: prod
      AccessLogSetting: { DestinationArn: "arn:aws:logs:us-east-1:000000000000:log-group:office", Format: $context.requestId }
  Access: { Type: AWS::Logs::LogGroup, Properties: { RetentionInDays: 7 } }
  Output: { Type: AWS::Logs::LogGroup, Properties: { LogGroupName: !Sub "/aws/lambda/${Handler}", RetentionInDays: 30 } }
  Handler:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: nodejs20.x
      Handler: index.handler
      InlineCode: ""
      Timeout: 9
      MemorySize: 256
      EphemeralStorage: { Size: 1024 }
      ReservedConcurrentExecutions: 3
      LoggingConfig: { LogFormat: JSON, ApplicationLogLevel: WARN }
      Environment: { Variables: { TIER: gold } }
      EventInvokeConfig: { MaximumRetryAttempts: 1, MaximumEventAgeInSeconds: 90 }
      Events:
        Shop: { Type: Api, Properties: { RestApiId: !Ref Shop, Path: /orders, Method: get } }
        Office: { Type: Api, Properties: { RestApiId: !Ref Office, Path: /orders, Method: get } }
        Rule: { Type: Schedule, Properties: { Schedule: "cron(0 3 1 1 ? 2099)", Input: '{"full": true}' } }
        Timer: { Type: ScheduleV2, Properties: { ScheduleExpression: "cron(0 4 1 1 ? 2099)", ScheduleExpressionTimezone: Europe/Paris } }
        Queue: { Type: SQS, Properties: { Queue: "arn:aws:sqs:us-east-1:123456789012:orders", BatchSize: 4, Enabled: false } }
  Plan:
    Type: AWS::ApiGateway::UsagePlan
    Properties:
      Throttle: { RateLimit: 0.5, BurstLimit: 5 }
      Quota: { Limit: 100, Period: WEEK, Offset: 2 }
      ApiStages:
        - { ApiId: !Ref Shop, Stage: !Ref Shop.Stage, Throttle: { /orders/GET: { RateLimit: 1, BurstLimit: 2 } } }
        - { ApiId: !Ref Office, Stage: !Ref Office.Stage, Throttle: { /orders/GET: { RateLimit: 3 } } }
  Key: { Type: AWS::ApiGateway::ApiKey, Properties: { Name: partner, Enabled: true, Value: a-key-of-twenty-characters } }
  Member: { Type: AWS::ApiGateway::UsagePlanKey, Properties: { KeyId: !Ref Key, KeyType: API_KEY, UsagePlanId: !Ref Plan } }
  Domain:
    Type: AWS::ApiGateway::DomainName
    Properties:
      DomainName: shop.test
      EndpointConfiguration: { Types: [REGIONAL] }
      MutualTlsAuthentication: { TruststoreUri: "s3://trust/store.pem" }
  Mapping:
    Type: AWS::ApiGateway::BasePathMapping
    Properties: { DomainName: !Ref Domain, BasePath: v1, RestApiId: !Ref Shop, Stage: !Ref Shop.Stage }
