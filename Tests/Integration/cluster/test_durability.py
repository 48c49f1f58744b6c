"""An admin change is durable or its response says that it is not, and a store that cannot be read stops the start."""
import contextlib
import errno
import json
import os
import shutil
import unittest

from support.api_keys import ACME, keyed, usage
from support.cluster_nodes import states
from support.deployments import document
from support.harness import ROOT, configuration, suspend, wait_until
from support.machines import Machine, Node
from support.quota_members import QUOTA, member, wait_for_each_other
from support.upstream import Upstream

# Without these two capabilities, file modes apply to root as well.
AS_USER = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] if os.geteuid() == 0 else []


def with_document(config):
    config["apis"].append({"openapi": "shop.json", "hosts": ["shop.test"], "stages": {"prod": {}}})
    return config


def contents(folder):
    return {path: path.is_file() and path.read_bytes() for path in folder.rglob("*")}


class FullDisk(unittest.TestCase):
    def setUp(self):
        self.machine = Machine(self)

    def start(self, config, size="48m", **options):
        gateway = Node(self, config, self.machine, **options)
        gateway.data.mkdir()
        self.machine.run(f"mount -t tmpfs -o size={size} none {gateway.data}")
        return gateway.start()

    def fill(self, gateway):
        with open(self.machine.path(gateway.data / "ballast"), "ab", buffering=0) as ballast, self.assertRaises(OSError) as caught:
            while True:
                ballast.write(bytes(1 << 20))
        self.assertEqual(caught.exception.errno, errno.ENOSPC)

    def free(self, gateway):
        self.machine.path(gateway.data / "ballast").unlink()
        wait_until(lambda: gateway.json("/overview")["problems"] == [], "the failed writes are repeated")

    def test_a_deletion_that_is_not_stored_says_so_and_is_stored_later(self):
        gateway = self.start(keyed())
        value = gateway.create_key("leaked")
        self.fill(gateway)
        status, body = gateway.post("/api-keys/delete", name="leaked")
        self.assertEqual((status, body["durable"]), (507, False))
        self.assertIn("No space left on device", body["message"])
        self.assertEqual(gateway.call(value), 403)
        code, text = gateway.status()
        self.assertEqual(code, 1)
        for shown in (text, gateway.admin("/ui").text):
            self.assertIn("changes to API keys would not survive a restart", shown)
        self.assertEqual(gateway.metrics()[("tidegate_problems", (("kind", "write_failed"),))], 1)
        self.free(gateway)
        self.assertEqual(gateway.status()[0], 0)
        gateway.process.kill()
        self.assertEqual(gateway.start().call(value), 403)

    def test_a_quota_extension_that_is_not_stored_says_so_and_is_stored_later(self):
        gateway = self.start(keyed(plan=QUOTA))
        self.fill(gateway)
        # The database may have reserved some space for its log.
        gateway.stop()
        self.fill(gateway)
        gateway.start()
        status, body = gateway.post("/usage/extend", key="acme", plan="gold", add=7)
        self.assertEqual((status, body["durable"], body["added"]), (507, False, 7))
        self.assertIn("quota counts would not survive a restart", gateway.status()[1])
        self.free(gateway)
        gateway.process.kill()
        self.assertEqual(usage(gateway.start())["added"], 7)

    def test_deployments_are_served_from_a_full_disk_and_stored_later(self):
        gateway = self.start(with_document(keyed()), files={"shop.json": document("first")})
        gateway.stop()
        self.fill(gateway)
        (gateway.folder / "shop.json").unlink()
        gateway.start()
        self.assertEqual(len(gateway.json("/deployments")["deployments"]), 1, "the stored revision stands in for the file")
        (gateway.folder / "shop.json").write_bytes(document("second"))
        status, body = gateway.post("/reload")
        self.assertEqual((status, body["durable"]), (200, False))
        self.assertIn("deployments would not survive a restart", gateway.status()[1])
        self.free(gateway)
        gateway.process.kill()
        (gateway.folder / "shop.json").unlink()
        self.assertEqual(gateway.start().json("/deployments")["deployments"][0]["revision"], body["deployments"][0]["revision"])

    def start_with_cached_response(self):
        with self.machine.network():
            upstream = self.enterContext(Upstream())
        routes = {"$default": {"upstream": "main", "cache": {"default_ttl": "1h"}}}
        gateway = self.start(configuration(upstream.port, routes=routes, cache={"ram": "16MiB", "disk": "32MiB"}), size="160m")
        wait_until(lambda: gateway.json("/cache")["disk"]["on"], "the disk cache is on")
        gateway.get("/page")
        gateway.stop()
        gateway.start()
        wait_until(lambda: gateway.json("/cache")["disk"]["on"], "the disk cache is on")
        self.assertEqual((gateway.get("/page").status, len(upstream.seen)), (200, 1), "the response is on disk")
        return gateway, upstream

    def fill_purge_file(self, gateway):
        """Leaves no room for another purge, not even in the file's last block."""
        with open(self.machine.path(gateway.data / "cache-purges"), "ab") as file:
            file.write(bytes(-file.tell() % os.sysconf("SC_PAGE_SIZE")))
        self.fill(gateway)

    def test_a_purge_that_cannot_be_written_drops_the_disk_cache(self):
        gateway, upstream = self.start_with_cached_response()
        intact = self.machine.path(gateway.data / "cache-purges").read_bytes()
        self.fill_purge_file(gateway)
        status, body = gateway.post("/purge", all=True)
        self.assertEqual((status, body["durable"]), (200, True))
        gateway.process.kill()
        file = self.machine.path(gateway.data / "cache-purges")
        self.assertFalse(file.exists() and file.read_bytes().startswith(intact), "the file without the purge is gone")
        self.machine.path(gateway.data / "ballast").unlink()
        gateway.start()
        wait_until(lambda: gateway.json("/cache")["disk"]["on"], "the disk cache is on")
        self.assertEqual((gateway.get("/page").status, len(upstream.seen)), (200, 2))

    def test_a_purge_whose_file_can_be_neither_written_nor_deleted_says_so(self):
        gateway, _ = self.start_with_cached_response()
        self.fill_purge_file(gateway)
        # A mount point cannot be deleted.
        self.machine.run(f"cd {gateway.data}; mount --bind cache-purges cache-purges")
        body = gateway.post("/purge", all=True)[1]
        self.assertFalse(body["durable"])
        self.assertIn("cannot write or delete", json.dumps(body["warnings"]))
        self.assertIn("purges would not survive a restart", gateway.status()[1])

    def test_a_change_that_a_peer_has_stored_is_durable(self):
        full = self.start(member("full"))
        peer = Node(self, member("peer", full), self.machine).start()
        wait_for_each_other(full, peer)
        value = full.create_key("leaked")
        self.fill(full)
        status, body = full.post("/api-keys/delete", name="leaked")
        self.assertEqual((status, body["durable"], body["applied"]), (200, True, ["full", "peer"]))
        self.assertIn("this one has not", body["warnings"][0])
        for gateway in (full, peer):
            gateway.process.kill()
        self.assertEqual(peer.start().call(value), 403)
        full.start()
        wait_until(lambda: full.call(value) == 403, "the node learns the deletion from its peer")


class Confirmation(unittest.TestCase):
    def setUp(self):
        self.first = Node(self, with_document(member("a")), files={"shop.json": document("first")}).start()
        self.second = Node(self, member("b", self.first)).start()
        wait_for_each_other(self.first, self.second)

    def test_a_confirmed_change_is_served_and_stored_by_the_peer(self):
        status, made = self.first.post("/api-keys/create", name="new", plans=["gold"])
        self.assertEqual((status, made["applied"], made["awaited"], made["warnings"]), (200, ["a", "b"], [], []))
        self.assertEqual(self.second.call(made["value"]), 200)
        self.assertEqual(self.first.post("/usage/extend", key="new", plan="gold", add=5)[1]["applied"], ["a", "b"])
        for gateway in (self.second, self.first):
            gateway.process.kill()
        self.second.start()
        self.assertEqual((self.second.call(made["value"]), usage(self.second, "new")["added"]), (200, 5))

    def test_a_paused_node_is_named(self):
        suspend(self.second.serving_pid)
        body = self.first.post("/api-keys/create", name="new", plans=["gold"])[1]
        self.assertEqual((body["applied"], body["awaited"] + body["unreached"]), (["a"], ["b"]))

    def test_a_node_that_has_lost_its_cluster_says_so_also_after_a_restart(self):
        self.second.process.kill()
        wait_until(lambda: states(self.first)["b"] == "dead", "the peer is declared dead")
        wait_until(lambda: "lost its cluster" in self.first.status()[1], "status says so")
        self.first.stop()
        self.first.start()
        self.assertEqual(self.first.status()[0], 1)
        self.assertIn("a: this node has lost its cluster: no contact with b", self.first.status()[1])
        (self.first.folder / "shop.json").write_bytes(document("second"))
        changes = {"/api-keys/create": {"name": "new"}, "/usage/extend": {"key": "acme", "plan": "gold", "add": 1},
                   "/purge": {"all": True}, "/reload": {}}
        for path, request in changes.items():
            with self.subTest(path):
                status, body = self.first.post(path, **request)
                self.assertEqual((status, body["durable"], body["unreached"]), (200, True, ["b"]))
                self.assertIn("has not reached", json.dumps(body["warnings"]))
        self.second.start()
        wait_until(lambda: self.first.status()[0] == 0, "the cluster is whole again")

    def test_a_node_whose_peer_left_on_purpose_is_healthy(self):
        self.second.stop()
        wait_until(lambda: states(self.first)["b"] == "left", "the peer has left")
        self.first.stop()
        self.assertEqual(self.first.start().status()[0], 0)
        self.assertEqual(self.first.post("/api-keys/create", name="new")[1]["warnings"], [])

    def test_a_new_node_that_reaches_no_seed_says_so(self):
        self.first.stop()
        self.assertIn("none of cluster.seeds", Node(self, member("c", self.first)).start().status()[1])


class UnreadableStores(unittest.TestCase):
    def setUp(self):
        self.gateway = Node(self, with_document(member("a")), prefix=AS_USER, files={"shop.json": document("first")}).start()
        self.value = self.gateway.create_key("customer")
        self.gateway.call(ACME)
        self.gateway.stop()

    def assert_refused(self, *messages):
        process = self.gateway.launch()
        self.assertEqual(process.wait(), 1, process.output)
        for message in messages:
            self.assertIn(message, process.output)

    @contextlib.contextmanager
    def unreadable(self, path):
        mode = path.stat().st_mode
        path.chmod(0)
        try:
            yield
        finally:
            path.chmod(mode)

    def test_an_unreadable_store_stops_the_start_and_nothing_changes(self):
        data = self.gateway.data
        before = contents(data)
        for name in ("api-keys", "cluster-state", "identity", "usage", "usage/CURRENT", "definitions", "definitions/CURRENT", "."):
            with self.subTest(name):
                with self.unreadable(data / name):
                    self.assert_refused(f"cannot read {data / name}", "Permission denied")
                self.assertEqual(contents(data), before)
        self.assertEqual(self.gateway.start().call(self.value), 200)

    def test_a_store_on_a_volume_of_its_own_starts(self):
        for name in ("metrics", "usage", "definitions"):
            (self.gateway.data / name / "lost+found").mkdir(mode=0)
            self.addCleanup((self.gateway.data / name / "lost+found").rmdir)
        self.assertEqual(self.gateway.start().call(self.value), 200)

    def test_too_few_descriptors_stop_the_start_and_nothing_changes(self):
        before = contents(self.gateway.data)
        for limit in (16, 24, 32, 40, 64, 102):
            with self.subTest(limit):
                self.gateway.prefix = ["prlimit", f"--nofile={limit}"]
                self.assert_refused(f"the limit on open files is {limit}", "at least 103")
                self.assertEqual(contents(self.gateway.data), before)
        self.gateway.prefix = ["prlimit", "--nofile=103"]
        self.assertEqual(self.gateway.start().call(self.value), 200)


class Journal(unittest.TestCase):
    def setUp(self):
        self.gateway = Node(self, keyed()).start()
        self.values = [self.gateway.create_key(f"key-{number}") for number in range(8)]
        self.gateway.stop()
        # The snapshot cannot be replaced, so deletions stay in the journal.
        (self.gateway.data / "api-keys.new").mkdir()
        self.gateway.start()
        for name in ("key-0", "key-1"):
            self.gateway.post("/api-keys/delete", name=name)
        self.gateway.process.kill()
        self.journal = self.gateway.data / "api-keys.journal"

    def test_an_incomplete_last_record_costs_no_earlier_change(self):
        self.journal.write_bytes(self.journal.read_bytes()[:-3])
        self.gateway.start()
        self.assertEqual([self.gateway.call(value) for value in self.values[:3]], [403, 200, 200])
        wait_until(lambda: "was not written completely" in self.gateway.process.output, "the log says so")
        self.gateway.post("/api-keys/delete", name="key-2")
        self.gateway.process.kill()
        self.gateway.start()
        self.assertEqual([self.gateway.call(value) for value in self.values[:4]], [403, 200, 403, 200])

    def test_a_last_record_that_a_power_loss_left_unwritten_is_ignored(self):
        self.journal.write_bytes(self.journal.read_bytes()[:-20] + bytes(20))
        self.gateway.start()
        self.assertEqual([self.gateway.call(value) for value in self.values[:3]], [403, 200, 200])

    def assert_set_aside(self, name):
        damaged = self.journal.read_bytes().replace(name, b"key-9")
        self.journal.write_bytes(damaged)
        self.gateway.start()
        self.assertEqual([self.gateway.call(value) for value in self.values[:2]], [403, 403])
        self.assertEqual([path.read_bytes() for path in self.gateway.data.glob("api-keys.journal.unread-*")], [damaged])

    def test_damage_revives_no_deleted_key(self):
        self.assert_set_aside(b"key-0")

    def test_damage_in_the_last_record_revives_no_deleted_key(self):
        self.assert_set_aside(b"key-1")


class Rollback(unittest.TestCase):
    """Release 0.1.0 reads the snapshot of the keys and ignores the journal."""

    def test_a_deletion_reaches_the_snapshot_without_a_clean_stop(self):
        for count in (8, 2_000):
            with self.subTest(count):
                gateway = Node(self, keyed()).start()
                journal = gateway.data / "api-keys.journal"
                rows = "Name,Key,UsagePlanIds\n" + "".join(f"key-{number},value-{number:020},gold\n" for number in range(count))
                gateway.admin("/api-keys/import", "POST", {"Content-Type": "text/csv"}, rows)
                self.assertEqual(gateway.post("/api-keys/delete", name="key-0")[0], 200)
                if count > 8:
                    wait_until(lambda journal=journal: not journal.exists(), "the journal is folded into the snapshot", 30)
                gateway.process.kill()
                journal.unlink(missing_ok=True)
                gateway.start()
                self.assertEqual([gateway.call(f"value-{number:020}") for number in (0, 1)], [403, 200])


class SharedFolder(unittest.TestCase):
    """A single node is replaced by one that starts on the same folder before the first has stopped."""

    def setUp(self):
        self.old = Node(self, keyed(plan=QUOTA)).start()
        self.values = [self.old.create_key(f"key-{number}") for number in range(8)]
        self.extend(self.old, 1)
        self.old.stop()
        self.values.append(self.old.start().create_key("key-8"))
        self.new = Node(self, keyed(plan=QUOTA, node={"data": str(self.old.data), "workers": 1})).start()
        self.assertEqual(self.new.post("/api-keys/delete", name="key-0")[0], 200)

    def extend(self, gateway, units):
        self.assertEqual(gateway.post("/usage/extend", key="acme", plan="gold", add=units)[0], 200)

    def assert_only_the_deleted_key_is_gone(self):
        self.new.process.kill()
        self.new.start()
        self.assertEqual([self.new.call(value) for value in self.values], [403] + [200] * (len(self.values) - 1))

    def test_the_stop_of_one_undoes_no_change_of_the_other(self):
        self.old.stop()
        self.assert_only_the_deleted_key_is_gone()

    def test_changes_of_both_are_stored(self):
        self.assertEqual(self.old.post("/api-keys/rotate", name="key-0")[0], 404)
        self.values += [gateway.create_key(f"late-{number}") for number, gateway in enumerate([self.old, self.new, self.new, self.old])]
        self.extend(self.old, 20)
        self.assertEqual([gateway.call(ACME) for gateway in (self.old, self.old, self.new)], [200] * 3)
        self.old.stop()
        self.extend(self.new, 300)
        self.values.append(self.new.create_key("last"))
        self.assert_only_the_deleted_key_is_gone()
        self.assertEqual((usage(self.new)["added"], usage(self.new)["used"]), (321, 3))


class StoredVersion1(unittest.TestCase):
    """The fixture is from a node that imported key-0 to key-3, deleted key-0, imported key-4, and was killed while it had a peer."""

    def test_it_opens_whole(self):
        config = member("unused")
        del config["node"]["name"]
        gateway = Node(self, config)
        shutil.copytree(ROOT / "Tests/Vectors/formats/version-1", gateway.data)
        gateway.start()
        self.assertEqual([gateway.call(f"value-{number:020}") for number in range(5)], [403, 200, 200, 200, 200])
        self.assertIn("no contact with peer", gateway.status()[1])
        self.assertEqual(gateway.json("/stats")["node"]["name"], os.uname().nodename)


if __name__ == "__main__":
    unittest.main()
