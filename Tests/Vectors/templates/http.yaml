# For test_agreement.py: an HTTP API of single resources, with every kind of stage setting.
Resources:
  Api:
    Type: AWS::ApiGatewayV2::Api
    Properties:
      Name: shop
      ProtocolType: HTTP
      CorsConfiguration: { AllowOrigins: ["https://app.test"], AllowMethods: [PUT], AllowCredentials: true, MaxAge: 60 }
  Jwt:
    Type: AWS::ApiGatewayV2::Authorizer
    Properties:
      ApiId: !Ref Api
      Name: jwt
      AuthorizerType: JWT
      IdentitySource: [$request.querystring.token]
      JwtConfiguration: { Issuer: "https://issuer.test", Audience: [shop] }
  Proxy:
    Type: AWS::ApiGatewayV2::Integration
    Properties:
      ApiId: !Ref Api
      IntegrationType: HTTP_PROXY
      IntegrationMethod: ANY
      IntegrationUri: "http://127.0.0.1:9001"
      PayloadFormatVersion: "1.0"
      RequestParameters: { "overwrite:header.X-Tier": $stageVariables.tier }
      ResponseParameters: { "500": { ResponseParameters: [{ Destination: "overwrite:statuscode", Source: "503" }] } }
  Orders:
    Type: AWS::ApiGatewayV2::Route
    Properties:
      ApiId: !Ref Api
      RouteKey: "PUT /orders/{id}"
      AuthorizationType: JWT
      AuthorizerId: !Ref Jwt
      AuthorizationScopes: [orders/write]
      Target: !Sub integrations/${Proxy}
  Others:
    Type: AWS::ApiGatewayV2::Route
    Properties: { ApiId: !Ref Api, RouteKey: $default, Target: !Sub "integrations/${Proxy}" }
  Imported:
    Type: AWS::ApiGatewayV2::Api
    Properties:
      Body:
        openapi: 3.0.1
        info: { title: imported, version: "1" }
        paths:
          # Without a payloadFormatVersion.
          /hello: { get: { x-amazon-apigateway-integration: { type: aws_proxy, httpMethod: POST, uri: !GetAtt Handler.Arn } } }
  Handler:
    Type: AWS::Lambda::Function
    Properties: { Runtime: nodejs20.x, Handler: index.handler, Code: { ZipFile: "" }, Role: "arn:aws:iam::000000000000:role/service" }
  Stage:
    Type: AWS::ApiGatewayV2::Stage
    Properties:
      ApiId: !Ref Api
      StageName: $default
      AutoDeploy: true
      StageVariables: { tier: gold }
      AccessLogSettings: { Format: "$context.requestId $context.routeKey" }
      DefaultRouteSettings: { ThrottlingRateLimit: 50, ThrottlingBurstLimit: 100 }
      RouteSettings:
        "PUT /orders/{id}": { ThrottlingBurstLimit: 2, DetailedMetricsEnabled: true }
        $default: { ThrottlingRateLimit: 0 }
