"""Functions that run as a role at AWS. A scripted server stands in for STS and Lambda."""
import datetime
import json
import time
import unittest
import urllib.parse
import uuid

from support import deployers
from support.aws_mock import Service, signed_by
from support.cluster_nodes import gossip_address
from support.data_servers import ROLES, body, form
from support.harness import Gateway, wait_until
from support.isolated_cluster import handler, zipped
from support.moto_server import KEYS
from support.serverless import WITH_FRAMEWORKS, function, get, node_with, proxy_document, reload, template
from support.sockets import Socket

CODE = """
import boto3, botocore.exceptions, json, os
session = boto3.Session()
def act(action, name=None, url=None):
    if action == 'keys':
        return {**os.environ, 'key': session.get_credentials().get_frozen_credentials().access_key, 'process': id(session)}
    if action == 'post':
        return session.client('apigatewaymanagementapi', endpoint_url=url).post_to_connection(ConnectionId=name, Data=b'pushed') and 'sent'
    return json.load(session.client('lambda').invoke(FunctionName=name, LogType='Tail', Payload='{"n": 1}')['Payload'])
def handler(event, context):
    try:
        return {'statusCode': 200, 'body': json.dumps(act(**event['queryStringParameters']))}
    except (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError) as error:
        return {'statusCode': 200, 'body': json.dumps(str(error))}
"""
MANAGE = {"Statement": [{"Effect": "Allow", "Action": "execute-api:ManageConnections", "Resource": "*"}]}
SHOW = handler("JSON.stringify(process.env)")


class Roles(unittest.TestCase):
    def setUp(self):
        self.seconds, self.sessions = 3600, {}
        self.aws = self.enterContext(Service(self.respond))

    def respond(self, call):
        asked = form(call)
        if asked.get("Action") != "AssumeRole":
            return 200, {}, {"from": "AWS"}
        if asked["RoleArn"].endswith("distrustful"):
            return 403, {}, b"<ErrorResponse><Error><Code>AccessDenied</Code><Message>not trusted</Message></Error></ErrorResponse>"
        key, end = "ASIA" + uuid.uuid4().hex[:16].upper(), datetime.datetime.fromtimestamp(time.time() + self.seconds, datetime.UTC)
        self.sessions[key] = (asked["RoleArn"].removeprefix(ROLES), asked["RoleSessionName"])
        return 200, {}, (f"<Credentials><AccessKeyId>{key}</AccessKeyId><SecretAccessKey>secret</SecretAccessKey><SessionToken>token"
                         f"</SessionToken><Expiration>{end.isoformat()}</Expiration></Credentials>").encode()

    def start(self, seeds=None, **sections):
        python = {"Runtime": "python3.11", "InlineCode": CODE, "MemorySize": 512}
        stack = template(
            Hello=function(Policies=[MANAGE], **python), Other=function("/other", Role=ROLES + "shop-hello", **python),
            Denied=function("/denied", Role=ROLES + "shop-distrustful", **python),
            Admin=function("/admin", Role=ROLES + "admin", InlineCode=SHOW), Worker=function("/worker", InlineCode=handler("event.n + 1")))
        entry = {"template": "shop.json", "values": {"HelloRole.Arn": ROLES + "shop-hello"},
                 "apis": {"ServerlessHttpApi": {"hosts": ["shop.test"]}}}
        identify = {"runtime": "nodejs20.x", "handler": "index.handler", "inline": handler("event.requestContext.connectionId"),
                    "timeout": "20s"}
        config = deployers.settings("b" if seeds else "a", seeds, stacks=[entry], functions={"identify": identify},
                                    aws={"endpoint": self.aws.url, "function_roles": [ROLES + "shop-*"]}, **sections)
        return self.enterContext(node_with(config, {"shop.json": stack}, {**KEYS, **WITH_FRAMEWORKS}))

    @staticmethod
    def call(node, path="/hello", **query):
        return body(get(node.port(), f"{path}?{urllib.parse.urlencode(query)}", host="shop.test"))

    def test_a_process_gets_fresh_credentials_until_the_operator_takes_the_role_away(self):
        self.seconds = 6
        node = self.start()
        first = self.call(node, action="keys")
        self.assertEqual((self.sessions[first["key"]], first.get("AWS_SECRET_ACCESS_KEY")), (("shop-hello", "Hello"), None))
        wait_until(lambda: time.sleep(0.5) or self.call(node, action="keys")["key"] != first["key"], "the key has changed")
        self.assertEqual(self.call(node, action="keys")["process"], first["process"])
        self.assertIn("not trusted", self.call(node, "/denied", action="keys"))
        self.assertNotIn("AWS_CONTAINER_CREDENTIALS_FULL_URI", self.call(node, "/admin"))
        self.assertNotIn("admin", [role for role, _ in self.sessions.values()])

        url, token = urllib.parse.urlsplit(first["AWS_CONTAINER_CREDENTIALS_FULL_URI"]), first["AWS_CONTAINER_AUTHORIZATION_TOKEN"]
        statuses = [get(url.port, url.path, [("Authorization", given)]).status for given in (token, token[:-64] + "0" * 64, "")]
        self.assertEqual(statuses, [200, 403, 403])
        node.write({**node.config, "aws": {"endpoint": self.aws.url}})
        self.assertEqual(reload(node)[0], 200)
        self.assertEqual(get(url.port, url.path, [("Authorization", token)]).status, 403)
        self.assertNotIn(self.call(node, action="keys")["key"], self.sessions)

    def test_invoke_runs_the_stacks_own_functions_here_and_others_at_aws(self):
        node = self.start()
        for name in "Worker", "arn:aws:lambda:us-east-1:000000000000:function:Worker:live":
            self.assertEqual(self.call(node, action="invoke", name=name), {"statusCode": 200, "body": "2"})
        wait_until(lambda: "Hello invokes Worker with LogType Tail" in node.process.output, "the log tail is warned of")
        for name in "identify", "arn:aws:lambda:us-east-1:111122223333:function:Worker":
            self.assertEqual(self.call(node, action="invoke", name=name), {"from": "AWS"})
        key, _, service, _ = signed_by([call for call in self.aws.calls if "invocations" in call.target][-1], "secret")
        self.assertEqual((self.sessions[key], service), (("shop-hello", "Hello"), "lambda"))

    def test_every_node_accepts_the_credentials_for_connections_with_the_functions_own_policy(self):
        chat = {"name": "chat", "id": "chat", "protocol": "websocket", "hosts": ["*"], "stages": {"live": {}},
                "websocket": {"routes": {"$default": {"function": "identify", "two_way": True}}}}
        first = self.start([], apis=[chat])
        second = self.start([gossip_address(first)], apis=[chat])
        wait_until(lambda: len(deployers.alive(first)) == 2, "the nodes have found each other")
        with Socket(first.port()) as socket:
            socket.send("who")
            name = socket.read_frame()[1].decode()
            for node in first, second:
                post = {"action": "post", "name": name, "url": f"http://127.0.0.1:{node.port()}/live"}
                wait_until(lambda post=post: self.call(first, **post) == "sent", "the node accepts the credentials", 30)
                self.assertEqual(socket.read_frame()[1], b"pushed")
            self.assertIn("not authorized", self.call(first, "/other", **{**post, "url": f"http://127.0.0.1:{first.port()}/live"}))

    def fetch(self, variables):
        """The role and the session of the credentials that a function with these variables gets."""
        url = urllib.parse.urlsplit(variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"])
        fields = [("Authorization", variables["AWS_CONTAINER_AUTHORIZATION_TOKEN"])]
        return self.sessions[body(get(url.port, url.path, fields))["AccessKeyId"]]

    def test_a_function_of_the_file_names_its_role(self):
        report = {"runtime": "nodejs20.x", "handler": "index.handler", "inline": SHOW, "timeout": "20s", "aws_role": ROLES + "reports"}
        config = deployers.settings(
            functions={"report": report}, aws={"endpoint": self.aws.url}, apis=[{"openapi": "api.json", "stages": {"prod": {}}}])
        with node_with(config, {"api.json": proxy_document("report")}, KEYS) as node:
            self.assertEqual(self.fetch(body(get(node.port(), "/prod/report"))), ("reports", "report"))

    def test_a_deployer_gets_only_the_roles_of_its_own_grant(self):
        aws = {"endpoint": self.aws.url, "function_roles": [ROLES + "*"]}
        node = self.enterContext(Gateway(deployers.settings(permissions={"aws_roles": [ROLES + "shop-*"]}, aws=aws), KEYS))
        functions, seen = deployers.client(node, "lambda"), {}
        for name in "shop-orders", "admin":
            functions.create_function(FunctionName=name, Runtime="nodejs20.x", Handler="index.handler", Role=ROLES + name, Timeout=20,
                                      Code={"ZipFile": zipped({"index.js": SHOW})})
            seen[name] = json.loads(json.load(functions.invoke(FunctionName=name)["Payload"])["body"])
        self.assertEqual(self.fetch(seen["shop-orders"]), ("shop-orders", "shop-orders"))
        self.assertNotIn("AWS_CONTAINER_CREDENTIALS_FULL_URI", seen["admin"])
