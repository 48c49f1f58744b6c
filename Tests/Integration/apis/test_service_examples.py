"""The gateway examples, started as `make run-dynamodb` and `make run-product-page` start them, and from copies."""
import contextlib
import json
import os
import re
import signal
import unittest

from support.harness import ROOT, Process, alone, binary, free_port, full_only, wait_until
from support.serverless import Project, command, get


class Copies(unittest.TestCase):
    def follow_init(self, name, path, status):
        """Runs the commands that `init` prints, on free ports."""
        outer = self.enterContext(Project({"home/.keep": ""}))
        script = command("init", "--example", name, folder=outer / "home").stdout.split("Next:")[1]
        ports = {port: str(free_port()) for port in ("8080", "9901", "7901", "9001", "9002", "5000")}

        def moved(text):
            return re.sub("|".join(ports), lambda found: ports[found[0]], text)
        for file in (outer / "home" / name).glob("*.yaml"):
            file.write_text(moved(file.read_text()))
        programs = f"{os.path.dirname(binary())}:{ROOT}/var/test/venv/bin:{os.environ['PATH']}"
        process = Process(["bash", "-ec", moved(script)], outer / "home", {"PATH": programs})
        self.addCleanup(process.kill)

        def responds():
            process.require_alive()
            with contextlib.suppress(OSError):
                return get(int(ports["8080"]), path).status == status
        wait_until(responds, f"{name} responds", 120)
        self.assertEqual([each.name for each in outer.iterdir()], ["home"])

    def test_those_with_backends(self):
        for name, path in (("quickstart", "/get"), ("petstore", "/prod/pets/7"), ("product-page", "/products/1")):
            with self.subTest(name):
                self.follow_init(name, path, 200)

    # It has the default admin port.
    @alone
    def test_iam(self):
        self.follow_init("iam", "/orders/7", 403)

    @full_only
    def test_dynamodb(self):
        self.follow_init("dynamodb", "/v1/notes", 200)


# ops/quickstart tries the default ports first, so two runs at once can take the same one.
@alone
class Examples(unittest.TestCase):
    def start(self, name):
        """Returns a function that sends a request to the example, and gives the status and the JSON of its response."""
        folder = self.enterContext(Project({}))
        process = Process([ROOT / "ops/quickstart", "--example", name, "--binary", binary(), "--ports", "auto"], folder)
        self.addCleanup(lambda: (process.send(signal.SIGINT), self.assertEqual(process.wait(40), 0, process.output)))
        wait_until(lambda: process.require_alive() or "Ctrl-C" in process.output, "the example runs", 120)
        port = int(json.loads((ROOT / "var" / name / "run.json").read_text())["nodes"][0]["listen"].rsplit(":", 1)[1])

        def request(target, method="GET", body=None):
            response = get(port, target, [("Content-Type", "application/json")], method, body and json.dumps(body).encode())
            return response.status, json.loads(response.body or "null")

        return request

    def test_notes_are_created_read_listed_and_deleted(self):
        request = self.start("dynamodb")
        notes = [{"id": "1", "text": 'Amy\'s "list"'}, {"id": "2", "text": "two"}]
        for note in notes:
            self.assertEqual(request(f"/v1/notes/{note['id']}", "PUT", {"text": note["text"]}), (204, None))
        self.assertEqual(request("/v1/notes/1"), (200, notes[0]))
        self.assertEqual(request("/v1/notes"), (200, notes))
        self.assertEqual(request("/v1/notes/3", "PUT", {"text": 3})[0], 400)
        self.assertEqual(request("/v1/notes/1", "DELETE"), (204, None))
        self.assertEqual(request("/v1/notes/1"), (404, {"message": "No such note"}))
        self.assertEqual(request("/v1/notes/o%27b%22", "PUT", {"text": "a"}), (204, None))
        self.assertEqual(request("/v1/notes/o%27b%22"), (200, {"id": "o'b\"", "text": "a"}))

    def test_the_product_page_merges_its_parts(self):
        request = self.start("product-page")
        status, page = request("/products/1")
        self.assertEqual((status, page["name"], page["stock"], page["seller"]["rating"]), (200, "Desk lamp", 12, 4.8))
        self.assertEqual(page["reviews"], [{"stars": 5, "text": "Bright"}])
        self.assertEqual(request("/products/2")[1]["_errors"], {"reviews": "status 503"})
        self.assertEqual(request("/products/3")[0], 404)
        self.assertEqual(request("/products/1/card"), (200, {"title": "Desk lamp, sold by Lumen & Co", "price": 39.5}))
