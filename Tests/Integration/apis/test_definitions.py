"""Documents that cannot be served: `tidegate validate` names file, line and path of the one thing that is wrong, and a reload that meets
one leaves what was served before."""
import json
import pathlib
import subprocess
import tempfile
import threading
import unittest

from support.harness import ROOT, Gateway, binary, configuration, wait_until
from support.wire import Wire

VECTORS = ROOT / "Tests/Vectors"
ALONE = """listeners: [{ address: "127.0.0.1:0" }]
upstreams: { stock: { endpoints: ["127.0.0.1:9001"] } }
apis: [{ openapi: api.yaml, stages: { prod: {} } }]
"""


def refused():
    """The cases of Tests/Vectors/deployments/refused.txt: (name, {file: text}, place, path, words)."""
    for part in ("\n" + (VECTORS / "deployments/refused.txt").read_text()).split("\n=== ")[1:]:
        name, *lines = part.rstrip("\n").split("\n")
        files, current = {"tidegate.yaml": ALONE}, "api.yaml"
        for line in lines[:-1]:
            if line.startswith("--- "):
                current = line[4:]
                files[current] = ""
            else:
                files[current] = files.get(current, "") + line + "\n"
        place, path, words = (word.strip() for word in lines[-1].removeprefix(">>> ").split("|", 2))
        yield name, files, place, path, words


class Document:
    """JSON text of members that may stand twice, and the line of the value at each pointer."""

    def __init__(self, value):
        self.lines, self.places = [""], {}
        self.write(value, "", "")

    def write(self, value, pointer, indent):
        self.places[pointer] = len(self.lines)
        if not isinstance(value, (Members, list)) or not value:
            self.lines[-1] += json.dumps(value) if not isinstance(value, Members) else "{}"
            return
        opening, closing = "{}" if isinstance(value, Members) else "[]"
        self.lines[-1] += opening
        for number, entry in enumerate(value):
            name, inner = entry if isinstance(value, Members) else (None, entry)
            self.lines.append(indent + " " + (f"{json.dumps(name)}: " if name is not None else ""))
            step = str(number) if name is None else name.replace("~", "~0").replace("/", "~1")
            self.write(inner, f"{pointer}/{step}", indent + " ")
            self.lines[-1] += "," if number + 1 < len(value) else ""
        self.lines.append(indent + closing)


class Members(list):
    """An object's, in order, with those that stand twice."""


def validate(files):
    """(exit code, the lines that were said) for these files; the folder is left out of the lines."""
    with tempfile.TemporaryDirectory() as folder:
        for name, text in files.items():
            (pathlib.Path(folder) / name).write_text(text)
        done = subprocess.run([binary(), "validate", "--config", f"{folder}/tidegate.yaml"], capture_output=True, text=True, timeout=60)
    return done.returncode, (done.stdout + done.stderr).replace(folder + "/", "").splitlines()


class Merging(unittest.TestCase):
    def test_a_document_replaces_the_methods_that_it_has_and_leaves_the_others(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, paths, more in (("old", "ab", {}), ("new", "bc", {"unheard-of": 1})):
            get = {"x-amazon-apigateway-integration": {"type": "http_proxy", "httpMethod": "GET", "uri": f"http://{name}.test/"}}
            text = {"openapi": "3.0.1", "info": {"title": "Pets"}, "paths": {f"/{path}": {"get": get} for path in paths}, **more}
            (folder / f"{name}.json").write_text(json.dumps(text))
        command = [binary(), "definition", "export", "old.json", "--merge", "new.json", "--extensions", "apigateway"]
        paths = json.loads(subprocess.run(command, cwd=folder, capture_output=True, check=True).stdout)["paths"]
        self.assertEqual({path: item["get"]["x-amazon-apigateway-integration"]["uri"] for path, item in paths.items()},
                         {"/a": "http://old.test/", "/b": "http://new.test/", "/c": "http://new.test/"})
        strict = subprocess.run([*command, "--fail-on-warnings"], cwd=folder, capture_output=True, text=True)
        self.assertEqual((strict.returncode, strict.stdout, strict.stderr.split(":")[0]), (1, "", "new.json"))


class BadDocuments(unittest.TestCase):
    def check(self, files, place, path, words):
        """One line, which begins with place and path and has the words."""
        code, said = validate(files)
        is_warning = place.startswith("warning: ")
        said = [line for line in said if not (is_warning and ": good; " in line)]
        self.assertEqual((code, len(said)), (0 if is_warning else 1, 1), said)
        self.assertEqual(said[0][:len(place) + 2 + len(path)], f"{place}: {path}", said[0])
        self.assertIn(words, said[0][len(place) + len(path):])

    def test_each_has_one_error_with_its_place(self):
        cases = list(refused())
        self.assertGreaterEqual(len(cases), 60)
        for name, *case in cases:
            with self.subTest(name):
                self.check(*case)

    def test_what_an_import_refuses_has_its_line(self):
        faults = json.loads((VECTORS / "definitions/faults.json").read_text(), object_pairs_hook=Members)
        for fault in map(dict, dict(faults)["faults"]):
            # The loader reports an absent file before the importer sees the reference; test_import.py covers that.
            if "outside of the document" in fault["words"]:
                continue
            with self.subTest(fault["name"]):
                document = Document(fault["document"])
                kind = "protocol: http" if fault.get("kind") == "HTTP" else "protocol: rest, stages: { prod: {} }"
                config = f'listeners: [{{ address: "127.0.0.1:0" }}]\napis: [{{ openapi: api.json, {kind} }}]\n'
                code, said = validate({"tidegate.yaml": config, "api.json": "\n".join(document.lines)})
                is_warning = fault.get("severity") == "warning"
                said = [line.removeprefix("warning: ") for line in said if line.startswith("warning: ") == is_warning]
                self.assertEqual((code, len(said)), (0 if is_warning else 1, 1), said)
                file, line, _, rest = said[0].split(":", 3)
                # What is missing is told at what lacks it.
                self.assertEqual((file, int(line)), ("api.json", document.places[fault["at"]]), said)
                self.assertTrue(rest.startswith(f" {fault['at']}: " if fault["at"] else " "), said)
                self.assertIn(fault["words"], rest)

    def test_a_document_of_more_than_6_mib(self):
        text = "openapi: 3.0.1\ninfo: { title: Pets }\npaths: {}\n" + "# a comment of some length, again and again\n" * 150_000
        self.check({"tidegate.yaml": ALONE, "api.yaml": text}, "tidegate.yaml:3:19", "apis[0].openapi", "longer than 6MiB")

    def test_values_inside_each_other_without_end(self):
        for name, text, place in [("api.yaml", "[" * 5000, "api.yaml:1:"), ("api.json", '{"a":' * 5000, "api.json:1:")]:
            with self.subTest(name):
                code, said = validate({"tidegate.yaml": ALONE.replace("api.yaml", name), name: text})
                self.assertEqual((code, len(said)), (1, 1), said)
                self.assertTrue(said[0].startswith(place), said)

    def test_faults_of_several_documents_are_told_at_once(self):
        config = 'listeners: [{ address: "127.0.0.1:0" }]\napis:\n' + "".join(
            f"  - {{ openapi: {name}.yaml, name: {name}, stages: {{ prod: {{}} }} }}\n" for name in ("a", "b", "c"))
        bad = "openapi: 3.0.1\ninfo: { title: Pets }\npaths:\n  /pets: { get: {} }\n"
        code, said = validate({"tidegate.yaml": config, "a.yaml": bad, "b.yaml": "openapi: 3.0.1\ninfo: { title: \"\\a\" }\n", "c.yaml": bad})
        self.assertEqual(code, 1)
        self.assertEqual([line.split(":")[:2] for line in said], [["a.yaml", "4"], ["b.yaml", "1"], ["b.yaml", "2"], ["c.yaml", "4"]])


def pets(version):
    """A document that says its version."""
    integration = {
        "type": "mock", "requestTemplates": {"application/json": '{"statusCode": 200}'},
        "responses": {"default": {"statusCode": "200", "responseTemplates": {"application/json": json.dumps({"version": version})}}}}
    operation = {"responses": {"200": {"description": "ok"}}, "x-amazon-apigateway-integration": integration}
    return {"openapi": "3.0.1", "info": {"title": "Pets"}, "paths": {"/pets": {"get": operation}}}


class Reload(unittest.TestCase):
    """Requests go on without a pause, from four clients, while documents change behind the gateway."""

    def setUp(self):
        config = configuration(upstreams={}, apis=[{"openapi": "api.json", "stages": {"prod": {}}}])
        self.gateway = self.enterContext(Gateway(config, files={"api.json": json.dumps(pets(1)).encode()}))
        self.document = self.gateway.folder / "api.json"
        self.versions, self.errors, self.ends = [], [], threading.Event()
        clients = [threading.Thread(target=self.ask_on) for _ in range(4)]
        for client in clients:
            client.start()
            self.addCleanup(client.join)
        self.addCleanup(self.ends.set)

    def ask_on(self):
        try:
            with Wire(self.gateway.port()) as wire:
                while not self.ends.is_set():
                    response = wire.request("GET", "/prod/pets")
                    self.versions.append((response.status, response.body))
        except (OSError, ValueError) as fault:
            self.errors.append(fault)

    def served(self):
        """What all clients are told once each has asked anew."""
        count = len(self.versions)
        wait_until(lambda: self.errors or len(self.versions) > count + 200, "the clients go on")
        self.assertEqual(self.errors, [])
        return set(self.versions[count + 100:])

    def answer(self, version):
        return {(200, json.dumps({"version": version}).encode())}

    def reload(self):
        return self.gateway.admin("/reload", method="POST", body="{}", fields={"Content-Type": "application/json"})

    def test_a_bad_document_leaves_the_one_that_is_served(self):
        good = json.dumps(pets(2))
        policy = json.dumps({**pets(2), "x-amazon-apigateway-policy": "{"})
        bad = {"no JSON": "{", "broken policy": policy, "broken template": good.replace('{\\"version', "#if(1){"), "empty": ""}
        for name, text in bad.items():
            with self.subTest(name):
                self.document.write_text(text)
                refusal = self.reload()
                self.assertEqual(refusal.status, 422, refusal.text)
                self.assertIn("api.json", refusal.text)
                self.assertEqual(self.served(), self.answer(1))
        self.document.write_text(good)
        self.assertEqual(self.reload().status, 200)
        self.assertEqual(self.served(), self.answer(2))
        failures = sum(number for (name, _), number in self.gateway.metrics().items() if "reload_failures" in name)
        self.assertEqual(failures, len(bad))
        self.assertEqual({status for status, _ in self.versions}, {200})


if __name__ == "__main__":
    unittest.main()
