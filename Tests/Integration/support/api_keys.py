"""Configurations with API keys and usage plans, and requests that use them."""
import json

from support.harness import configuration

ACME, BETA, GONE = "acme-0123456789abcdef", "beta-0123456789abcdef", "gone-0123456789abcdef"
OPEN, KEYED = {"mock": 200, "api_key_required": False}, {"mock": 200}


def keyed(routes=None, plan=None, keys=None, **sections):
    """An API whose requests need a key, and the plan `gold` for it."""
    config = configuration(upstreams={}, routes=routes or {"GET /a": KEYED, "GET /b": KEYED, "GET /open": OPEN}, **sections)
    config["apis"][0]["api_key_required"] = True
    config["usage_plans"] = {"gold": {"apis": ["test"], **(plan or {})}}
    config["api_keys"] = keys or {"acme": {"value": ACME, "plans": ["gold"]}, "beta": {"value": BETA, "plans": ["gold"]}}
    return config


def key(value):
    return [("x-api-key", value)]


def usage(gateway, name="acme"):
    return json.loads(gateway.admin(f"/usage?key={name}").text)["keys"][0]
