"""A truncated or missing file in the data folder is noticed by a start and by a backup, and what remains is not deleted."""
import shutil
import subprocess
import unittest

from support import deployers
from support.api_keys import key, keyed, usage
from support.deployers import client
from support.harness import binary, wait_until
from support.machines import Node
from support.release_fixture import admin_json
from test_backup import FILES, contents, gateway_of


def only(folder, pattern):
    path, = folder.glob(pattern)
    return path


def truncate(path, size):
    path.write_bytes(path.read_bytes()[:size])


class DamageCase(unittest.TestCase):
    def expect(self, node, words, code, *texts):
        done = subprocess.run([binary(), *words.split()], cwd=node.folder, capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        for text in texts:
            self.assertIn(text, done.stdout + done.stderr)
        return done.stdout

    def each_damage(self, node, cases):
        """Yields each case's name after applying it to a fresh copy of the data folder."""
        data, saved = node.folder / "var", node.folder / "saved"
        shutil.copytree(data, saved)
        for name, damage in cases.items():
            damage()
            yield name
            shutil.rmtree(data)
            shutil.copytree(saved, data)


class Records(DamageCase):
    def setUp(self):
        self.node = Node(self, deployers.settings()).start()
        self.store = self.node.data / "control-plane"
        self.s3 = client(self.node, "s3")
        self.s3.create_bucket(Bucket="first")
        self.s3.put_object(Bucket="first", Key="a", Body=bytes(100_000))

    def buckets(self):
        return [bucket["Name"] for bucket in self.s3.list_buckets()["Buckets"]]

    def assert_noticed(self, cases):
        for name in self.each_damage(self.node, cases):
            with self.subTest(name):
                before = contents(self.store)
                self.expect(self.node, "backup a.zip", 1, "control-plane", name.split(":")[0])
                process = self.node.launch()
                self.assertEqual(process.wait(), 1, process.output)
                self.assertIn(f"cannot read {self.store}", process.output)
                self.assertEqual(contents(self.store), before)

    def test_damage_after_a_clean_stop(self):
        self.node.stop()
        self.assert_noticed({
            "lacks changes: short manifest": lambda: truncate(only(self.store, "MANIFEST-*"), 100),
            "CURRENT is missing": (self.store / "CURRENT").unlink})
        self.node.start()
        self.assertEqual(self.buckets(), ["first"])

    def test_damage_after_a_kill(self):
        self.node.stop()
        self.node.start()
        self.s3.create_bucket(Bucket="second")
        self.node.process.kill()
        self.assert_noticed({
            "lacks changes: short log": lambda: truncate(max(self.store.glob("*.log")), -20),
            "lacks changes: no log": lambda: max(self.store.glob("*.log")).unlink()})
        max(self.store.glob("*.log")).unlink()
        self.expect(self.node, "backup a.zip --allow-stale", 0, "Warning", "control-plane is damaged")
        (self.store / "SYNCED").unlink()
        self.node.start()
        self.assertEqual(self.buckets(), ["first"])

    def test_an_unfinished_write_is_no_damage(self):
        self.node.process.kill()
        with max(self.store.glob("*.log")).open("ab") as log:
            log.write(bytes([1, 2, 3, 4, 200, 0, 1, 9]))
        truncate(self.store / "SYNCED", 10)
        self.expect(self.node, "backup a.zip", 0, "is current")
        self.node.start()
        self.assertEqual(self.buckets(), ["first"])

    def test_a_backup_notices_a_missing_store(self):
        self.node.stop()
        cases = {
            "uploads lacks 1 of": lambda: shutil.rmtree(self.node.data / "uploads"),
            "control-plane is missing": lambda: shutil.rmtree(self.store)}
        for message in self.each_damage(self.node, cases):
            self.expect(self.node, "backup a.zip", 1, message)
        self.node.start()
        shutil.rmtree(self.store)
        self.expect(self.node, "backup a.zip", 1, "was deleted while the node ran")


class Files(DamageCase):
    def test_a_backup_notices_damaged_files(self):
        with gateway_of("a", files=FILES) as node:
            admin_json(node, "/api-keys/create", {"name": "live"})
            node.stop()
            data = node.folder / "var"
            cases = {
                "api-keys is damaged": lambda: truncate(data / "api-keys", 50),
                "api-keys or its journal has lost changes": lambda: truncate(data / "api-keys", 0),
                ".zip is missing": lambda: only(data, "functions/archives/*").unlink(),
                "secret-key is damaged": lambda: (data / "secret-key").write_text("format 1\nkey short\n"),
                ".zip is damaged": lambda: truncate(only(data, "functions/archives/*"), -1),
                "definitions is damaged": lambda: truncate(only(data, "definitions/MANIFEST-*"), 100)}
            for number, message in enumerate(self.each_damage(node, cases)):
                self.expect(node, f"backup {number}.zip", 1, message)
                self.expect(node, f"backup {number}.zip --allow-stale", 0, message)
                self.assertEqual(self.expect(node, f"restore --verify {number}.zip", 0).count(message), 1)
            self.assertFalse((data / "last-backup").exists())
            shutil.rmtree(data)
            data.mkdir()
            self.expect(node, "backup empty.zip", 0, "has no stored state")
            self.assertFalse((data / "last-backup").exists())

    def test_a_running_node_writes_its_keys_again_for_a_backup(self):
        node = Node(self, keyed()).start()
        value = node.create_key("live")
        for number, damage in enumerate([lambda path: truncate(path, 0), lambda path: path.unlink()]):
            damage(node.data / "api-keys")
            self.expect(node, f"backup {number}.zip", 0, "is current")
            node.stop()
            self.expect(node, f"restore --replace {number}.zip", 0)
            self.assertEqual(node.start().call(value), 200)
            shutil.rmtree(only(node.data, "before-restore-*"))

    def test_lost_changes_to_keys_are_logged_once(self):
        node = Node(self, keyed()).start()
        values = [node.create_key(f"key-{number}") for number in range(8)]
        node.stop()
        node.start().create_key("late")
        node.process.kill()
        snapshot = node.data / "api-keys"
        cases = {
            "no journal": (node.data / "api-keys.journal").unlink,
            "altered": lambda: snapshot.write_bytes(snapshot.read_bytes().replace(b"key-7", b"key-9"))}
        for name in self.each_damage(node, cases):
            for count in (1, 0):
                self.assertEqual(node.start().call(values[0]), 200)
                node.stop()
                self.assertEqual(node.process.output.count("API keys have lost changes"), count, name)

    def test_keys_that_changed_without_the_mark_are_no_damage(self):
        node = Node(self, keyed()).start()
        node.create_key("first")
        mark = (node.data / "api-keys.synced").read_bytes()
        node.create_key("second")
        node.stop()
        (node.data / "api-keys.synced").write_bytes(mark)
        self.expect(node, "backup a.zip", 0, "is current")

    def test_keys_that_an_earlier_release_has_rewritten_are_no_damage(self):
        node = Node(self, keyed()).start()
        for number in range(8):
            node.create_key(f"key-{number}")
        node.stop()
        node.start().create_key("late")
        self.assertTrue((node.data / "api-keys.journal").exists())
        mark = (node.data / "api-keys.synced").read_bytes()
        node.stop()
        (node.data / "api-keys.synced").write_bytes(mark)
        self.expect(node, "backup a.zip", 0, "is current")

    def test_damaged_tables_are_set_aside(self):
        with gateway_of("a", files=FILES) as node:
            made = admin_json(node, "/api-keys/create", {"name": "live", "plans": ["monthly"]})
            self.assertEqual(node.get("/keyed", key(made["value"])).status, 200)
            node.stop()
            for table in [*node.folder.glob("var/usage/*.sst"), *node.folder.glob("var/definitions/*.sst")]:
                table.write_bytes(bytes(30) + table.read_bytes()[30:])
            node.start()
            self.assertEqual(sorted(path.name for path in node.folder.glob("var/*-broken-*")), ["definitions-broken-1", "usage-broken-1"])
            self.expect(node, "backup a.zip", 0, "is current")

    def test_lost_quota_counts_are_logged_and_set_aside(self):
        node = Node(self, keyed(plan={"quota": {"limit": 10, "period": "month"}})).start()
        node.post("/usage/extend", key="acme", plan="gold", add=7)
        node.stop()
        max(node.data.glob("usage/*.log")).unlink()
        self.assertEqual(usage(node.start())["added"], 7, "a clean stop leaves nothing in the log")
        node.post("/usage/extend", key="acme", plan="gold", add=1)
        node.process.kill()
        max(node.data.glob("usage/*.log")).unlink()
        self.assertEqual(usage(node.start())["added"], 7)
        wait_until(lambda: "quota usage is unreadable and was set aside" in node.process.output, "the log says so")
