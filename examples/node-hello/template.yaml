# A Node.js function behind an HTTP API. Run it with `tidegate dev`; it also deploys to AWS with `sam deploy`.
AWSTemplateFormatVersion: "2010-09-09"
Transform: AWS::Serverless-2016-10-31

Resources:
  Hello:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: nodejs20.x
      CodeUri: src/
      Handler: index.handler
      Environment:
        Variables:
          GREETING: Hello
      Events:
        Get:
          Type: HttpApi
          Properties: { Path: /hello, Method: get }
        GetByName:
          Type: HttpApi
          Properties: { Path: "/hello/{name}", Method: get }
