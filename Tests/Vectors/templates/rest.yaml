# For test_agreement.py: a REST API of single resources, with every kind of stage setting.
Resources:
  Api:
    Type: AWS::ApiGateway::RestApi
    Properties: { Name: shop, BinaryMediaTypes: [image/png], MinimumCompressionSize: 100, ApiKeySourceType: AUTHORIZER }
  Orders:
    Type: AWS::ApiGateway::Resource
    Properties: { RestApiId: !Ref Api, ParentId: !GetAtt Api.RootResourceId, PathPart: orders }
  Order:
    Type: AWS::ApiGateway::Resource
    Properties: { RestApiId: !Ref Api, ParentId: !Ref Orders, PathPart: "{id}" }
  Handler:
    Type: AWS::Lambda::Function
    Properties: { Runtime: nodejs20.x, Handler: index.handler, Code: { ZipFile: "" }, Role: "arn:aws:iam::000000000000:role/service" }
  Token:
    Type: AWS::ApiGateway::Authorizer
    Properties:
      RestApiId: !Ref Api
      Name: token
      Type: TOKEN
      IdentitySource: method.request.header.X-Token
      IdentityValidationExpression: "^[a-z]+$"
      AuthorizerResultTtlInSeconds: 7
      AuthorizerUri: !Sub arn:aws:apigateway:${AWS::Region}:lambda:path/2015-03-31/functions/${Handler.Arn}/invocations
  Validator:
    Type: AWS::ApiGateway::RequestValidator
    Properties: { RestApiId: !Ref Api, ValidateRequestBody: true, ValidateRequestParameters: true }
  OrderModel:
    Type: AWS::ApiGateway::Model
    Properties: { RestApiId: !Ref Api, Name: Order, ContentType: application/json, Schema: { type: object, required: [size, item] } }
  Refusal:
    Type: AWS::ApiGateway::GatewayResponse
    Properties:
      RestApiId: !Ref Api
      ResponseType: BAD_REQUEST_BODY
      StatusCode: "422"
      ResponseParameters: { gatewayresponse.header.X-Problem: context.error.validationErrorString }
  Create:
    Type: AWS::ApiGateway::Method
    Properties:
      RestApiId: !Ref Api
      ResourceId: !Ref Orders
      HttpMethod: POST
      AuthorizationType: CUSTOM
      AuthorizerId: !Ref Token
      ApiKeyRequired: true
      RequestValidatorId: !Ref Validator
      RequestModels: { application/json: !Ref OrderModel, application/vnd.order+json: !Ref OrderModel }
      Integration:
        Type: AWS_PROXY
        IntegrationHttpMethod: POST
        Uri: !Sub arn:aws:apigateway:${AWS::Region}:lambda:path/2015-03-31/functions/${Handler.Arn}/invocations
  Read:
    Type: AWS::ApiGateway::Method
    Properties:
      RestApiId: !Ref Api
      ResourceId: !Ref Order
      HttpMethod: GET
      AuthorizationType: AWS_IAM
      RequestValidatorId: !Ref Validator
      RequestParameters: { method.request.path.id: true, method.request.querystring.view: true }
      MethodResponses: [{ StatusCode: "200", ResponseParameters: { method.response.header.ETag: false } }, { StatusCode: "404" }]
      Integration:
        Type: HTTP
        IntegrationHttpMethod: GET
        Uri: "http://${stageVariables.backend}/orders/{id}"
        TimeoutInMillis: 1500
        RequestParameters: { integration.request.path.id: method.request.path.id }
        CacheKeyParameters: [method.request.path.id]
        IntegrationResponses:
          - { StatusCode: "200", ResponseParameters: { method.response.header.ETag: integration.response.header.ETag } }
          - { StatusCode: "404", SelectionPattern: '4\d\d', ResponseTemplates: { application/json: '{"missing": true}' } }
  List:
    Type: AWS::ApiGateway::Method
    Properties:
      RestApiId: !Ref Api
      ResourceId: !Ref Orders
      HttpMethod: GET
      AuthorizationType: NONE
      Integration: { Type: HTTP_PROXY, IntegrationHttpMethod: GET, Uri: "http://127.0.0.1:9001/orders" }
  Deployment:
    Type: AWS::ApiGateway::Deployment
    Properties:
      RestApiId: !Ref Api
      StageName: described
      StageDescription:
        Variables: { backend: "127.0.0.1:9002" }
        ThrottlingRateLimit: 3
        ThrottlingBurstLimit: 4
        CacheClusterEnabled: true
        CachingEnabled: true
        CacheTtlInSeconds: 20
        LoggingLevel: ERROR
        AccessLogSetting: { Format: "$context.requestId $context.noSuchVariable" }
        MetricsEnabled: true
  Stage:
    Type: AWS::ApiGateway::Stage
    Properties:
      RestApiId: !Ref Api
      DeploymentId: !Ref Deployment
      StageName: prod
      Variables: { backend: "127.0.0.1:9001" }
      CacheClusterEnabled: true
      AccessLogSetting: { Format: "$context.requestId $context.status" }
      CanarySetting: { PercentTraffic: 12.5, StageVariableOverrides: { backend: "127.0.0.1:9003" } }
      MethodSettings:
        - { ResourcePath: "/*", HttpMethod: "*", ThrottlingRateLimit: 50, LoggingLevel: INFO, DataTraceEnabled: true, CachingEnabled: true }
        - { ResourcePath: "/~1orders", HttpMethod: "*", ThrottlingBurstLimit: 2, MetricsEnabled: true }
        - { ResourcePath: "/~1orders~1{id}", HttpMethod: GET, CachingEnabled: true, CacheTtlInSeconds: 9, LoggingLevel: "OFF" }
