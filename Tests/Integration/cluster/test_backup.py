"""`tidegate backup` and `tidegate restore`: an empty cluster gets everything back, and a damaged archive changes nothing."""
import io
import json
import threading
import unittest
import zipfile

from support.api_keys import key, usage
from support.cluster_nodes import gossip_address, node, states
from support.deployments import deploying, document, put, reload, version
from support.harness import ROOT, Gateway, configuration, wait_until
from support.release_fixture import admin_json
from support.serverless import AUTHORIZED, TOKEN, command, function, returning, template, write

PLANS = {"monthly": {"apis": ["test"], "quota": {"limit": 1000, "period": "month"}}}
STACKS = [{"template": "template.json", "apis": {"ServerlessHttpApi": {"hosts": ["app.test"]}}}]
FILES = {"shop.json": document("older"), "template.json": template(Hello=function()), "src/index.js": returning("from the archive")}


class WithToken(Gateway):
    """A node with functions needs an admin token."""

    def admin(self, path, method="GET", fields=None, body=None):
        return super().admin(path, method, {**AUTHORIZED, **(fields or {})}, body)


def gateway_of(name, seeds=None, files=None):
    """Not started. Only a node with `files` deploys anything itself."""
    config = configuration(
        upstreams={}, routes={"GET /keyed": {"mock": 200, "api_key_required": True}}, node={"name": name, "workers": 1}, usage_plans=PLANS)
    config["admin"]["token"] = TOKEN
    if files:
        config = {**deploying(config), "stacks": STACKS}
    if seeds is not None:
        config["cluster"] = node(name, seeds)["cluster"]
    gateway = WithToken(config)
    write(gateway.folder, files or {})
    gateway.write(config)
    return gateway


def create_key(gateway, name):
    return admin_json(gateway, "/api-keys/create", {"name": name, "plans": ["monthly"]})["value"]


def contents(folder):
    return {path: path.read_bytes() if path.is_file() else None for path in folder.rglob("*")}


class Backup(unittest.TestCase):
    def back_up(self, gateway, name="backup.zip"):
        done = command("backup", name, folder=gateway.folder)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual((gateway.folder / name).stat().st_mode & 0o777, 0o600)
        return (gateway.folder / name).read_bytes()

    def restore(self, gateway, archive, *flags):
        (gateway.folder / "backup.zip").write_bytes(archive)
        return command("restore", "backup.zip", *flags, folder=gateway.folder)

    def function_body(self, gateway):
        with gateway.wire(timeout=30) as wire:
            return wire.request("GET", "/hello", host="app.test").body

    def test_an_empty_cluster_is_rebuilt_from_any_node(self):
        with gateway_of("a", [], FILES) as first, gateway_of("b", [gossip_address(first)]) as second:
            wait_until(lambda: states(first) == {"a": "alive", "b": "alive"}, "the nodes know each other")
            live, deleted = create_key(first, "live"), create_key(first, "deleted")
            admin_json(first, "/api-keys/delete", {"name": "deleted"})
            put(first, document("newer"))
            self.assertEqual(reload(first)[0], 200)
            self.assertEqual([n.get("/keyed", key(live)).status for n in (first, second) for _ in range(3)], [200] * 6)
            wait_until(lambda: usage(second, "live")["used"] == 6 and version(second) == "newer", "the second node has everything")
            archive = self.back_up(second)
        restored = gateway_of("x", [])
        done = self.restore(restored, archive)
        self.assertEqual(done.returncode, 0, done.stderr)
        with restored, gateway_of("y", [gossip_address(restored)]) as joined:
            for gateway in (restored, joined):
                wait_until(lambda g=gateway: self.function_body(g) == b"from the archive", "the function is served")
                wait_until(lambda g=gateway: usage(g, "live")["used"] == 6, "the quota count is back")
                self.assertEqual(version(gateway), "newer")
            self.assertEqual([n.get("/keyed", key(v)).status for n in (restored, joined) for v in (live, deleted)], [200, 403] * 2)

    def test_a_backup_during_changes_has_every_acknowledged_key(self):
        values, done = [], threading.Event()

        def create():
            while not done.wait(0.005):
                values.append(create_key(source, f"key-{len(values)}"))
        with gateway_of("a") as source:
            writer = threading.Thread(target=create)
            writer.start()
            try:
                wait_until(lambda: len(values) > 20, "some keys exist")
                acknowledged = list(values)
                archive = self.back_up(source)
            finally:
                done.set()
                writer.join()
        target = gateway_of("a")
        self.assertEqual(self.restore(target, archive).returncode, 0)
        with target:
            self.assertEqual({target.get("/keyed", key(value)).status for value in acknowledged}, {200})

    def test_an_archive_of_format_1_restores(self):
        gateway = gateway_of("x", [])
        self.assertEqual(self.restore(gateway, (ROOT / "Tests/Vectors/formats/backup-1.zip").read_bytes()).returncode, 0)
        with gateway:
            self.assertEqual([entry["name"] for entry in admin_json(gateway, "/api-keys")["keys"]], ["live"])
            self.assertEqual(version(gateway), "older")

    def test_nothing_is_overwritten_unasked(self):
        with gateway_of("a") as gateway:
            old = create_key(gateway, "old")
            archive = self.back_up(gateway)
            self.assertIn("already exists", command("backup", "backup.zip", folder=gateway.folder).stderr)
            new = create_key(gateway, "new")
            self.assertIn("is running", self.restore(gateway, archive, "--replace").stderr)
            gateway.stop()
            self.assertIn("--replace", self.restore(gateway, archive).stderr)
            self.assertEqual(self.restore(gateway, archive, "--replace").returncode, 0)
            self.assertTrue(list(gateway.folder.glob("var/before-restore-*/api-keys")))
            gateway.start()
            self.assertEqual([gateway.get("/keyed", key(value)).status for value in (old, new)], [200, 403])

    def test_a_damaged_archive_is_refused_before_anything_changes(self):
        with gateway_of("a", files=FILES) as gateway:
            create_key(gateway, "live")
            archive = self.back_up(gateway)
            gateway.stop()

            def edited(change):
                files = {name: zipfile.ZipFile(io.BytesIO(archive)).read(name) for name in zipfile.ZipFile(io.BytesIO(archive)).namelist()}
                manifest = json.loads(files["manifest.json"])
                change(files, manifest)
                with zipfile.ZipFile(result := io.BytesIO(), "w") as target:
                    for name, content in {**files, "manifest.json": json.dumps(manifest)}.items():
                        target.writestr(name, content)
                return result.getvalue()
            flipped = zipfile.ZipFile(io.BytesIO(archive)).getinfo("data/definitions").header_offset + 80
            cases = {
                "not a zip": archive[:-30], "damaged": archive[:flipped] + bytes([archive[flipped] ^ 0xFF]) + archive[flipped + 1:],
                "missing": edited(lambda files, _: files.pop("data/definitions")),
                "wrong checksum": edited(lambda files, _: files.update({"data/definitions": b"other"})),
                "format version 2": edited(lambda _, manifest: manifest.update(format=2)),
                "invalid or repeated path": edited(lambda _, manifest: manifest["entries"][0].update(path="definitions/../../outside"))}
            before = contents(gateway.folder / "var")
            for reason, damaged in cases.items():
                with self.subTest(reason):
                    done = self.restore(gateway, damaged, "--replace")
                    self.assertEqual(done.returncode, 1)
                    self.assertIn(reason, done.stderr)
                    self.assertEqual(contents(gateway.folder / "var"), before)
            self.assertIn("is intact", self.restore(gateway, archive, "--verify").stdout)
