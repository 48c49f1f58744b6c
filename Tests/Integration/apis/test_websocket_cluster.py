"""WebSocket APIs on three nodes: calls across nodes, and what happens when a node is killed, crashes or stalls."""
import collections
import concurrent.futures
import functools
import itertools
import json
import os
import signal
import threading
import unittest
import uuid

from support.cluster_nodes import LONG_TIMEOUTS
from support.harness import Gateway, free_port, full_only, loopback, suspend, wait_until
from support.serverless import AUTHORIZED
from support.sockets import Socket, manage, settings
from support.stalls import during_pause
from support.upstream import Upstream

CLUSTER_KEY = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="


def start_cluster(test, configure, names="abc", environment=None):
    """Nodes that know each other. `configure` gives a node's settings without its name and cluster."""
    nodes, seed = [], loopback(free_port())
    for name in names:
        config = configure()
        config["node"] |= {"name": name, "workers": 2, "drain": "20s"}
        config["cluster"] = {"listen": loopback(free_port()) if nodes else seed, "seeds": [seed] if nodes else [], "keys": [CLUSTER_KEY]}
        nodes.append(test.enterContext(Gateway(config, environment)))

    def alive(node):
        return sum(member["state"] == "alive" for member in json.loads(node.admin("/members", fields=AUTHORIZED).text)["members"])
    wait_until(lambda: all(alive(node) == len(nodes) for node in nodes), "the nodes know each other", 60)
    return nodes


class Cluster(unittest.TestCase):
    def start(self, environment=None, names="abc"):
        self.upstream = self.enterContext(Upstream())
        url = f"http://{loopback(self.upstream.port)}"
        routes = {"$connect": {"url": f"{url}/connect"}, "$disconnect": {"url": f"{url}/disconnect"}}
        self.nodes = start_cluster(self, lambda: settings(routes), names, environment)
        # A post crosses the peer link only once placement has followed the members.
        for owner, other in itertools.permutations(self.nodes, 2):
            with Socket(owner.port()) as socket:
                rest = "/" + socket.identify()
                wait_until(lambda other=other, rest=rest: manage(other, "GET", rest).status == 200, "the peer link works", 60)

    def connect(self, node, count):
        return {socket.identify(): socket for socket in [self.enterContext(Socket(node.port())) for _ in range(count)]}

    def events(self, path):
        return {request.get("x-connection-id") for request in list(self.upstream.seen) if request.target == path}

    def test_any_node_reaches_any_connection_and_a_crash_is_followed_by_disconnects(self):
        self.start(LONG_TIMEOUTS)
        first, second, third = self.nodes
        crashing = self.connect(first, 4)
        sockets = {**crashing, **self.connect(second, 2)}
        self.assertEqual({manage(third, "PUT", f"/groups/room/{connection}").status for connection in sockets}, {200})
        self.assertEqual(json.loads(manage(third, "POST", "/groups/room", "to all").body), {"delivered": 6})
        self.assertEqual({socket.receive() for socket in sockets.values()}, {"to all"})
        self.assertCountEqual([item["connectionId"] for item in json.loads(manage(second, "GET", "/groups/room").body)["items"]], sockets)
        # The master starts a new serving process at once, so gossip may never see the node down.
        os.kill(first.serving_pid, signal.SIGKILL)
        wait_until(lambda: self.events("/disconnect") >= set(crashing), "every lost connection has its $disconnect", 90)
        wait_until(lambda: manage(third, "POST", "/" + next(iter(crashing)), "x").status == 410, "a lost connection is gone", 60)
        self.assertEqual(self.events("/disconnect") & set(sockets), set(crashing))

    def test_a_restarted_node_does_not_report_the_connections_of_its_peers_as_gone(self):
        self.start()
        seed, owner, _ = self.nodes
        rest = "/" + next(iter(self.connect(owner, 1)))
        # The seed has nobody to call, so it serves before it knows its peers.
        seed.stop()
        seed.start()
        self.assertEqual(manage(seed, "GET", "/" + "A" * 32).status, 503)
        self.assertEqual(wait_until(lambda: {manage(seed, "GET", rest).status} - {503}, "the seed knows the owner", 60), {200})

    def test_a_post_waits_for_a_suspected_node(self):
        self.start(names="ab")
        asked, stalled = self.nodes
        # On a busy machine, the node can be declared dead before it resumes.
        for _ in range(10):
            (connection, socket), = self.connect(stalled, 1).items()
            wait_until(lambda rest=f"/{connection}": manage(asked, "GET", rest).status == 200, "the peer link works", 60)
            response, has_died = during_pause(asked, stalled, functools.partial(manage, asked, "POST", f"/{connection}", "late"))
            if not has_died:
                break
        self.assertEqual((response.status, socket.receive()), (200, "late"))

    def test_a_connection_that_survives_a_stall_is_not_reported_as_gone(self):
        self.start(names="ab")
        asked, stalled = self.nodes
        (connection, socket), = self.connect(stalled, 1).items()
        start = len(asked.process.output)
        sent = threading.Event()

        def post_after_the_death():
            wait_until(lambda: "member died" in asked.process.output[start:], "the node is declared dead")
            threading.Timer(0.2, sent.set).start()
            return wait_until(lambda: {manage(asked, "POST", f"/{connection}", "late").status} - {503}, "the post is decided")

        statuses, _ = during_pause(asked, stalled, post_after_the_death, lambda *_: sent.is_set())
        # On a busy machine, the stall can last long enough to close the connection.
        self.assertIn((statuses, socket.receive()), [({200}, "late"), ({410}, 1001)])

    def test_a_node_that_loses_most_of_its_cluster_does_not_end_their_connections(self):
        self.start()
        alone, owner, other = self.nodes
        sockets = self.connect(owner, 8)
        pid = owner.serving_pid
        other.process.kill()
        # These handshakes move the records to the remaining node.
        sockets |= self.connect(owner, 8)
        rest = "/" + next(iter(sockets))

        def are_both_dead():
            return sum(member["state"] == "dead" for member in json.loads(alone.admin("/members", fields=AUTHORIZED).text)["members"]) == 2

        suspend(pid)
        try:
            wait_until(are_both_dead, "the node is alone", 60)
            self.assertEqual([manage(alone, "GET", rest).status for _ in range(2)], [503, 503])
        finally:
            os.kill(pid, signal.SIGCONT)
        self.assertEqual(wait_until(lambda: {manage(alone, "POST", rest, "back").status} - {503}, "the owner is back", 60), {200})
        self.assertEqual(sockets[rest[1:]].receive(), "back")
        self.assertEqual(self.events("/disconnect") & set(sockets), set())

    def test_a_node_is_killed_under_load(self):
        self.start()
        *survivors, victim = self.nodes
        sockets = {**self.connect(survivors[0], 3), **self.connect(survivors[1], 3)}
        doomed = self.connect(victim, 10)
        stop, acknowledged = threading.Event(), collections.defaultdict(list)

        def post(connection):
            """Goes round all nodes, and retries as an SDK does."""
            nodes = itertools.cycle(self.nodes)
            for number in itertools.count():
                call = [("amz-sdk-invocation-id", str(uuid.uuid4()))]
                while not stop.is_set():
                    try:
                        status = manage(next(nodes), "POST", f"/{connection}", str(number), fields=call).status
                    except (OSError, ValueError):
                        continue
                    self.assertIn(status, (200, 503))
                    if status == 200:
                        acknowledged[connection].append(str(number))
                        break
                if stop.wait(0.01):
                    return

        def keep_connecting():
            """Some handshakes are in flight when the node dies."""
            opened = []
            try:
                while not stop.wait(0.01):
                    opened.append(Socket(victim.port()))
            except (OSError, ValueError):
                pass
            for socket in opened:
                socket.wire.close()

        with concurrent.futures.ThreadPoolExecutor(len(sockets) + 1) as pool:
            jobs = [pool.submit(post, connection) for connection in sockets] + [pool.submit(keep_connecting)]
            try:
                wait_until(lambda: all(len(acknowledged[connection]) > 20 for connection in sockets), "posts flow", 60)
                victim.process.kill()
                before = {connection: len(acknowledged[connection]) for connection in sockets}
                wait_until(lambda: self.events("/disconnect") >= self.events("/connect") - set(sockets), "all lost have $disconnect", 120)
                wait_until(lambda: all(len(acknowledged[c]) > before[c] + 20 for c in sockets), "posts still flow", 60)
            finally:
                stop.set()
            for job in jobs:
                job.result()
        self.assertEqual(self.events("/disconnect") & {*sockets, *doomed}, set(doomed))
        # A survivor responds with 503 until it has heard of the death itself.
        wait_until(lambda: {manage(survivors[0], "POST", f"/{each}", "x").status for each in doomed} == {410}, "all lost are gone", 60)
        for connection, socket in sockets.items():
            self.assertEqual(manage(survivors[1], "POST", f"/{connection}", "end").status, 200)
            received, expected = list(iter(socket.receive, "end")), acknowledged[connection]
            # The last post may have arrived without being acknowledged.
            self.assertIn(received, (expected, [*expected, str(len(expected))]))

    @full_only
    def test_connections_of_a_node_that_was_declared_dead_close_when_it_returns(self):
        self.start()
        stalled = self.nodes[0]
        sockets, pid = self.connect(stalled, 4), stalled.serving_pid
        suspend(pid)
        try:
            wait_until(lambda: self.events("/disconnect") >= set(sockets), "the connections are reported lost", 120)
        finally:
            os.kill(pid, signal.SIGCONT)
        self.assertEqual({socket.receive() for socket in sockets.values()}, {1001})

    @full_only
    def test_records_move_when_the_node_that_holds_them_leaves(self):
        self.start()
        owner, leaver, last = self.nodes
        sockets = self.connect(owner, 8)
        leaver.stop()
        # A handshake completes only after everything before it has reached the new holder.
        sockets |= self.connect(owner, 16)
        owner.process.kill()
        wait_until(lambda: self.events("/disconnect") >= set(sockets), "every lost connection has its $disconnect", 120)
        self.assertEqual(json.loads(manage(last, "GET").body)["count"], 0)
