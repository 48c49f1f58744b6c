"""OpenAPI documents with integrations, and gateways that serve them."""
import json

from support.cluster_nodes import gossip_address, node, states
from support.harness import Gateway, configuration, wait_until

INTEGRATION = "x-amazon-apigateway-integration"
ANY = "x-amazon-apigateway-any-method"


def to(port, path="/{proxy}", type="http_proxy", host="127.0.0.1", scheme="http", **members):
    """An integration with a backend of this machine."""
    return {"type": type, "httpMethod": "ANY", "uri": f"{scheme}://{host}:{port}{path}", **members}


def document(paths, **extensions):
    """`paths` is {path: {method: integration}}. Path parameters are declared, and handed on to the backend under their names."""
    result = {}
    for path, methods in paths.items():
        names = [part.strip("{}+") for part in path.split("/") if part.startswith("{")]
        result[path] = {}
        for method, integration in methods.items():
            if names and "{" in integration.get("uri", "") and "payloadFormatVersion" not in integration:
                mapped = {f"integration.request.path.{name}": f"method.request.path.{name}" for name in names}
                integration = {**integration, "requestParameters": {**mapped, **integration.get("requestParameters", {})}}
            parameters = [{"name": name, "in": "path", "required": True, "schema": {"type": "string"}} for name in names]
            result[path][method] = {"parameters": parameters, "responses": {"200": {"description": "ok"}}, INTEGRATION: integration}
    named = {f"x-amazon-apigateway-{name.replace('_', '-')}": value for name, value in extensions.items()}
    return {"openapi": "3.0.1", "info": {"title": "Pets"}, "paths": result, **named}


def serve(apis, environment=None, **sections):
    """A gateway for {name: (document, settings)}; the first API has every host that is not another's."""
    entries, files = [], {}
    for name, (text, settings) in apis.items():
        files[f"{name}.json"] = json.dumps(text).encode()
        entries.append({"name": name, "id": name, "openapi": f"{name}.json", **({"hosts": ["*"]} if not entries else {}), **settings})
    return Gateway(configuration(**{"upstreams": {}, "apis": entries, **sections}), environment, files)


REST = {"protocol": "rest", "stages": {"dev": {}}}


def serve_together(stack, apis, environment=None, **sections):
    """Three such gateways that are one cluster. A section may be a function that makes it for each."""
    nodes = []
    for name in "abc":
        member = node(name, [gossip_address(other) for other in nodes[:1]])
        own = {key: value() if callable(value) else value for key, value in sections.items()}
        nodes.append(stack.enter_context(serve(apis, environment, node=member["node"], cluster=member["cluster"], **own)))
    wait_until(lambda: all(states(n) == dict.fromkeys("abc", "alive") for n in nodes), "all see each other")
    return nodes
