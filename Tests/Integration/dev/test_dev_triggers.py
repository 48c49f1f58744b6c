"""Workers under the bare `tidegate dev`: queues, streams, buckets, topics and event buses."""
import json
import re
import subprocess
from datetime import UTC, datetime, timedelta

from support.event_sources import Puppet, failures
from support.harness import ROOT, Process, binary, full_only, wait_until
from support.serverless import Project, function, write
from test_dev_resources import PROBE, Case, project, resource

TABLE = resource("DynamoDB::Table", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                 AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}], StreamSpecification={"StreamViewType": "KEYS_ONLY"})
IMAGES = [{"Name": "suffix", "Value": ".png"}]
PATTERN, POLICY = {"detail-type": ["wanted"]}, {"kind": ["wanted"]}
# Each source first gets what its filter must drop.
SEND = """[(
    aws('s3').put_object(Bucket=env['Bucket'], Key=kind + suffix, Body=b''),
    aws('sns').publish(TopicArn=env['Topic'], Message=kind, MessageAttributes={'kind': {'DataType': 'String', 'StringValue': kind}}),
    aws('events').put_events(Entries=[{'EventBusName': env['Bus'], 'Source': 'shop', 'DetailType': kind, 'Detail': '{}'}]),
    table().put_item(Item={'id': kind})) for kind, suffix in (('other', '.txt'), ('wanted', '.png'))]"""
CHANGE = {"dynamodb": {"Keys": {"id": {"S": ["wanted"]}}}}
STREAM = {"StartingPosition": "LATEST", "FilterCriteria": {"Filters": [{"Pattern": json.dumps(CHANGE)}]}}


def ref(name):
    return {"Fn::GetAtt": name.split(".")} if "." in name else {"Ref": name}


def sam_events():
    events = {"S3": {"Bucket": ref("Bucket"), "Events": "s3:ObjectCreated:*", "Filter": {"S3Key": {"Rules": IMAGES}}},
              "SNS": {"Topic": ref("Topic"), "FilterPolicy": POLICY}, "EventBridgeRule": {"EventBusName": ref("Bus"), "Pattern": PATTERN},
              "DynamoDB": {"Stream": ref("Table.StreamArn"), **STREAM}}
    return {kind: {"Type": kind, "Properties": properties} for kind, properties in events.items()}


def sources():
    return {"Bucket": resource("S3::Bucket"), "Topic": resource("SNS::Topic"), "Bus": resource("Events::EventBus", Name="shop"),
            "Table": TABLE}


class Workers(Case):
    def check(self, files):
        puppet = self.enterContext(Puppet())
        dev = self.serve({**files, "src/index.js": puppet.code})
        self.probe(SEND)
        stream = self.probe("table().latest_stream_arn")
        [[upload], [message], [change]] = [puppet.wait(source)[0]["Records"] for source in ("aws:s3", "aws:sns", stream)]
        self.assertEqual([upload["s3"]["object"]["key"], message["Sns"]["Message"], change["dynamodb"]["Keys"]["id"]["S"],
                          puppet.wait("shop")[0]["detail-type"]], ["wanted.png", "wanted", "wanted", "wanted"])
        self.assertEqual([len(events) for events in puppet.events.values()], [1] * 4)
        self.assertNotRegex(dev.process.output, "missing:|not supported|the trigger|cannot create|sends no events")

    @full_only
    def test_a_reported_message_is_failed_in_the_terminal_and_in_tail(self):
        puppet = self.enterContext(Puppet())
        puppet.behavior[queue := "arn:aws:sqs:us-east-1:000000000000:jobs"] = lambda event: failures(event["Records"])
        events = {"In": {"Type": "SQS", "Properties": {"Queue": ref("Jobs.Arn"), "FunctionResponseTypes": ["ReportBatchItemFailures"]}}}
        files = project(Worker=function(Events=events), Jobs=resource("SQS::Queue", QueueName="jobs"))
        dev = self.serve({**files, "src/index.js": puppet.code})
        tail = Process([binary(), "tail", "--status", "errors"], self.folder)
        self.addCleanup(tail.kill)
        wait_until(lambda: tail.require_alive() or "Waiting for requests" in tail.output, "tail follows", 60)
        self.probe("aws('sqs').send_message(QueueUrl=env['Jobs'], MessageBody='1')")
        failed = f"failed: .*{puppet.wait(queue)[0]['Records'][0]['messageId']}"
        wait_until(lambda: re.search("ERROR .*" + failed, dev.process.output) and re.search("500 .*" + failed, tail.output), "printed", 60)

    def test_sam_events(self):
        self.check(project(Worker=function(Events=sam_events()), **sources()))

    @full_only
    def test_the_resources_that_the_cdk_generates(self):
        files, worker = project(Worker=function(Events={}), **sources()), ref("Worker.Arn")
        notification = {"LambdaFunctionArn": worker, "Events": ["s3:ObjectCreated:*"], "Filter": {"Key": {"FilterRules": IMAGES}}}
        files["template.yaml"]["Resources"] |= {
            "Notifications": {"Type": "Custom::S3BucketNotifications", "Properties": {
                "BucketName": ref("Bucket"), "NotificationConfiguration": {"LambdaFunctionConfigurations": [notification]}}},
            "Subscription": resource("SNS::Subscription", TopicArn=ref("Topic"), Protocol="lambda", Endpoint=worker, FilterPolicy=POLICY),
            "Rule": resource("Events::Rule", EventBusName=ref("Bus"), EventPattern=PATTERN, Targets=[{"Id": "a", "Arn": worker}]),
            "Mapping": resource("Lambda::EventSourceMapping", FunctionName=ref("Worker"), EventSourceArn=ref("Table.StreamArn"), **STREAM)}
        self.check(files)

    @full_only
    def test_serverless_yml(self):
        events = [{"s3": {"bucket": "photos", "rules": [{"suffix": ".png"}]}}, {"sns": {"topicName": "news", "filterPolicy": POLICY}},
                  {"eventBridge": {"eventBus": "shop", "pattern": PATTERN}},
                  {"stream": {"type": "dynamodb", "arn": ref("Table.StreamArn"), "filterPatterns": [CHANGE]}}]
        probe = {"handler": "src/probe.handler", "runtime": "python3.11", "timeout": 29, "events": [{"httpApi": "POST /probe"}],
                 "environment": {"Bucket": "photos", "Topic": ref("SNSTopicNews"), "Bus": "shop", "Table": ref("Table")}}
        service = {"service": "shop", "provider": {"name": "aws"}, "resources": {"Resources": {"Table": TABLE}},
                   "functions": {"probe": probe, "worker": {"handler": "src/index.handler", "events": events}}}
        self.check({"serverless.yml": service, "src/probe.py": PROBE})

    @full_only
    def test_buckets_that_the_template_does_not_declare(self) -> None:
        def worker(name: str, bucket: str, **settings: object) -> dict[str, object]:
            return {"name": name, "handler": "src/index.handler", "events": [{"s3": {"bucket": bucket, "existing": True, **settings}}]}

        def calls() -> set[str]:
            return {event["call"] for event in puppet.events["upload"]}
        puppet = self.enterContext(Puppet())
        summary = "{source: 'upload', call: context.functionName + ' ' + event.Records[0].s3.object.key}"
        own = {"In": {"Type": "S3", "Properties": {"Bucket": ref("Shared"), "Events": "s3:ObjectCreated:*"}}}
        files = project(Owner=function(FunctionName="owner", Events=own), Shared=resource("S3::Bucket", BucketName="shared"))
        self.folder = self.enterContext(Project({**files, "src/index.js": puppet.code.replace("(event)", f"({summary})")}))
        expected: set[str] = set()
        for run in "a", "b":
            functions = {"added": worker("added", "photos", rules=[{"prefix": run}, {"suffix": ".png"}]),
                         "removed": worker("removed", "photos", event="s3:ObjectRemoved:*"), "guest": worker("guest", "shared")}
            write(self.folder, {"serverless.yml": {"service": "shop", "provider": {"name": "aws"}, "functions": functions}})
            with self.start("template.yaml", "--resources", "serverless.yml") as dev:
                keys = [f"a-{run}.png", f"b-{run}.png", f"{run}.txt"]
                self.probe(f"[aws('s3').put_object(Bucket='photos', Key=key) for key in {keys}]")
                self.probe(f"aws('s3').delete_object(Bucket='photos', Key='{run}.txt'), aws('s3').put_object(Bucket='shared', Key='{run}')")
                expected.update([f"added {run}-{run}.png", f"removed {run}.txt", f"owner {run}", f"guest {run}"])
                wait_until(lambda: expected.issubset(calls()), "each function is called", 120)
                self.probe("aws('s3').head_object(Bucket='photos', Key='a-a.png')")
                self.assertNotRegex(dev.process.output, "missing:|has no value|cannot create|stays as it was")
        self.assertEqual(calls(), expected)

    def test_a_restart_continues_a_stream_where_it_was(self):
        puppet = self.enterContext(Puppet())
        events = {"In": {"Type": "Kinesis", "Properties": {"Stream": ref("Stream.Arn"), "StartingPosition": "TRIM_HORIZON"}}}
        files = project(Worker=function(Events=events), Stream=resource("Kinesis::Stream", Name="clicks", ShardCount=1))
        self.folder = self.enterContext(Project({**files, "src/index.js": puppet.code}))
        stream = "arn:aws:kinesis:us-east-1:000000000000:stream/clicks"
        for number in 1, 2:
            with self.start():
                self.probe(f"aws('kinesis').put_record(StreamName='clicks', Data='{number}', PartitionKey='a')")
                puppet.wait(stream, number)
        self.assertEqual(puppet.values(stream), [1, 2])

    @full_only
    def test_schedules_that_code_creates_and_a_queue_with_its_authors_account(self):
        puppet, queue = self.enterContext(Puppet()), "arn:aws:sqs:us-east-1:123456789012:jobs"
        worker = function(FunctionName="worker", Events={"In": {"Type": "SQS", "Properties": {"Queue": queue}}})
        files = project(Worker=worker, Jobs=resource("SQS::Queue", QueueName="jobs"))
        self.folder = self.enterContext(Project({**files, "src/index.js": puppet.code}))

        def create(name, expression, arn="arn:aws:lambda:us-east-1:123456789012:function:worker", **more):
            text = json.dumps({"source": name, "time": "<aws.scheduler.scheduled-time>"})
            target = {"Arn": arn, "RoleArn": "arn:aws:iam::123456789012:role/timer", "Input": text}
            request = {"Name": name, "ScheduleExpression": expression, "FlexibleTimeWindow": {"Mode": "OFF"}, "Target": target, **more}
            self.probe(f"aws('scheduler').create_schedule(**{request})")
        now = datetime.now(UTC)
        with self.start() as dev:
            create("once", f"at({now + timedelta(hours=9):%FT%T})", ScheduleExpressionTimezone="Asia/Tokyo")
            create("later", f"cron(0 0 1 1 ? {now.year + 2})")
            wait_until(lambda: "with --schedules" in dev.process.output, "dev names the option", 60)
        with self.start("--schedules"):
            self.assertEqual(puppet.wait("once")[0]["time"], f"{now:%FT%TZ}")
        with self.start("--schedules") as dev:
            create("regular", "rate(1 day)", queue)
            self.assertIn("regular", puppet.wait(queue)[0]["Records"][0]["body"])
            self.assertNotIn("cannot fire", dev.process.output)
        self.assertEqual({source: len(events) for source, events in puppet.events.items()}, {"once": 1, queue: 1})

    def test_the_orders_example_as_the_guide_runs_it(self):
        example = ROOT / "examples/orders"
        dev = self.serve({name: (example / name).read_text() for name in ("template.yaml", "src/orders.py")})
        place, read = re.findall(r"^curl .*", (ROOT / "docs/guides/events.md").read_text(), re.M)

        def run(line):
            return json.loads(subprocess.run(re.sub(r":\d+/", f":{dev.port}/", line), shell=True, capture_output=True, check=True).stdout)
        order = run(place)
        wait_until(lambda: "confirmed " + order["id"] in dev.process.output, "the worker has run", 60)
        self.assertEqual(run(read.replace("ID", order["id"])), {**order, "status": "confirmed"})
