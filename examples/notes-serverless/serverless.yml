# A CRUD API with a Python function and a DynamoDB table, for the Serverless Framework. Run it with `tidegate dev`.
service: notes

provider:
  name: aws
  runtime: python3.11
  timeout: 20
  environment:
    TABLE: !Ref Table
  iam:
    role:
      statements:
        - Effect: Allow
          Action: [dynamodb:Scan, dynamodb:GetItem, dynamodb:PutItem, dynamodb:DeleteItem]
          Resource: !GetAtt Table.Arn

functions:
  notes:
    handler: src/notes.handler
    events:
      - httpApi: GET /notes
      - httpApi: POST /notes
      - httpApi: GET /notes/{id}
      - httpApi: PUT /notes/{id}
      - httpApi: DELETE /notes/{id}

resources:
  Resources:
    Table:
      Type: AWS::DynamoDB::Table
      Properties:
        TableName: ${self:service}-${sls:stage}
        BillingMode: PAY_PER_REQUEST
        AttributeDefinitions: [{ AttributeName: id, AttributeType: S }]
        KeySchema: [{ AttributeName: id, KeyType: HASH }]
