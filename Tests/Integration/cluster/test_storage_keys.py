"""`node.storage_keys`: no secret is in any byte of the data folder or of a backup, and the key can be set, rotated and removed."""
import base64
import json
import secrets
import shutil
import unittest
import zipfile

from support import deployers
from support.cluster_nodes import gossip_address
from support.harness import ROOT, Gateway, Process, binary, wait_until
from support.serverless import command, function, reload, template, write
from test_formats import get_record, put_record, snapshot

FIXTURE = ROOT / "Tests/Vectors/formats/encrypted-2.zip"
OLD, NEW = (base64.b64encode(bytes(range(start, start + 32))).decode() for start in (1, 101))
CODE = "exports.handler = async () => ({statusCode: 200, body: process.env.VALUE});"
# Random text does not compress, so it is found in RocksDB's table files too. `test_the_key_is_set_rotated_and_removed` shows that.
MARKERS = {name: secrets.token_hex(16) for name in (
    "file environment", "file parameter", "uploaded parameter", "change set", "template in S3", "key value", "deleted key")}
FILE_VALUE = MARKERS["file environment"] + MARKERS["file parameter"]


def stack(value):
    hello = function(InlineCode=CODE, Environment={"Variables": {"VALUE": value}})
    return {**template(Hello=hello), "Parameters": {"Hidden": {"Type": "String", "NoEcho": True}}}


def node(keys=(), name="a", seeds=None, has_stack=False):
    """Not started."""
    gateway = Gateway(deployers.settings(name, seeds))
    gateway.admin = lambda path, method="GET", fields=None, body=None: Gateway.admin(
        gateway, path, method, {**deployers.AUTHORIZED, **(fields or {})}, body)
    if has_stack:
        write(gateway.folder, {"template.json": stack({"Fn::Sub": MARKERS["file environment"] + "${Hidden}"})})
        gateway.config["stacks"] = [{"template": "template.json", "parameters": {"Hidden": MARKERS["file parameter"]},
                                     "apis": {"ServerlessHttpApi": {"hosts": ["app.test"]}}}]
    configure(gateway, keys)
    return gateway


def configure(gateway, keys, **more):
    others = {name: value for name, value in gateway.config["node"].items() if "storage" not in name}
    gateway.config["node"] = {**others, **({"storage_keys": list(keys)} if keys else {}), **more}
    gateway.write(gateway.config)


def restart(gateway, keys, **more):
    gateway.stop()
    configure(gateway, keys, **more)
    gateway.start()


def upload_secrets(gateway):
    stacks, keys, s3 = (deployers.client(gateway, service) for service in ("cloudformation", "apigateway", "s3"))
    request = {"StackName": "shop", "TemplateBody": json.dumps(stack({"Ref": "Hidden"}))}
    stacks.create_stack(**request, Parameters=[{"ParameterKey": "Hidden", "ParameterValue": MARKERS["uploaded parameter"]}])
    wait_until(lambda: stacks.describe_stacks()["Stacks"][0]["StackStatus"] == "CREATE_COMPLETE", "the stack is created", 60)
    stacks.create_change_set(
        **request, ChangeSetName="next", Parameters=[{"ParameterKey": "Hidden", "ParameterValue": MARKERS["change set"]}])
    s3.create_bucket(Bucket="templates")
    s3.put_object(Bucket="templates", Key="next.json", Body=json.dumps(stack(MARKERS["template in S3"])))
    keys.create_api_key(name="live", value=MARKERS["key value"])
    keys.delete_api_key(apiKey=keys.create_api_key(name="gone", value=MARKERS["deleted key"])["id"])


def key_values(gateway):
    return [key["value"] for key in deployers.client(gateway).get_api_keys(includeValues=True)["items"]]


def found(contents, markers=MARKERS):
    """The markers of which either half occurs."""
    halves = [(name, half.encode()) for name, text in markers.items() for half in (text[:16], text[16:])]
    return {name for content in contents for name, half in halves if half in content}


def files(gateway):
    contents = []
    for path in (gateway.folder / "var").rglob("*"):
        if path.is_file():
            contents += [path.read_bytes(), *(unpacked(path) if path.read_bytes().startswith(b"PK") else [])]
    return contents


def unpacked(path):
    with zipfile.ZipFile(path) as archive:
        return [archive.read(name) for name in archive.namelist()]


def run(gateway, *arguments):
    done = command(*arguments, folder=gateway.folder)
    return done.returncode, done.stdout + done.stderr


class StorageKeys(unittest.TestCase):
    def stopped(self, gateway):
        self.addCleanup(gateway.__exit__, None, None, None)
        return gateway

    def assert_whole(self, gateway):
        self.assertEqual(key_values(gateway), [MARKERS["key value"]])
        functions = deployers.client(gateway, "lambda").list_functions()["Functions"]
        # The functions of files are listed without their environment.
        self.assertEqual([f["Environment"]["Variables"]["VALUE"] for f in functions if "Environment" in f], [MARKERS["uploaded parameter"]])

    def assert_refused(self, gateway, text):
        before = snapshot(gateway.folder / "var")
        process = Process([binary(), "run", "--config", gateway.path], gateway.folder)
        self.addCleanup(process.kill)
        self.assertEqual(process.wait(), 1)
        self.assertIn(text, process.output)
        self.assertEqual(snapshot(gateway.folder / "var"), before)

    def test_the_key_is_set_rotated_and_removed(self):
        with node(has_stack=True) as gateway:
            data = gateway.folder / "var"
            upload_secrets(gateway)
            self.assertEqual(found(files(gateway)), set(MARKERS))
            self.assertEqual(gateway.admin("/iam/put", "POST", body='{"user": "ann"}').status, 200)
            self.assertEqual(gateway.admin("/iam/access-keys/create", "POST", body='{"user": "ann"}').status, 200)
            markers = {**MARKERS, "secret-key": (data / "secret-key").read_text().split()[-1]}
            # The restart moves the records from the write-ahead log into table files.
            restart(gateway, [])
            self.assertLessEqual(set(markers) - {"deleted key"}, found(files(gateway), markers))

            configure(gateway, [OLD])
            self.assertIn("node.storage_keys: a change needs a restart", reload(gateway)[1])
            self.assertIn("restart the node first", run(gateway, "backup", "early.zip")[1])
            restart(gateway, [OLD])
            self.assertEqual(found(files(gateway), markers), set())
            self.assert_whole(gateway)
            self.assertEqual(json.loads(gateway.admin("/config").text)["node"]["storage_keys"], ["***"])

            configure(gateway, [NEW])
            self.assertIn("is still in use", reload(gateway)[1])
            configure(gateway, [NEW, OLD])
            code, output = run(gateway, "keys", "storage")
            self.assertEqual(code, 1)
            self.assertRegex(output, r"storage_keys\[1\]: key \w+, still needed")
            gateway.stop()
            under_old_key = {"record": get_record(data / "control-plane", b"r\0vstack/shop")[5:37]}
            gateway.start()
            code, output = run(gateway, "keys", "storage")
            self.assertEqual(code, 0, output)
            self.assertRegex(output, r"storage_keys\[1\]: key \w+, no longer needed")
            self.assertFalse([content for content in files(gateway) if under_old_key["record"] in content])
            restart(gateway, [NEW])
            self.assert_whole(gateway)
            self.assertEqual(deployers.text(gateway, None, "/hello", host="app.test"), FILE_VALUE)

            restart(gateway, [NEW], decrypt_storage=True)
            restart(gateway, [])
            self.assert_whole(gateway)
            gateway.stop()
            self.assertEqual((get_record(data / "control-plane", b"format"), get_record(data / "definitions", b"ledger")[0]), (b"\3", 1))
            self.assertEqual((data / "secret-key").read_text(), f"format 1\nkey {markers['secret-key']}\n")

    def test_nodes_have_their_own_keys_and_a_backup_needs_the_key_of_its_node(self):
        with node([OLD], "a", [], has_stack=True) as first, node([NEW], "b", [gossip_address(first)]) as second:
            wait_until(lambda: deployers.alive(first) == deployers.alive(second) == ["a", "b"], "the nodes see each other")
            upload_secrets(first)
            wait_until(lambda: deployers.text(second, None, "/hello", host="app.test") != 404, "the second node has the stack")
            self.assert_whole(second)
            self.assertEqual(run(second, "backup", "backup.zip")[0], 0)
            first.stop()
            second.stop()
            self.assertEqual(found(files(first) + files(second) + unpacked(second.folder / "backup.zip")), set())
            target = self.stopped(node([OLD], "c", []))
            shutil.copy(second.folder / "backup.zip", target.folder)
        self.assertIn("needs the storage key", run(target, "restore", "--verify", "backup.zip")[1])
        code, output = run(target, "restore", "backup.zip")
        self.assertEqual((code, (target.folder / "var").exists()), (1, False))
        self.assertIn("encrypted with the storage key", output)
        configure(target, [OLD, NEW])
        self.assertEqual(run(target, "restore", "backup.zip")[0], 0)
        configure(target, [OLD])
        target.start()
        self.assert_whole(target)
        self.assertEqual(deployers.text(target, None, "/hello", host="app.test"), FILE_VALUE)

    def from_fixture(self, keys):
        gateway = self.stopped(node([OLD], "x", []))
        self.assertEqual(run(gateway, "restore", str(FIXTURE))[0], 0)
        configure(gateway, keys)
        return gateway

    def test_format_2_opens_only_with_its_key(self):
        gateway = self.from_fixture([])
        self.assert_refused(gateway, "but node.storage_keys is not set. The data folder was not changed")
        self.assertEqual(run(gateway, "check-upgrade")[0], 1)
        configure(gateway, [NEW])
        self.assert_refused(gateway, "but node.storage_keys has only")
        configure(gateway, [OLD])
        gateway.start()
        self.assertEqual(key_values(gateway), ["the-key-value-of-the-fixture"])
        self.assertEqual(deployers.text(gateway, "shop", "/prod/r0"), "encrypted")

    def test_an_interrupted_conversion_continues_towards_another_key(self):
        gateway = self.from_fixture([OLD])
        gateway.start()
        deployers.client(gateway).create_rest_api(name="converts the records")
        record = b"r\0vapikey/" + deployers.client(gateway).get_api_keys()["items"][0]["id"].encode()
        gateway.stop()
        records = gateway.folder / "var/control-plane"
        marker, sealed = get_record(records, b"format"), get_record(records, record)
        configure(gateway, [OLD], decrypt_storage=True)
        gateway.start()
        gateway.stop()
        # What a kill leaves when one record has been encrypted.
        put_record(b"format", b"\2plain " + marker[1:])(records)
        put_record(record, sealed)(records)
        configure(gateway, [NEW])
        self.assertIn("partly not encrypted", run(gateway, "keys", "storage")[1])
        self.assert_refused(gateway, "but node.storage_keys has only")
        configure(gateway, [NEW, OLD])
        gateway.start()
        restart(gateway, [NEW])
        self.assertEqual(key_values(gateway), ["the-key-value-of-the-fixture"])

    def test_a_plain_backup_is_encrypted_when_it_is_restored(self):
        gateway = self.stopped(node([OLD], "x", []))
        self.assertEqual(run(gateway, "restore", str(FIXTURE.with_name("backup-1.zip")))[0], 0)
        self.assertIn("definitions: encrypted with key", run(gateway, "keys", "storage")[1])
        gateway.start()
        self.assertEqual(deployers.text(gateway, "shop", "/prod/r0"), "older")

    def test_bad_keys_are_refused_without_being_shown(self):
        for keys, reason in (["not-a-key"], "storage_keys[0]"), ([OLD, OLD], "storage_keys[1]"):
            code, output = run(self.stopped(node(keys)), "validate")
            self.assertEqual(code, 1)
            self.assertIn(reason, output)
            self.assertNotIn(keys[0], output)
