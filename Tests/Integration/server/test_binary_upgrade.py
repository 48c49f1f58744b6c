"""`tidegate upgrade` and SIGUSR2: the binary is replaced on the same sockets, and a bad one changes nothing."""
import collections
import http.client
import json
import os
import pathlib
import shutil
import signal
import threading
import time
import unittest

from support import deployed_fixture, deployers
from support.api_keys import key, usage
from support.cluster_nodes import gossip_address, node, states
from support.deployments import deploying, document, put, reload, version
from support.harness import configuration, full_only, wait_until
from support.installed import Installed
from support.release_fixture import admin_json
from support.serverless import function, node_settings, returning, template, write
from support.serverless import reload as reload_with_token
from support.upstream import Upstream

IDLE_GRACE_SECONDS = 0.15
PLANS = {"monthly": {"apis": ["test"], "quota": {"limit": 1_000_000, "period": "month"}}}
ROUTES = {"GET /keyed": {"mock": 200, "api_key_required": True}, "GET /slow": {"upstream": "main"}}


class Load:
    """Keyed requests on new and on kept connections. It repeats none, and counts each result."""

    def __init__(self, ports, value):
        self.results, self.value, self.done, self.lock = collections.Counter(), value, threading.Event(), threading.Lock()
        self.threads = [threading.Thread(target=self.run, args=(port, keeps)) for port in ports for keeps in (False, True)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        wait_until(lambda: self.results.total() > 5, "the load runs")
        return self

    def __exit__(self, *_):
        self.done.set()
        for thread in self.threads:
            thread.join()

    def run(self, port, keeps):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=40)
        began = time.monotonic()
        while not self.done.wait(0.002):
            previous = began
            began = time.monotonic()
            is_reused = connection.sock is not None
            sent = None
            try:
                connection.request("GET", "/keyed", headers={"x-api-key": self.value, **({} if keeps else {"Connection": "close"})})
                sent = time.monotonic()
                response = connection.getresponse()
                response.read()
                result = response.status
            except (OSError, http.client.HTTPException) as error:
                result = repr(error)
                connection.close()
                # An upgrade closes a connection whose client was paused for this long, and HTTP clients expect that (RFC 9112 §9.3.1).
                if is_reused and (sent or time.monotonic()) - previous >= IDLE_GRACE_SECONDS:
                    continue
            with self.lock:
                self.results[result] += 1
        connection.close()


def settings(port, name="a", seeds=None):
    config = deploying(configuration(port, routes=ROUTES, node={"name": name, "workers": 1}, usage_plans=PLANS, cache={"disk": "32MiB"}))
    return config if seeds is None else {**config, "cluster": node(name, seeds)["cluster"]}


class UpgradeCase(unittest.TestCase):
    def setUp(self):
        self.upstream = self.enterContext(Upstream())

    def start(self, name="a", seeds=None, first=None):
        return self.enterContext(Installed(settings(self.upstream.port, name, seeds), {"shop.json": document("older")}, first))

    def create_key(self, gateway):
        return admin_json(gateway, "/api-keys/create", {"name": "live", "plans": ["monthly"]})["value"]

    def three(self, first=None):
        nodes = [self.start("a", [], first)]
        nodes += [self.start(name, [gossip_address(nodes[0])], first) for name in "bc"]
        self.settle(nodes)
        value = self.create_key(nodes[0])
        put(nodes[0], document("newer"))
        self.assertEqual(reload(nodes[0])[0], 200)
        wait_until(lambda: all("live" in n.admin("/api-keys").text and version(n) == "newer" for n in nodes), "all have the state")
        return nodes, value

    def settle(self, nodes):
        wait_until(lambda: all(states(n) == dict.fromkeys("abc", "alive") for n in nodes), "all three nodes are alive")

    def assert_has_the_state(self, nodes, used):
        self.assertEqual([version(n) for n in nodes], ["newer"] * 3)
        wait_until(lambda: all(usage(n, "live")["used"] == used for n in nodes), f"all nodes count {used} requests")


class OneNode(UpgradeCase):
    def test_no_request_or_quota_count_is_lost(self):
        gateway = self.start()
        value = self.create_key(gateway)
        with Load([gateway.port()], value) as load:
            for _ in range(2):
                gateway.install()
                done = gateway.upgrade()
                self.assertEqual((done.returncode, done.stderr), (0, ""))
                wait_until(gateway.runs_installed_binary, "both processes run the new file")
        self.assertEqual(list(load.results), [200])
        self.assertEqual(usage(gateway, "live")["used"], load.results[200])
        self.assertNotIn('"error"', gateway.process.output)
        # The new master supervises.
        crashed = gateway.serving_pid
        os.kill(crashed, signal.SIGKILL)
        wait_until(lambda: gateway.serving_pid != crashed, "the serving process is restarted")
        self.assertEqual(gateway.get("/keyed", key(value)).status, 200)

    def test_a_slow_request_finishes_beside_the_new_process(self):
        gateway, arrived, release = self.start(seeds=[]), threading.Event(), threading.Event()
        self.addCleanup(release.set)
        self.upstream.on(None, lambda exchange: (arrived.set(), release.wait(30), exchange.respond(200, [], b"late")))
        with gateway.wire(timeout=40) as wire:
            wire.send(b"GET /slow HTTP/1.1\r\nHost: a\r\n\r\n")
            self.assertTrue(arrived.wait(30))
            gateway.install()
            gateway.process.send(signal.SIGUSR2)
            wait_until(lambda: '"upgraded"' in gateway.process.output, "the upgrade is done")
            self.assertEqual(len(gateway.serving_pids), 2)
            self.assertEqual(gateway.get("/keyed", key(self.create_key(gateway))).status, 200)
            release.set()
            self.assertEqual(wire.read().body, b"late")
        wait_until(gateway.runs_installed_binary, "the old process has ended")
        self.assertNotIn('"error"', gateway.process.output)

    def test_a_function_call_finishes_with_its_code(self):
        code = ("const fs = require('fs'); exports.handler = async () => { console.log('waiting');"
                "await new Promise((go) => setTimeout(go, 2500));"
                "return {statusCode: 200, body: fs.readFileSync(__dirname + '/late.txt', 'utf8')}; };")
        gateway = Installed(node_settings(stacks=[{"template": "template.json"}]))
        write(gateway.folder, {"template.json": template(Hello=function()), "src/index.js": code, "src/late.txt": "still here"})
        with gateway, gateway.wire(timeout=40) as wire:
            wire.send(b"GET /hello HTTP/1.1\r\nHost: a\r\n\r\n")
            wait_until(lambda: "waiting" in gateway.process.output, "the function runs")
            self.assertEqual(gateway.upgrade().returncode, 0)
            self.assertEqual(wire.read().body, b"still here")

    def test_a_binary_that_fails_its_check_changes_nothing(self):
        gateway = self.start()
        serving = gateway.serving_pid
        for script, reason in (("echo cannot read this >&2; exit 1", "cannot read this"), ("exit 64", "cannot take over")):
            gateway.install(script=script)
            done = gateway.upgrade()
            self.assertEqual(done.returncode, 1)
            self.assertIn(reason, done.stderr)
        gateway.program.unlink()
        self.assertIn("No such file", gateway.upgrade().stderr)
        self.assertEqual(gateway.serving_pid, serving)
        self.assertEqual(json.loads(gateway.admin("/upgrade").text)["outcome"], "refused")

    def assert_rolls_back(self, serve, reason):
        gateway = self.start()
        value = self.create_key(gateway)
        gateway.install(script=f'[ "$1" = check-upgrade ] || {serve}')
        with Load([gateway.port()], value) as load:
            done = gateway.upgrade()
        self.assertEqual(done.returncode, 1)
        self.assertIn(reason, done.stderr)
        self.assertEqual(list(load.results), [200])
        self.assertEqual(usage(gateway, "live")["used"], load.results[200])
        gateway.install()
        self.assertEqual(gateway.upgrade().returncode, 0)

    def test_a_binary_that_cannot_serve_is_rolled_back(self):
        self.assert_rolls_back("exit 7", "exit code 7")

    @full_only
    def test_a_binary_that_hangs_is_rolled_back(self):
        self.assert_rolls_back("exec sleep 600", "was not ready within")


class ThreeNodes(UpgradeCase):
    def test_each_node_upgrades_in_place_under_load(self):
        nodes, value = self.three()
        with Load([n.port() for n in nodes], value) as load:
            for gateway in nodes:
                self.assertEqual(gateway.upgrade().returncode, 0)
                self.settle(nodes)
        self.assertEqual(list(load.results), [200])
        self.assert_has_the_state(nodes, load.results[200])


@unittest.skipUnless(shutil.which(os.environ.get("TIDEGATE_RELEASE_BIN", "")), "make test-upgrade builds the release to start from")
class FromTheRelease(UpgradeCase):
    def test_each_node_upgrades_in_place_under_load(self):
        nodes, value = self.three(pathlib.Path(os.environ["TIDEGATE_RELEASE_BIN"]))
        with Load([n.port() for n in nodes], value) as load:
            for gateway in nodes:
                gateway.install()
                self.assertEqual(gateway.upgrade().returncode, 0)
                self.settle(nodes)
        self.assertEqual(list(load.results), [200])
        self.assert_has_the_state(nodes, load.results[200])

    def test_a_mixed_cluster_serves_what_either_version_deploys(self):
        nodes = []
        for name in "abc":
            config = deployers.settings(name, [gossip_address(n) for n in nodes[:1]], **deployed_fixture.SECTIONS)
            gateway = Installed(config, first=pathlib.Path(os.environ["TIDEGATE_RELEASE_BIN"]))
            write(gateway.folder, deployed_fixture.STACK_FILES)
            nodes.append(self.enterContext(gateway))
        wait_until(lambda: all(len(deployers.alive(n)) == 3 for n in nodes), "all nodes see each other")
        contents = deployed_fixture.fill(nodes[0])
        # The test deploys the file's stack again, which changes its response, its date in the list of APIs and its code.
        host, target, _, _ = contents["requests"].pop(0)
        contents["reads"] = [read for read in contents["reads"] if read[1] != "get_rest_apis"]
        [functions] = [result["Functions"] for _, operation, _, result in contents["reads"] if operation == "list_functions"]
        del next(listed for listed in functions if listed["FunctionName"] == "Filed")["CodeSha256"]

        def assert_all_serve(host, target, body):
            wait_until(lambda: all(deployers.text(n, None, target, host=host) == body for n in nodes), f"all nodes serve {body}")

        acknowledged = set()
        for upgraded in nodes:
            upgraded.install()
            self.assertEqual(upgraded.upgrade().returncode, 0)
            wait_until(lambda: all(len(deployers.alive(n)) == 3 for n in nodes), "all nodes see each other")
            for gateway in nodes:
                self.assertEqual(deployed_fixture.losses(gateway, contents), [])
            for source in {upgraded, nodes[-1]}:
                name = f"after-{upgraded.config['node']['name']}-through-{source.config['node']['name']}"
                write(source.folder, {"stack/src/index.js": returning(name)})
                self.assertEqual(reload_with_token(source)[0], 200)
                assert_all_serve(host, target, name)
            for gateway in nodes:
                acknowledged.add(deployers.client(gateway).create_rest_api(name=f"during-{len(acknowledged)}")["id"])
        for gateway in nodes:
            self.assertEqual(deployed_fixture.losses(gateway, contents), [])
            self.assertLessEqual(acknowledged, {api["id"] for api in deployers.client(gateway).get_rest_apis(limit=500)["items"]})
        assert_all_serve(f"{deployed_fixture.add_http_api(nodes[0], 'after')}.execute-api.localhost", "/", "after")
