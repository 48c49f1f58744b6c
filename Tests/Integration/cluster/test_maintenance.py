"""An operator's bad day: backups of nodes that are behind, paused restores, dead members, and a start without the last node."""
import shutil
import time

from support import deployers
from support.cluster_nodes import gossip_address
from support.deployers import AUTHORIZED, admin, client
from support.event_sources import KEYS
from support.harness import ROOT, Gateway, free_port, parse_metrics, wait_until
from test_records import RecordsCase, create, names, refusal, run

FIXTURES = ROOT / "Tests/Vectors/formats"
LAST_BACKUP = "backup_last_success_timestamp_seconds"
JOB = {"runtime": "nodejs20.x", "handler": "index.handler", "inline": "exports.handler = async () => { throw new Error() }",
       "schedules": {"weekly": {"expression": "rate(7 days)"}}}


def series(node, name):
    samples = parse_metrics(node.admin("/metrics", fields=AUTHORIZED).text)
    return [value for (found, _), value in samples.items() if found == "tidegate_" + name]


def members(node):
    return {member["name"]: member["state"] for member in admin(node, "/members")["members"]}


def name_of(node):
    return node.config["node"]["name"]


class Maintenance(RecordsCase):
    def expect(self, node, words, code, text, *paths):
        status, output = run(node, *words.split(), *paths)
        self.assertEqual((status, text in output), (code, True), output)

    def test_a_backup_needs_a_current_node_or_a_flag(self):
        (a, b, c), _ = self.three()
        began = int(time.time()) - 1
        self.expect(b, "backup current.zip", 0, "is current as of")
        self.assertGreaterEqual(series(b, LAST_BACKUP)[0], began)
        b.process.kill()
        self.expect(b, "backup stopped.zip", 1, "this node is stopped")
        a.process.kill()
        self.expect(c, "backup stale.zip", 1, "--allow-stale")
        self.expect(c, "backup stale.zip --allow-stale", 0, "may lack")
        self.expect(c, "restore --verify stale.zip", 0, "may lack")
        self.assertEqual(series(c, LAST_BACKUP), [0])
        wait_until(lambda: members(c)[name_of(a)] == "dead", "the node is seen as dead", 60)
        self.expect(c, f"members forget {name_of(a)}", 1, "no leader")
        c.process.kill()
        self.expect(c, "backup cold.zip", 0, "no other node responds")

    def test_a_backup_of_a_standalone_node_needs_its_uploads(self):
        with Gateway(deployers.settings()) as node:
            client(node, "s3").create_bucket(Bucket="code")
            client(node, "s3").put_object(Bucket="code", Key="a", Body=bytes(100_000))
            node.stop()
            shutil.rmtree(f"{node.folder}/var/uploads")
            node.start()
            self.expect(node, "backup a.zip", 1, "lacks 1 of")
            self.expect(node, "backup a.zip --allow-stale", 0, "lacks 1 of")

    def test_a_dead_member_is_forgotten_until_it_returns(self):
        a, b, c = self.start(self.plan("abc"))
        self.expect(a, "members forget c", 1, "is alive")
        self.expect(a, "members forget nobody", 1, "no member")
        c.process.kill()
        wait_until(lambda: members(a)["c"] == "dead", "the node is seen as dead", 60)
        self.expect(a, "status", 1, "not answering: c")
        self.expect(a, "members forget c", 0, "forgot c")
        self.stop(b)
        b.start()
        wait_until(lambda: all("c" not in members(node) and run(node, "status")[0] == 0 for node in (a, b)), "the cluster is healthy", 60)
        # A backup waits until the node has compared its shared state with the others.
        c.start()
        for node in (c, a):
            wait_until(lambda n=node: len(deployers.alive(n)) == 3 and run(n, "backup", "b.zip")[0] == 0, "the node is back", 60)
        c.process.kill()
        wait_until(lambda: members(a).get("c") == "dead", "its next failure is reported", 60)

    def test_nodes_that_start_without_the_last_one_to_stop_name_it(self):
        (a, b, c), _ = self.three()
        for node in (a, b, c):
            self.stop(node)
        self.start([a, b])
        for node in (a, b):
            self.expect(node, "status", 1, f"(waiting for {name_of(c)})")
        self.assertRegex(refusal(names, a), f"waiting for {name_of(c)}.*tidegate recover")
        self.expect(b, "recover", 0, "recovered")
        create(a, "second")
        self.assertEqual(names(a), ["first", "second"])

    def scheduled(self, name, seeds):
        config = deployers.settings(name, seeds, permissions={"aws_credentials": True}, functions={"job": JOB})
        node = Gateway(config, {**KEYS, "AWS_ENDPOINT_URL": f"http://127.0.0.1:{free_port()}"})
        node.write(config)
        return node

    def assert_paused(self, node):
        self.assertIn("triggers and schedules are paused", run(node, "status")[1])
        wait_until(lambda: admin(node, "/stats")["node"]["uptime_seconds"] >= 3, "the schedule would have fired", 60)
        self.assertEqual([series(node, n) for n in ("triggers_paused", "source_shards", "async_events_received_total")], [[1], [], []])

    def test_a_paused_restore_reaches_joining_nodes_and_ends_on_all(self):
        a = self.scheduled("a", [])
        self.expect(a, "restore --pause-triggers", 0, "are paused", str(FIXTURES / "triggers.zip"))
        with a, self.scheduled("b", [gossip_address(a)]) as b:
            self.assertEqual(len(client(b, "lambda").list_event_source_mappings()["EventSourceMappings"]), 2)
            for node in (a, b):
                self.assert_paused(node)
            self.expect(b, "resume", 0, "resumed")
            wait_until(lambda: all(series(node, "source_shards") for node in (a, b)), "both nodes poll the stream", 60)
            wait_until(lambda: admin(a, "/events")["total"], "the schedule fires", 60)
            self.expect(a, "resume", 0, "already run")

    def test_a_standalone_node_without_records_stays_paused_over_a_restart(self):
        node = self.scheduled("a", None)
        self.expect(node, "restore --pause-triggers", 0, "are paused", str(FIXTURES / "backup-1.zip"))
        with node:
            node.stop()
            node.start()
            self.assert_paused(node)
            self.expect(node, "resume", 0, "resumed")
            wait_until(lambda: admin(node, "/events")["total"], "the schedule fires", 60)
            self.expect(node, "backup events.zip", 0, "Left out: 1 waiting and 0 failed asynchronous events")
