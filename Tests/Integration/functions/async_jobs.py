"""A function that records its calls in a file, and helpers for the tests of asynchronous calls and schedules."""
import json
import pathlib
import subprocess
import tempfile
import unittest

from support.deployers import AUTHORIZED, ClientError, admin, client
from support.harness import binary, parse_metrics, wait_until
from support.isolated_cluster import ROLE, zipped

ARN = "arn:aws:lambda:us-east-1:000000000000:function:"
SOURCE = r"""const fs = require('fs');
exports.handler = async (event, context) => {
  while (fs.existsSync('FOLDER/hold')) await new Promise(done => setTimeout(done, 50));
  fs.appendFileSync('FOLDER/' + context.functionName + '.calls', JSON.stringify([context.awsRequestId, event]) + '\n');
  if (event.fail && !fs.existsSync('FOLDER/mended')) throw new RangeError('cannot \x1b[31m');
  return 'done';
};
"""


class JobTestCase(unittest.TestCase):
    """Calls wait while the file `hold` exists. An event with `fail` fails until the file `mended` exists."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="jobs-")))
        self.source, self.hold = SOURCE.replace("FOLDER", str(self.folder)), self.folder / "hold"

    def sections(self, **functions):
        """Arguments for `deployers.settings`."""
        usual = {"runtime": "nodejs20.x", "handler": "index.handler", "inline": self.source, "timeout": "5m", "concurrency": {"max": 2}}
        return {"function_host": {"isolation": "none"}, "functions": {name: usual | keys for name, keys in functions.items()},
                "permissions": {"functions": ["*"]}}

    def properties(self, name, **more):
        return {"FunctionName": name, "Runtime": "nodejs20.x", "Handler": "index.handler", "Timeout": 300, **more}

    def upload(self, functions, name, **more):
        functions.create_function(**self.properties(name, **{"Role": ROLE, **more}), Code={"ZipFile": zipped({"index.js": self.source})})

    def send(self, node, function="job", **event):
        response = client(node, "lambda").invoke(FunctionName=function, InvocationType="Event", Payload=json.dumps(event))
        self.assertEqual(response["StatusCode"], 202)
        return response["ResponseMetadata"]["RequestId"]

    def calls(self, function="job", count=0):
        """The request ids and events, once there are at least so many."""
        file = self.folder / f"{function}.calls"
        file.touch()
        wait_until(lambda: file.read_text().count("\n") >= count, f"{function} has run {count} times", 90)
        return [json.loads(line) for line in file.read_text().splitlines()]

    def events(self, node, count, query=""):
        wait_until(lambda: admin(node, f"/events?{query}")["total"] == count, f"there are {count} events ({query})", 90)
        return admin(node, f"/events?{query}")["events"]

    def command(self, node, *words, code=0):
        done = subprocess.run([binary(), *words, "--config", node.path], capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def metric(self, node, name):
        samples = parse_metrics(node.admin("/metrics", fields=AUTHORIZED).text)
        return sum(value for (found, _), value in samples.items() if found == "tidegate_async_" + name)

    def refused(self, text):
        return self.assertRaisesRegex(ClientError, text)
