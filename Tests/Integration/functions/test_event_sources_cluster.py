"""Queues and streams on three nodes, of which one is killed or paused."""
import json
import os
import signal
import threading
import time
import unittest

from support.deployers import cluster
from support.event_sources import Puppet, metric, ministack
from support.harness import ROOT, full_only, wait_until
from support.serverless import WITH_FRAMEWORKS, get


class ThreeNodes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.aws, cls.puppet = cls.enterClassContext(ministack()), cls.enterClassContext(Puppet())

    def test_the_orders_example_confirms_every_accepted_order(self):
        queue, variables = self.aws.queue(VisibilityTimeout=8), json.dumps(self.aws.environment)
        values = {"Queue": self.aws.queue_url(queue), "Queue.Arn": queue, "Table": self.aws.table().split("/")[1],
                  "Api.Environment": variables, "Worker.Environment": variables}
        stack = {"template": str(ROOT / "examples/orders/template.yaml"), "triggers": True, "values": values}
        nodes, orders = cluster(self.enterContext, environment=self.aws.environment | WITH_FRAMEWORKS, stacks=[stack]), []

        def place():
            response = get(nodes[1].port(), "/orders", [("Content-Type", "application/json")], "POST", b'{"item": "tea"}')
            self.assertEqual(response.status, 202, response.body)
            orders.append(json.loads(response.body)["id"])

        def holds_orders():
            return metric(nodes[0], "records_total", step="polled") > metric(nodes[0], "records_total", step="deleted")
        wait_until(lambda: place() or holds_orders(), "the first node is working on an order", 90)
        nodes[0].process.kill()
        for _ in range(20):
            place()
        wait_until(lambda: self.aws.size(queue) == 0, "the queue is empty", 90)
        self.assertEqual({json.loads(get(nodes[2].port(), "/orders/" + order).body).get("status") for order in orders}, {"confirmed"})

    def test_shards_and_a_limited_queue_are_leased_and_taken_over(self):
        stream, queue, slots, overruns = self.aws.stream(shards=12), self.aws.queue(VisibilityTimeout=10), threading.Semaphore(2), []

        def occupy(_):
            if not slots.acquire(blocking=False):
                return overruns.append(1)
            self.puppet.wait(queue, 2)
            time.sleep(0.1)
            return slots.release()
        self.puppet.behavior[queue] = occupy
        functions = {"reader": self.puppet.function(sources=[{"arn": stream, "start": "trim_horizon", "batch": 3}], concurrency={"max": 1}),
                     "limited": self.puppet.function(sources=[{"arn": queue, "batch": 1, "concurrency": 2}])}
        nodes = cluster(self.enterContext, environment=self.aws.environment, functions=functions)
        self.aws.send(queue, *range(20))
        self.aws.put(stream, range(100), key=lambda n: n % 50)
        wait_until(lambda: sum(shares := [metric(node, "shards") for node in nodes]) == 12 > max(shares), "the shards are spread", 60)
        wait_until(lambda: self.aws.size(queue) == 0 and len(self.puppet.values(stream)) >= 100, "all has arrived", 60)
        self.assertEqual((overruns, sorted(self.puppet.values(stream))), ([], list(range(100))))

        victim = max(nodes, key=lambda node: metric(node, "shards"))
        self.aws.put(stream, range(100, 400), key=lambda n: n % 50)
        wait_until(lambda: len(self.puppet.values(stream)) > 130, "batches are in flight")
        victim.process.kill()
        self.aws.put(stream, range(400, 450), key=lambda n: n % 50)
        self.aws.send(queue, *range(20, 25))
        wait_until(lambda: self.aws.size(queue) == 0 and len(set(self.puppet.values(stream))) == 450, "the others take over", 90)
        seen = self.puppet.values(stream)
        self.assertEqual(sorted(dict.fromkeys(seen), key=lambda n: n % 50), sorted(range(450), key=lambda n: n % 50))
        self.assertLessEqual(len(seen), 450 + 12 * 3, "at most one batch of each shard is repeated")

    @full_only
    def test_a_paused_node_loses_its_shards_and_sets_no_checkpoint_back(self):
        stream, queue = self.aws.stream(shards=6), self.aws.queue(VisibilityTimeout=10)
        self.puppet.behavior[stream] = self.puppet.behavior[queue] = lambda _: time.sleep(0.1)
        sources = [{"arn": stream, "start": "trim_horizon", "batch": 3}, {"arn": queue, "batch": 2}]
        nodes = cluster(self.enterContext, environment=self.aws.environment,
                        functions={"reader": self.puppet.function(sources=sources, concurrency={"max": 2})})
        wait_until(lambda: sum(shares := [metric(node, "shards") for node in nodes]) == 6 > max(shares), "the shards are spread", 60)
        victim = max(nodes, key=lambda node: metric(node, "shards"))
        pid = victim.serving_pid
        self.aws.send(queue, *range(40))
        self.aws.put(stream, range(300), key=lambda n: n % 50)
        self.puppet.wait(stream, 10)
        os.kill(pid, signal.SIGSTOP)
        try:
            wait_until(lambda: len(set(self.puppet.values(stream))) == 300 and self.aws.size(queue) == 0, "the others take over", 90)
        finally:
            os.kill(pid, signal.SIGCONT)
        wait_until(lambda: sum(metric(node, "shards") for node in nodes) == 6, "the node has given up its shards", 60)
        max((node for node in nodes if node is not victim), key=lambda node: metric(node, "shards")).process.kill()
        self.aws.put(stream, range(300, 350), key=lambda n: n % 50)
        wait_until(lambda: len(set(self.puppet.values(stream))) == 350, "the checkpoints are used", 90)
        seen = self.puppet.values(stream)
        self.assertEqual(sorted(dict.fromkeys(seen), key=lambda n: n % 50), sorted(range(350), key=lambda n: n % 50))
        self.assertLessEqual(len(seen), 350 + 2 * 6 * 3, "each takeover repeats at most one batch of each shard")
        self.assertEqual(set(self.puppet.values(queue)), set(range(40)))
