"""C1 and bidirectional control characters are escaped in the output of commands and in logs."""
import json
import subprocess
import unittest

from support.deployer_case import document, mock
from support.deployers import AUTHORIZED, client, settings
from support.harness import Gateway, binary, wait_until

CONTROLS = "\u009b\u061c\u200f\u202e\u2066"
TEXT = f"größe{CONTROLS}end"
ESCAPED = f"größe{json.dumps(CONTROLS)[1:-1]}end"
STAGE = {"access_log": "$context.identity.userAgent", "execution_log": "info", "data_trace": True}


class TerminalText(unittest.TestCase):
    def assert_escaped(self, output):
        self.assertIn(ESCAPED, output)
        self.assertEqual(set(CONTROLS) & set(output), set())

    def test_commands_and_logs(self):
        code = f"exports.handler = async () => console.log({json.dumps(TEXT)});"
        config = settings(
            permissions={"functions": ["*"]}, function_host={"isolation": "none"},
            log={"access": "access.log", "execution": "execution.log"},
            functions={"f": {"runtime": "nodejs20.x", "handler": "index.handler", "inline": code, "timeout": "60s"}},
            apis=[{"openapi": "served.json", "hosts": ["*"], "stages": {"prod": STAGE}}])
        files = {"api.json": json.dumps({"openapi": "3.0.1", "info": {"title": TEXT, "version": "1"}, "paths": {}}).encode(),
                 "json.vtl": f'"{TEXT}"'.encode(), "text.vtl": TEXT.encode(), "served.json": document("app", {"/": mock("ok")}).encode()}
        gateway = self.enterContext(Gateway(config, files=files))

        def output(*words):
            return subprocess.run([binary(), *words], cwd=gateway.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                                  timeout=120).stdout.decode()
        for words in (["version", TEXT], ["validate", "-c", TEXT], ["run", "-c", TEXT], ["definition", "describe", "api.json"]):
            with self.subTest(words[0]):
                self.assert_escaped(output(*words))
        self.assertEqual([output("template", "render", name) for name in ("json.vtl", "text.vtl")], [f'"{ESCAPED}"', TEXT])

        client(gateway, "lambda").invoke(FunctionName="f")
        gateway.admin("/purge", "POST", AUTHORIZED, json.dumps({"tag": TEXT}))
        gateway.get("/prod/", [("User-Agent", TEXT.encode().decode("latin-1"))])
        wait_until(lambda: gateway.process.output.count("größe") >= 2, "the function's line and the audit line are written")
        gateway.stop()
        self.assert_escaped(gateway.process.output)
        for name in ("access.log", "execution.log"):
            self.assert_escaped((gateway.folder / name).read_text())
