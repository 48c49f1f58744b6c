"""The metrics of `AWS/Lambda` for real function processes: through CloudWatch's API, the exporters, Prometheus and the web page."""
import concurrent.futures
import json
import os
import re
import time
import unittest
import unittest.mock

from support.aws_mock import Service, payload
from support.clock import Clock
from support.cluster_nodes import gossip_address, node
from support.harness import Gateway, parse_metrics, wait_until
from support.metrics_client import Client, named
from support.serverless import AUTHORIZED, TOKEN, get, node_with, proxy_document

KEY = ["AKIDEXAMPLE", "the secret"]
HANDLER = """
const fs = require('fs');
exports.handler = async (event) => {
  if (event.path.endsWith('/throw')) throw new Error('failed');
  while (event.path.endsWith('/hold') && !fs.existsSync(process.env.RELEASE)) await new Promise((go) => setTimeout(go, 10));
  return {statusCode: 200, body: ''};
};
"""


def ask(gateway, path):
    return gateway.admin(path, fields=AUTHORIZED).text


class FunctionMetrics(unittest.TestCase):
    def start(self, name, others=(), environment=None, **sections):
        config = node(name, [gossip_address(other) for other in others])
        config["admin"] |= {"token": TOKEN, "access_keys": dict([KEY])}
        config |= {"function_host": {"isolation": "none"}, "apis": [{"openapi": "api.json", "stages": {"s": {}}}], **sections}
        gateway = node_with(config, {"api.json": proxy_document("work", "closed"), "code/index.js": HANDLER}, environment)
        function = {"runtime": "nodejs20.x", "code": "code", "handler": "index.handler", "timeout": "60s",
                    "environment": {"RELEASE": str(gateway.folder / "release")}}
        config["functions"] = {"work": function, "closed": {**function, "concurrency": {"max": 0}}}
        return self.enterContext(gateway)

    def wait_for_members(self, nodes):
        def alive(gateway):
            return [member["state"] for member in json.loads(ask(gateway, "/members"))["members"]].count("alive")

        wait_until(lambda: all(alive(gateway) == len(nodes) for gateway in nodes), "the nodes see each other")

    def statistic(self, client, gateway, metric, statistic, now, **dimensions):
        answer = client.call(
            gateway, "get_metric_statistics", key=KEY, Namespace="AWS/Lambda", MetricName=metric, Dimensions=named(dimensions),
            StartTime=now - 3500, EndTime=now + 120, Period=7200, Statistics=[statistic])
        return [point[statistic] for point in answer["Datapoints"]]

    def test_every_node_reports_the_whole_cluster_also_after_one_has_stopped(self):
        first = self.start("a")
        nodes = [first, self.start("b", [first])]
        self.wait_for_members(nodes)

        def sample(gateway, name):
            return parse_metrics(ask(gateway, "/metrics")).get((f"tidegate_function_{name}", (("function", "work"),)))

        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            held = [pool.submit(get, gateway.port(), "/s/work/hold") for gateway in (first, first, nodes[1])]
            wait_until(lambda: [sample(gateway, "concurrent_executions") for gateway in nodes] == [2, 1], "three calls run at once", 60)
            wait_until(lambda: [f["concurrency_max"] for f in json.loads(ask(first, "/apis"))["functions"]] == [3], "the peak is known")
            for gateway in nodes:
                (gateway.folder / "release").touch()
            self.assertEqual([call.result().status for call in held], [200] * 3)
        self.assertEqual([get(nodes[1].port(), path).status for path in ("/s/work/throw", "/s/closed")], [502, 429])
        names = ("invocations_total", "errors_total", "duration_seconds_count", "concurrent_executions", "processes")
        wait_until(lambda: [sample(nodes[1], name) for name in names] == [2, 1, 2, 0, 1], "/metrics has the node's own figures")
        nodes[1].stop()

        client, now = self.enterContext(Client()), time.time()
        asked = [("Invocations", "Sum"), ("Errors", "Sum"), ("Duration", "SampleCount"), ("Throttles", "Sum"),
                 ("ConcurrentExecutions", "Maximum")]
        self.assertEqual([self.statistic(client, first, *pair, now, FunctionName="work") for pair in asked], [[4], [1], [4], [0], [3]])
        self.assertEqual([self.statistic(client, first, *pair, now) for pair in asked], [[4], [1], [4], [1], [3]])
        listed = client.call(first, "list_metrics", key=KEY, Dimensions=[{"Name": "FunctionName", "Value": "closed"}])["Metrics"]
        self.assertEqual({(metric["Namespace"], metric["MetricName"]) for metric in listed}, {("AWS/Lambda", name) for name, _ in asked})
        search = "SEARCH('{AWS/Lambda,FunctionName} MetricName=\"Throttles\"', 'Sum', 7200)"
        found = client.call(first, "get_metric_data", key=KEY, StartTime=now - 3500, EndTime=now + 120,
                            MetricDataQueries=[{"Id": "found", "Expression": search}])["MetricDataResults"]
        self.assertEqual({result["Label"]: result["Values"] for result in found}, {"Throttles work": [0], "Throttles closed": [1]})

        self.assertEqual(json.loads(ask(first, "/apis"))["all"]["requests"], 5, "invocations are not counted as requests")
        row = re.search(r">work</a></th>(.*?)</tr>", ask(first, "/ui"), re.S).group(1)
        cells = re.sub(r"<[^>]+>", " ", row).split()
        self.assertEqual(cells[:3] + cells[-2:], ["4", "1", "0", "3", "file"])

    def test_both_exporters_send_them(self):
        clock, service = self.enterContext(Clock()), self.enterContext(Service(lambda _: (200, {}, {})))
        clock.set(clock.now() // 60 * 60 + 75)
        target = {"endpoint": service.url, "region": "r", "access_key": "k", "secret_key": "s"}
        gateway = self.start("a", environment=clock.environment, metrics={"emf": "emf.log", "cloudwatch": target})
        self.assertEqual([get(gateway.port(), "/s/work").status for _ in range(2)], [200] * 2)
        wait_until(lambda: re.search(r"^tidegate_cloudwatch_behind_seconds ", ask(gateway, "/metrics"), re.M), "the export has begun")
        clock.advance(120)

        def sent(dimensions):
            data = [datum for call in service.calls for datum in payload(call)["MetricData"] if datum["Dimensions"] == dimensions]
            return {datum["MetricName"] for datum in data}, sum(sum(d["Counts"]) for d in data if d["MetricName"] == "Invocations")

        expected = ({"Invocations", "Errors", "Duration", "Throttles", "ConcurrentExecutions"}, 2)
        wait_until(lambda: sent(named({"FunctionName": "work"})) == sent([]) == expected, "CloudWatch has the minute", 60)
        gateway.stop()
        lines = [json.loads(line) for line in (gateway.folder / "emf.log").read_text().splitlines()]
        counts = [line["Invocations"]["Sum"] for line in lines if line.get("FunctionName") == "work" and "Invocations" in line]
        self.assertEqual(sum(counts), 2)

    @unittest.skipUnless(os.environ.get("TIDEGATE_0_1_0"), "set TIDEGATE_0_1_0 to the binary of that release")
    def test_a_node_of_release_0_1_0_still_shares_api_metrics_and_reads_the_store(self):
        released = unittest.mock.patch.dict(os.environ, TIDEGATE_BIN=os.environ["TIDEGATE_0_1_0"])
        new = self.start("new")
        with released:
            old = self.enterContext(Gateway(node("old", [gossip_address(new)])))
        self.wait_for_members([new, old])

        def requests(gateway, query=""):
            return json.loads(ask(gateway, "/apis" + query))["all"]["requests"]

        self.assertEqual([get(new.port(), "/s/work").status, old.get("/").status], [200, 200])
        wait_until(lambda: [requests(g, query) for g in (new, old) for query in ("", "?scope=node")] == [2] * 4, "each has both requests")
        get(new.port(), "/s/work")
        new.stop()
        self.assertEqual(requests(old), 3)
        old.stop()
        downgraded = {**node("new", []), "node": {"data": str(new.folder / "var")}}
        del downgraded["cluster"]
        with released, Gateway(downgraded) as gateway:
            self.assertEqual(requests(gateway), 3)


if __name__ == "__main__":
    unittest.main()
