"""Members of a cluster with API keys and a quota."""
from support.api_keys import keyed
from support.cluster_nodes import gossip_address, node, states
from support.harness import wait_until

QUOTA = {"quota": {"limit": 100, "period": "month"}}


def member(name, *seeds):
    config = keyed(plan=QUOTA, node={"name": name, "workers": 1})
    config["cluster"] = node(name, [gossip_address(seed) for seed in seeds])["cluster"]
    return config


def wait_for_each_other(*nodes):
    names = {each.config["node"]["name"]: "alive" for each in nodes}
    wait_until(lambda: all(states(each) == names for each in nodes), "all nodes see each other")
