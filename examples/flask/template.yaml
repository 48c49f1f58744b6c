# A Flask application behind the `dev` stage of a REST API. Install its dependencies into the layer, then serve it:
#
#     pip install --target layer/python -r requirements.txt
#     tidegate dev
AWSTemplateFormatVersion: "2010-09-09"
Transform: AWS::Serverless-2016-10-31

Resources:
  Api:
    Type: AWS::Serverless::Api
    Properties:
      StageName: dev

  Dependencies:
    Type: AWS::Serverless::LayerVersion
    Properties:
      ContentUri: layer/

  App:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.11
      CodeUri: src/
      Handler: app.handler
      Layers: [!Ref Dependencies]
      MemorySize: 256
      Timeout: 10
      Events:
        Root:
          Type: Api
          Properties: { RestApiId: !Ref Api, Path: /, Method: any }
        Everything:
          Type: Api
          Properties: { RestApiId: !Ref Api, Path: "/{proxy+}", Method: any }
