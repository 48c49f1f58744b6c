"""What AWS service integrations put on the wire: signatures (checked by botocore), roles, endpoints, retries and streaming."""
import hashlib
import json
import socket
import unittest
import urllib.parse

from service_documents import FORM, bucket, document, gateway_for, send, service, subtype
from support import http2
from support.aws_mock import Service, signed_by
from support.certificates import Authority
from support.harness import FULL, wait_until
from support.moto_server import KEYS
from support.serverless import Dev, Project, command, node_settings, node_with
from support.sockets import Socket
from support.upstream import Upstream
from support.wire import head

SECRET = KEYS["AWS_SECRET_ACCESS_KEY"]
ROLE = "arn:aws:iam::123456789012:role/"
SESSION = b"""<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>ASIAROLE</AccessKeyId>
<SecretAccessKey>role-secret</SecretAccessKey><SessionToken>role+token=</SessionToken><Expiration>2099-01-01T00:00:00Z</Expiration>
</Credentials></AssumeRoleResult></AssumeRoleResponse>"""
BINARY = [("Content-Type", "application/octet-stream"), ("Accept", "application/octet-stream")]

# Ways to assemble {"id": {"S": VALUE}} in a variable.
SET = {"interpolated": '''#set($k = "{""id"": {""S"": ""$input.params('id')""}}")''',
       "added": '''#set($k = '{"id": {"S": "' + $input.params('id') + '"}}')''',
       "nested": '''#set($v = $input.params('id'))#set($s = "{""S"": ""$v""}")#set($t = $s)#set($k = "{""id"": $t}")'''}


def sts(call):
    if b"denied" in call.body:
        return 403, {}, b"<ErrorResponse><Error><Code>AccessDenied</Code><Message>not allowed</Message></Error></ErrorResponse>"
    return 200, {}, SESSION


class Calls(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.aws, cls.sts, cls.queues = (cls.enterClassContext(Service(respond)) for respond in (lambda _: (200, {}, {}), sts, sts))
        listing = {"integration.request.querystring.prefix": "method.request.querystring.prefix",
                   "integration.request.querystring.list-type": "'2'",
                   "integration.request.header.X-Amz-Meta-Note": "method.request.header.note"}
        rest = {
            "/get": service("dynamodb:action/GetItem", '{"TableName": "t", "Limit": $input.params(\'limit\')}'),
            "/role": service("dynamodb:action/Scan", credentials=ROLE + "api"),
            "/denied": service("dynamodb:action/Scan", credentials=ROLE + "denied"),
            "/files/{key+}": bucket("b/public/{key}"), "/named": bucket("b/public/{key}", "querystring"),
            "/list": service("files.s3:path/", mappings=listing, method="GET"),
            "/model/{key}": service("bedrock-runtime:path/model/{key}/invoke",
                                    mappings={"integration.request.path.key": "method.request.path.key"}),
            "/publish": service("sns:path//", "Action=Publish&Message=$util.urlEncode($input.body)", FORM),
            "/folder": service("s3:path/b?list-type=2&prefix=public/{dir}", method="GET",
                               mappings={"integration.request.path.dir": "method.request.querystring.dir"}),
            "/secret": service("secretsmanager:action/GetSecretValue", mappings={"integration.request.querystring.SecretId": "'public'"}),
            "/topic": service("sns:action/Publish",
                              mappings={**FORM, "integration.request.querystring.TopicArn": "method.request.querystring.topic"}),
            **{f"/set/{name}": service("dynamodb:action/GetItem", text + '{"TableName": "t", "Key": $k}') for name, text in SET.items()},
            "/set/form": service("sns:path//", "#set($k = 'Action=Publish')#set($k = \"$k&Message=$input.params('id')\")$k", FORM),
            "/queue": service("sqs:action/ListQueues")}
        http = {
            "/config": subtype("AppConfig-GetConfiguration", Application="shop", Environment="$request.querystring.stage",
                               Configuration="flags", ClientId="a b"),
            "/sync": subtype("StepFunctions-StartSyncExecution", StateMachineArn="arn:aws:states:eu-west-1:123456789012:stateMachine:m",
                             Input='{"name": "${request.querystring.name}"}')}
        environment = {**KEYS, "AWS_ENDPOINT_URL": cls.aws.url, "AWS_ENDPOINT_URL_STS": cls.sts.url}
        cls.gateway = cls.enterClassContext(gateway_for(environment, rest, http, aws={"endpoints": {"sqs": cls.queues.url + "/below"}}))

    def call(self, *request, **options):
        response = send(self.gateway, *request, **options)
        self.assertEqual(response.status, 200, response.body)
        return self.aws.calls[-1]

    def test_botocore_computes_the_same_signatures(self):
        for scope, target, request in (
                ("us-east-1/dynamodb", "/", ("/s/get?limit=5",)),
                ("us-east-1/s3", "/b/public/a%20b//%C3%A4%2B%28%29/c~.txt",
                 ("/s/files/a%20b/%2F%c3%a4+()/c~.txt", b"\xff\0", BINARY[:1], "PUT")),
                ("us-east-1/s3", "/files/?list-type=2&prefix=a%20b%2F%26", ("/s/list?prefix=a+b/%26", None, [("note", "x   y")], "GET")),
                ("us-east-1/bedrock", "/model/m%3A0%2Fx/invoke", ("/s/model/m:0%2Fx", {})),
                ("us-east-1/sns", "/", ("/s/publish", {"a": "ä"})),
                ("us-east-1/appconfig", "/applications/shop/environments/a%2Fb/configurations/flags?client_id=a%20b",
                 ("/config?stage=a/b",)),
                ("eu-west-1/states", "/", ("/sync?name=x",))):
            with self.subTest(request[0]):
                call = self.call(*request)
                self.assertEqual(call.target, target)
                key, region, name, fields = signed_by(call, SECRET)
                self.assertEqual((key, f"{region}/{name}"), ("AKIDEXAMPLE", scope))
                self.assertLessEqual({field for field in call.fields if field.startswith("x-amz-")} | {"host"}, fields)
                if name == "s3":
                    self.assertEqual(call.fields["x-amz-content-sha256"], hashlib.sha256(call.body).hexdigest())

    def test_a_role_is_assumed_once_and_signs_the_calls(self):
        calls = [self.call("/s/role") for _ in range(3)]
        self.assertEqual(signed_by(calls[-1], "role-secret")[0], "ASIAROLE")
        self.assertEqual({call.fields["x-amz-security-token"] for call in calls}, {"role+token="})
        assumed = [call for call in self.sts.calls if urllib.parse.parse_qs(call.body.decode())["RoleArn"] == [ROLE + "api"]]
        self.assertEqual([signed_by(call, SECRET)[0] for call in assumed], ["AKIDEXAMPLE"])

    def test_a_role_that_cannot_be_assumed_fails_the_request_without_a_call(self):
        before = len(self.aws.calls)
        response = send(self.gateway, "/s/denied")
        self.assertEqual((response.status, json.loads(response.body)), (500, {"message": "Internal server error"}))
        self.assertEqual(len(self.aws.calls), before)
        wait_until(lambda: "AccessDenied: not allowed" in self.gateway.process.output, "the log has the reason")

    def test_the_configuration_names_the_endpoint_of_one_service(self):
        send(self.gateway, "/s/queue")
        self.assertEqual([(call.target, call.body) for call in self.queues.calls], [("/below/", b"Action=ListQueues&Version=2012-11-05")])

    def test_a_value_stays_a_value_in_text_that_a_template_assembles(self):
        value = 'a"}}, "TableName": "other", "Key": {"id": {"S": "b'
        for name in SET:
            sent = json.loads(self.call(f"/s/set/{name}?id={urllib.parse.quote(value)}").body)
            self.assertEqual(sent, {"TableName": "t", "Key": {"id": {"S": value}}}, name)
        sent = urllib.parse.parse_qs(self.call("/s/set/form?id=a%26Subject=b").body.decode())
        self.assertEqual((sent["Message"], sent.get("Subject")), (["a&Subject=b"], None))

    def test_a_body_cannot_replace_mapped_parameters(self):
        self.assertEqual(json.loads(self.call("/s/secret", {"SecretId": "other"}).body), {"SecretId": "public"})
        self.assertNotIn(b"TopicArn", self.call("/s/topic", b"TopicArn=other").body)

    def test_a_missing_value_does_not_remove_a_prefix(self):
        self.assertEqual(self.call("/s/folder?dir=a").target, "/b?list-type=2&prefix=public%2Fa")
        self.assertEqual(send(self.gateway, "/s/folder").status, 400)

    def test_a_value_cannot_leave_its_place(self):
        before = len(self.aws.calls)
        for target in ("/s/named?key=../private", "/s/named?key=a/%252e%252e/%252e%252e/b", "/s/named?key=", "/s/named",
                       "/s/files/..%2Fprivate", "/s/get?limit=1,%22TableName%22:%22other%22", "/config?stage=.."):
            self.assertEqual(send(self.gateway, target).status, 400, target)
        self.assertEqual(len(self.aws.calls), before)
        self.assertEqual(self.call("/s/named?key=a%3Facl", method="GET").target, "/b/public/a%3Facl")
        sent = json.loads(self.call("/sync?name=%22,%22admin%22:%22yes").body)
        self.assertEqual(json.loads(sent["input"]), {"name": '","admin":"yes'})


class Transport(unittest.TestCase):
    def serve(self, upstream, **sections):
        paths = {"/files/{key+}": bucket("b/{key}"), "/send": service("sqs:action/SendMessage", method="GET")}
        environment = {**KEYS, "AWS_ENDPOINT_URL": f"http://127.0.0.1:{upstream.port}"}
        return self.enterContext(gateway_for(environment, paths, **sections))

    def test_an_action_is_not_repeated_after_a_lost_connection(self):
        upstream, attempts = self.enterContext(Upstream()), []
        upstream.on(None, lambda exchange: (attempts.append(exchange.read()), exchange.reset()))
        self.assertEqual(send(self.serve(upstream), "/s/send", method="GET").status, 504)
        self.assertEqual(len(attempts), 1)

    def test_an_endpoint_with_tls_is_verified_against_the_ca_bundle(self):
        with Authority() as authority, Service(lambda _: (200, {}, {}), authority.issue("localhost", "DNS:localhost")) as aws:
            environment = {**KEYS, "AWS_ENDPOINT_URL": f"https://localhost:{aws.server_port}"}
            for bundle, status in (({}, 504), ({"AWS_CA_BUNDLE": str(authority.certificate)}, 200)):
                with gateway_for({**environment, **bundle}, {"/scan": service("dynamodb:action/Scan")}) as gateway:
                    self.assertEqual(send(gateway, "/s/scan").status, status)

    def test_large_objects_stream_in_both_directions(self):
        block, blocks = bytes(range(256)) * 4096, 1024 if FULL else 96
        length = [("Content-Length", len(block) * blocks)]

        def store(exchange):
            digest = hashlib.sha256()
            for part in exchange.body_parts():
                digest.update(part)
            if exchange.request.method == "PUT":
                return exchange.respond(body=digest.hexdigest().encode())
            exchange.respond(200, [BINARY[0], *length], b"")
            for _ in range(blocks):
                exchange.send(block)

        upstream = self.enterContext(Upstream(keeps_bodies=False))
        upstream.on(None, store)
        gateway = self.serve(upstream)
        before, whole = gateway.memory("VmHWM"), hashlib.sha256()
        with gateway.wire(timeout=60) as wire:
            wire.send(head("PUT", "/s/files/big", [BINARY[0], *length]))
            for _ in range(blocks):
                wire.send(block)
                whole.update(block)
            self.assertEqual(wire.read().body.decode(), whole.hexdigest())
            self.assertEqual(upstream.last().get("x-amz-content-sha256"), "UNSIGNED-PAYLOAD")
            wire.send(head("GET", "/s/files/big", BINARY))
            self.assertEqual(wire.read_head().get("content-length"), str(length[0][1]))
            self.assertTrue(all(wire.take(len(block)) == block for _ in range(blocks)))
        self.assertLess(gateway.memory("VmHWM") - before, 48 << 20)
        with http2.Client(gateway.port(), timeout=60) as client:
            stream = client.request("PUT", "/s/files/big", [("content-type", BINARY[0][1]), ("content-length", str(12 << 20))], block * 12)
        self.assertEqual(stream.body.decode(), hashlib.sha256(block * 12).hexdigest())

    def test_an_upload_that_its_client_abandons_never_completes(self):
        upstream, received = self.enterContext(Upstream()), []

        def store(exchange):
            try:
                for part in exchange.body_parts():
                    received.append(part)
            finally:
                received.append(exchange.request.complete)

        upstream.on(None, store)
        with self.serve(upstream).wire() as wire:
            wire.send(head("PUT", "/s/files/big", [BINARY[0], ("Content-Length", 4 << 20)]) + b"x" * 1000)
            wait_until(lambda: received, "the first bytes reach S3 before the last are sent")
            wire.socket.shutdown(socket.SHUT_WR)
            wait_until(lambda: received[-1] is False, "the upload is broken off")


class WebSockets(unittest.TestCase):
    def test_a_message_becomes_a_signed_call_and_its_response_comes_back(self):
        def resource(kind, **properties):
            return {"Type": f"AWS::ApiGatewayV2::{kind}", "Properties": {"ApiId": {"Ref": "Api"}, **properties}}

        resources = {
            "Api": {"Type": "AWS::ApiGatewayV2::Api",
                    "Properties": {"Name": "chat", "ProtocolType": "WEBSOCKET", "RouteSelectionExpression": "$request.body.action"}},
            "Stage": resource("Stage", StageName="live"),
            "Put": resource("Integration", IntegrationType="AWS", IntegrationMethod="POST", TemplateSelectionExpression=r"\$default",
                            IntegrationUri="arn:aws:apigateway:us-east-1:dynamodb:action/PutItem",
                            RequestTemplates={"$default": '{"TableName": "chat", "Item": {"text": {"S": "$input.path(\'$.text\')"}}}'}),
            "Stored": resource("IntegrationResponse", IntegrationId={"Ref": "Put"}, IntegrationResponseKey="$default"),
            "Route": resource("Route", RouteKey="$default", Target={"Fn::Sub": "integrations/${Put}"}),
            "Reply": resource("RouteResponse", RouteId={"Ref": "Route"}, RouteResponseKey="$default")}
        aws = self.enterContext(Service(lambda _: (200, {}, {"stored": True})))
        gateway = self.enterContext(node_with(node_settings(stacks=[{"template": "t.json"}]), {"t.json": {"Resources": resources}},
                                              {**KEYS, "AWS_ENDPOINT_URL": aws.url}))
        with Socket(gateway.port()) as connection:
            self.assertEqual(json.loads(connection.ask({"text": 'say "hi"'})), {"stored": True})
        self.assertEqual(json.loads(aws.calls[0].body)["Item"], {"text": {"S": 'say "hi"'}})
        self.assertEqual(signed_by(aws.calls[0], SECRET)[2], "dynamodb")


class Commands(unittest.TestCase):
    def test_dev_lists_the_resources_and_their_endpoints(self):
        paths = {"/a": service("dynamodb:action/Scan", '{"TableName": "orders"}', credentials={"Fn::GetAtt": ["Role", "Arn"]}),
                 "/b/{key}": bucket("pictures/{key}"), "/c": service("sqs:path/123456789012/jobs")}
        api = {"Type": "AWS::Serverless::Api", "Properties": {"StageName": "s", "DefinitionBody": document(paths)}}
        template = {"Transform": "AWS::Serverless-2016-10-31", "Resources": {
            "Api": api, "Role": {"Type": "AWS::IAM::Role"}, "Topic": {"Type": "AWS::SNS::Topic"},
            "Table": {"Type": "AWS::DynamoDB::Table", "Properties": {"TableName": "orders"}}}}
        with Service(lambda _: (200, {}, {})) as aws, Project({"template.json": template}) as folder:
            environment = {**KEYS, "AWS_ENDPOINT_URL": aws.url, "AWS_ENDPOINT_URL_S3": aws.url + "/s3"}
            with Dev(folder, "template.json", environment=environment) as dev:
                self.assertRegex(dev.process.output, rf"table orders +at {aws.url} \(AWS_ENDPOINT_URL\)")
                self.assertRegex(dev.process.output, rf"bucket pictures +at {aws.url}/s3 \(AWS_ENDPOINT_URL_S3\)")
                self.assertEqual([dev.process.output.count(text) for text in ("table orders", "queue jobs", "topic Topic (unn")], [1, 1, 1])
                self.assertEqual(dev.get("/s/a").status, 200)

    def test_validate_names_what_is_wrong(self):
        for paths, message in (
                ({"http": {"/a": subtype("SQS-SendMessage", QueueUrl="q")}}, "requires the parameter MessageBody"),
                ({"http": {"/a": subtype("SQS-Send")}}, "there is no such subtype"),
                ({"rest": {"/a": service("sqs:method/Send")}}, "write arn:aws:apigateway:REGION:SERVICE:action/NAME"),
                ({"rest": {"/a": service("sqs:action/Send", credentials="arn:aws:iam::*:user/*")}}, "is not a role")):
            gateway = gateway_for({}, **paths)
            gateway.write(gateway.config)
            done = command("validate", "--config", gateway.path, folder=gateway.folder)
            gateway.__exit__(None, None, None)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(message, done.stdout + done.stderr)
