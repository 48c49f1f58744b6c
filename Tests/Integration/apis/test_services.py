"""AWS service integrations of REST and HTTP APIs, against moto."""
import base64
import json
import os
import unittest

from service_documents import FORM, bucket, gateway_for, send, service, subtype
from support.moto_server import ACCOUNT, REGION, Moto

BINARY = [("Content-Type", "application/octet-stream"), ("Accept", "application/octet-stream")]


def rest_paths(topic, machine):
    key = '"TableName": "items", "Key": {"id": {"S": "$input.params(\'id\')"}}'
    item = '{"TableName": "items", "Item": {"id": {"S": $input.json(\'$.id\')}, "note": {"S": "$input.path(\'$.note\')"}}}'
    event = '{"Entries": [{"Source": "shop", "DetailType": "order", "Detail": "$util.escapeJavaScript($input.body)"}]}'
    return {
        "/items": service("dynamodb:action/PutItem", item, credentials=f"arn:aws:iam::{ACCOUNT}:role/api"),
        "/item": service("dynamodb:action/GetItem", "{" + key + "}", response={
            "responseTemplates": {"application/json": "$input.json('$.Item.note.S')"}}),
        "/absent": service("dynamodb:action/Scan", '{"TableName": "absent"}'),
        "/files/{key+}": bucket("files/public/{key}"),
        "/queue": service(f"sqs:path/{ACCOUNT}/jobs", "Action=SendMessage&MessageBody=$input.body", FORM),
        "/receive": service(f"sqs:path/{ACCOUNT}/jobs", mappings={"integration.request.querystring.Action": "'ReceiveMessage'"},
                            method="GET"),
        "/topic": service("sns:action/Publish", mappings={
            "integration.request.querystring.TopicArn": f"'{topic}'",
            "integration.request.querystring.Message": "method.request.querystring.text"}),
        "/start": service("states:action/StartExecution",
                          f'{{"stateMachineArn": "{machine}", "input": "$util.escapeJavaScript($input.json(\'$\'))"}}'),
        "/event": service("events:action/PutEvents", event),
        "/record": service("kinesis:action/PutRecord",
                           '{"StreamName": "rest", "PartitionKey": "k", "Data": "$util.base64Encode($input.body)"}'),
    }


def http_paths(queue, machine):
    attributes = '{"from": {"DataType": "String", "StringValue": "${request.header.from}"}}'
    return {
        "/send": subtype("SQS-SendMessage", QueueUrl=queue, MessageBody="$request.body.text", MessageAttributes=attributes),
        "/receive": subtype("SQS-ReceiveMessage", QueueUrl=queue, AttributeNames="All", VisibilityTimeout="0"),
        "/delete": subtype("SQS-DeleteMessage", QueueUrl=queue, ReceiptHandle="$request.body.handle"),
        "/purge": subtype("SQS-PurgeQueue", QueueUrl=queue),
        "/event": subtype("EventBridge-PutEvents", Source="shop", DetailType="order", Detail="$request.body", Resources='["a", "b"]',
                          Time="2026-01-31T12:00:00Z"),
        "/record": subtype("Kinesis-PutRecord", StreamName="http", PartitionKey="$request.querystring.key", Data="$request.body"),
        "/start": subtype("StepFunctions-StartExecution", StateMachineArn=machine, Input="$request.body"),
        "/stop": subtype("StepFunctions-StopExecution", ExecutionArn="$request.body.executionArn"),
    }


class Services(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        moto = cls.moto = cls.enterClassContext(Moto())
        moto.table("items")
        moto.http("s3", "PUT", "/files")
        cls.jobs, cls.mail, cls.events, cls.tasks = (moto.queue(name) for name in ("jobs", "mail", "events", "tasks"))
        machine = moto.state_machine("orders")
        moto.call("events", "PutRule", Name="all", EventPattern='{"source": ["shop"]}')
        moto.call("events", "PutTargets", Rule="all", Targets=[{"Id": "q", "Arn": f"arn:aws:sqs:{REGION}:{ACCOUNT}:events"}])
        for stream in ("rest", "http"):
            moto.call("kinesis", "CreateStream", StreamName=stream, ShardCount=1)
        paths = rest_paths(moto.topic("news", "mail"), machine), http_paths(cls.tasks, machine)
        cls.gateway = cls.enterClassContext(gateway_for(moto.environment, *paths))

    def succeed(self, *request, **options):
        response = send(self.gateway, *request, **options)
        self.assertEqual(response.status, 200, response.body)
        return response.body

    def test_dynamodb_stores_an_item_under_an_assumed_role_and_quotes_stay_in_their_value(self):
        note = 'x"}, "admin": {"S": "yes'
        self.succeed("/s/items", {"id": "7", "note": note})
        stored = self.moto.call("dynamodb", "GetItem", TableName="items", Key={"id": {"S": "7"}})["Item"]
        self.assertEqual(stored, {"id": {"S": "7"}, "note": {"S": note}})
        self.assertEqual(json.loads(self.succeed("/s/item?id=7", method="GET")), note)

    def test_a_service_error_selects_its_integration_response(self):
        response = send(self.gateway, "/s/absent")
        self.assertEqual(response.status, 400)
        self.assertIn("ResourceNotFoundException", json.loads(response.body)["__type"])

    def test_a_body_that_avoids_the_template_is_refused(self):
        call = json.dumps({"TableName": "items", "Item": {"id": {"S": "own"}}}).encode()
        self.assertEqual(send(self.gateway, "/s/items", call, [("Content-Type", "text/plain")]).status, 415)
        self.assertNotIn("Item", self.moto.call("dynamodb", "GetItem", TableName="items", Key={"id": {"S": "own"}}))

    def test_s3_keeps_binary_objects_and_unusual_keys(self):
        for size in (1000, 3 << 20):
            content, key = os.urandom(size), f"a%20b/%C3%A4+%3F%23{size}.bin"
            self.succeed(f"/s/files/{key}", content, BINARY, "PUT")
            self.assertEqual(self.moto.http("s3", "GET", f"/files/public/{key.replace('+', '%2B')}"), content)
            self.assertEqual(self.succeed(f"/s/files/{key}", None, BINARY, "GET"), content)
            self.succeed(f"/s/files/{key}", method="DELETE")
            self.assertEqual(send(self.gateway, f"/s/files/{key}", method="GET").status, 400)

    def test_sqs_gets_a_body_with_ampersands_as_one_message_and_responds_in_json(self):
        text = '{"a": "1+1&DelaySeconds=900 100%"}'
        sent = json.loads(self.succeed("/s/queue", text.encode()))["SendMessageResponse"]["SendMessageResult"]
        received = json.loads(self.succeed("/s/receive", method="GET"))["ReceiveMessageResponse"]["ReceiveMessageResult"]["messages"]
        self.assertEqual([(message["MessageId"], message["Body"]) for message in received], [(sent["MessageId"], text)])

    def test_sns_delivers_to_sqs_and_ignores_parameters_in_the_body(self):
        self.succeed("/s/topic?text=a%26Subject%3Db", b"Subject=own", [("Content-Type", "application/x-www-form-urlencoded")])
        delivered = json.loads(self.moto.messages(self.mail)[0]["Body"])
        self.assertEqual((delivered["Message"], delivered.get("Subject")), ("a&Subject=b", None))

    def test_step_functions_start_and_stop(self):
        for path in ("/s/start", "/start"):
            started = json.loads(self.succeed(path, {"name": "O'Neil"}))
            self.succeed("/stop", started)
            execution = self.moto.call("states", "DescribeExecution", executionArn=started["executionArn"])
            self.assertEqual((json.loads(execution["input"]), execution["status"]), ({"name": "O'Neil"}, "ABORTED"))

    def test_eventbridge_delivers_the_detail(self):
        for path, resources in (("/s/event", []), ("/event", ["a", "b"])):
            self.assertEqual(json.loads(self.succeed(path, {"order": path}))["FailedEntryCount"], 0)
            event = json.loads(self.moto.messages(self.events)[0]["Body"])
            self.assertEqual((event["detail"], event["resources"]), ({"order": path}, resources))

    def test_kinesis_stores_the_body(self):
        for path, stream in (("/s/record", "rest"), ("/record?key=k", "http")):
            self.succeed(path, b'{"clicks": 3}')
            self.assertEqual([base64.b64decode(record["Data"]) for record in self.moto.records(stream)], [b'{"clicks": 3}'])

    def test_the_sqs_subtypes(self):
        sender = 'a"}, "more": {"DataType": "String", "StringValue": "b'
        self.assertIn(b"<SendMessageResponse", self.succeed("/send", {"text": "a&b"}, [("From", sender)]))
        message = self.moto.messages(self.tasks)[0]
        self.assertEqual((message["Body"], message["MessageAttributes"]), ("a&b", {"from": {"DataType": "String", "StringValue": sender}}))
        for _ in range(2):
            self.succeed("/send", {"text": "again"}, [("From", "me")])
        handle = self.succeed("/receive").decode().split("<ReceiptHandle>")[1].split("<")[0]

        def waiting():
            found = self.moto.call("sqs", "GetQueueAttributes", QueueUrl=self.tasks, AttributeNames=["ApproximateNumberOfMessages"])
            return found["Attributes"]["ApproximateNumberOfMessages"]

        self.succeed("/delete", {"handle": handle})
        self.assertEqual(waiting(), "1")
        self.succeed("/purge")
        self.assertEqual(waiting(), "0")

    def test_a_subtype_without_a_required_value_gets_400(self):
        response = send(self.gateway, "/send", {"other": 1})
        self.assertEqual((response.status, json.loads(response.body)), (400, {"message": "Bad Request"}))
