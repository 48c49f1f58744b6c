"""Asynchronous calls: durability, retries, destinations, limits and the commands for failed events."""
import base64
import concurrent.futures
import json
import tarfile
import time

from async_jobs import ARN, JobTestCase
from support.clock import Clock
from support.deployers import AUTHORIZED, READER, READER_SECRET, admin, client, cluster, settings
from support.event_sources import ministack
from support.harness import ROOT, Gateway, wait_until


class OneNode(JobTestCase):
    def test_events_survive_a_kill_and_are_encrypted(self):
        config = settings(**self.sections(job={"async": {"queue": 5}}))
        config["node"]["storage_keys"] = [base64.b64encode(bytes(range(32))).decode()]
        with Gateway(config) as node:
            self.assertFalse((node.folder / "var/events").exists())
            self.hold.touch()
            ids = [self.send(node, text="a-private-payload") for _ in range(5)]
            with self.refused("TooManyRequestsException"):
                self.send(node)
            with self.refused("RequestTooLargeException"):
                self.send(node, text="x" * (1 << 20))
            self.assertEqual(sorted(event["state"] for event in self.events(node, 5)), ["running"] * 2 + ["waiting"] * 3)
            self.assertIn("1 event deleted", self.command(node, "events", "delete", "--waiting", ids.pop()))
            node.process.kill()
            self.assertNotIn(b"a-private-payload", b"".join(file.read_bytes() for file in (node.folder / "var/events").iterdir()))
            node.start()
            self.hold.unlink()
            self.events(node, 0)
            self.assertEqual({request for request, _ in self.calls()}, set(ids))

    def test_an_upgrade_runs_each_event_once(self):
        with Gateway(settings(**self.sections(job={}))) as node, concurrent.futures.ThreadPoolExecutor() as threads:
            self.hold.touch()
            ids = [self.send(node) for _ in range(5)]
            upgrade = threads.submit(self.command, node, "upgrade")
            wait_until(lambda: "handing over" in node.process.output, "the upgrade begins", 60)
            self.hold.unlink()
            upgrade.result()
            self.events(node, 0)
            self.assertCountEqual([request for request, _ in self.calls()], ids)

    def test_a_failed_event_is_retried_reported_listed_and_run_again(self):
        job = {"async": {"retry_delay": "100ms", "on_failure": "sad", "on_success": "glad"}}
        config = settings(**self.sections(job=job, sad={}, glad={}))
        config["admin"]["read_token"] = "a-token-that-only-reads"
        with Gateway(config) as node:
            first = self.send(node, fail=1)
            record = self.calls("sad", 1)[0][1]
            self.assertEqual(self.calls(), [[first, {"fail": 1}]] * 3)
            self.assertEqual((record["requestPayload"], record["responsePayload"]["errorType"]), ({"fail": 1}, "RangeError"))
            self.assertEqual(record["requestContext"], {
                "requestId": first, "functionArn": ARN + "job:$LATEST", "condition": "RetriesExhausted", "approximateInvokeCount": 3})
            second = self.send(node, fail=2)
            self.events(node, 2, "state=failed")
            self.assertRegex(self.command(node, "events", "--failed"), first + r" +job +failed .* RetriesExhausted +cannot  \[31m")
            self.assertIn('payload: {"fail": 2}', self.command(node, "events", second))
            shown = node.admin(f"/events?id={second}", fields={"Authorization": "Bearer a-token-that-only-reads"})
            self.assertNotIn("payload", json.loads(shown.text)["events"][0])
            for body in ({}, {"id": "1"}, {"function": "job", "idd": first}, {"function": "job", "state": "all"}):
                self.assertEqual(node.admin("/events/delete", "POST", AUTHORIZED, json.dumps(body)).status, 400, body)
            self.command(node, "events", "delete", second)
            self.assertIn("no failed event", self.command(node, "events", "retry", second, code=1))
            (self.folder / "mended").touch()
            self.assertIn("1 event queued again", self.command(node, "events", "retry", "--function", "job"))
            self.assertEqual(self.calls("glad", 1)[0][1]["responsePayload"], "done")
            self.events(node, 0)
            self.assertEqual((self.metric(node, "events_received_total"), self.metric(node, "events_dropped_total")), (5, 2))
            cloudwatch = client(node, "cloudwatch")

            def total(name, statistic="Sum"):
                return sum(point[statistic] for point in cloudwatch.get_metric_statistics(
                    Namespace="AWS/Lambda", MetricName=name, Dimensions=[{"Name": "FunctionName", "Value": "job"}], Period=60,
                    StartTime=time.time() - 600, EndTime=time.time() + 120, Statistics=[statistic])["Datapoints"])
            wait_until(lambda: total("Invocations") == 7, "the calls are in the history", 90)
            self.assertEqual((total("AsyncEventsReceived"), total("AsyncEventsDropped"), total("AsyncEventAge", "SampleCount")), (2, 2, 7))

    def test_a_loop_of_destinations_ends(self):
        with Gateway(settings(**self.sections(job={"async": {"on_success": "back"}}, back={"async": {"on_success": "job"}}))) as node:
            self.send(node)
            self.assertIn("loop", self.events(node, 1, "state=failed")[0]["delivery_error"])
            self.assertEqual((len(self.calls()), len(self.calls("back"))), (8, 8))

    def test_topics_and_buckets_get_results_but_not_with_a_deployers_function(self):
        aws = self.enterContext(ministack())
        (topic, subscriber), queue = aws.topic(), aws.queue()
        aws.s3.create_bucket(Bucket="failures")
        job = {"async": {"retries": 0, "on_failure": "arn:aws:s3:::failures", "dead_letter": topic}}
        with Gateway(settings(**self.sections(job=job)), aws.environment) as node:
            request = self.send(node, fail="a&b=é")
            letter = aws.take(subscriber)
            self.assertEqual((json.loads(letter["Message"]), letter["MessageAttributes"]["RequestID"]["Value"]),
                             ({"fail": "a&b=é"}, request))
            key = aws.s3.list_objects_v2(Bucket="failures")["Contents"][0]["Key"]
            self.assertRegex(key, r"^aws/lambda/async/job/\d{4}/\d\d/\d\d/")
            self.assertEqual(json.load(aws.s3.get_object(Bucket="failures", Key=key)["Body"])["requestContext"]["requestId"], request)
            functions = client(node, "lambda")
            self.upload(functions, "theirs", DeadLetterConfig={"TargetArn": queue})
            functions.put_function_concurrency(FunctionName="theirs", ReservedConcurrentExecutions=0)
            self.send(node, "theirs")
            event = self.events(node, 1, "state=failed&function=theirs")[0]
            self.assertEqual((event["condition"], aws.size(queue)), ("ZeroReservedConcurrency", 0))
            self.assertIn("aws_credentials", event["delivery_error"])

    def test_a_deployer_reaches_only_the_functions_of_its_scope(self):
        config = settings(**self.sections(job={}))
        config["admin"]["deployers"].append(READER)
        config["admin"]["permissions"][READER] = {"prefixes": ["blue-"]}
        with Gateway(config) as node:
            red, (blue, rules, scheduler) = client(node, "lambda"), (
                client(node, service, READER, READER_SECRET) for service in ("lambda", "events", "scheduler"))
            self.upload(red, "red")
            self.upload(red, "blue-lent")
            self.upload(blue, "blue-job", Role="arn:aws:iam::000000000000:role/blue-role")
            for name, destination in (("blue-job", ARN + "red"), ("blue-lent", "arn:aws:sqs:us-east-1:000000000000:theirs")):
                with self.refused("AccessDenied"):
                    blue.put_function_event_invoke_config(FunctionName=name, DestinationConfig={"OnSuccess": {"Destination": destination}})
            with self.refused("is invalid"):
                red.put_function_event_invoke_config(FunctionName="red", DestinationConfig={"OnSuccess": {"Destination": ARN + "job"}})
            rules.put_rule(Name="blue-rule", ScheduleExpression="rate(1 day)")
            with self.refused("AccessDenied"):
                rules.put_targets(Rule="blue-rule", Targets=[{"Id": "1", "Arn": ARN + "red"}])
            with self.refused("AccessDenied"):
                scheduler.create_schedule(Name="blue-daily", ScheduleExpression="rate(1 day)", FlexibleTimeWindow={"Mode": "OFF"},
                                          Target={"Arn": ARN + "red", "RoleArn": "arn:aws:iam::000000000000:role/blue-role"})
            red.put_function_event_invoke_config(FunctionName="red", MaximumRetryAttempts=0)
            red.delete_function(FunctionName="red")
            self.upload(red, "red")
            self.assertEqual(red.list_function_event_invoke_configs(FunctionName="red")["FunctionEventInvokeConfigs"], [])

    def test_the_first_format_is_read(self):
        with Clock() as clock, tarfile.open(ROOT / "Tests/Vectors/formats/events-1.tar.gz") as archive:
            node = Gateway(settings(**self.sections(job={})), clock.environment)
            archive.extractall(node.folder / "var")
            clock.set(archive.getmember("events").mtime + 60)
            with node:
                self.assertEqual(self.calls(count=1)[0][1], {"order": 7})
                self.assertEqual(self.events(node, 1)[0]["condition"], "RetriesExhausted")


class ThreeNodes(JobTestCase):
    def test_events_outlive_a_killed_and_a_stopped_node(self):
        a, b, c = cluster(self.enterContext, **self.sections(job={"async": {"retries": 0}}))
        failed = self.send(b, fail=1)
        self.events(c, 1, "state=failed")
        self.hold.touch()
        ids = {self.send(a) for _ in range(10)}
        a.process.kill()
        self.assertEqual(admin(c, "/events")["unreachable"], ["a"])
        self.events(c, 10, "state=waiting")
        self.hold.unlink()
        b.stop()
        self.events(c, 0, "state=waiting")
        self.assertEqual([(event["id"], event["node"]) for event in self.events(c, 1)], [(failed, "c")])
        self.assertEqual({request for request, _ in self.calls()}, ids | {failed})
        self.send(c)
        self.events(c, 0, "state=waiting")
