"""Nodes whose management APIs are on, and AWS's own clients for them. boto3 comes from the environment that `ops/setup` made."""
import functools
import json
import os

import boto3
import botocore.auth
import botocore.awsrequest
import botocore.config
import botocore.credentials
from botocore.exceptions import ClientError  # noqa: F401

from support.cluster_nodes import gossip_address, node
from support.harness import ROOT, Gateway, free_port, loopback, wait_until

TOOLS = ROOT / "var/test/venv"
KEY, SECRET = "AKIDDEPLOYER", "a-secret-for-deploying-in-tests"
READER, READER_SECRET = "AKIDREADER", "a-secret-for-reading-metrics"
TOKEN = "an-admin-token-for-tests"
AUTHORIZED = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}


def settings(name="a", seeds=None, permissions=None, **sections):
    """A node without APIs of its own. With `seeds`, even empty ones, it is part of a cluster. `permissions` are those of KEY."""
    config = {
        "node": {"name": name, "workers": 1, "data": "var", "drain": "10s"}, "listeners": [{"address": loopback(free_port())}],
        "admin": {"listen": loopback(free_port()), "token": TOKEN, "access_keys": {KEY: SECRET, READER: READER_SECRET}, "deployers": [KEY]},
        **sections}
    if permissions:
        config["admin"]["permissions"] = {KEY: permissions}
    return config if seeds is None else {**config, "cluster": node(name, seeds)["cluster"]}


def admin(gateway, path):
    return json.loads(gateway.admin(path, fields=AUTHORIZED).text)


def alive(gateway):
    return sorted(member["name"] for member in admin(gateway, "/members")["members"] if member["state"] == "alive")


def cluster(enter, count=3, environment=None, **sections):
    """Starts nodes that see each other. `enter` is a test's `enterContext` or `enterClassContext`."""
    nodes = []
    for name in "abcdefg"[:count]:
        nodes.append(enter(Gateway(settings(name, [gossip_address(n) for n in nodes[:1]], **sections), environment)))
    wait_until(lambda: all(len(alive(n)) == count for n in nodes), "all nodes see each other")
    return nodes


def endpoint(gateway):
    return f"http://{gateway.config['admin']['listen']}"


@functools.cache
def _session():
    return boto3.session.Session()


def client(gateway, service="apigateway", key=KEY, secret=SECRET, region="us-east-1", **options):
    """It does not retry, so that a test sees every error."""
    config = botocore.config.Config(retries={"total_max_attempts": 1}, proxies={}, **options)
    return _session().client(service, region, endpoint_url=endpoint(gateway), aws_access_key_id=key, aws_secret_access_key=secret,
                             config=config)


def signed(gateway, method, path, body=b"", service="apigateway"):
    """A signed request that no client has an operation for."""
    request = botocore.awsrequest.AWSRequest(method, endpoint(gateway) + path, data=body)
    botocore.auth.SigV4Auth(botocore.credentials.Credentials(KEY, SECRET), service, "us-east-1").add_auth(request)
    return gateway.admin(path, method, dict(request.headers), body or None)


def tool_environment(gateway):
    """For a tool that finds its endpoint and credentials in the environment."""
    return {**os.environ, "AWS_ENDPOINT_URL": endpoint(gateway), "AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET,
            "AWS_DEFAULT_REGION": "us-east-1", "AWS_REGION": "us-east-1", "NO_PROXY": "127.0.0.1", "no_proxy": "127.0.0.1"}


def call(gateway, api, target, fields=(), method="GET", body=None, host=None):
    """A request to a deployed API. It goes to the node's listener, whatever the host is."""
    with gateway.wire() as wire:
        return wire.request(method, target, [*fields, ("Connection", "close")], body, host=host or f"{api}.execute-api.localhost")


def text(gateway, api, target="/prod/", **options):
    """The response's body, or its status if that is not 200."""
    response = call(gateway, api, target, **options)
    return response.body.decode() if response.status == 200 else response.status


def mock_api(aws, answer, name="shop", **method):
    """Creates a REST API whose root responds to GET with `answer`, and returns the parameters that name that method."""
    made = aws.create_rest_api(name=name)
    place = {"restApiId": made["id"], "resourceId": made["rootResourceId"], "httpMethod": "GET"}
    aws.put_method(**place, **{"authorizationType": "NONE", **method})
    aws.put_method_response(**place, statusCode="200")
    aws.put_integration(**place, type="MOCK", requestTemplates={"application/json": '{"statusCode": 200}'})
    respond_with(aws, place, answer)
    return place


def respond_with(aws, place, answer):
    aws.put_integration_response(**place, statusCode="200", responseTemplates={"application/json": answer})


def replace(path, value):
    return {"op": "replace", "path": path, "value": value}
