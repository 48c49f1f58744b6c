# A function that imports a package of its uv workspace. Edits to either apply at once.
#
#     tidegate dev
#     curl localhost:3000/price
AWSTemplateFormatVersion: "2010-09-09"
Transform: AWS::Serverless-2016-10-31

Resources:
  Price:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.11
      CodeUri: functions/api/
      Handler: app.handler
      Timeout: 10
      Events:
        Get:
          Type: HttpApi
          Properties: { Path: /price, Method: get }
