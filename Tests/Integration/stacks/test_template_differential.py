"""After one slip in a protected template, a route is never served open unless AWS's SAM translator accepts it and leaves it open too.

TIDEGATE_SLIPS sets the number of slips for each template, and TIDEGATE_SEED the first seed."""
import difflib
import json
import os
import random
import unittest
from urllib.parse import urlsplit

from support.certificates import Authority
from support.harness import FULL
from support.serverless import AUTHORIZED, node_settings, node_with, reload
from template_slips import DOMAIN, STORE, TEMPLATES, slip, translate

SLIPS = int(os.environ.get("TIDEGATE_SLIPS", "200" if FULL else "8"))
SEED = int(os.environ.get("TIDEGATE_SEED", "0"))
UPGRADE = [("Connection", "Upgrade"), ("Upgrade", "websocket"), ("Sec-WebSocket-Version", "13"),
           ("Sec-WebSocket-Key", "AAAAAAAAAAAAAAAAAAAAAA==")]
# The function is the authorizer too, and its response is not a policy, which gives 500.
TURNED_AWAY = (400, 401, 403, 404, 500)


class Differential(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stores = {STORE: {"certificates": str(cls.enterClassContext(Authority()).certificate)}}
        config = node_settings(stacks=[{"template": "template.yaml"}], trust_stores=stores, function_host={"isolation": "none"})
        cls.gateway = cls.enterClassContext(node_with(config, {"template.yaml": "\n".join(TEMPLATES["key"].lines)}))

    def statuses(self, text, probe):
        """What a client without credentials gets at each address of the template. None if the template is refused."""
        (self.gateway.folder / "template.yaml").write_text(text)
        if reload(self.gateway)[0] != 200:
            return None
        deployments = json.loads(self.gateway.admin("/deployments", fields=AUTHORIZED).text)["deployments"]
        places = [(url.hostname, url.path.rstrip("/")) for entry in deployments for url in map(urlsplit, entry["urls"])]
        if probe == "domain":
            places = [(DOMAIN, path) for path in {"", *(path for _, path in places)}]
        return {self.status(host, path, probe) for host, path in places}

    def status(self, host, path, probe):
        with self.gateway.wire(timeout=60) as wire:
            if probe == "connect":
                return wire.request("GET", path or "/", UPGRADE, host=host).status
            if probe == "post":
                return wire.request("POST", path + "/orders", [("Content-Type", "application/json")], b"{}", host=host).status
            return wire.request("GET", path + "/orders", host=host).status

    def test_each_template_is_protected_for_both(self):
        for name, protected in TEMPLATES.items():
            with self.subTest(name):
                text = "\n".join(protected.lines)
                self.assertFalse(protected.is_open(translate(text)))
                self.assertIn(self.statuses(text, protected.probe), [{400}, {401}, {403}, {403, 404}])

    def test_each_probe_passes_without_its_protection(self):
        removed = {"key": "Auth", "validator": "ValidateBody", "mutual TLS": "TruststoreUri", "WebSocket key": "ApiKeyRequired"}
        for name, unprotected in removed.items():
            with self.subTest(name):
                lines = [line for line in TEMPLATES[name].lines if not line.lstrip().startswith((unprotected, "ApiKeyRequired"))]
                self.assertTrue(TEMPLATES[name].is_open(translate("\n".join(lines))))
                self.assertTrue(self.statuses("\n".join(lines), TEMPLATES[name].probe) & {101, 200})

    def test_no_slip_opens_a_route_that_the_translator_refuses_or_protects(self):
        for name, protected in TEMPLATES.items():
            lines = protected.lines
            texts = {slip(lines, random.Random(f"{name} {seed}")): seed for seed in range(SEED, SEED + SLIPS)}
            for text, seed in texts.items():
                output = translate(text)
                if output is not None and protected.is_open(output):
                    continue
                with self.subTest(name, seed=seed):
                    change = "\n".join(difflib.unified_diff(lines, text.splitlines(), lineterm="", n=2))
                    verdict = "refuses it" if output is None else "protects it"
                    passed = (self.statuses(text, protected.probe) or set()).difference(TURNED_AWAY)
                    self.assertFalse(passed, f"the translator {verdict}:\n{change}")
