"""Queues and streams on loopback, and a function whose results the test decides."""
import base64
import collections
import contextlib
import http.server
import io
import json
import threading
import uuid
import zipfile

from support.data_servers import MiniStack
from support.deployers import AUTHORIZED, boto3, botocore, client, settings
from support.harness import Gateway, parse_metrics, wait_until
from support.strict_sources import StrictSources

KEYS = {"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test"}
FAILURE = "the function fails"


@contextlib.contextmanager
def ministack():
    """Nodes reach the server through `strict`, which enforces AWS's limits. The test's own clients call it directly."""
    with MiniStack() as server, StrictSources(server) as strict:
        services = Services(server.url)
        services.strict = strict
        services.environment["AWS_ENDPOINT_URL"] = strict.url
        yield services


def unique():
    return "n" + uuid.uuid4().hex[:12]


class Services:
    """Clients of a server. Queues and streams are passed around as ARNs."""

    def __init__(self, url):
        self.url, self.environment = url, {**KEYS, "AWS_ENDPOINT_URL": url}
        session = boto3.session.Session("test", "test", region_name="us-east-1")
        self.sqs, self.kinesis, self.dynamodb, self.sns, self.s3, self.events = (
            session.client(name, endpoint_url=url, config=botocore.config.Config(proxies={}))
            for name in ("sqs", "kinesis", "dynamodb", "sns", "s3", "events"))

    def queue(self, fifo=False, **attributes):
        if fifo:
            attributes |= {"FifoQueue": "true", "ContentBasedDeduplication": "true"}
        url = self.sqs.create_queue(QueueName=unique() + ".fifo" * fifo, Attributes={k: str(v) for k, v in attributes.items()})["QueueUrl"]
        return self.sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]

    def queue_url(self, arn):
        return "/".join([self.url, *arn.split(":")[-2:]])

    def send(self, queue, *bodies, **options):
        for body in bodies:
            self.sqs.send_message(QueueUrl=self.queue_url(queue), MessageBody=text(body), **options)

    def size(self, queue):
        """Visible and hidden messages."""
        names = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]
        return sum(map(int, self.sqs.get_queue_attributes(QueueUrl=self.queue_url(queue), AttributeNames=names)["Attributes"].values()))

    def take(self, queue, deadline=60):
        def receive():
            return self.sqs.receive_message(QueueUrl=self.queue_url(queue), WaitTimeSeconds=1).get("Messages")
        return json.loads(wait_until(receive, "a message arrives", deadline)[0]["Body"])

    def topic(self):
        """A topic, and a queue that is subscribed to it."""
        policy = {"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage", "Resource": "*"}]}
        topic, queue = self.sns.create_topic(Name=unique())["TopicArn"], self.queue(Policy=json.dumps(policy))
        self.sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=queue)
        return topic, queue

    def stream(self, shards=1):
        self.kinesis.create_stream(StreamName=(name := unique()), ShardCount=shards)
        return self.kinesis.describe_stream(StreamName=name)["StreamDescription"]["StreamARN"]

    def put(self, stream, values, key=lambda _: "key"):
        self.kinesis.put_records(StreamName=stream.split("/")[1], Records=[{"Data": text(v), "PartitionKey": str(key(v))} for v in values])

    def table(self, key="id", view="NEW_IMAGE"):
        """The ARN of the table's stream."""
        return self.dynamodb.create_table(
            TableName=unique(), BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": key, "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": key, "AttributeType": "S"}],
            StreamSpecification={"StreamEnabled": True, "StreamViewType": view})["TableDescription"]["LatestStreamArn"]


def metric(node, name, **labels):
    samples = parse_metrics(node.admin("/metrics", fields=AUTHORIZED).text)
    return sum(value for (found, pairs), value in samples.items() if found == "tidegate_source_" + name and labels.items() <= set(pairs))


def text(value):
    return value if isinstance(value, str | bytes) else json.dumps(value)


def values(event):
    """The JSON in the messages, Kinesis records or changed keys of an event."""
    def content(item):
        if "dynamodb" in item:
            return item["dynamodb"]["Keys"]["id"]["S"]
        return item["body"] if "body" in item else base64.b64decode(item["kinesis"]["data"])
    return [json.loads(content(item)) for item in event["Records"]]


def failures(records):
    return {"batchItemFailures": [
        {"itemIdentifier": item.get("messageId") or item.get("kinesis", {}).get("sequenceNumber") or item["dynamodb"]["SequenceNumber"]}
        for item in records]}


class Puppet(http.server.ThreadingHTTPServer):
    """A function with `code` posts each event here. `events`, `callers` and `behavior` are by the event's source."""
    request_queue_size = 64

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            first = (event.get("Records") or [event])[0]
            source = first.get("eventSourceARN") or first.get("eventSource") or first.get("EventSource") or first.get("source")
            self.server.callers[source].append(self.path[1:])
            self.server.events[source].append(event)
            result = json.dumps(self.server.behavior.get(source, lambda _: None)(event)).encode()
            with contextlib.suppress(OSError):
                self.wfile.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n" + result)

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Puppet.Handler)
        self.events, self.callers, self.behavior = collections.defaultdict(list), collections.defaultdict(list), {}
        self.code = f"""exports.handler = async (event, context) => {{
            const url = 'http://127.0.0.1:{self.server_port}/' + context.functionName + ':' + context.functionVersion;
            const response = await new Promise(done => require('http').request(url, {{method: 'POST'}}, done).end(JSON.stringify(event)));
            const result = await require('stream/consumers').json(response);
            if (result === '{FAILURE}') throw new Error(result);
            return result;
        }};"""
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def function(self, **keys):
        """An entry of `functions`."""
        return {"runtime": "nodejs20.x", "handler": "index.handler", "inline": self.code, "timeout": "90s", "memory": "512MiB", **keys}

    def values(self, source):
        return [value for event in self.events[source] for value in values(event)]

    def wait(self, source, count=1):
        """The events, once there are at least so many."""
        return wait_until(lambda: len(self.events[source]) >= count and self.events[source], f"{count} events of {source} arrive", 60)


class SourceBed(contextlib.ExitStack):
    """A node whose deployer has uploaded the puppet as `puppet`, and a server with queues and streams."""

    def __init__(self):
        super().__init__()
        with contextlib.ExitStack() as stack:
            self.aws, self.puppet = stack.enter_context(ministack()), stack.enter_context(Puppet())
            self.node = stack.enter_context(Gateway(settings(permissions={"aws_credentials": True}), self.aws.environment))
            self.functions = client(self.node, "lambda")
            self.upload("puppet")
            self.enter_context(stack.pop_all())

    def upload(self, name=None, using=None):
        archive = io.BytesIO()
        with zipfile.ZipFile(archive, "w") as files:
            files.writestr("index.js", self.puppet.code)
        return (using or self.functions).create_function(
            FunctionName=name or unique(), Runtime="nodejs20.x", Handler="index.handler", Timeout=90, MemorySize=512,
            Role="arn:aws:iam::000000000000:role/puppet", Code={"ZipFile": archive.getvalue()})["FunctionName"]

    @contextlib.contextmanager
    def mapping(self, source, behavior=None, **options):
        if behavior:
            self.puppet.behavior[source] = behavior
        start = {} if ":sqs:" in source else {"StartingPosition": "TRIM_HORIZON"}
        created = self.functions.create_event_source_mapping(EventSourceArn=source, **{"FunctionName": "puppet", **start, **options})
        try:
            yield created
        finally:
            with contextlib.suppress(self.functions.exceptions.ResourceNotFoundException):
                self.functions.delete_event_source_mapping(UUID=created["UUID"])
