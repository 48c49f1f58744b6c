"""moto's server on loopback, as a stand-in for AWS's services, and raw calls that create and inspect its resources."""
import http.client
import json
import re
import tempfile
import urllib.parse

from support.harness import ROOT, Process, free_port, wait_until

ACCOUNT, REGION = "123456789012", "us-east-1"
KEYS = {"AWS_ACCESS_KEY_ID": "AKIDEXAMPLE", "AWS_SECRET_ACCESS_KEY": "the/secret+key"}
TARGETS = {
    "dynamodb": "DynamoDB_20120810", "sqs": "AmazonSQS", "states": "AWSStepFunctions", "events": "AWSEvents",
    "kinesis": "Kinesis_20131202", "ssm": "AmazonSSM"}


class Moto:
    """Use it in a `with` block. moto finds the service in the Authorization header and does not check the signature."""

    account = ACCOUNT

    def __enter__(self):
        self._folder = tempfile.TemporaryDirectory(prefix="moto-")
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.environment = {**KEYS, "AWS_ENDPOINT_URL": self.url}
        command = [ROOT / "var/test/venv/bin/python3", "-m", "moto.server", "-H", "127.0.0.1", "-p", self.port]
        self.process = Process(command, self._folder.name, self.environment)
        wait_until(lambda: self.process.require_alive() or "Running on" in self.process.output, "moto listens", 120)
        return self

    def __exit__(self, *_):
        self.process.kill()
        self._folder.cleanup()

    def http(self, service, method, target, body=b"", fields=None):
        """The body of a successful response."""
        scope = f"AWS4-HMAC-SHA256 Credential=test/20260101/{REGION}/{service}/aws4_request, SignedHeaders=host, Signature=0"
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)
        try:
            connection.request(method, target, body, {"Authorization": scope, **(fields or {})})
            response = connection.getresponse()
            content = response.read()
        finally:
            connection.close()
        if response.status >= 300:
            raise AssertionError(f"moto's {service} responded with {response.status}: {content[:500]!r}")
        return content

    def call(self, service, action, **parameters):
        """A call in the JSON protocol."""
        fields = {"X-Amz-Target": f"{TARGETS[service]}.{action}", "Content-Type": "application/x-amz-json-1.0"}
        return json.loads(self.http(service, "POST", "/", json.dumps(parameters).encode(), fields) or "{}")

    def queue(self, name):
        """The URL of a new queue."""
        return self.call("sqs", "CreateQueue", QueueName=name)["QueueUrl"]

    def messages(self, queue):
        """Takes the messages of a queue."""
        found = self.call("sqs", "ReceiveMessage", QueueUrl=queue, MaxNumberOfMessages=10, MessageAttributeNames=["All"])
        for message in found.get("Messages", []):
            self.call("sqs", "DeleteMessage", QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
        return found.get("Messages", [])

    def table(self, name):
        self.call("dynamodb", "CreateTable", TableName=name, BillingMode="PAY_PER_REQUEST",
                  KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                  AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])

    def topic(self, name, queue):
        """The ARN of a new topic that delivers to the queue with this name."""
        def sns(**form):
            return self.http("sns", "POST", "/", urllib.parse.urlencode(form), {"Content-Type": "application/x-www-form-urlencoded"})

        arn = re.search(r"<TopicArn>(.*?)<", sns(Action="CreateTopic", Name=name).decode())[1]
        sns(Action="Subscribe", TopicArn=arn, Protocol="sqs", Endpoint=f"arn:aws:sqs:{REGION}:{ACCOUNT}:{queue}")
        return arn

    def state_machine(self, name):
        """The ARN of a new state machine."""
        definition = json.dumps({"StartAt": "a", "States": {"a": {"Type": "Pass", "End": True}}})
        role = f"arn:aws:iam::{ACCOUNT}:role/machine"
        return self.call("states", "CreateStateMachine", name=name, definition=definition, roleArn=role)["stateMachineArn"]

    def records(self, stream):
        """All records of a Kinesis stream with one shard."""
        shard = {"StreamName": stream, "ShardId": "shardId-000000000000"}
        start = self.call("kinesis", "GetShardIterator", ShardIteratorType="TRIM_HORIZON", **shard)
        return self.call("kinesis", "GetRecords", ShardIterator=start["ShardIterator"])["Records"]
