"""Bodies on the admin listener: what is checked before one is read, large uploads and downloads, the limits of code, and the audit log."""
import base64
import concurrent.futures
import hashlib
import hmac
import io
import json
import os
import pathlib
import select
import time
import unittest
import urllib.parse
import zipfile

from support import deployers, http2
from support.deployers import KEY, READER, READER_SECRET, SECRET
from support.harness import Gateway, full_only, wait_until
from support.wire import Wire, chunk, head

MIB = 1 << 20
FUNCTIONS = "/2015-03-31/functions"
LAYER = "/2018-10-31/layers/shared/versions"
STREAMING = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
FUNCTION = {"Runtime": "provided.al2023", "Handler": "bootstrap", "Role": "arn:aws:iam::000000000000:role/service"}
UNISOLATED = {"function_host": {"isolation": "none"}}


def signature(node, method, target, service, body=b"", key=KEY, secret=SECRET, age=0, declared=None):
    """The header fields of a signed request. `declared` is its x-amz-content-sha256, or True for the hash of the body."""
    now, digest = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() - age)), hashlib.sha256(body).hexdigest()
    payload = declared if isinstance(declared, str) else digest
    fields = {"host": node.config["admin"]["listen"], **({"x-amz-content-sha256": payload} if declared else {}), "x-amz-date": now}
    path, _, query = target.partition("?")
    scope, names = f"{now[:8]}/us-east-1/{service}/aws4_request", ";".join(fields)
    canonical = [method, urllib.parse.quote(path), query, *(f"{name}:{value}" for name, value in fields.items()), "", names, payload]
    value = f"AWS4{secret}".encode()
    for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n" + hashlib.sha256("\n".join(canonical).encode()).hexdigest()]:
        value = hmac.digest(value, part.encode(), "sha256")
    del fields["host"]
    fields["authorization"] = f"AWS4-HMAC-SHA256 Credential={key}/{scope}, SignedHeaders={names}, Signature={value.hex()}"
    return list(fields.items())


def manage(node, method, target, service, body=b"", fields=(), **signing):
    """Sends the whole request before it reads the response, as AWS's Python client does."""
    body = body if isinstance(body, bytes) else json.dumps(body).encode()
    with Wire(node.admin_port, timeout=300) as wire:
        fields = [*signature(node, method, target, service, body, **signing), *fields]
        return wire.request(method, target, fields, body, host=node.config["admin"]["listen"])


def archive(files, method=zipfile.ZIP_DEFLATED):
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", method, compresslevel=1) as writer:
        entry = zipfile.ZipInfo("bootstrap")
        entry.external_attr = 0o100755 << 16
        writer.writestr(entry, "#!/bin/sh\n")
        for name, content in files.items():
            writer.writestr(name, content)
    return buffer.getvalue()


def inline(content):
    return {"ZipFile": base64.b64encode(content).decode()}


def code_hash(content):
    return base64.b64encode(hashlib.sha256(content).digest()).decode()


class NodeTestCase(unittest.TestCase):
    sections = UNISOLATED

    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Gateway(deployers.settings(**cls.sections)))
        manage(cls.node, "PUT", "/bucket", "s3")

    def call(self, *arguments, **options):
        return manage(self.node, *arguments, **options)

    def create(self, name, code, **settings):
        return self.call("POST", FUNCTIONS, "lambda", {**FUNCTION, "FunctionName": name, "Code": code, **settings})

    def open(self, method, target, fields, length, **options):
        """A connection on which only the head of a request has been sent."""
        wire = self.enterContext(Wire(self.node.admin_port, timeout=120, **options))
        wire.send(head(method, target, [*fields, ("Content-Length", length)], host=self.node.config["admin"]["listen"]))
        return wire

    def assert_refused(self, response, status, text):
        self.assertEqual(response.status, status, response.body)
        self.assertIn(text, response.get("x-amzn-errortype", "") + response.body.decode())


class BeforeTheBody(NodeTestCase):
    def test_a_bad_signature_is_refused_instead_of_asking_for_the_body(self):
        for service, signing, status, code in (
                ("lambda", {"key": "AKIDNOBODY"}, 403, "InvalidClientTokenId"), ("lambda", {"age": 3600}, 400, "RequestExpired"),
                ("lambda", {"key": READER, "secret": READER_SECRET}, 403, "AccessDenied"),
                ("lambda", {"secret": "wrong", "declared": True}, 403, "SignatureDoesNotMatch"),
                ("s3", {"secret": "wrong", "declared": "UNSIGNED-PAYLOAD"}, 403, "SignatureDoesNotMatch"),
                ("s3", {"secret": "wrong", "declared": STREAMING}, 403, "SignatureDoesNotMatch"),
                ("monitoring", {"age": 3600}, 400, "RequestExpired")):
            with self.subTest(service=service, **signing):
                fields = [*signature(self.node, "POST", "/", service, b"x", **signing), ("Expect", "100-continue"),
                          ("Content-Type", "application/x-www-form-urlencoded")]
                response = self.open("POST", "/", fields, 1000).read()
                self.assert_refused(response, status, code)
                self.assertEqual(response.interim, [])

    def test_a_good_signature_is_asked_for_the_body_which_must_have_the_declared_hash(self):
        for body, status in (b"signed", 200), (b"forged", 403):
            fields = [*signature(self.node, "PUT", "/bucket/asked", "s3", b"signed", declared=True), ("Expect", "100-continue")]
            wire = self.open("PUT", "/bucket/asked", fields, 6)
            self.assertEqual(wire.read_head().status, 100)
            wire.send(body)
            self.assertEqual(wire.read().status, status)
        self.assertEqual(self.call("GET", "/bucket/asked", "s3").body, b"signed")

    def test_a_client_that_sends_a_refused_body_to_its_end_gets_the_error(self):
        self.assert_refused(self.call("PUT", "/bucket/key", "s3", bytes(70 * MIB + 1)), 413, "73400320 bytes")
        self.assert_refused(self.call("PUT", "/bucket/key", "s3", bytes(40 * MIB), age=3600), 400, "RequestExpired")
        self.assert_refused(self.call("POST", f"{FUNCTIONS}/f/invocations", "lambda", bytes(40 * MIB)), 413, "RequestTooLargeException")
        declared = self.open("PUT", "/bucket/key", signature(self.node, "PUT", "/bucket/key", "s3"), 1 << 40)
        self.assert_refused(declared.read(), 413, "73400320 bytes")
        with Wire(self.node.admin_port, timeout=120) as wire:
            fields = [*signature(self.node, "POST", "/restapis", "apigateway"), ("Transfer-Encoding", "chunked")]
            wire.send(head("POST", "/restapis", fields) + chunk(bytes(MIB)) * 40 + chunk(b""))
            self.assert_refused(wire.read(), 413, "RequestEntityTooLargeException")

    def test_stalled_bodies_without_the_secret_take_no_memory_and_give_way_to_a_deployer(self):
        before = self.node.memory("VmHWM")
        fields = signature(self.node, "POST", FUNCTIONS, "lambda", secret="wrong")
        stalled = []
        for _ in range(150):
            stalled.append(self.open("POST", FUNCTIONS, fields, 16 * MIB))
            stalled[-1].send(bytes(MIB))
        self.assertEqual(self.create("among-strangers", inline(archive({"data": os.urandom(MIB)}))).status, 201)
        displaced = wait_until(lambda: [w for w in stalled if select.select([w.socket], [], [], 0)[0]], "a body has been displaced")
        self.assertIn(429, [wire.read().status for wire in displaced])
        self.assertLess(self.node.memory("VmHWM") - before, 100 * MIB)


class LargeBodies(NodeTestCase):
    def test_an_object_of_70_mib_is_stored_and_read_without_holding_it(self):
        content, before = os.urandom(70 * MIB), self.node.memory("VmHWM")
        self.assertEqual(self.call("PUT", "/bucket/large", "s3", content).status, 200)
        readers = [self.open("GET", "/bucket/large", signature(self.node, "GET", "/bucket/large", "s3"), 0) for _ in range(8)]
        self.assertEqual([wire.read_head().get("content-length") for wire in readers], [str(70 * MIB)] * 8)
        self.assertEqual(self.call("HEAD", "/bucket/large", "s3").get("content-length"), str(70 * MIB))
        across = slice(4 * MIB - 2, 8 * MIB + 3)
        for text, part in ("5-9", slice(5, 10)), (f"{across.start}-{across.stop - 1}", across), ("-7", slice(-7, None)):
            response = self.call("GET", "/bucket/large", "s3", fields=[("Range", f"bytes={text}")])
            self.assertEqual((response.status, response.body == content[part]), (206, True), text)
        self.assertEqual(self.call("GET", "/bucket/large", "s3", fields=[("Range", f"bytes={70 * MIB}-")]).status, 416)
        self.assertTrue(readers[0].take(70 * MIB) == content)
        self.assertLess(self.node.memory("VmHWM") - before, 300 * MIB)

    def test_parts_of_uneven_size_and_an_aws_chunked_part_are_joined(self):
        first, second = os.urandom(5 * MIB + 1), os.urandom(17 * MIB)
        upload = self.call("POST", "/bucket/joined?uploads=", "s3").body.decode().split("UploadId>")[1].removesuffix("</")
        framed = b"".join(chunk(second[at:at + 65_537]) for at in range(0, len(second), 65_537))
        framed += b"0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n"
        self.assertEqual(self.call("PUT", f"/bucket/joined?partNumber=1&uploadId={upload}", "s3", first).status, 200)
        target = f"/bucket/joined?partNumber=2&uploadId={upload}"
        self.assert_refused(self.call("PUT", target, "s3", framed[:MIB], declared=STREAMING), 400, "IncompleteBody")
        self.assertEqual(self.call("PUT", target, "s3", framed, declared=STREAMING).status, 200)
        complete = f"/bucket/joined?uploadId={upload}"
        self.assert_refused(self.call("POST", complete, "s3", b"<PartNumber>2</PartNumber>" * 16), 400, "EntityTooLarge")
        self.assertEqual(self.call("POST", complete, "s3", b"<PartNumber>1</PartNumber><PartNumber>2</PartNumber>").status, 200)
        self.assertTrue(self.call("GET", "/bucket/joined", "s3").body == first + second)

    def test_uploads_beyond_the_budget_wait_for_their_turn(self):
        def upload(number):
            return self.call("PUT", f"/bucket/turn-{number}", "s3", bytes([number]) * (5 * MIB), declared=True).status
        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            self.assertEqual(list(pool.map(upload, range(12))), [200] * 12)

    def test_a_hundred_ranges_at_once_do_not_take_a_thread_each(self):
        content = os.urandom(MIB)
        self.call("PUT", "/bucket/ranges", "s3", content)
        fields = signature(self.node, "GET", "/bucket/ranges", "s3")
        wires = [self.open("GET", "/bucket/ranges", [*fields, ("Range", f"bytes={at}-{at}")], 0) for at in range(100)]
        self.assertEqual(b"".join(wire.read().body for wire in wires), content[:100])
        self.assertLess(len(os.listdir(f"/proc/{self.node.serving_pid}/task")), 70)

    def test_an_object_goes_up_and_down_over_http2(self):
        content, authority = os.urandom(5 * MIB), self.node.config["admin"]["listen"]
        with http2.Client(self.node.admin_port, timeout=120) as client:
            fields = signature(self.node, "PUT", "/bucket/h2", "s3", content)
            self.assertEqual(client.request("PUT", "/bucket/h2", fields, content, authority=authority).status, 200)
            fields = signature(self.node, "GET", "/bucket/h2", "s3")
            self.assertTrue(client.request("GET", "/bucket/h2", fields, authority=authority).body == content)

    def test_a_zip_file_may_have_escapes_and_no_other_string_may_be_long(self):
        content = archive({"data": os.urandom(MIB)})
        text = json.dumps({**FUNCTION, "Code": inline(content), "FunctionName": "escaped", "Description": 'a "quoted" \\'})
        response = self.call("POST", FUNCTIONS, "lambda", text.replace("/", "\\/").replace("+", "\\u002B").replace("=", "\\u003d").encode())
        self.assertEqual(json.loads(response.body).get("CodeSha256"), code_hash(content), response.body)
        self.assert_refused(self.create("long", inline(archive({})), Description="AAAA" * MIB), 400, "128 KiB")
        self.assert_refused(self.create("broken", {"ZipFile": "UEsD" * MIB + "!"}), 400, "Base64")

    def test_a_body_above_16_mib_creates_a_function(self):
        content = archive({"data": os.urandom(13 * MIB)}, zipfile.ZIP_STORED)
        self.assertEqual(json.loads(self.create("large", inline(content)).body).get("CodeSha256"), code_hash(content))


@full_only
class LargeBodiesInACluster(unittest.TestCase):
    def test_the_largest_bodies_reach_the_other_nodes(self):
        first, second, third = deployers.cluster(self.enterContext, **UNISOLATED)
        content = os.urandom(70 * MIB)
        manage(first, "PUT", "/bucket", "s3")
        self.assertEqual(manage(first, "PUT", "/bucket/key", "s3", chunk(content) + chunk(b""), declared=STREAMING).status, 200)
        self.assertTrue(manage(third, "GET", "/bucket/key", "s3").body == content)
        code, layer = (archive({name: os.urandom(50 * MIB - 1000)}, zipfile.ZIP_STORED) for name in ("code", "layer"))
        layers = [json.loads(manage(second, "POST", LAYER, "lambda", {"Content": inline(layer)}).body)["LayerVersionArn"]]
        body = {**FUNCTION, "FunctionName": "f", "Code": inline(code), "Layers": layers}
        self.assertEqual(manage(first, "POST", FUNCTIONS, "lambda", body).status, 201)
        # This node has to unpack what the others have received.
        updated = manage(third, "PUT", f"{FUNCTIONS}/f/configuration", "lambda", {"Timeout": 9})
        self.assertEqual(json.loads(updated.body).get("CodeSha256"), code_hash(code), updated.body)


class CodeLimits(NodeTestCase):
    sections = {"function_host": {"isolation": "none", "code_disk": "20MiB"}}

    def stored_bytes(self):
        return sum(path.stat().st_size for path in (self.node.folder / "var").rglob("*") if path.is_file())

    def test_code_and_layers_count_together_at_creation_and_at_each_update(self):
        def zeros(mebibytes):
            return inline(archive({"zeros": bytes(mebibytes * MIB)}))

        def layer(content):
            return [json.loads(self.call("POST", LAYER, "lambda", {"Content": content}).body)["LayerVersionArn"]]
        large = zeros(249)
        self.assert_refused(self.call("POST", LAYER, "lambda", {"Content": zeros(251)}), 400, "250 MiB")
        self.assert_refused(self.create("sum", zeros(2), Layers=layer(large)), 400, "250 MiB")
        self.assertEqual(self.create("sum", zeros(2), Layers=layer(zeros(2))).status, 201)
        self.assert_refused(self.call("PUT", f"{FUNCTIONS}/sum/code", "lambda", large), 400, "250 MiB")
        self.assert_refused(self.call("PUT", f"{FUNCTIONS}/sum/configuration", "lambda", {"Layers": layer(large)}), 400, "250 MiB")
        self.assertEqual(self.call("DELETE", f"{FUNCTIONS}/sum", "lambda").status, 204)

    def test_folders_that_entry_names_imply_are_counted(self):
        names = {f"{number}/" + "d/" * 98 + "file": "" for number in range(2_050)}
        self.assert_refused(self.create("deep", inline(archive(names))), 400, "too many files and folders")

    def test_all_unpacked_code_shares_one_limit_and_deleting_a_function_makes_room(self):
        first, second = (inline(archive({name: bytes(12 * MIB)})) for name in "ab")
        self.assertEqual(self.create("first", first).status, 201)
        self.assert_refused(self.create("second", second), 400, "function_host.code_disk")
        self.assertEqual(self.call("DELETE", f"{FUNCTIONS}/first", "lambda").status, 204)
        self.assertEqual(self.create("second", second).status, 201)
        self.assertEqual(self.call("DELETE", f"{FUNCTIONS}/second", "lambda").status, 204)

    def test_code_that_an_earlier_run_has_left_is_deleted(self):
        self.assertEqual(self.create("later", inline(archive({"marker": ""}))).status, 201)
        run = next(pathlib.Path(folder) for folder, _, names in os.walk(self.node.folder) if "marker" in names).parent
        (self.node.folder / "earlier/1").mkdir(parents=True)
        earlier = (self.node.folder / "earlier").rename(run.with_name("earlier"))
        self.assertEqual(self.call("DELETE", f"{FUNCTIONS}/later", "lambda").status, 204)
        wait_until(lambda: not earlier.exists(), "it is deleted", 60)
        self.assertTrue(run.exists())

    def test_a_refused_function_leaves_no_zip_file(self):
        self.assertEqual(self.create("taken", inline(archive({}))).status, 201)
        code, before = inline(archive({"data": os.urandom(MIB)})), self.stored_bytes()
        self.assertEqual(self.create("old", code, Runtime="python2.7").status, 400)
        self.assertEqual(self.create("taken", code).status, 409)
        self.assertEqual(self.call("PUT", f"{FUNCTIONS}/taken/code", "lambda", {**code, "RevisionId": "stale"}).status, 412)
        self.assertEqual(self.call("PUT", f"{FUNCTIONS}/taken/code", "lambda", {**code, "DryRun": True}).status, 200)
        self.assertLess(self.stored_bytes() - before, MIB // 2)


class Audit(NodeTestCase):
    def lines(self):
        return [json.loads(line) for line in self.node.process.output.splitlines() if '"an operator\'s request"' in line]

    def assert_audited(self, request, status, by=f"access key {KEY}"):
        def found():
            return any((line["request"], line["status"], line["by"]) == (request, status, by) for line in self.lines())
        wait_until(found, f"the log has {request} with {status} by {by}")

    def test_changes_are_audited_whatever_refuses_them_and_reads_are_not(self):
        stack, claim = b"TemplateBody=" + b"+" * 9000 + b"&StackName=s&Action=CreateStack", f"not authenticated, claims access key {KEY}"
        self.call("GET", f"{FUNCTIONS}/missing", "lambda")
        self.call("POST", "/", "cloudformation", b"Action=DescribeStacks", secret="wrong")
        for arguments, options, request, status, *by in (
                (("POST", FUNCTIONS, "lambda", b"{"), {}, "lambda:CreateFunction", 400),
                (("PUT", f"{FUNCTIONS}/missing/code", "lambda", {}), {}, "lambda:UpdateFunctionCode", 404),
                (("POST", "/restapis", "apigateway", b"["), {}, "apigateway:CreateRestApi", 400),
                (("PUT", "/missing/key", "s3", b"x"), {}, "s3:PutObject", 404),
                (("POST", "/", "cloudformation", stack), {}, "cloudformation:CreateStack", 400),
                (("POST", "/", "iam", b"Action=DeleteRole"), {}, "iam:DeleteRole", 400),
                (("POST", "/", "logs", {}, [("X-Amz-Target", "Logs_20140328.CreateLogGroup")]), {}, "logs:CreateLogGroup", 400),
                (("POST", "/v2/apis", "apigateway", bytes(10 * MIB)), {"declared": True}, "apigateway:CreateApi", 413),
                (("DELETE", "/bucket", "s3"), {"secret": "wrong"}, "s3:DeleteBucket", 403, claim),
                (("POST", "/", "cloudformation", stack), {"key": "A-SECRET"}, "cloudformation:CreateStack", 403, "not authenticated"),
                (("POST", LAYER, "lambda", {}), {"key": READER, "secret": READER_SECRET}, "lambda:PublishLayerVersion", 403,
                 f"not authenticated, claims access key {READER}")):
            with self.subTest(request):
                self.assertEqual(self.call(*arguments, **options).status, status)
                self.assert_audited(request, status, *by)
        self.assertEqual([line for line in self.lines() if "Describe" in line["request"] or "Unknown" in line["request"]], [])
        self.assertNotIn("A-SECRET", self.node.process.output)


class AuditOfStrangers(NodeTestCase):
    lines, assert_audited = Audit.lines, Audit.assert_audited

    def test_strangers_write_a_bounded_number_of_lines_and_none_of_their_own_words(self):
        for _ in range(300):
            self.call("POST", "/", "iam", b"Action=Create%0Aforged+line&RoleName=%22+forged+line", secret="wrong")
        self.call("DELETE", "/bucket/key", "s3")
        self.assert_audited("s3:DeleteObject", 204)
        # The requests may span two minutes.
        self.assertIn(sum(line["request"] == "iam:Unknown" for line in self.lines()), range(100, 201))
        self.assertNotIn("forged line", self.node.process.output)


if __name__ == "__main__":
    unittest.main()
