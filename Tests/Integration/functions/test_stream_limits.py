"""Stream triggers against streams with a past and with AWS's limits, and sources that stall."""
import itertools
import os
import signal
import threading
import time
import unittest

from support.deployers import cluster, settings
from support.event_sources import FAILURE, KEYS, Puppet, failures, metric, values
from support.harness import Gateway, full_only, suspend, wait_until
from support.serverless import command
from support.stream_history import DAY, HOUR, KinesisStream, TableStream
from support.strict_sources import Refusal, StrictSources


class Streams(unittest.TestCase):
    def setUp(self):
        self.aws = self.enterContext(StrictSources())
        self.puppet = self.enterContext(Puppet())

    def node(self, *streams, start="trim_horizon", queues=(), **options):
        sources = [{"arn": stream.arn, "start": start, **options} for stream in streams] + [{"arn": arn} for arn in queues]
        functions = {"reader": self.puppet.function(sources=sources, concurrency={"max": 2})}
        return self.enterContext(Gateway(settings(functions=functions), {**KEYS, "AWS_ENDPOINT_URL": self.aws.url}))

    def requests(self, stream, action, count=1):
        found = self.aws.requests[stream.arn, action]
        wait_until(lambda: len(found) >= count, f"{count} calls of {action} arrive", 90)
        return [request for _, request in found]

    def delivered(self, stream, last):
        wait_until(lambda: last in self.puppet.values(stream.arn), f"{last} is delivered", 90)
        return self.puppet.values(stream.arn)

    def test_latest_reads_no_history_and_follows_a_new_shard_from_its_start(self):
        shards = {stream: stream.add_day() for stream in (TableStream(self.aws), KinesisStream(self.aws))}
        began = time.time()
        self.node(*shards, start="latest")
        for stream, shard in shards.items():
            self.requests(stream, "GetRecords")
            stream.put(shard, 1)
            stream.put(stream.open(shard), 2)
        for stream in shards:
            self.assertEqual(self.delivered(stream, 2), [1, 2])
            positions = [request["ShardIterator"][1] / 1e6 for request in self.requests(stream, "GetRecords")]
            self.assertLessEqual(sum(position < began for position in positions), 2, "at most the oldest page of the last two shards")

    def test_latest_loses_nothing_if_the_node_dies_before_the_first_record(self):
        kept, expired = TableStream(self.aws), TableStream(self.aws)
        shards = {kept: kept.add_day(), expired: expired.open(age=HOUR / 2)}
        expired.put(shards[expired], "old", age=600)
        node = self.node(*shards, start="latest")
        self.requests(kept, "GetRecords")
        stored = self.requests(expired, "GetRecords", 2)[1]["ShardIterator"]
        node.process.kill()

        def expire(_, request):
            if request.get("ShardIterator") == stored:
                raise Refusal("ExpiredIteratorException")
        self.aws.faults[expired.arn] = expire
        for stream, shard in shards.items():
            stream.put(shard, 1, 2)
        node.start()
        self.assertEqual([self.delivered(stream, 2) for stream in shards], [[1, 2], [1, 2]])
        history = range(1, shards[kept].opened + 4 * HOUR * 10**6)
        self.assertEqual([request for request in self.requests(kept, "GetRecords") if request["ShardIterator"][1] in history], [])

    @full_only
    def test_latest_survives_a_takeover_and_a_paused_node_stops_reading_the_shard_that_it_lost(self):
        stream = TableStream(self.aws)
        shard = stream.add_day()
        functions = {"reader": self.puppet.function(sources=[{"arn": stream.arn, "start": "latest"}])}
        nodes = cluster(self.enterContext, environment={**KEYS, "AWS_ENDPOINT_URL": self.aws.url}, functions=functions)

        def readers():
            return time.sleep(0.5) or [node for node in nodes if metric(node, "shards")]
        self.requests(stream, "GetRecords", 15)
        first = wait_until(readers, "a node reads", 90)[0]
        pid = first.serving_pid
        nodes.remove(first)
        suspend(pid)
        try:
            wait_until(readers, "another node takes over", 90)
        finally:
            os.kill(pid, signal.SIGCONT)
        wait_until(lambda: not metric(first, "shards"), "the paused node stops its reader", 30)
        stream.put(shard, 1)
        self.assertEqual(self.delivered(stream, 1), [1])

    def test_a_failing_record_is_given_up_when_the_stream_drops_it_and_no_sooner(self):
        table, stream = TableStream(self.aws), KinesisStream(self.aws)
        for each in table, stream:
            each.retention = 2 * DAY
            old = each.open(age=30 * HOUR)
            each.put(old, "bad", age=30 * HOUR - 1)
            each.put(each.open(old, age=30 * HOUR - 2), "good", age=30 * HOUR - 3)
            self.puppet.behavior[each.arn] = lambda event: FAILURE if "bad" in values(event) else None
        node = self.node(table, stream)
        self.assertEqual(self.delivered(table, "good"), ["bad", "good"])
        self.puppet.wait(stream.arn, 3)
        self.assertEqual(set(self.puppet.values(stream.arn)), {"bad"})
        stream.retention = 600
        stream.put(list(stream.shards.values())[-1], "new")
        self.delivered(stream, "new")
        self.assertEqual(metric(node, "records_total", step="dropped"), 2)

    def test_a_record_that_fits_no_event_is_reported_and_passed_over(self):
        stream, reports = KinesisStream(self.aws), []
        shard = stream.open()
        stream.put(shard, 1, "x" * (5 << 20), 2)
        self.aws.intercept = lambda call: "SQS" in call.fields["x-amz-target"] and (reports.append(call.body.decode()) or (200, {}, {}))
        self.node(stream, on_failure="arn:aws:sqs:us-east-1:123456789012:failed")
        self.assertEqual(self.delivered(stream, 2), [1, 2])
        [report] = reports
        self.assertRegex(report, f"MaximumPayloadSizeExceeded.*{shard.records[1][0]}")
        self.requests(stream, "GetRecords", 2)
        self.assertEqual(self.aws.throttled, {})

    def test_a_reader_that_keeps_up_reads_once_a_second(self):
        stream = KinesisStream(self.aws)
        shard = stream.open()
        self.aws.faults[stream.arn] = lambda *_: stream.put(shard, 1)
        began = time.monotonic()
        self.node(stream)
        self.assertLessEqual(len(self.requests(stream, "GetRecords", 5)), time.monotonic() - began + 1)

    def test_a_throttled_listing_continues_at_its_page(self):
        stream, calls = TableStream(self.aws), itertools.count(1)
        shard = stream.open(age=DAY)
        for age in range(1450, 0, -1):
            shard = stream.open(shard, age=age)

        def throttle(action, _):
            if action == "DescribeStream" and next(calls) == 13:
                raise Refusal("LimitExceededException")
        self.aws.faults[stream.arn] = throttle
        self.node(stream, start="latest")
        self.requests(stream, "GetRecords")
        stream.put(shard, 1)
        self.delivered(stream, 1)
        starts = [request.get("ExclusiveStartShardId", "") for request in self.requests(stream, "DescribeStream")[:16]]
        self.assertEqual((starts, len(set(starts)), self.aws.throttled), (sorted(starts), 15, {}))

    def test_shards_and_their_calls_hold_no_threads(self):
        stream, release = KinesisStream(self.aws), threading.Event()
        for number in range(100):
            stream.put(stream.open(), number)
        self.puppet.behavior[stream.arn] = lambda _: release.wait(90)
        node = self.node(stream)
        self.addCleanup(release.set)
        wait_until(lambda: metric(node, "records_total", step="polled") == 100, "every shard has a batch", 90)
        self.assertLess(len(os.listdir(f"/proc/{node.serving_pid}/task")), 70)
        release.set()
        wait_until(lambda: sorted(self.puppet.values(stream.arn)) == list(range(100)), "all records arrive", 90)

    def test_a_stalled_shard_and_a_stalled_queue_show_until_they_move_again(self):
        stream, queue = KinesisStream(self.aws), "arn:aws:sqs:us-east-1:123456789012:denied"
        stream.put(stream.open(), 1, 2)
        self.puppet.behavior[stream.arn] = lambda event: failures(event["Records"][:1])
        response = Refusal("AccessDenied").response
        self.aws.intercept = lambda call: "SQS" in call.fields["x-amz-target"] and response
        node = self.node(stream, queues=[queue], partial_failures=True)
        wait_until(lambda: time.sleep(0.5) or metric(node, "stalled_seconds"), "a source is stalled", 90)

        def status():
            result = command("status", folder=node.folder)
            return time.sleep(0.5) or (result.returncode, stream.arn in result.stdout, queue in result.stdout)
        wait_until(lambda: status() == (1, True, True), "status names both", 90)
        response = 200, {}, {}
        del self.puppet.behavior[stream.arn]
        wait_until(lambda: time.sleep(0.5) or not metric(node, "stalled_seconds"), "both have recovered", 90)
        self.assertEqual(status(), (0, False, False))
