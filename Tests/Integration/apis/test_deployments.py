"""Deploying OpenAPI documents: on one node and seen on all, at once on two, while a node is down, before a kill, and where a document is
bad or cannot be served everywhere."""
import json
import os
import signal
import subprocess
import threading
import unittest

from support.cluster_nodes import HELLO, gossip_address, node, states
from support.deployments import HOST, deployed, deploying, document, put, reload, version
from support.harness import Gateway, alone, binary, configuration, wait_until


class Deploying(unittest.TestCase):
    def start(self, config, text=None):
        gateway = Gateway(config, files={"shop.json": text} if text else {})
        return self.enterContext(gateway)

    def three(self, text):
        """Of which the last does not name the API."""
        first = self.start(deploying(node("a", [])), text)
        nodes = [first, self.start(deploying(node("b", [gossip_address(first)])), text), self.start(node("c", [gossip_address(first)]))]
        wait_until(lambda: all(states(n) == {"a": "alive", "b": "alive", "c": "alive"} for n in nodes), "all see each other")
        return nodes

    def agree(self, nodes, expected):
        wait_until(lambda: [version(n) for n in nodes] == [expected] * len(nodes), f"all serve {expected}: {[version(n) for n in nodes]}")


class Strangers(Deploying):
    def test_a_new_node_with_an_old_file_follows_those_whom_it_meets_later(self):
        for is_reloaded in (False, True):
            with self.subTest(is_reloaded=is_reloaded):
                seed = self.start(deploying(node("a", [])), document("one" if is_reloaded else "two"))
                put(seed, document("two"))
                self.assertEqual(reload(seed)[0], 200)
                seed.stop()
                new = self.start(deploying(node("b", [gossip_address(seed)])), document("one"))
                self.assertEqual(version(new), "one")
                seed.start()
                self.agree([seed, new], "two")


class OneNode(Deploying):
    def single(self, text):
        config = configuration(routes=dict(HELLO), node={"workers": 1})
        del config["upstreams"]
        return self.start(deploying(config), text)

    def test_what_was_deployed_outlives_its_file_and_a_kill(self):
        gateway = self.single(document("one"))
        put(gateway, document("two"))
        status, said = reload(gateway)
        self.assertEqual((status, said["deployments"][0]["outcome"], said["applied"]), (200, "deployed", ["under-test"]))
        gateway.process.kill()
        (gateway.folder / "shop.json").unlink()
        gateway.start()
        self.assertEqual(version(gateway), "two")
        put(gateway, b"{no document")
        os.kill(gateway.serving_pid, signal.SIGKILL)
        wait_until(lambda: gateway.serving_pids and gateway.is_ready(), "it serves again")
        self.assertEqual(version(gateway), "two")

    def test_a_canary_that_lacks_an_operation_which_asks_for_a_key_is_refused(self):
        gateway = self.single(document("one", resources=2))
        gateway.config["apis"][-1]["stages"]["prod"] = {
            "methods": {"GET /r1": {"api_key_required": True}}, "canary": {"percent": 10, "openapi": "next.json"}}
        gateway.write(gateway.config)
        for resources, status in ((1, 422), (2, 200)):
            (gateway.folder / "next.json").write_bytes(document("two", resources))
            self.assertEqual(reload(gateway)[0], status)

    def test_an_api_that_goes_as_a_cluster_comes_stays_away(self):
        gateway = self.single(document("one"))
        gateway.stop()
        gateway.write({**gateway.config, "apis": gateway.config["apis"][:1], "cluster": node("a", [])["cluster"]})
        gateway.start()
        self.assertNotEqual(version(gateway), "one")

    def test_a_bad_document_keeps_the_old_one(self):
        gateway = self.single(document("one"))
        for bad in (b"{no document", b'{"openapi": "9.0", "info": {"title": "shop"}, "paths": {}}'):
            put(gateway, bad)
            status, said = reload(gateway)
            self.assertEqual(status, 422)
            self.assertIn("shop.json", said["faults"][0])
            self.assertEqual(version(gateway), "one")

    def test_an_api_goes_with_its_entry_and_comes_back_with_it(self):
        gateway = self.single(document("one"))
        both = gateway.config["apis"]
        gateway.write({**gateway.config, "apis": both[:1]})
        self.assertEqual([d["outcome"] for d in reload(gateway)[1]["deployments"]], ["withdrawn"])
        self.assertEqual(version(gateway), 404)
        gateway.write({**gateway.config, "apis": both})
        self.assertEqual([d["outcome"] for d in reload(gateway)[1]["deployments"]], ["deployed"])
        self.assertEqual(version(gateway), "one")

    def test_a_document_that_changes_while_the_node_is_down_is_deployed(self):
        gateway = self.single(document("one"))
        gateway.stop()
        put(gateway, document("two"))
        gateway.start()
        self.assertEqual(version(gateway), "two")
        self.assertEqual(len(deployed(gateway)["history"]), 2)

    def test_history_is_bounded(self):
        gateway = self.single(document("0"))
        for number in range(1, 14):
            put(gateway, document(str(number)))
            self.assertEqual(reload(gateway)[0], 200)
        self.assertEqual(len(deployed(gateway)["history"]), 10)


class ThreeNodes(Deploying):
    def await_states(self, gateway, **expected):
        """The view lacks the state of a node that takes over 250 ms to respond."""
        wait_until(lambda: {name: n["state"] for name, n in deployed(gateway)["nodes"].items()} == expected, f"the states are {expected}")

    def test_a_reload_on_one_node_deploys_to_all(self):
        nodes = self.three(document("one"))
        self.agree(nodes, "one")
        put(nodes[0], document("two"))
        said = subprocess.run(
            [binary(), "reload", "--json", "--wait", "5s", "--config", nodes[0].path], capture_output=True, text=True, timeout=30)
        self.assertEqual(said.returncode, 0, said.stderr)
        said = json.loads(said.stdout)
        self.assertEqual((said["applied"], said["awaited"], said["refused"]), (["a", "b", "c"], [], []))
        self.assertEqual([version(n) for n in nodes], ["two"] * 3)
        for each in nodes:
            seen = deployed(each)
            self.assertEqual((seen["by"], seen["stages"], seen["revision"]), ("a", ["prod"], said["deployments"][0]["revision"]))
            self.await_states(each, a="applied", b="applied", c="applied")
        wait_until(lambda: "a: applied" in nodes[2].admin("/deployments?format=text").text, "the text has the first node's state")

    def test_a_file_that_has_not_changed_replaces_nothing(self):
        nodes = self.three(document("one"))
        put(nodes[0], document("two"))
        reload(nodes[0], "?wait=5s")
        status, said = reload(nodes[1])
        kept = said["deployments"][0]
        self.assertEqual((status, kept["outcome"], kept["by"], kept["overtaken"]), (200, "kept", "a", False))
        self.assertEqual([version(n) for n in nodes], ["two"] * 3)
        with self.subTest("unless it is forced"):
            self.assertEqual(reload(nodes[1], "?wait=5s&force=true")[1]["applied"], ["a", "b", "c"])
            self.assertEqual([version(n) for n in nodes], ["one"] * 3)
        with self.subTest("nor does a restart"):
            nodes[0].process.kill()
            nodes[0].start()
            self.assertEqual([version(n) for n in nodes], ["one"] * 3)

    def test_files_brought_to_all_nodes_are_one_revision(self):
        nodes = self.three(document("one"))
        for each in nodes[:2]:
            put(each, document("two"))
        outcomes = [reload(each, "?wait=5s")[1]["deployments"][0] for each in nodes[:2]]
        self.assertEqual([(o["outcome"], o["by"]) for o in outcomes], [("deployed", "a"), ("unchanged", "a")])
        # The second node is told nothing of the third version: its file still holds the second, which was replaced.
        put(nodes[0], document("three"))
        reload(nodes[0], "?wait=5s")
        self.assertEqual(reload(nodes[1])[1]["deployments"][0]["outcome"], "kept")
        self.assertEqual([version(n) for n in nodes], ["three"] * 3)

    def test_of_two_deployments_at_once_one_is_told_that_it_lost(self):
        nodes = self.three(document("one"))
        for number in range(8):
            answers = {}

            def deploy(each, text):
                put(each, document(text))
                answers[text] = reload(each, "?wait=5s")[1]["deployments"][0]
            threads = [threading.Thread(target=deploy, args=(each, f"{name}{number}")) for name, each in zip("ab", nodes)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join(30)
            self.agree(nodes, version(nodes[2]))
            winner = version(nodes[2])
            told = {text: (a["outcome"], a["by"]) for text, a in answers.items()}
            loser = next(text for text in told if text != winner)
            self.assertEqual(told[winner], ("deployed", winner[0]), told)
            # One may also have been over before the other began.
            self.assertIn(told[loser], [("kept", winner[0]), ("deployed", loser[0])], told)
            if told[loser][0] == "kept":
                self.assertTrue(answers[loser]["overtaken"])

    def test_a_node_that_was_down_is_ready_with_what_rules(self):
        nodes = self.three(document("one"))
        nodes[1].process.kill()
        nodes[2].process.kill()
        wait_until(lambda: states(nodes[0]) == {"a": "alive", "b": "dead", "c": "dead"}, "both are missed")
        put(nodes[0], document("two", resources=100))
        self.assertEqual(reload(nodes[0])[1]["applied"], ["a"])
        for each in nodes[1:]:
            each.start()
            self.assertEqual(version(each), "two", "at its first answer")

    def test_a_deployment_outlives_the_whole_cluster(self):
        nodes = self.three(document("one"))
        put(nodes[0], document("two"))
        self.assertEqual(reload(nodes[0], "?wait=5s")[1]["awaited"], [])
        for each in nodes:
            each.process.kill()
        for each in reversed(nodes):
            each.start()
        self.assertEqual([version(n) for n in nodes], ["two"] * 3)

    def test_a_node_that_cannot_serve_it_keeps_the_old_one(self):
        nodes = self.three(document("one"))
        nodes[0].config["upstreams"] = {"stock": {"endpoints": ["127.0.0.1:9"]}}
        nodes[0].write(nodes[0].config)
        put(nodes[0], document("two", upstream="stock"))
        said = reload(nodes[0], "?wait=5s")[1]
        self.assertEqual((said["applied"], sorted(r["node"] for r in said["refused"])), (["a"], ["b", "c"]))
        self.assertEqual([version(n) for n in nodes], ["two", "one", "one"])
        self.assertEqual([n.metrics()[("tidegate_deployments_behind", ())] for n in nodes], [0, 1, 1])
        self.assertEqual(["is not served as it is deployed" in n.admin("/overview").text for n in nodes], [False, True, True])
        self.await_states(nodes[0], a="applied", b="refused", c="refused")
        nodes[2].process.kill()
        nodes[2].start()
        self.assertEqual(version(nodes[2]), "one", "also when it starts again")
        nodes[1].config["upstreams"] = nodes[0].config["upstreams"]
        nodes[1].write(nodes[1].config)
        self.assertEqual(reload(nodes[1])[0], 200)
        self.assertEqual([version(n) for n in nodes], ["two", "two", "one"])

    def test_a_node_starts_though_what_it_served_of_others_needs_what_is_gone(self):
        stock = {"upstreams": {"stock": {"endpoints": ["127.0.0.1:9"]}}}
        first = self.start(deploying({**node("a", []), **stock}), document("one", upstream="stock"))
        second = self.start({**node("b", [gossip_address(first)]), **stock})
        self.agree([first, second], "one")
        second.stop()
        put(first, document("two"))
        self.assertEqual(reload(first)[0], 200)
        second.write({**second.config, "upstreams": {}})
        second.start()
        self.agree([first, second], "two")

    @alone  # A reload waits at most 5 s for the other nodes.
    def test_under_load_no_request_fails(self):
        nodes = self.three(document("0", resources=300))
        over, wrong, served = threading.Event(), [], [0]

        def load(each):
            with each.wire() as wire:
                while not over.is_set():
                    answer = wire.request("GET", "/prod/r7", host=HOST)
                    served[0] += 1
                    if answer.status != 200:
                        wrong.append(answer)
        threads = [threading.Thread(target=load, args=(each,)) for each in nodes]
        for thread in threads:
            thread.start()
        try:
            for number in range(1, 6):
                put(nodes[0], document(str(number), resources=300))
                self.assertEqual(reload(nodes[0], "?wait=5s")[1]["applied"], ["a", "b", "c"])
                self.assertEqual([version(n) for n in nodes], [str(number)] * 3)
        finally:
            over.set()
            for thread in threads:
                thread.join(15)
        self.assertEqual(wrong, [])
        self.assertGreater(served[0], 0)


if __name__ == "__main__":
    unittest.main()
