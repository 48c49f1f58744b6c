"""What SAM and Serverless applications expect from their deployment: users, domains, uploaded files and hand-made resources."""
import json
import re
import shlex
import unittest

from support.harness import full_only
from support.serverless import command, function, template, write
from test_dev_resources import IDS, TABLE, Case, project, python, resource, sub

ECHO: str = "exports.handler = async (event) => ({statusCode: event.body ? 404 : 200, body: JSON.stringify({...event, ...process.env})});"
KEY: dict[str, object] = {"KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}],
                          "AttributeDefinitions": [{"AttributeName": "k", "AttributeType": "N"}]}
README: str = """It's simple:\r
    aws dynamodb create-table --table-name=chat --key-schema AttributeName=k,KeyType=HASH \\\r
      --attribute-definitions '[{"AttributeName": "k", "AttributeType": "N"},
         {"AttributeName": "room", "AttributeType": "S"}]' --global-secondary-indexes \\
      'IndexName=rooms,KeySchema=[{AttributeName=room,KeyType=HASH}],Projection={ProjectionType=ALL},ProvisionedThroughput={A=1}'
Or `aws dynamodb create-table --table-name vague --key-schema $KEY`."""


def echo(path: str, kind: str = "Api", **properties: object) -> object:
    return function(path, kind, InlineCode=ECHO, Timeout=60, **properties)


class Routes(Case):
    def test_the_printed_tokens_and_addresses_work_and_refusals_name_their_cause(self) -> None:
        def route(path: str, **event: object) -> object:
            return echo(path, event={"RestApiId": {"Ref": "Api"}, **event})
        pool = "arn:aws:cognito-idp:us-east-1:000000000000:userpool/us-east-1_a"
        model = {"type": "object", "required": ["title"], "properties": {"password": {"minLength": 9}}}
        dev = self.serve({"template.yaml": template(
            Api=resource("Serverless::Api", StageName="dev", Auth={"Authorizers": {"Users": {"UserPoolArn": pool}}}, Models={"Note": model},
                         Domain={"DomainName": "api.example.com", "BasePath": "shop"}),
            Me=route("/me", Auth={"Authorizer": "Users"}),
            Read=route("/read", Auth={"Authorizer": "Users", "AuthorizationScopes": ["a/b"]}),
            Add=route("/add", Method="post", RequestModel={"Model": "Note", "Required": True, "ValidateBody": True}))})
        identity, access = ([("Authorization", command(*shlex.split(line), folder=self.folder).stdout.strip())]
                            for line in re.findall("Test token: tidegate (.*)", dev.process.output))
        for path, seen in {"/shop/me": "/shop/me", "/dev/me": "/me"}.items():
            event = json.loads(dev.get(path, identity).body)
            self.assertEqual((event["path"], event["requestContext"]["authorizer"]["claims"]["email"]), (seen, "test-user@example.com"))
            self.assertLessEqual({"auth_time", "event_id", "jti", "origin_jti"}, set(event["requestContext"]["authorizer"]["claims"]))
            self.assertRegex(event["_X_AMZN_TRACE_ID"], r"^Root=[\w-]{35};Parent=\w{16};Sampled=0$")
        self.assertEqual([dev.get("/shop/read", fields).status for fields in (access, identity, [])], [200, 401, 401])
        for body, status in {b'{"password": "hunter2", "title": 1}': 400, b"{}": 400, b'{"title": 1}': 404}.items():
            self.assertEqual(dev.get("/dev/add", [("Content-Type", "application/json")], "POST", body).status, status)
        for text in ("--authorizer Users --scope a/b`", '(["title"])', "is too short", "call /shop/ in place of /dev/"):
            dev.wait_for(text)
        self.assertNotIn("hunter2", dev.process.output)

    def test_routes_run_without_the_web_site_the_domain_and_a_broken_worker(self) -> None:
        text = {"Type": "String"}
        variables = {"Variables": {name: {"Ref": name} for name in ("Colour", "ApiDomain")}}
        parameters = {"Parameters": {"Colour": text, "ApiDomain": text}}
        cors = {"AllowOrigins": [sub("https://${Site.DomainName}")]}
        child = template(
            ServerlessHttpApi=resource("Serverless::HttpApi", StageName="a", CorsConfiguration=cors,
                                       Domain={"DomainName": {"Ref": "ApiDomain"}}),
            Hello=echo("/hello", "HttpApi", Environment=variables),
            Site=resource("CloudFront::Distribution"), Jobs=resource("SQS::Queue", QueueName={"Fn::Select": [1, ["a"]]}),
            Worker=function(InlineCode=ECHO, Timeout=901, Events={"T": {"Type": "Schedule", "Properties": {"Schedule": "rate(1 day)"}}}))
        nested = resource("CloudFormation::Stack", TemplateURL="https://b.s3.amazonaws.com/v1/api.yaml", Parameters=variables["Variables"])
        dev = self.serve({"template.yaml": template(App=nested) | parameters, "parts/api.yaml": child | parameters}, "template.yaml")
        event = json.loads(dev.get("/hello").body)
        self.assertEqual((event.get("Colour"), event.get("ApiDomain")), ("colour", "apidomain.invalid"), dev.process.output)
        dev.wait_for("from 1 to 900; the routes run without that part")
        dev.wait_for("App.Jobs is not created: Fn::Select")
        child["Resources"]["Hello"]["Properties"]["Timeout"] = 901
        write(self.folder, {"parts/api.yaml": child | parameters})
        dev.wait_for("App.Hello: Timeout must be")

    def test_a_definition_and_a_layer_in_a_bucket_come_from_the_project(self) -> None:
        uri = sub("arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/${Hello.Arn}/invocations")
        paths = {"/hello": {"get": {"x-amazon-apigateway-integration": {"type": "aws_proxy", "httpMethod": "POST", "uri": uri}}}}
        body = {"Fn::Transform": {"Name": "AWS::Include", "Parameters": {"Location": sub("s3://${Uploads}/api.yaml")}}}
        stack = template(Api=resource("Serverless::Api", StageName="dev", DefinitionBody=body),
                         Hello=python("main", Events={}, Layers=[{"Ref": "Layer"}]),
                         Layer=resource("Lambda::LayerVersion", Content={"S3Bucket": {"Ref": "Uploads"}, "S3Key": "common.zip"}))
        dev = self.serve({"template.yaml": stack | {"Parameters": {"Uploads": {"Type": "String"}}}, "common/words.py": "STATUS = 201",
                          "docs/api.yaml": {"openapi": "3.0.1", "info": {"title": "a", "version": "1"}, "paths": paths},
                          "src/probe.py": "import words\ndef main(event, _): return {'statusCode': event['path'] and words.STATUS}"})
        self.assertEqual(dev.get("/dev/hello").status, 201, dev.process.output)
        command("invoke", "Hello", "--payload", '{"id": 1}', folder=self.folder)
        dev.wait_for("this call's event has only id")


class Data(Case):
    @full_only
    def test_a_table_is_defined_outside_the_folder_of_its_template(self) -> None:
        files = {"app/" + name: content for name, content in project({}).items()}
        unnamed = json.dumps({"Resources": {"Devices": {"Type": "AWS::DynamoDB::Table", "Properties": KEY}}})
        self.serve(files | {".git/HEAD": "", "db/a.json": json.dumps({"TableName": "filed", **KEY}), "app/db/stack.json": unnamed})
        self.probe("table('data-Devices-17L3QX').put_item(Item={'k': 1})")
        self.dev.wait_for("db/stack.json")
        self.probe("table('filed').put_item(Item={'k': 1})")
        self.dev.wait_for("created as in db/a.json")

    @full_only
    def test_pools_triggers_and_hand_made_resources(self) -> None:
        triggers = {"UserPool": {"Ref": "Pool"}, "Trigger": ["PreAuthentication", "PostConfirmation"]}
        events = {"In": {"Type": "Cognito", "Properties": triggers}}
        files = project({"AWS_ENDPOINT_URL": "http://127.0.0.1:4566"}, Table=TABLE,
                        Limit=resource("SSM::Parameter", Type="String", Value=5),
                        Pool=resource("Cognito::UserPool", Schema=[{"Name": "role", "AttributeDataType": "String", "Required": "false"}],
                                      Policies={"PasswordPolicy": {"MinimumLength": "6"}}),
                        Short=resource("SecretsManager::Secret", GenerateSecretString={"PasswordLength": "8"}),
                        Usual=resource("SecretsManager::Secret", GenerateSecretString={}),
                        Trigger=python("trigger", Events=events, Environment={"Variables": {"Table": {"Ref": "Table"}}}))
        sources = [{"cognitoUserPool": {"pool": "staff", "existing": True, "trigger": "PostAuthentication"}},
                   {"s3": {"bucket": "photos", "existing": True}}]
        service = {"service": "shop",
                   "provider": {"name": "aws", "runtime": "python3.11", "timeout": 60, "environment": {"Table": "calls"}},
                   "functions": {"greet": {"handler": "src/probe.trigger", "events": sources}},
                   "resources": {"Resources": {"Staff": resource("Cognito::UserPool", UserPoolName="staff")}}}
        files |= {"serverless.yml": service, "README.md": README, "db/a.json": json.dumps({"TableName": "filed", **KEY}),
                  "db/make.py": "db.create_table(TableName='coded', KeySchema={KeySchema}, AttributeDefinitions={AttributeDefinitions})"
                  .format(**KEY), "db/b.json": '["KeySchema"]'}
        dev = self.serve(files, "template.yaml", "--resources", "serverless.yml", "--value", "Table=calls")
        for pool in (["Pool", "--password", "simple"], ["Staff"]):
            self.assertEqual(command("token", "--user", "ada", "--pool", *pool, folder=self.folder).stderr, "")
        self.assertEqual([each.split("_")[0] for each in self.probe(IDS)], ["PostAuthentication", "PostConfirmation", "PreAuthentication"])
        self.assertNotIn("no such trigger", dev.process.output)
        secrets = self.probe("[aws('secretsmanager').get_secret_value(SecretId=env[name])['SecretString'] for name in ('Short', 'Usual')]")
        self.assertEqual([len(each) for each in secrets], [8, 32])

        self.probe("[table(name).put_item(Item={'k': 1, 'room': 'a'}) for name in ('chat', 'filed', 'coded')]")
        self.assertEqual(self.probe("table('chat').scan(IndexName='rooms')['Count']"), 1)
        self.assertIn("ResourceNotFound", self.probe("table('vague').scan()", 500))
        dev.wait_for("the table vague in README.md is invalid")
        self.probe("aws('s3').put_object(Bucket='fixed', Key='k', ACL='public-read'), aws('s3').head_object(Bucket='fixed', Key='k')")
        self.assertIn("StateMachineDoesNotExist", self.probe(
            "aws('stepfunctions').start_sync_execution(stateMachineArn='arn:aws:states:us-east-1:000000000000:stateMachine:a')", 500))
        self.probe("aws('sns').create_topic(Name='t'), aws('sns').publish(TopicArn='arn:aws:sns:eu-west-1:123456789012:t', Message='a')")
        self.assertEqual(self.probe("aws('ssm').get_parameter(Name=env['Limit'])['Parameter']['Value']"), "5")
        self.probe("aws('ses').send_email(Source='a@example.com', Destination={'ToAddresses': ['b@example.com']}, "
                   "Message={'Subject': {'Data': 's'}, 'Body': {'Text': {'Data': 't'}}})")

        notifications = "len(aws('s3').get_bucket_notification_configuration(Bucket='photos').get('QueueConfigurations', []))"
        self.assertEqual(self.probe(notifications), 1)
        sources.pop()
        service["resources"]["Resources"]["Own"] = resource("S3::Bucket")
        write(self.folder, {"serverless.yml": service})
        self.assertEqual(self.probe(notifications), 0)
        self.assertIn("NoSuchBucket", self.probe("aws('s3').put_object(Bucket='misspelled', Key='k')", 500))


if __name__ == "__main__":
    unittest.main()
