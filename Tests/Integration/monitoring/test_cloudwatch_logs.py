"""The CloudWatch Logs API, called by boto3: log groups, the logs of stages and functions across a cluster, limits, and the export."""
import json
import time
import unittest

from support.deployers import KEY, SECRET, ClientError, call, client, cluster, endpoint, mock_api, replace, settings
from support.harness import Gateway, wait_until
from support.serverless import node_with
from support.stalls import during_pause

PRINTING = "exports.handler = async (event) => { console.log(JSON.stringify({path: event.rawPath, n: +event.rawQueryString})); return 1; };"
WITH_FUNCTION = {
    "functions": {"hello": {"runtime": "nodejs20.x", "handler": "index.handler", "inline": PRINTING, "timeout": "20s"}},
    "function_host": {"isolation": "none"},
    "apis": [{"name": "plain", "hosts": ["a.test"], "access_log": "$context.requestId $context.path $context.status",
              "routes": {"GET /hello": {"function": "hello"}}}]}


def messages(logs, group, **options):
    pages = logs.get_paginator("filter_log_events").paginate(logGroupName=group, **options)
    return [event["message"] for page in pages for event in page["events"]]


def error_of(operation, **parameters):
    try:
        operation(**parameters)
    except ClientError as error:
        return error.response["Error"]["Code"]
    return None


def put(logs, group, stream, *events):
    logs.put_log_events(logGroupName=group, logStreamName=stream, logEvents=[{"timestamp": at, "message": text} for at, text in events])


class AcrossACluster(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cluster(cls.enterClassContext, 2, permissions={"functions": ["hello"], "apis": ["plain"]}, **WITH_FUNCTION)
        cls.a, cls.b = (client(node, "logs") for node in cls.nodes)

    def test_groups_have_tags_and_a_retention(self):
        self.a.create_log_group(logGroupName="/team/one", tags={"a": "1"})
        self.b.create_log_group(logGroupName="/team/two")
        self.assertEqual(error_of(self.b.create_log_group, logGroupName="/team/one"), "ResourceAlreadyExistsException")
        self.assertEqual(error_of(self.b.create_log_group, logGroupName="a b"), "InvalidParameterException")
        self.assertEqual(error_of(self.b.put_retention_policy, logGroupName="/team/one", retentionInDays=2), "InvalidParameterException")
        now = int(time.time() * 1000)
        put(self.a, "/team/one", "s", (now - 3 * 86_400_000, "old"), (now, "new"))
        self.b.put_retention_policy(logGroupName="/team/one", retentionInDays=1)
        self.assertEqual(messages(self.b, "/team/one"), ["new"])
        pages = self.a.get_paginator("describe_log_groups").paginate(logGroupNamePrefix="/team/", limit=1)
        one, two = (group for page in pages for group in page["logGroups"])
        self.assertEqual((one["logGroupName"], one["retentionInDays"], two.get("retentionInDays")), ("/team/one", 1, None))
        self.a.tag_resource(resourceArn=one["logGroupArn"], tags={"b": "2"})
        self.b.untag_resource(resourceArn=one["logGroupArn"], tagKeys=["a"])
        self.assertEqual(self.a.list_tags_for_resource(resourceArn=one["logGroupArn"])["tags"], {"b": "2"})
        self.b.delete_log_group(logGroupName="/team/one")
        self.assertEqual(error_of(self.a.filter_log_events, logGroupName="/team/one"), "ResourceNotFoundException")
        self.a.create_log_group(logGroupName="/team/one")
        self.assertEqual(messages(self.b, "/team/one"), [])

    def test_pages_join_the_events_of_all_nodes_in_order(self):
        self.a.create_log_group(logGroupName="paged")
        texts = [f"{number:03} " + "x" * 9000 for number in range(300)]
        for logs, stream, numbers in ((self.a, "a", range(0, 300, 3)), (self.b, "b", range(1, 300, 3)), (self.b, "c", range(2, 300, 3))):
            put(logs, "paged", stream, *((1000 + number, texts[number]) for number in numbers))
        self.assertEqual(messages(self.a, "paged"), texts)
        self.assertEqual(messages(self.b, "paged", limit=7, startTime=1010, endTime=1040), texts[10:41])
        self.assertEqual(messages(self.a, "paged", logStreamNames=["b"], endTime=1010), texts[1:11:3])
        streams = self.a.describe_log_streams(logGroupName="paged", orderBy="LastEventTime", descending=True)["logStreams"]
        self.assertEqual([(s["logStreamName"], s["lastEventTimestamp"]) for s in streams], [("c", 1299), ("b", 1298), ("a", 1297)])
        stream = {"logGroupName": "paged", "logStreamName": "c", "limit": 2}
        latest = self.a.get_log_events(**stream)
        earlier = self.a.get_log_events(**stream, nextToken=latest["nextBackwardToken"])
        self.assertEqual([event["timestamp"] for event in earlier["events"] + latest["events"]], [1290, 1293, 1296, 1299])
        end = latest["nextForwardToken"]
        self.assertEqual(self.a.get_log_events(**stream, nextToken=end)["nextForwardToken"], end)

    def test_filter_patterns(self):
        self.a.create_log_group(logGroupName="filtered")
        lines = ["ERROR disk full", "WARN disk slow", "error 42",
                 '{"level":"info","ms":120,"tags":["a"],"user":null}', '{"level":"error","ms":7}']
        put(self.a, "filtered", "s", *enumerate(lines))
        for pattern, expected in (
                ("disk", [0, 1]), ("disk -WARN", [0]), ('"disk full"', [0]), ("?ERROR ?WARN", [0, 1]), ("%[eE]rror [0-9]+%", [2]),
                ('{ $.level = "err*" }', [4]), ("{ $.ms >= 120 }", [3]), ("{ ($.ms < 10 && $.level != info) || $.tags[0] = a }", [3, 4]),
                ("{ $.user IS NULL }", [3]), ("{ $.user NOT EXISTS }", [4])):
            self.assertEqual(messages(self.b, "filtered", filterPattern=pattern), [lines[index] for index in expected], pattern)
        for pattern in ('"open', "{ $.a = }", "{ $.a > b }", "[a, b]", "%(%", "{" + "(" * 500):
            error = error_of(self.b.filter_log_events, logGroupName="filtered", filterPattern=pattern)
            self.assertEqual(error, "InvalidParameterException")

    def test_the_output_of_a_function_is_found_from_any_node(self):
        for number, node in enumerate(self.nodes):
            self.assertEqual(node.get(f"/hello?{number}").status, 200)
        wait_until(lambda: len(messages(self.a, "/aws/lambda/hello", filterPattern="REPORT")) == 2, "both calls are reported")
        found = self.b.filter_log_events(logGroupName="/aws/lambda/hello", filterPattern='{ $.path = "/hello" }')["events"]
        self.assertEqual([event["logStreamName"] for event in found], ["a", "b"])
        self.assertEqual([line.split()[1:] for line in messages(self.a, "API-Gateway-Access-Logs_plain/default")], [["/hello", "200"]] * 2)

    def test_a_stage_logs_to_the_groups_that_it_names(self):
        aws = client(self.nodes[0])
        api = mock_api(aws, "ok")["restApiId"]
        aws.create_deployment(restApiId=api, stageName="prod")
        aws.update_stage(restApiId=api, stageName="prod", patchOperations=[
            replace("/accessLogSettings/destinationArn", "arn:aws:logs:us-east-1:000000000000:log-group:shop-access"),
            replace("/accessLogSettings/format", '{"id":"$context.requestId","status":$context.status}'),
            replace("/*/*/logging/loglevel", "INFO")])
        request = call(self.nodes[1], api, "/prod/").get("x-amzn-requestid")
        wait_until(lambda: self.a.describe_log_groups(logGroupNamePrefix="shop-access")["logGroups"], "the access log has a line")
        self.assertEqual([json.loads(line) for line in messages(self.a, "shop-access")], [{"id": request, "status": 200}])
        self.assertIn(f"({request}) Method completed with status: 200", messages(self.a, f"API-Gateway-Execution-Logs_{api}/prod"))


class WithAStalledNode(unittest.TestCase):
    def setUp(self):
        self.asked, self.stalled = cluster(self.enterContext, 2)
        self.logs = client(self.asked, "logs")
        self.logs.create_log_group(logGroupName="group")
        put(client(self.stalled, "logs"), "group", "s", (1, "remote"))
        put(self.logs, "group", "s", (2, "local"))

    def search(self):
        return messages(self.logs, "group")

    def test_a_search_waits_for_a_suspected_node(self):
        # On a busy machine, the node can be declared dead before it resumes.
        for _ in range(10):
            found, has_died = during_pause(self.asked, self.stalled, self.search)
            if not has_died:
                break
        self.assertEqual(found, ["remote", "local"])

    def test_a_search_ends_without_a_dead_node(self):
        self.assertEqual(during_pause(self.asked, self.stalled, self.search, lambda _, search: search.done())[0], ["local"])


class OnOneNode(unittest.TestCase):
    def test_the_oldest_events_make_room_and_the_rest_survives_a_restart(self):
        with Gateway(settings(log={"store": "1MiB"})) as node:
            logs = client(node, "logs")
            logs.create_log_group(logGroupName="big")
            for start in range(0, 300, 50):
                put(logs, "big", "s", *((number, f"{number:03}" + "x" * 10_000) for number in range(start, start + 50)))
            node.stop()
            node.start()
            kept = [int(text[:3]) for text in messages(logs, "big")]
            self.assertEqual(kept, list(range(kept[0], 300)))
            self.assertTrue(80 <= len(kept) <= 104, len(kept))

    def test_the_export_waits_for_the_service(self):
        with Gateway(settings("service")) as service:
            service.stop()
            export = {"endpoint": endpoint(service), "region": "us-east-1", "access_key": KEY, "secret_key": SECRET}
            config = settings(log={"cloudwatch": export}, **WITH_FUNCTION)
            del config["admin"]["deployers"]
            with node_with(config, {}, {"AWS_EC2_METADATA_DISABLED": "true"}) as node:
                self.assertEqual(node.get("/hello?1").status, 200)
                wait_until(lambda: "cannot export to CloudWatch Logs" in node.process.output, "the outage is logged")
                service.start()
                logs = client(service, "logs")
                wait_until(lambda: "exporting to CloudWatch Logs again" in node.process.output, "the export has recovered", 60)
                self.assertEqual(node.get("/hello?2").status, 200)
            self.assertEqual(len(messages(logs, "API-Gateway-Access-Logs_plain/default")), 2)
            self.assertEqual(len(messages(logs, "/aws/lambda/hello", filterPattern="{ $.n = 1 }")), 1)
