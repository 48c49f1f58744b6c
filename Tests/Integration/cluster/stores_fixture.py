"""The part of a release's fixture that needs other servers or many changes: `certificates`, `aws-stacks`, `iam-names`, a trimmed Raft log.

The node is standalone, so a later build can get these only from its files. record_release.py records it."""
import contextlib
import hashlib
import json
import socket
import ssl
import time

from edge import ZONE, Pebble, Site
from support import data_servers, deployers, release_fixture
from support.harness import loopback, wait_until
from support.moto_server import ACCOUNT, KEYS, Moto
from support.serverless import node_with, reload
from test_formats import get_record

# A certificate is stored under its authority's URL, so the port is the same in every run. It is below the ports that tests draw from.
AUTHORITY_PORT = 14000
CERTIFICATE_LIFETIME_SECONDS = 90 * 86_400
# The log is trimmed once it has 32 MiB. Large entries of one letter reach that quickly, and take almost no space in the archive.
FILLER = "x" * 1_000_000
FILLER_CHANGES = 35

STACK_HOST = "orders.test"
SIGNED_HOST = "signed.test"
TABLE = data_servers.table()
# The API responds with the table's name, which only the existing stack knows.
TABLE_NAME_METHOD = {
    "responses": {"200": {"description": "ok"}},
    "x-amazon-apigateway-integration": {
        "type": "mock", "requestTemplates": {"application/json": '{"statusCode": 200}'},
        "responses": {"default": {"statusCode": "200", "responseTemplates": {"application/json": {"Ref": "Orders"}}}}}}
API = data_servers.resource("Serverless::Api", StageName="prod", DefinitionBody={
    "openapi": "3.0.1", "info": {"title": "orders", "version": "1"}, "paths": {"/table": {"get": TABLE_NAME_METHOD}}})
FILES = {"template.json": {"Transform": "AWS::Serverless-2016-10-31", "Resources": {"Orders": TABLE, "Api": API}}}


class Authority(Pebble):
    """Pebble on AUTHORITY_PORT."""

    def __init__(self, site):
        resolver = f"{Site.host(1)}:{site.dns}"
        super().__init__(site, resolver, CERTIFICATE_LIFETIME_SECONDS, listenAddress=loopback(AUTHORITY_PORT))

    def run(self, command, environment=None):
        self.port = AUTHORITY_PORT
        super().run(command, environment)


def settings(**sections):
    return deployers.settings(execute_api={"account": ACCOUNT}, **sections)


def certificate_sections(site, **acme):
    config = site.node(1, seed=None, names=[ZONE])
    directory = f"https://{loopback(AUTHORITY_PORT)}/dir"
    return {"listeners": config["listeners"], "dns": config["dns"], "acme": {"directory": directory, **acme}}


def stack_sections(endpoint):
    stack = {"name": "orders", "template": "template.json", "aws_stack": "shop", "apis": {"Api": {"hosts": [STACK_HOST]}}}
    return {"stacks": [stack], "aws": {"endpoint": endpoint}}


def iam_sections(users=("kept", "replaced")):
    api = {"name": "signed", "hosts": [SIGNED_HOST], "routes": {"$default": {"mock": 200, "authorizer": "aws_iam"}}}
    return {"apis": [api], "iam": {"users": dict.fromkeys(users, {"policies": ["AmazonAPIGatewayInvokeFullAccess"]})}}


def presented_certificate(site):
    """The SHA-256 of the certificate. It is not verified, because that would depend on today's date."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    with socket.create_connection((Site.host(1), site.https), 10) as plain, context.wrap_socket(plain, server_hostname=ZONE) as secure:
        return hashlib.sha256(secure.getpeercert(binary_form=True)).hexdigest()


def certificate_state(gateway):
    return next(entry["acme"] for entry in deployers.admin(gateway, "/certs") if "acme" in entry)


def has_log_entry(data, index):
    """StorageLayout.swift has the keys. The node must be stopped."""
    return get_record(data / "control-plane", b"l" + index.to_bytes(8, "big")) is not None


def create_existing_stack(server):
    """Returns the name that the server gave the table."""
    formation = data_servers.client(server, "cloudformation")
    template = {"Resources": {"Orders": TABLE}, "Outputs": {"Table": {"Value": {"Ref": "Orders"}}}}
    formation.create_stack(StackName="shop", TemplateBody=json.dumps(template))
    return data_servers.outputs(data_servers.settled(formation, "shop"))["Table"]


def create_sessions(gateway):
    """Returns temporary credentials by user. The user `replaced` is then removed and added again, which ends its session."""
    sessions = {}
    for user in ("kept", "replaced"):
        issued = release_fixture.admin_json(gateway, "/iam/sessions/create", {"user": user}, deployers.AUTHORIZED)
        sessions[user] = [issued[name] for name in ("access_key_id", "secret_access_key", "session_token")]
    for config in (gateway.config | iam_sections(["kept"]), gateway.config):
        gateway.write(config)
        status, message = reload(gateway)
        assert status == 200, message
    return sessions


def deploy(gateway, name):
    """Returns the id of a new API that responds with its name."""
    rest = deployers.client(gateway)
    api = deployers.mock_api(rest, name, name)["restApiId"]
    rest.create_deployment(restApiId=api, stageName="prod")
    return api


def trim_log(gateway):
    """Deploys an API before the log is trimmed and another one after it, and returns their ids by name."""
    apis = {"before": deploy(gateway, "before")}
    rest = deployers.client(gateway)
    filled = rest.create_rest_api(name="filler")["id"]
    for number in range(FILLER_CHANGES):
        rest.update_rest_api(restApiId=filled, patchOperations=[deployers.replace("/description", f"{number}{FILLER}")])
    rest.delete_rest_api(restApiId=filled)
    apis["after"] = deploy(gateway, "after")
    return apis


def record(fixture):
    site = Site()
    with contextlib.ExitStack() as stack:
        authority = stack.enter_context(Authority(site))
        aws = stack.enter_context(Moto())
        table = create_existing_stack(aws)
        config = settings(**certificate_sections(site, trust=str(authority.trust)), **stack_sections(aws.url), **iam_sections())
        gateway = stack.enter_context(node_with(config, FILES, KEYS))
        wait_until(lambda: authority.serial(Site.host(1), site.https), "the node presents the authority's certificate", 90)
        contents = {
            "certificate": presented_certificate(site), "certificate_state": certificate_state(gateway), "table": table,
            "apis": trim_log(gateway), "sessions": create_sessions(gateway), "time": int(time.time())}
        last_index = deployers.admin(gateway, "/records")["applied_index"]
        gateway.stop()
        data = gateway.folder / "var"
        release_fixture.pack(gateway, fixture / "stores.tar.gz")
        # Only now, because opening the database changes its files.
        assert has_log_entry(data, last_index) and not has_log_entry(data, 1), "the log was not trimmed; raise FILLER_CHANGES"
    (fixture / "stores.json").write_text(json.dumps(contents, indent=1) + "\n")
