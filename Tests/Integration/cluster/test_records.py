"""The replicated records: founding, voters, readiness, stopping, copies of data folders, recovery, and the space of uploads."""
import concurrent.futures
import http.client
import io
import os
import shutil
import signal
import unittest
import zipfile

from support import deployers
from support.cluster_nodes import gossip_address
from support.deployers import ClientError, admin, alive, client, mock_api, text
from support.harness import full_only, suspend, wait_until
from support.machines import Machine, Node
from support.serverless import command


def names(node):
    return sorted(api["name"] for api in client(node).get_rest_apis(limit=500)["items"])


def refusal(operation, *arguments, **parameters):
    """The message of a 503, or None."""
    try:
        operation(*arguments, **parameters)
    except ClientError as error:
        if error.response["ResponseMetadata"]["HTTPStatusCode"] != 503:
            raise
        return error.response["Error"]["Message"]
    return None


def create(node, name):
    """Waits until the node has a leader."""
    wait_until(lambda: not refusal(names, node), "the node takes calls", 60)
    return client(node).create_rest_api(name=name)["id"]


def deploy(node, answer):
    api = mock_api(client(node), answer, answer)["restApiId"]
    client(node).create_deployment(restApiId=api, stageName="prod")
    return api


def problems(node):
    return [problem["kind"] for problem in admin(node, "/overview")["problems"]]


def run(node, *words):
    done = command(*words, folder=node.folder)
    return done.returncode, done.stdout + done.stderr


class RecordsCase(unittest.TestCase):
    def plan(self, letters, machine=None):
        """Nodes that list each other as seeds, and are not started yet."""
        nodes = [Node(self, deployers.settings(name, []), machine) for name in letters]
        for node in nodes:
            self.seed(node, nodes)
        return nodes

    def seed(self, node, seeds):
        node.config["cluster"]["seeds"] = [gossip_address(other) for other in seeds]
        node.write(node.config)
        return node

    def joiner(self, name, seeds):
        return self.seed(self.plan(name)[0], seeds)

    def start(self, nodes):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(Node.start, nodes))
        wait_until(lambda: all(len(alive(node)) >= len(nodes) for node in nodes), "the nodes see each other", 60)
        return nodes

    def stop(self, node):
        node.process.send(signal.SIGTERM)
        self.assertEqual(node.process.wait(60), 0)

    def three(self):
        """A cluster with a deployed API. The leader comes first."""
        nodes = self.start(self.plan("abc"))
        api = deploy(nodes[0], "first")
        return self.by_role(nodes, 3), api

    def by_role(self, nodes, voters):
        def settled():
            reports = [admin(node, "/records") for node in nodes]
            return all(len(r["voters"]) == voters and not r["unreachable_voters"] for r in reports) and reports[0]["leader"]
        leader = wait_until(settled, "the voters are chosen", 60)
        return sorted(nodes, key=lambda node: node.config["node"]["name"] != leader)


class Founding(RecordsCase):
    def test_first_changes_through_all_nodes_at_once_found_one_cluster(self):
        nodes = self.start(self.plan("abc"))
        self.assertEqual(([names(node) for node in nodes], admin(nodes[0], "/records")["cluster"]), ([[]] * 3, None))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda aws, name: aws.create_rest_api(name=name), [client(node) for node in nodes], "xyz"))
        self.assertEqual([names(node) for node in nodes], [["x", "y", "z"]] * 3)
        self.assertEqual(len({admin(node, "/records")["cluster"] for node in nodes}), 1)

    def test_a_node_takes_no_changes_until_most_of_its_seeds_have_answered(self):
        a, b, c = self.plan("abc")
        message = refusal(client(a.start()).create_rest_api, name="early")
        for part in (gossip_address(b), "cluster.seeds", "tidegate recover"):
            self.assertIn(part, message)
        b.start()
        create(a, "late")
        self.assertEqual(names(c.start()), ["late"])
        self.by_role([a, b, c], 3)

    def test_recover_founds_the_cluster_of_a_node_whose_seeds_are_gone(self):
        a = self.plan("abc")[0].start()
        self.assertEqual(run(a, "recover")[0], 0)
        self.assertEqual(text(a, deploy(a, "alone")), "alone")

    def test_a_node_whose_seeds_are_mostly_gone_founds_with_a_peer_that_reaches_its_own(self):
        a, b, *_ = self.plan("abcd")
        create(self.start([a, self.seed(b, [a])])[0], "x")
        self.assertEqual(names(b), ["x"])

    def test_a_seed_may_be_a_name(self):
        nodes = self.plan("ab")
        for node in nodes:
            node.config["cluster"]["seeds"] = ["dns:localhost:" + gossip_address(nodes[0]).split(":")[1]]
            node.write(node.config)
        create(self.start(nodes)[1], "x")
        self.assertEqual(names(nodes[0]), ["x"])


class TwoClusters(RecordsCase):
    def test_two_clusters_with_records_are_reported_and_not_merged(self):
        (a, b), [c] = self.start(self.plan("ab")), self.start(self.plan("c"))
        ours, theirs = deploy(a, "ours"), deploy(c, "theirs")
        self.seed(c, [a]).process.send(signal.SIGHUP)
        wait_until(lambda: all("separate_cluster" in problems(node) for node in (a, b, c)), "all nodes report it", 60)
        wait_until(lambda: "two different clusters" in (refusal(names, c) or ""), "the smaller side refuses calls")
        self.assertEqual((names(b), text(c, theirs), text(c, ours), run(a, "status")[0]), (["ours"], "theirs", 404, 1))
        self.stop(c)
        shutil.rmtree(c.data)
        self.assertEqual(text(c.start(), ours), "ours")

    def test_a_standalone_node_keeps_its_records_in_a_cluster_and_after_it(self):
        a, b = self.plan("ab")
        clustered = a.config
        standalone = {key: value for key, value in clustered.items() if key != "cluster"}
        a.write(standalone)
        api = deploy(a.start(), "first")
        self.stop(a)
        a.write(clustered)
        create(self.start([a, b])[1], "second")
        wait_until(lambda: text(b, api) == "first", "the new node serves the API")
        self.stop(a)
        a.write(standalone)
        create(a.start(), "third")
        self.assertEqual(names(a), ["first", "second", "third"])


class Replacing(RecordsCase):
    def test_a_joining_node_has_the_uploads_and_a_dead_voters_place_when_it_is_ready(self):
        nodes, api = self.three()
        content = os.urandom(9 << 20)
        client(nodes[0], "s3").create_bucket(Bucket="code")
        client(nodes[0], "s3").put_object(Bucket="code", Key="a.zip", Body=content)
        for name in "def":
            nodes.pop(0).process.kill()
            nodes.append(self.joiner(name, nodes).start())
            report = admin(nodes[-1], "/records")
            self.assertEqual((name in report["voters"], report["missing_uploads"], text(nodes[-1], api)), (True, 0, "first"))
            self.by_role(nodes, 3)
        self.assertEqual(client(nodes[0], "s3").get_object(Bucket="code", Key="a.zip")["Body"].read(), content)

    def test_nodes_that_stop_in_turn_hand_over_to_the_last_one(self):
        (a, b, c), _ = self.three()
        self.assertEqual(run(a, "status", "--can-stop"), (0, "this node can be stopped safely\n"))
        self.stop(a)
        code, output = run(b, "status", "--can-stop")
        self.assertEqual((code, "not a majority" in output), (1, True))
        self.stop(b)
        create(c, "second")
        self.assertIn("no other running node has all records", run(c, "status", "--can-stop")[1])
        self.assertEqual(names(a.start()), ["first", "second"])

    def test_a_paused_leader_overwrites_nothing_and_reads_nothing_stale(self):
        (leader, b, c), api = self.three()
        pid = leader.serving_pid
        suspend(pid)
        try:
            create(b, "second")
            client(c).delete_rest_api(restApiId=api)
        finally:
            os.kill(pid, signal.SIGCONT)
        seen = []
        wait_until(lambda: not refusal(lambda: seen.append(names(leader))), "the node responds", 60)
        self.assertEqual(seen, [["second"]])
        wait_until(lambda: text(leader, api) == 404, "the API is no longer served")


class Copies(RecordsCase):
    def test_a_cloned_node_and_one_whose_disk_was_set_back_return_under_new_ids(self):
        (a, b, c), _ = self.three()
        clone, old = self.joiner("d", [a]), admin(c, "/records")["id"]
        c.process.kill()
        shutil.copytree(c.data, clone.data)
        shutil.copytree(c.data / "control-plane", c.folder / "earlier")
        create(c.start(), "second")
        self.assertEqual(admin(c, "/records")["id"], old)
        c.process.kill()
        shutil.rmtree(c.data / "control-plane")
        (c.folder / "earlier").rename(c.data / "control-plane")
        self.assertEqual([names(node.start()) for node in (c, clone)], [["first", "second"]] * 2)
        self.assertNotIn(admin(clone, "/records")["id"], (old, admin(c, "/records")["id"]))

    def test_a_cluster_whose_folders_all_move_takes_changes_without_a_command(self):
        (nodes, _), moved = self.three(), self.plan("abc")
        for node in nodes:
            node.process.kill()
        for node, target in zip(nodes, moved, strict=True):
            shutil.copytree(node.data, target.data)
        create(self.by_role(self.start(moved), 3)[1], "second")
        self.assertEqual([names(node) for node in moved], [["first", "second"]] * 3)


class Recovering(RecordsCase):
    def test_a_survivor_serves_and_recovers_and_a_lost_node_rejoins(self):
        (a, b, c), api = self.three()
        code, output = run(c, "recover")
        self.assertEqual((code, "nothing to recover" in output), (1, True))
        for node in (a, b, c):
            node.process.kill()
        self.assertEqual(text(c.start(), api), "first")
        self.assertIn("tidegate recover", refusal(names, c))
        self.assertIn("no_leader", problems(c))
        code, output = run(c, "recover")
        self.assertEqual((code, "Later changes may be missing" in output), (0, True), output)
        client(c).delete_rest_api(restApiId=api)
        self.assertEqual((text(a.start(), api), names(a)), (404, []))

    def test_a_lost_node_with_later_changes_is_reported_and_not_ready(self):
        voter, follower = self.start(self.plan("ab"))
        create(voter, "first")
        follower.process.kill()
        create(voter, "only on the voter")
        voter.process.kill()
        self.assertEqual(run(follower.start(), "recover")[0], 0)
        voter.launch()
        wait_until(lambda: "separate_cluster" in problems(follower), "the survivor reports it", 60)
        wait_until(lambda: "recovered without this node" in voter.admin("/readyz").text, "the lost node is not ready")
        self.assertEqual(names(follower), ["first"])

    def test_a_wiped_voter_serves_the_survivors_records_until_the_recovery(self):
        voter, follower = self.start(self.plan("ab"))
        api = deploy(voter, "first")
        voter.process.kill()
        shutil.rmtree(voter.data)
        self.assertEqual(text(voter.start(), api), "first")
        self.assertIn("b has newer records", run(voter, "recover")[1])
        self.assertEqual(run(follower, "recover")[0], 0)
        client(voter).delete_rest_api(restApiId=api)
        wait_until(lambda: [text(node, api) for node in (voter, follower)] == [404, 404], "the API is no longer served")

    def test_a_node_that_waits_for_a_leader_can_be_stopped(self):
        voter, follower = self.start(self.plan("ab"))
        create(voter, "first")
        for node in (voter, follower):
            node.process.kill()
        follower.launch()
        wait_until(lambda: '"gossip"' in follower.process.output, "the node has looked for its seeds")
        self.assertTrue("not_served" in problems(follower) or follower.is_ready())
        self.stop(follower)


class Links(RecordsCase):
    def test_a_node_that_only_gossip_reaches_is_not_ready_once_it_lacks_a_change(self):
        machine = Machine(self)
        voter, follower = self.start(self.plan("ab", machine))
        rules = [f"pref 1 ipproto tcp dport {gossip_address(node).split(':')[1]} blackhole" for node in (voter, follower)]
        with machine.network():
            api = deploy(voter, "first")
            machine.run("ip rule add pref 2 lookup local; ip rule del pref 0;" + "".join(f"ip rule add {rule};" for rule in rules))
            client(voter).delete_rest_api(restApiId=api)
            wait_until(lambda: not follower.is_ready() and "no_leader" in problems(follower), "the follower is not ready", 60)
            machine.run("".join(f"ip rule del {rule};" for rule in rules))
            wait_until(lambda: follower.is_ready() and text(follower, api) == 404, "the follower has caught up", 90)


class Disks(RecordsCase):
    def test_a_node_that_cannot_store_is_not_ready_until_it_has_caught_up(self):
        machine = Machine(self)
        a, b, full = self.plan("abc", machine)
        machine.run(f"mkdir {full.data}; mount -t tmpfs -o size=120m tmpfs {full.data}")
        self.start([a, b, full])
        with machine.network():
            api = deploy(a, "first")
            machine.run(f"cat /dev/zero > {full.data}/filler 2> /dev/null || true")
            # Opening the database again frees the space that RocksDB has reserved, so the node could catch up on the full disk.
            machine.run(f"mount --bind -o ro {full.data}/control-plane {full.data}/control-plane")
            # A node that only lags is not ready either.
            wait_until(lambda: mock_api(client(a), "x" * 200_000) and "cannot store" in full.admin("/readyz").text,
                       "the reserved space is used", 120)
            client(b).delete_rest_api(restApiId=api)
            self.assertEqual(full.admin("/readyz").status, 503)
            machine.run(f"rm {full.data}/filler; umount --lazy {full.data}/control-plane")
            wait_until(lambda: full.is_ready() and text(full, api) == 404, "the node has caught up", 60)

    def test_a_node_that_cannot_unpack_a_function_is_not_ready_until_it_can(self):
        machine, code = Machine(self), io.BytesIO()
        a, small = self.plan("ab", machine)
        for node in (a, small):
            node.write(node.config | {"function_host": {"isolation": "none"}})
        machine.run(f"mkdir {small.data}; mount -t tmpfs -o size=120m tmpfs {small.data}")
        with zipfile.ZipFile(code, "w", zipfile.ZIP_DEFLATED) as archive:
            archive.writestr("index.js", "exports.handler = async () => 7")
            archive.writestr("padding", b"x" * (121 << 20))
        self.start([a, small])
        with machine.network():
            client(a, "lambda").create_function(FunctionName="large", Runtime="nodejs20.x", Handler="index.handler", Timeout=30,
                                                Role="arn:aws:iam::000000000000:role/r", Code={"ZipFile": code.getvalue()})
            wait_until(lambda: "the function large" in small.admin("/readyz").text, "the node is not ready", 60)
            machine.run(f"mount -o remount,size=400m {small.data}")
            wait_until(small.is_ready, "the node is ready again", 60)
            self.assertEqual(client(small, "lambda").invoke(FunctionName="large")["Payload"].read(), b"7")

    def test_a_damaged_upload_is_fetched_again(self):
        (a, b), content = self.start(self.plan("ab")), os.urandom(1 << 20)
        client(a, "s3").create_bucket(Bucket="code")
        client(a, "s3").put_object(Bucket="code", Key="a.zip", Body=content)
        self.stop(b)
        [file] = (b.data / "uploads").glob("*.blob")
        file.write_bytes(file.read_bytes().replace(content[500:600], bytes(100)))
        self.assertEqual(client(b.start(), "s3").get_object(Bucket="code", Key="a.zip")["Body"].read(), content)

    @full_only
    def test_the_space_of_replaced_uploads_comes_back(self):
        nodes, _ = self.three()
        s3 = client(nodes[1], "s3")
        s3.create_bucket(Bucket="code")
        for _ in range(6):
            content = os.urandom(20 << 20)
            s3.put_object(Bucket="code", Key="a.zip", Body=content)
        # Each piece of 4 MiB has its own file.
        wait_until(lambda: all(len(list((node.data / "uploads").glob("*.blob"))) == 5 for node in nodes), "one upload is left", 180)
        self.assertEqual(s3.get_object(Bucket="code", Key="a.zip")["Body"].read(), content)


class Draining(RecordsCase):
    def test_responses_close_their_connections_during_the_drain_delay(self):
        config = deployers.settings(apis=[{"name": "a", "routes": {"$default": {"mock": 200}}}])
        config["node"]["drain_delay"] = "60s"
        node = Node(self, config).start()
        connection = http.client.HTTPConnection("127.0.0.1", node.port(), timeout=30)
        self.addCleanup(connection.close)
        self.addCleanup(node.process.kill)

        def closes():
            connection.request("GET", "/")
            response = connection.getresponse()
            response.read()
            return response.status, response.will_close
        self.assertEqual(closes(), (200, False))
        node.process.send(signal.SIGTERM)
        wait_until(lambda: closes() == (200, True), "a response closes its connection")
        self.assertEqual(closes(), (200, True))


if __name__ == "__main__":
    unittest.main()
