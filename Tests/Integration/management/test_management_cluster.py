"""AWS's management APIs in a cluster: any node takes a change, changes survive crashes, and a partition loses none."""
import concurrent.futures
import signal
import unittest

from support import deployers
from support.deployers import ClientError, alive, client, cluster, mock_api, replace, respond_with, text
from support.harness import free_port, wait_until
from support.machines import Machine, Node


def outcome(operation, **parameters):
    try:
        operation(**parameters)
    except ClientError as error:
        return error.response["ResponseMetadata"]["HTTPStatusCode"]
    return 200


class ThreeNodes(unittest.TestCase):
    def setUp(self):
        self.nodes = cluster(self.enterContext)
        self.clients = [client(node) for node in self.nodes]

    def answers(self, api, nodes=None):
        return [text(node, api) for node in nodes or self.nodes]

    def test_an_acknowledged_change_is_read_and_served_on_every_node_and_conflicts_are_ordered(self):
        place = mock_api(self.clients[0], "first")
        api = place["restApiId"]
        for number in range(6):
            respond_with(self.clients[number % 3], place, f"version {number}")
            self.clients[(number + 1) % 3].create_deployment(restApiId=api, stageName="prod")
            self.assertEqual(self.answers(api), [f"version {number}"] * 3)

        def create(number):
            aws = self.clients[number % 3]
            return outcome(aws.create_resource, restApiId=api, parentId=place["resourceId"], pathPart=f"$p{number // 3}")
        with concurrent.futures.ThreadPoolExecutor(9) as pool:
            statuses = list(pool.map(create, range(18)))
        self.assertEqual([sorted(statuses[start:start + 3]) for start in range(0, 18, 3)], [[200, 409, 409]] * 6)
        self.assertEqual([len(aws.get_resources(restApiId=api)["items"]) for aws in self.clients], [7] * 3)
        for part in ("$default", "{$name}"):
            self.assertEqual(outcome(self.clients[0].create_resource, restApiId=api, parentId=place["resourceId"], pathPart=part), 400)

    def test_changes_survive_crashes_and_a_returning_node_catches_up(self):
        places = [mock_api(self.clients[0], "one") for _ in range(4)]
        apis = [place["restApiId"] for place in places]
        for api in apis:
            self.clients[0].create_deployment(restApiId=api, stageName="prod")
        self.nodes[0].process.kill()
        self.assertEqual(self.answers(apis[-1], self.nodes[1:]), ["one"] * 2)
        # Changes may get 503 until a leader is elected.
        statuses = {outcome(self.clients[1].update_rest_api, restApiId=api, patchOperations=[replace("/name", "b")]) for api in apis}
        self.assertLessEqual(statuses, {200, 503})
        wait_until(lambda: all(outcome(self.clients[1].update_rest_api, restApiId=api, patchOperations=[replace("/name", "c")]) == 200
                               for api in apis), "another node leads", 60)
        respond_with(self.clients[2], places[0], "two")
        self.clients[1].create_deployment(restApiId=apis[0], stageName="prod")
        self.clients[2].delete_rest_api(restApiId=apis[1])
        self.nodes[0].start()
        wait_until(lambda: [text(self.nodes[0], api) for api in apis] == ["two", 404, "one", "one"], "the node has caught up")
        for node in self.nodes:
            node.process.send(signal.SIGKILL)
            node.process.kill()
        self.nodes[0].start()
        self.assertEqual([text(self.nodes[0], api) for api in apis], ["two", 404, "one", "one"])
        # Alone, it is no majority.
        self.assertEqual(outcome(self.clients[0].create_rest_api, name="alone"), 503)
        self.assertEqual(outcome(self.clients[0].get_rest_apis), 503)


class Partition(unittest.TestCase):
    def test_of_two_nodes_that_are_cut_off_only_the_voter_takes_calls(self):
        machines, addresses = [Machine(self), Machine(self)], ["10.44.0.1", "10.44.0.2"]
        machines[0].connect(machines[1], "wire", *addresses)
        nodes, port = [], free_port()
        for name, machine, address in zip("ab", machines, addresses, strict=True):
            config = deployers.settings(name, [f"{other}:{port}" for other in addresses if other != address])
            config["cluster"]["listen"] = f"{address}:{port}"
            nodes.append(Node(self, config, machine).start())
        wait_until(lambda: all(len(alive(node)) == 2 for node in nodes), "the nodes see each other")

        def on(node, operation, **parameters):
            with node.network():
                return getattr(client(node), operation)(**parameters)

        def rename(node, name):
            return outcome(lambda: on(node, "update_rest_api", restApiId=api, patchOperations=[replace("/name", name)]))
        api = on(nodes[0], "create_rest_api", name="before")["id"]
        machines[0].run("ip link set wire down")
        wait_until(lambda: all(len(alive(node)) == 1 for node in nodes), "each node is alone", 60)
        self.assertEqual([rename(nodes[0], "voter"), rename(nodes[1], "follower")], [200, 503])
        machines[0].run("ip link set wire up")
        wait_until(lambda: outcome(lambda: on(nodes[1], "get_rest_apis")) == 200, "the follower has its leader again", 90)
        self.assertEqual([on(node, "get_rest_api", restApiId=api)["name"] for node in nodes], ["voter"] * 2)


if __name__ == "__main__":
    unittest.main()
