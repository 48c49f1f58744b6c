"""Under `tidegate dev`, services behave as at AWS where MiniStack alone would not."""
import base64
import json

from support.harness import full_only, wait_until
from support.serverless import template
from test_dev_resources import TABLE, Case, project, python, resource, sub


def machine(*tasks, kind="EXPRESS", **fields):
    """Runs the tasks side by side, so its output is the list of their results."""
    branches = [{"StartAt": str(index), "States": {str(index): {
        "Type": "Task", "Resource": "arn:aws:states:::" + name, "Parameters": parameters, "End": True}}}
        for index, (name, parameters) in enumerate(tasks)]
    states = {"all": {"Type": "Parallel", "Branches": branches, "End": True, **fields}}
    return resource("Serverless::StateMachine", Type=kind, Definition={"StartAt": "all", "States": states})


def keys(sort):
    return [{"AttributeName": "id", "KeyType": "HASH"}, {"AttributeName": sort, "KeyType": "RANGE"}]


REPLY = """import boto3
def run(event, _):
    boto3.client('stepfunctions').send_task_success(taskToken=event['token'], output=event['input']['reply'])
"""
MAIL = {"Source": "a@example.com", "Destination": {"ToAddresses": ["b@example.com"]}, "Template": "welcome", "TemplateData": "{}",
        "ConfigurationSetName": "tracked"}
WRITE_WITHOUT_KEY = {"responses": {"200": {"description": "done"}}, "x-amazon-apigateway-integration": {
    "type": "aws", "httpMethod": "POST", "uri": "arn:aws:apigateway:us-east-1:dynamodb:action/PutItem",
    "credentials": "arn:aws:iam::000000000000:role/writer",
    "requestTemplates": {"application/json": sub('{"TableName": "${Table}", "Item": {}}')},
    "responses": {"default": {"statusCode": "200", "responseTemplates": {"application/json": "done"}}}}}
RESOURCES = {
    "Table": TABLE, "Bucket": resource("S3::Bucket", BucketName="files"), "Log": resource("Logs::LogGroup"),
    "Stream": resource("Kinesis::Stream", ShardCount=1),
    "Streamed": resource("DynamoDB::Table", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}], BillingMode="PAY_PER_REQUEST",
                         AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
                         KinesisStreamSpecification={"StreamArn": sub("${Stream.Arn}")}),
    "Delivery": resource("KinesisFirehose::DeliveryStream", S3DestinationConfiguration={"BucketARN": sub("${Bucket.Arn}"), "Prefix": "in"}),
    "Mail": resource("SES::Template", Template={"TemplateName": "welcome", "SubjectPart": "Hello"}),
    "Tracked": resource("SES::ConfigurationSet", Name="tracked"),
    "Topic": resource("SNS::Topic", FifoTopic=True, ContentBasedDeduplication=True),
    "Secret": resource("SecretsManager::Secret", GenerateSecretString={"ExcludePunctuation": "true", "PasswordLength": 90}),
    "Setting": resource("SSM::Parameter", Name="/shop/colour", Type="String", Value="red"),
    "Pool": resource("Cognito::UserPool", AliasAttributes=["email"], AutoVerifiedAttributes=["email"],
                     UsernameConfiguration={"CaseSensitive": False}, Policies={"PasswordPolicy": {"MinimumLength": 14}}),
    "Client": resource("Cognito::UserPoolClient", UserPoolId={"Ref": "Pool"}),
    "Echo": python("echo", path="/echo", Environment={"Variables": {"AWS_LAMBDA_EXEC_WRAPPER": "/opt/absent-agent"}}),
    "Text": resource("Serverless::Function", Runtime="python3.11", Handler="index.run", Timeout=60, InlineCode="run = lambda *_: '12'"),
    "Machine": machine(
        ("lambda:invoke", {"FunctionName": {"Ref": "Text"}}),
        ("apigateway:invoke", {"ApiEndpoint": sub("${ServerlessHttpApi}.execute-api.us-east-1.amazonaws.com"), "Method": "GET",
                               "Path": "/echo", "QueryParameters": {"name": ["a b"]}}),
        ("dynamodb:putItem", {"TableName": {"Ref": "Table"}, "Item": {"id": "short", "map": {"M": {"a": "b", "c": {"Bool": True}}}}}),
        ("aws-sdk:s3:putObject", {"Bucket": "files", "Key": "order", "Body": {"a": 1}}), ("aws-sdk:ses:sendTemplatedEmail", MAIL),
        ("sns:publish", {"TopicArn": {"Ref": "Topic"}, "Message": {"a": 1}, "MessageGroupId": "g"})),
    "Reply": resource("Serverless::Function", Runtime="python3.11", Handler="index.run", Timeout=60, InlineCode=REPLY),
    "Waiting": machine(
        ("lambda:invoke.waitForTaskToken", {"FunctionName": {"Ref": "Reply"}, "Payload": {"token.$": "$$.Task.Token", "input.$": "$"}}),
        kind="STANDARD", ResultSelector={"reply.$": "$[0]", "execution.$": "$$.Execution.Name", "state.$": "$$.State.Name"}),
    "Indexed": resource(
        "DynamoDB::Table", KeySchema=keys("sort"), BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("id", "sort", "day")],
        LocalSecondaryIndexes=[{"IndexName": "days", "KeySchema": keys("day"), "Projection": {"ProjectionType": "KEYS_ONLY"}}]),
    "Lacking": machine(("aws-sdk:comprehend:detectSentiment", {"Text.$": "$.words[1:]"})),
}


class LocalServices(Case):
    @full_only
    def test_services_follow_aws(self):
        self.serve(project(**RESOURCES))
        for check in (self.check_storage, self.check_resources, self.check_users, self.check_state_machines, self.check_extensions,
                      self.check_local_index, self.check_callbacks, self.check_websocket_endpoints):
            with self.subTest(check.__name__):
                check()

    def test_a_refusal_is_logged_although_the_route_hides_it(self):
        document = {"openapi": "3.0.1", "info": {"title": "writer", "version": "1"}, "paths": {"/item": {"get": WRITE_WITHOUT_KEY}}}
        dev = self.serve({"template.yaml": template(Table=TABLE, Api=resource("Serverless::Api", StageName="v1", DefinitionBody=document))})
        self.assertEqual(dev.get("/v1/item").body, b"done")
        dev.wait_for("dynamodb refused a route's call: ")

    def check_storage(self):
        self.probe("aws('s3').put_object(Bucket='files', Key='a', Body=b'text', ServerSideEncryption='aws:kms')")
        download = {"Bucket": "files", "Key": "a", "ResponseContentDisposition": "attachment"}
        self.assertEqual(self.probe(f"fetch(aws('s3').generate_presigned_url('get_object', {download}))"), "text")
        self.probe("table().put_item(Item={'id': 'a', 'tags': list('abcd')})")
        updated = self.probe("table().update_item(Key={'id': 'a'}, UpdateExpression='REMOVE tags[0], tags[1]', ReturnValues='ALL_NEW')")
        self.assertEqual(updated["Attributes"]["tags"], ["c", "d"])
        whole = {"Put": {"Item": {"id": {"S": "b"}}}}
        for faulty in ({"Put": {"Item": {"Id": {"S": "c"}}}}, {"Delete": {"Key": {"id": {"S": "a"}, "day": {"S": "1"}}}}):
            actions = f"[{{kind: each[kind] | {{'TableName': table().table_arn}} for kind in each}} for each in {[whole, faulty]}]"
            self.assertIn("[None, ValidationError]", self.probe(f"aws('dynamodb').transact_write_items(TransactItems={actions})", 500))
        self.assertEqual(self.probe("[each['id'] for each in table().scan()['Items']]"), ["a"])
        self.assertRegex(self.dev.process.output, r"hint: .*TransactItems\[1\] does not have the key .* exactly id \(S\)")
        unchecked = "__import__('boto3').client('dynamodb', config=__import__('botocore').config.Config(parameter_validation=False))"
        request = {"TableName": "unsized", "ProvisionedThroughput": {"ReadCapacityUnits": None, "WriteCapacityUnits": None},
                   "KeySchema": keys("sort"), "AttributeDefinitions": [{"AttributeName": n, "AttributeType": "S"} for n in ("id", "sort")]}
        self.probe(f"{unchecked}.create_table(**{request})", 500)
        self.dev.wait_for("ReadCapacityUnits and WriteCapacityUnits must be")

    def check_websocket_endpoints(self):
        steps = {"https://abc.execute-api.us-east-1.amazonaws.com/v1": "set the WebSocket client's endpoint",
                 "http://127.0.0.2:1": "only `dev` knows its connections"}
        once = "__import__('botocore').config.Config(retries={'max_attempts': 0})"
        for endpoint, step in steps.items():
            client = f"__import__('boto3').client('apigatewaymanagementapi', endpoint_url='{endpoint}', config={once})"
            self.probe(f"{client}.post_to_connection(ConnectionId='a', Data=b'a')", 500)
            self.dev.wait_for(step)

    def check_resources(self):
        self.probe("aws('firehose').put_record(DeliveryStreamName=env['Delivery'], Record={'Data': b'a'})")
        wait_until(lambda: self.probe("aws('s3').list_objects_v2(Bucket='files', Prefix='in')['KeyCount']"), "the record's delivery")
        self.probe("aws('logs').put_log_events(logGroupName=env['Log'], logStreamName='a', logEvents=[{'timestamp': 1, 'message': 'a'}])")
        self.assertRegex(self.probe("aws('secretsmanager').get_secret_value(SecretId=env['Secret'])['SecretString']"), r"^\w{90}$")
        self.assertIn("SequenceNumber", self.probe("aws('sns').publish(TopicArn=env['Topic'], Message='a', MessageGroupId='g')"))
        self.assertIn("ACTIVE", str(self.probe("aws('dynamodb').describe_kinesis_streaming_destination(TableName=env['Streamed'])")))
        self.probe("aws('ecs').list_clusters()")
        self.dev.wait_for("only imitates ecs")
        self.probe("aws('iot').list_security_profiles()", 500)
        self.dev.wait_for("lacks GET /security-profiles of ")

    def check_users(self):
        users, address = "aws('cognito-idp')", [{"Name": "email", "Value": "ada@example.com"}]
        self.probe(f"{users}.sign_up(ClientId=env['Client'], Username='ada', Password='a' * 14, UserAttributes={address})")
        self.probe(f"{users}.confirm_sign_up(ClientId=env['Client'], Username='Ada', ConfirmationCode='1')")
        login = {"USERNAME": "Ada@example.com", "PASSWORD": "a" * 14}
        for _ in range(2):
            session = self.probe(f"{users}.initiate_auth(ClientId=env['Client'], AuthFlow='USER_PASSWORD_AUTH', AuthParameters={login})")
            token = session["AuthenticationResult"]["AccessToken"]
            self.assertIn("event_id", json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "==")))
            for wrong, reason in (("Bearer " + token, "not verify"), (session["AuthenticationResult"]["IdToken"], "Invalid Access")):
                self.assertIn(reason, self.probe(f"{users}.get_user(AccessToken={wrong!r})", 500))
            self.probe(f"{users}.global_sign_out(AccessToken={token!r})")
            self.assertIn("has been revoked", self.probe(f"{users}.get_user(AccessToken={token!r})", 500))
        self.probe(f"{users}.admin_create_user(UserPoolId=env['Pool'], Username='bob')")
        for text in ("email = 'ada@example.com'", 'cognito:user_status = "confirmed"'):
            found = self.probe(f"{users}.list_users(UserPoolId=env['Pool'], Filter={text!r})['Users']")
            self.assertEqual([user["Username"] for user in found], ["ada"])

    def check_state_machines(self):
        run = self.probe("aws('stepfunctions').start_sync_execution(stateMachineArn=env['Machine'].replace('us-east-1', 'eu-west-1'))")
        self.assertEqual(run["status"], "SUCCEEDED", run)
        called, fetched, *_ = json.loads(run["output"])
        self.assertEqual(called["Payload"], "12")
        self.assertEqual(fetched["ResponseBody"]["got"]["queryStringParameters"], {"name": "a b"})
        self.assertEqual(self.probe("table().get_item(Key={'id': 'short'})['Item']['map']"), {"a": "b", "c": True})
        self.assertEqual(self.probe("json.load(aws('s3').get_object(Bucket='files', Key='order')['Body'])"), {"a": 1})
        self.probe("aws('stepfunctions').start_execution(stateMachineArn=env['Lacking'])")
        for text in ("no local layer has its wrapper", "read $.words[1:] as null", "lacks this task", "a state machine called arn:"):
            self.dev.wait_for(text)

    def check_local_index(self):
        item = {name: {"S": "a"} for name in ("id", "sort", "day", "note")}
        self.probe(f"aws('dynamodb').put_item(TableName=env['Indexed'], Item={item})")
        for option, names in (("Select='ALL_ATTRIBUTES'", item), ("ProjectionExpression='note'", ["note"]), ("", ["id", "sort", "day"])):
            found = self.probe(f"aws('dynamodb').scan(TableName=env['Indexed'], IndexName='days', {option})")
            self.assertCountEqual(found["Items"][0], names)

    def check_callbacks(self):
        def run(name, data):
            started = self.probe(f"aws('stepfunctions').start_execution(stateMachineArn=env['Waiting'], name={name!r}, input={data!r})")
            describe = f"aws('stepfunctions').describe_execution(executionArn={started['executionArn']!r})"
            wait_until(lambda: self.probe(describe).get("stopDate"), "the execution's end", 120)
            return self.probe(describe)

        self.assertEqual(json.loads(run("good", '{"reply": "7"}')["output"]), {"reply": 7, "execution": "good", "state": "all"})
        self.assertEqual(run("bad", "{}")["error"], "KeyError")

    def check_extensions(self):
        parameter = "http://localhost:2773/systemsmanager/parameters/get?name=%2Fshop%2F"
        self.assertEqual(self.probe(f"json.loads(fetch('{parameter}colour'))['Parameter']['Value']"), "red")
        self.assertIn("400", self.probe(f"fetch('{parameter}absent')", 500))
        self.assertIn("SecretString", self.probe("fetch('http://localhost:2773/secretsmanager/get?secretId=' + env['Secret'])"))
