"""Deploys OpenAPI documents through the admin API or a reload, and reads which version is served."""
import json

HOST = "shop.execute-api.localhost"


def document(version, resources=1, upstream=None):
    """An API whose resources say which version of it answers; with one that needs an upstream of the node, where that is wished."""
    def mock(text):
        return {"type": "mock", "requestTemplates": {"application/json": '{"statusCode": 200}'},
                "responses": {"default": {"statusCode": "200", "responseTemplates": {"application/json": text}}}}

    def resource(integration):
        return {"get": {"responses": {"200": {"description": "ok"}}, "x-amazon-apigateway-integration": integration}}
    paths = {f"/r{number}": resource(mock(version)) for number in range(resources)}
    if upstream:
        paths["/up"] = resource({"type": "http_proxy", "httpMethod": "GET", "uri": f"http://{upstream}/",
                                 "connectionType": "VPC_LINK", "connectionId": upstream})
    return json.dumps({"openapi": "3.0.1", "info": {"title": "shop", "version": version}, "paths": paths}).encode()


def deploying(config):
    """The same node with an API of a document beside its own."""
    config["apis"].append({"openapi": "shop.json", "id": "shop", "stages": {"prod": {}}})
    return config


def version(gateway, path="/prod/r0"):
    """What a node answers: the version, or the status where that is another than 200."""
    with gateway.wire() as wire:
        answer = wire.request("GET", path, [("Connection", "close")], host=HOST)
    return answer.body.decode() if answer.status == 200 else answer.status


def put(gateway, text):
    """Replaces the node's document in one step."""
    fresh = gateway.folder / "shop.new"
    fresh.write_bytes(text)
    fresh.rename(gateway.folder / "shop.json")


def reload(gateway, query=""):
    answer = gateway.admin("/reload" + query, "POST", {"Content-Type": "application/json"}, "{}")
    return answer.status, json.loads(answer.text)


def deployed(gateway):
    """What the node knows of the API."""
    return {d["id"]: d for d in json.loads(gateway.admin("/deployments").text)["deployments"]}["shop"]
