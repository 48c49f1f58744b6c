"""Calls to the admin API that capture requests and read them."""
import json

from support.deployers import AUTHORIZED, admin
from support.harness import wait_until


def post(gateway, path, /, **body):
    response = gateway.admin(path, "POST", AUTHORIZED, json.dumps(body))
    return response.status, json.loads(response.text)


def recorded(gateway, count=1):
    """The latest requests of all nodes in detail, by node."""
    def listed():
        nodes = admin(gateway, "/requests?scope=cluster")["nodes"]
        found = [(name, each["id"]) for name, node in nodes.items() for each in (node or {}).get("requests", [])]
        return found if len(found) >= count else None
    return [{"node": name, **admin(gateway, f"/requests?scope=cluster&id={key}")["nodes"][name]["requests"][0]}
            for name, key in wait_until(listed, f"{count} requests are recorded")]
