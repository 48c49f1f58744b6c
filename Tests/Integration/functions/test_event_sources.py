"""Event source mappings on one node: queues, streams, the Lambda API, stacks and the configuration."""
import base64
import datetime
import http.server
import json
import re
import threading
import time
import unittest

from support.deployers import KEY, READER, READER_SECRET, ClientError, client, settings
from support.event_sources import FAILURE, KEYS, Services, SourceBed, failures, metric, unique, values
from support.harness import ROOT, Gateway, full_only, wait_until
from support.isolated_cluster import zipped
from support.moto_server import Moto
from support.serverless import Project, command, function, node_with, reload, template, write

PARTIAL = {"FunctionResponseTypes": ["ReportBatchItemFailures"]}


class Resharded(http.server.BaseHTTPRequestHandler):
    """A Kinesis stream after a split and a merge, with one item on each page. Neither MiniStack nor moto ends a closed shard."""
    RECORDS = {"root": [1, 2], "left": [3, 4], "right": [5], "merged": [6]}
    SHARDS = [{"ShardId": "merged", "ParentShardId": "right", "AdjacentParentShardId": "left"},
              {"ShardId": "left", "ParentShardId": "root"}, {"ShardId": "right", "ParentShardId": "root"}, {"ShardId": "root"}]

    def result(self, request):
        if message := self.server.errors.pop(f"{request.get('ShardId')} after {request.get('StartingSequenceNumber')}", None):
            return {"__type": "InvalidArgumentException", "message": message}
        if "ShardId" in request:
            return {"ShardIterator": f"{request['ShardId']} {int(request.get('StartingSequenceNumber', -1)) + 1}"}
        if "ShardIterator" not in request:
            index = int(request.get("NextToken", 0))
            return {"Shards": [self.SHARDS[index]], "NextToken": str(index + 1) if index < 3 else None}
        if error := self.server.errors.pop(request["ShardIterator"], None):
            return {"__type": error}
        shard, index = request["ShardIterator"].split()
        records = [{"SequenceNumber": index, "PartitionKey": "key", "Data": base64.b64encode(b"%d" % value).decode()}
                   for value in self.RECORDS[shard][int(index):][:1]]
        return {"Records": records, "NextShardIterator": f"{shard} {int(index) + len(records)}" if records or shard == "merged" else None}

    def do_POST(self):
        result = self.result(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.wfile.write(f"HTTP/1.1 {400 if '__type' in result else 200} X\r\nConnection: close\r\n\r\n{json.dumps(result)}".encode())


def setUpModule():
    Case.bed = unittest.case.enterModuleContext(SourceBed())


class Case(unittest.TestCase):
    def setUp(self):
        self.aws, self.puppet, self.functions = self.bed.aws, self.bed.puppet, self.bed.functions

    def map(self, source, behavior=None, **options):
        return self.enterContext(self.bed.mapping(source, behavior, **options))["UUID"]

    def drained(self, queue):
        wait_until(lambda: self.aws.size(queue) == 0, "the queue is empty", 60)

    def batches(self, source, count):
        return [values(event) for event in self.puppet.wait(source, count)]


class Queues(Case):
    def test_only_filtered_and_successful_messages_are_deleted_and_all_are_counted(self):
        queue, sizes = self.aws.queue(), []
        self.aws.send(queue, {"n": 1}, {"n": 2}, {"n": -1}, "no JSON")
        mapping = self.map(queue, lambda event: sizes.append(self.aws.size(queue)) or failures(event["Records"][1:]), **PARTIAL,
                           FilterCriteria={"Filters": [{"Pattern": '{"body": {"n": [{"numeric": [">", 0]}]}}'}]})
        wait_until(lambda: metric(self.bed.node, "records_total", mapping=mapping, step="deleted") == 3, "three are deleted")
        self.assertEqual((self.batches(queue, 1), sizes, self.aws.size(queue)), ([[{"n": 1}, {"n": 2}]], [2], 1))
        now, watch = datetime.datetime.now(datetime.UTC), client(self.bed.node, "cloudwatch")

        def total(name):
            return sum(point["Sum"] for point in watch.get_metric_statistics(
                Namespace="AWS/Lambda", MetricName=name + "EventCount", Dimensions=[{"Name": "EventSourceMappingUUID", "Value": mapping}],
                StartTime=now - datetime.timedelta(minutes=5), EndTime=now + datetime.timedelta(minutes=5), Period=60,
                Statistics=["Sum"])["Datapoints"])
        wait_until(lambda: total("Deleted") == 3, "CloudWatch has the counts")
        self.assertEqual([total(name) for name in ("Polled", "FilteredOut", "Invoked", "FailedInvoke")], [4, 2, 2, 1])

    def test_a_filter_that_cannot_match_and_a_short_visibility_timeout_are_logged(self):
        queue = self.aws.queue(VisibilityTimeout=17)
        self.aws.send(queue, {"kind": "order"})
        self.map(queue, FilterCriteria={"Filters": [{"Pattern": '{"kind": ["order"]}'}]})
        for text in "a filter tests `kind`", "visibility timeout of 17 s":
            wait_until(lambda text=text: text in self.bed.node.process.output, "the node logs " + text)

    def test_a_window_fills_a_batch_and_no_event_exceeds_the_size_limit(self):
        small, large = self.aws.queue(), self.aws.queue(MaximumMessageSize=1 << 20, VisibilityTimeout=120)
        self.map(small, BatchSize=25, MaximumBatchingWindowInSeconds=20)
        self.aws.send(small, *range(25))
        self.assertEqual(self.batches(small, 1), [list(range(25))])
        self.aws.send(large, *["x" * 1_000_000] * 7)
        self.map(large)
        self.assertEqual([len(event["Records"]) for event in self.puppet.wait(large, 2)], [6, 1])

    def test_a_failure_holds_up_only_its_own_group(self):
        queue, done = self.aws.queue(fifo=True, VisibilityTimeout=3), []
        self.aws.send(queue, 1, 2, 3, MessageGroupId="a")
        self.aws.send(queue, 11, 12, MessageGroupId="b")
        self.map(queue, lambda event: FAILURE if values(event) == [1] and 12 not in done else done.extend(values(event)), BatchSize=1)
        self.drained(queue)
        self.assertEqual(list(dict.fromkeys(done)), [11, 12, 1, 2, 3])

    def test_a_disabled_mapping_and_a_function_without_concurrency_receive_nothing(self):
        queue, name = self.aws.queue(), self.bed.upload()
        self.aws.send(queue, 1)
        mapping = self.map(queue, FunctionName=name, Enabled=False)
        self.functions.put_function_concurrency(FunctionName=name, ReservedConcurrentExecutions=0)
        self.functions.update_event_source_mapping(UUID=mapping, Enabled=True)
        wait_until(lambda: metric(self.bed.node, "backlog_messages", mapping=mapping) == 1, "the backlog is shown")
        self.assertIn("concurrency is 0", self.functions.get_event_source_mapping(UUID=mapping)["LastProcessingResult"])
        self.functions.delete_function_concurrency(FunctionName=name)
        self.assertEqual(self.puppet.wait(queue)[0]["Records"][0]["attributes"]["ApproximateReceiveCount"], "1")


class Streams(Case):
    def resharded(self, errors):
        """The environment of a node that reads from `Resharded`."""
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Resharded))
        server.errors = errors
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        return {**KEYS, "AWS_ENDPOINT_URL": f"http://127.0.0.1:{server.server_port}"}

    def test_stored_mappings_continue_at_their_checkpoints_unless_the_stream_is_a_new_one(self):
        """The backup has a disabled mapping of a queue, and one of `Resharded` whose function has failed at the value 4."""
        stream = "arn:aws:kinesis:us-east-1:000000000000:stream/stored"
        foreign = {"left after 0": "StartingSequenceNumber 0 is invalid because it did not come from this stream."}
        for errors, expected in ({}, [4, 6]), (foreign, [3, 4, 6]):
            node = Gateway(settings(permissions={"aws_credentials": True}), self.resharded(errors))
            node.write(node.config)
            command("restore", str(ROOT / "Tests/Vectors/formats/triggers.zip"), folder=node.folder).check_returncode()
            self.puppet.events[stream].clear()
            with node:
                functions = client(node, "lambda")
                listed = functions.list_event_source_mappings()["EventSourceMappings"]
                self.assertEqual(sorted((item["State"], item["BatchSize"]) for item in listed), [("Disabled", 7), ("Enabled", 1)])
                functions.update_function_code(FunctionName="reader", ZipFile=zipped({"index.js": self.puppet.code}))
                functions.delete_function_concurrency(FunctionName="reader")
                wait_until(lambda: 6 in self.puppet.values(stream), "the last shard is read", 60)
            self.assertEqual(self.puppet.values(stream), expected)

    def test_the_iterator_age_is_that_of_the_batch_and_returns_to_zero(self):
        stream, name, release, began = self.aws.stream(), self.bed.upload(), threading.Event(), time.time()
        self.aws.put(stream, [1])
        time.sleep(2)
        mapping = self.map(stream, lambda _: release.wait(30), FunctionName=name)
        self.puppet.wait(stream)
        age = metric(self.bed.node, "iterator_age_seconds", mapping=mapping)
        self.assertTrue(2 <= age <= time.time() - began + 1, age)
        release.set()
        wait_until(lambda: metric(self.bed.node, "iterator_age_seconds", mapping=mapping) == 0, "the shard has caught up")
        [point] = wait_until(lambda: client(self.bed.node, "cloudwatch").get_metric_statistics(
            Namespace="AWS/Lambda", MetricName="IteratorAge", Dimensions=[{"Name": "FunctionName", "Value": name}],
            StartTime=began - 300, EndTime=began + 300, Period=60, Statistics=["Maximum"])["Datapoints"], "CloudWatch has the age")
        self.assertAlmostEqual(point["Maximum"], age * 1000, delta=1000)

    def test_bisecting_isolates_a_record_and_reports_it(self):
        stream, reports = self.aws.stream(), self.aws.queue()
        self.aws.put(stream, range(4))
        self.map(stream, lambda event: FAILURE if 2 in values(event) else None, BisectBatchOnFunctionError=True, MaximumRetryAttempts=1,
                 DestinationConfig={"OnFailure": {"Destination": reports}})
        self.assertEqual(self.batches(stream, 6), [[0, 1, 2, 3], [0, 1], [2, 3], [2], [2], [3]])
        sequence = self.puppet.events[stream][3]["Records"][0]["kinesis"]["sequenceNumber"]
        self.assertEqual(self.aws.take(reports)["KinesisBatchInfo"]["startSequenceNumber"], sequence)

    @full_only
    def test_a_killed_node_continues_at_the_first_record_that_has_not_succeeded(self):
        stream = self.aws.stream()
        self.aws.put(stream, [0])
        self.map(stream, lambda event: failures(event["Records"][-1:]), StartingPosition="LATEST", **PARTIAL)
        self.aws.put(stream, [1, 2, 3])
        self.assertEqual(self.batches(stream, 2)[:2], [[1, 2, 3], [3]])
        self.bed.node.process.kill()
        self.aws.put(stream, [4])
        del self.puppet.behavior[stream]
        self.bed.node.start()
        wait_until(lambda: 4 in self.puppet.values(stream), "the stream is read again", 60)
        self.assertEqual(self.batches(stream, 3)[-1], [3, 4])

    def test_parallel_batches_overlap_and_keep_each_key_in_order(self):
        stream = self.aws.stream()
        self.aws.put(stream, range(60), key=lambda n: n % 6)
        self.map(stream, lambda _: len(self.puppet.wait(stream, 2)), BatchSize=5, ParallelizationFactor=3)
        wait_until(lambda: len(self.puppet.values(stream)) == 60, "all records arrive", 50)
        self.assertEqual(sorted(self.puppet.values(stream), key=lambda n: n % 6), sorted(range(60), key=lambda n: n % 6))

    def test_a_tumbling_window_passes_on_its_state_and_ends_with_a_final_call(self):
        stream = self.aws.stream()
        self.aws.put(stream, [1, 2, 3, 4])
        self.map(stream, lambda event: {"state": {"sum": event["state"].get("sum", 0) + sum(values(event))}}, BatchSize=2,
                 TumblingWindowInSeconds=2)
        wait_until(lambda: sum(event["state"]["sum"] for event in self.puppet.events[stream] if event["isFinalInvokeForWindow"]) == 10,
                   "the final calls have the whole sum")

    def test_latest_skips_the_earlier_changes_of_a_table(self):
        stream = self.aws.table()
        wait_until(lambda: 1 < time.time() % 60 < 57, "the change will not look as if it were rounded to a minute")
        self.aws.dynamodb.put_item(TableName=stream.split("/")[1], Item={"id": {"S": "old"}})
        time.sleep(1)
        self.map(stream, StartingPosition="LATEST")
        self.aws.dynamodb.put_item(TableName=stream.split("/")[1], Item={"id": {"S": "new"}})
        self.assertEqual([item["dynamodb"]["Keys"] for item in self.puppet.wait(stream)[0]["Records"]], [{"id": {"S": "new"}}])

    def test_shards_wait_for_their_parents_through_throttling_and_expired_iterators(self):
        environment = self.resharded({"root 1": "ExpiredIteratorException", "left 1": "ProvisionedThroughputExceededException"})
        stream = "arn:aws:kinesis:us-east-1:000000000000:stream/resharded"
        self.puppet.behavior[stream] = lambda _: FAILURE if len(self.puppet.events[stream]) < 3 else None
        functions = {"f": self.puppet.function(sources=[{"arn": stream, "start": "trim_horizon"}])}
        with Gateway(settings(functions=functions), environment):
            self.puppet.wait(stream, 8)
        seen = self.puppet.values(stream)
        self.assertEqual((seen[:4], sorted(seen[4:7]), seen[7:]), ([1, 1, 1, 2], [3, 4, 5], [6]))

    @full_only
    def test_moto_serves_all_three_kinds(self):
        aws = Services(self.enterContext(Moto()).url)
        queue, stream, table = aws.queue(), aws.stream(), aws.table()
        sources = [{"arn": queue}, {"arn": stream, "start": "latest"}, {"arn": table, "start": "latest"}]
        node = self.enterContext(Gateway(settings(functions={"f": self.puppet.function(sources=sources)}), aws.environment))
        for number in (1, 2):
            aws.put(stream, [number])
            aws.dynamodb.put_item(TableName=table.split("/")[1], Item={"id": {"S": str(number)}})
            self.puppet.wait(stream, number)
            self.puppet.wait(table, number)
            node.stop()
            node.start()
        aws.send(queue, 3)
        self.assertEqual((self.batches(queue, 1), self.batches(stream, 2)), ([[3]], [[1], [2]]))
        changes = [item["dynamodb"] for event in self.puppet.events[table] for item in event["Records"]]
        self.assertEqual([change["Keys"]["id"]["S"] for change in changes], ["1", "2"])


class WaysIn(Case):
    def template(self, kind, **properties):
        worker = function(InlineCode=self.puppet.code)
        worker["Properties"]["Events"] = {"In": {"Type": kind, "Properties": properties}}
        return template(Worker=worker)

    def deploy(self, body, name=None, **tags):
        stacks, stack = client(self.bed.node, "cloudformation"), name or unique()
        (stacks.update_stack if name else stacks.create_stack)(
            StackName=stack, TemplateBody=json.dumps(body), Tags=[{"Key": "existing:" + k, "Value": v} for k, v in tags.items()])

        def settled():
            [found] = stacks.describe_stacks(StackName=stack)["Stacks"]
            return not found["StackStatus"].endswith("PROGRESS") and found["StackStatus"]
        return stack, wait_until(settled, "the stack is deployed", 60)

    def listed(self, queue, functions=None):
        return (functions or self.functions).list_event_source_mappings(EventSourceArn=queue)["EventSourceMappings"]

    def test_a_stacks_mapping_that_was_disabled_stays_so_until_its_event_changes(self):
        queue = self.aws.queue()
        stack, _ = self.deploy(self.template("SQS", Queue=queue))
        self.addCleanup(client(self.bed.node, "cloudformation").delete_stack, StackName=stack)
        self.functions.update_event_source_mapping(UUID=self.listed(queue)[0]["UUID"], Enabled=False)
        for changes, state in ({}, "Disabled"), ({"BatchSize": 2}, "Enabled"):
            body = self.template("SQS", Queue=queue, **changes)
            body["Resources"]["Worker"]["Properties"]["MemorySize"] = 200
            self.assertEqual((self.deploy(body, stack)[1], self.listed(queue)[0]["State"]), ("UPDATE_COMPLETE", state))

    def test_a_stack_of_the_configuration_polls_only_with_its_key_and_outlasts_a_bad_edit(self):
        queue = self.aws.queue()
        self.aws.send(queue, 1)
        config, files = settings(stacks=[{"template": "app.json"}]), {"app.json": self.template("SQS", Queue=queue)}
        node = self.enterContext(node_with(config, files, self.aws.environment))
        self.assertIn("add `triggers: true`", node.process.output)
        self.assertEqual((self.listed(queue, client(node, "lambda")), self.aws.size(queue)), ([], 1))
        config["stacks"][0]["triggers"] = True
        node.write(config)
        self.assertEqual(reload(node)[0], 200)
        self.drained(queue)
        with self.assertRaisesRegex(ClientError, "read-only here"):
            client(node, "lambda").delete_event_source_mapping(UUID=self.listed(queue, client(node, "lambda"))[0]["UUID"])
        write(node.folder, {"app.json": self.template("SQS", Queue=queue, BatchSize=0)})
        self.assertIn("BatchSize must be", reload(node)[1])
        self.aws.send(queue, 2)
        self.assertEqual(self.batches(queue, 2), [[1], [2]])

    def test_a_deployed_stack_owns_its_mapping_unless_a_tag_binds_it(self):
        queue = self.aws.queue()
        self.aws.send(queue, 1)
        stack, status = self.deploy(self.template("SQS", Queue=queue), WorkerIn="elsewhere")
        self.assertEqual((status, self.listed(queue)), ("CREATE_COMPLETE", []))
        self.assertEqual(self.deploy(self.template("SQS", Queue=queue), stack)[1], "UPDATE_COMPLETE")
        self.drained(queue)
        self.assertEqual(self.deploy(self.template("SQS", Queue=queue + "-absent"), stack)[1], "UPDATE_ROLLBACK_COMPLETE")
        self.assertEqual(len(self.listed(queue)), 1)
        client(self.bed.node, "cloudformation").delete_stack(StackName=stack)
        wait_until(lambda: not self.listed(queue), "the mapping is deleted")

    def test_a_topic_reaches_a_deployed_function_through_a_named_queue(self):
        topic, queue = self.aws.topic()
        self.assertEqual(self.deploy(self.template("SNS", Topic=topic), **{"WorkerInEventQueue.Arn": queue})[1], "CREATE_COMPLETE")
        self.aws.send(queue, "not from SNS")
        self.aws.sns.publish(TopicArn=topic, Message="hello")
        message = self.puppet.wait("aws:sns")[0]["Records"][0]["Sns"]
        self.assertEqual((message["Message"], message["TopicArn"], message["Subject"]), ("hello", topic, None))
        wait_until(lambda: "stays in the queue" in self.bed.node.process.output and self.aws.size(queue) == 1, "the other message stays")

    def test_a_stopping_node_finishes_its_batch(self):
        queue, release = self.aws.queue(), threading.Event()
        self.puppet.behavior[queue] = lambda _: release.wait(30)
        self.aws.send(queue, 1)
        with Gateway(settings(functions={"f": self.puppet.function(sources=[{"arn": queue}])}), self.aws.environment):
            self.puppet.wait(queue)
            threading.Timer(1, release.set).start()
        self.assertEqual(self.aws.size(queue), 0)

    def test_a_key_cannot_poll_with_credentials_that_it_was_not_granted(self):
        config, queue = settings(permissions={"aws_credentials": True}), self.aws.queue()
        config["admin"]["deployers"] = [KEY, READER]
        node = self.enterContext(Gateway(config, self.aws.environment))
        strong, weak = client(node, "lambda"), client(node, "lambda", READER, READER_SECRET)
        for name in (self.bed.upload("own", weak), self.bed.upload("other", strong)):
            with self.assertRaisesRegex(ClientError, "aws_credentials"):
                weak.create_event_source_mapping(FunctionName=name, EventSourceArn=queue)
        mapping = strong.create_event_source_mapping(FunctionName="other", EventSourceArn=queue, Tags={"team": "a"})
        self.assertEqual(weak.list_tags(Resource=mapping["EventSourceMappingArn"])["Tags"], {"team": "a"})
        weak.update_event_source_mapping(UUID=mapping["UUID"], Enabled=False)
        with self.assertRaisesRegex(ClientError, "aws_credentials"):
            weak.update_event_source_mapping(UUID=mapping["UUID"], Enabled=True)

    def test_a_mistake_in_a_source_names_its_key(self):
        queue, stream = "arn:aws:sqs:us-east-1:000000000000:q", "arn:aws:kinesis:us-east-1:000000000000:stream/s"
        mistakes = {"arn": {"arn": "orders"}, "start": {"arn": stream}, "batch": {"arn": queue + "1", "batch": 50},
                    "filters": {"arn": queue + "2", "filters": ['{"body": 1}']}, "retries": {"arn": queue + "3", "retries": 1},
                    "window": {"arn": queue + "4", "unwrap": "s3", "window": "1s"}}
        with Project({"tidegate.yaml": settings(functions={"f": self.puppet.function(sources=list(mistakes.values()))})}) as folder:
            result = command("validate", "--config", "tidegate.yaml", folder=folder)
        for index, key in enumerate(mistakes):
            self.assertIn(f"sources[{index}].{key}", result.stdout + result.stderr)

    def test_a_slip_in_the_mapping_of_a_stack_is_reported(self):
        queue, stream = "arn:aws:sqs:us-east-1:000000000000:q", "arn:aws:kinesis:us-east-1:000000000000:stream/s"
        misplaced = self.template("SQS", Queue=queue)
        misplaced["Resources"]["Worker"]["Properties"]["Events"]["In"] |= PARTIAL
        events = [{"sqs": queue, "enabled": False}, {"stream": {"arn": stream, "destinations": {"onfailure": queue}}}]
        service = {"service": "shop", "provider": {"name": "aws"}, "functions": {"worker": {"handler": "index.handler", "events": events}},
                   "resources": {"extensions": {"OtherEventSourceMappingSQSQ": {"Properties": PARTIAL}}}}
        for name, content, code, messages in [
                ("app.json", self.template("SQS", Queue=queue, enabled=False), 1, ["enabled is not a known property, but Enabled is"]),
                ("app.json", misplaced, 1, ["FunctionResponseTypes belongs under Properties"]),
                ("serverless.yml", service, 0, ["`enabled` has no effect beside `sqs`", "did you mean `onFailure`", "no event has the"])]:
            config = settings(stacks=[{"template": name, "triggers": True}])
            with Project({name: content, "index.js": "", "tidegate.yaml": config}) as folder:
                result = command("validate", folder=folder)
            self.assertEqual(result.returncode, code, result.stderr)
            for message in messages:
                self.assertIn(message, result.stdout + result.stderr)

    def test_the_configurations_of_the_guide_are_valid(self):
        blocks = re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/guides/events.md").read_text(), re.S)
        self.assertEqual(len(blocks), 4)
        base = "".join(f"{key}: {json.dumps(value)}\n" for key, value in settings().items())
        code = {"worker/index.js": self.puppet.code, "report/app.py": "handler = print", "resize/app.py": "handler = print"}
        for block in blocks:
            with Project({"tidegate.yaml": base + block, **code}) as folder:
                (folder / "orders").symlink_to(ROOT / "examples/orders")
                result = command("validate", "--config", "tidegate.yaml", folder=folder)
            self.assertEqual(result.returncode, 0, result.stderr)
