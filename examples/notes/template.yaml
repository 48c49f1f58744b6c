# A CRUD API with a Python function and a DynamoDB table. Run it with `tidegate dev`.
AWSTemplateFormatVersion: "2010-09-09"
Transform: AWS::Serverless-2016-10-31

Resources:
  Table:
    Type: AWS::Serverless::SimpleTable

  Notes:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.11
      CodeUri: src/
      Handler: notes.handler
      Timeout: 20
      MemorySize: 256
      Environment:
        Variables:
          TABLE: !Ref Table
      Policies:
        - DynamoDBCrudPolicy: { TableName: !Ref Table }
      Events:
        List: { Type: HttpApi, Properties: { Method: get, Path: /notes } }
        Create: { Type: HttpApi, Properties: { Method: post, Path: /notes } }
        Read: { Type: HttpApi, Properties: { Method: get, Path: "/notes/{id}" } }
        Write: { Type: HttpApi, Properties: { Method: put, Path: "/notes/{id}" } }
        Delete: { Type: HttpApi, Properties: { Method: delete, Path: "/notes/{id}" } }
