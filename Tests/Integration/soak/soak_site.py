"""A node or a cluster with everything that the kinds of operation need. Its stores are small, so that they reach their limits early."""
import collections
import contextlib
import itertools
import json
import os
import sysconfig
import tempfile
import time
from pathlib import Path

from soak_probes import Probe
from soak_services import DEADLINE, QUEUE, STREAM, Backend, Kubernetes
from support.cluster_nodes import gossip_address
from support.deployers import AUTHORIZED, admin, alive, client, settings
from support.deployments import deploying, document
from support.harness import free_port, loopback, wait_until
from support.image_registry import Registry
from support.issuers import Issuer, inline
from support.logins import Provider
from support.preload import preloading
from support.serverless import node_with, write
from support.sockets import IAM

KEY = "a-configured-key-0123456789"
# Everything that an operation creates and deletes again has this in its name.
TEMPORARY = "temp"
IDENTITIES = "arn:aws:iam::000000000000:"
COMPANION = {"role": IDENTITIES + "role/data", "types": ["AWS::IoT::TopicRule"], "code_bucket": "code",
             "roles": {"prefix": "app-", "boundary": IDENTITIES + "policy/boundary", "principal": IDENTITIES + "role/node"}}
WORKER = """
const http = require('http'), agent = new http.Agent({keepAlive: true});
exports.handler = async (event) => {
    if (event.routeArn) return {isAuthorized: event.headers.authorization.startsWith('good')};
    if (event.requestContext) return {statusCode: 200, body: event.body ?? ''};
    if (event.echo) return event;
    const names = event.Records?.map(each => each.body ?? atob(each.kinesis.data)) ?? [event.name];
    console.log(names[0]);
    await new Promise((done, fail) => http.request(process.env.DONE, {method: 'POST', agent}, response => response.resume().on('end', done))
        .on('error', fail).end(JSON.stringify(names)));
};"""


class Site(contextlib.ExitStack):
    addCleanup = contextlib.ExitStack.callback

    def __init__(self, size, clock=None):
        super().__init__()
        self.size, self.clock = size, clock
        self.nodes, self.clients, self.numbers = [], {}, itertools.count()

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            self.start()
            on_failure.pop_all()
        return self

    def start(self):
        self.folder = self.enter_context(tempfile.TemporaryDirectory(prefix="soak-"))
        self.backend = self.enter_context(Backend())
        self.registry = Registry(Path(self.folder), free_port())
        self.callback(self.registry.kill)
        self.provider = self.enter_context(Provider(time.time))
        self.provider.seen, self.provider.revoked = collections.deque(maxlen=1), collections.deque(maxlen=1)
        self.kubernetes = Kubernetes(self)
        self.gateway_port, self.ingress_port = free_port(), free_port()
        self.stream_port = free_port()
        self.kubernetes.put("gatewayclasses", "own", spec={"controllerName": "tidegate.dev/gateway-controller"})
        self.kubernetes.put("gateways", "edge", spec={
            "gatewayClassName": "own", "listeners": [
                {"name": "web", "protocol": "HTTP", "port": self.gateway_port},
                {"name": "stream", "protocol": "TCP", "port": self.stream_port}]})
        self.kubernetes.put("ingresses", "keeps-the-port-open", spec={
            "rules": [{"host": "other", "http": {"paths": [{"path": "/", "pathType": "Prefix"}]}}]})
        kubeconfig = {"current-context": "c", "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
                      "clusters": [{"name": "c", "cluster": {"server": f"http://{loopback(self.kubernetes.server_port)}"}}],
                      "users": [{"name": "u", "user": {"token": "first"}}]}
        environment = {**preloading("allocations", self.folder, "-O2"), "ALLOCATION_COUNTERS": self.folder, "AWS_ACCESS_KEY_ID": "test",
                       "AWS_SECRET_ACCESS_KEY": "test", "AWS_ENDPOINT_URL": f"http://{loopback(self.backend.port)}"}
        # A node looks up the host of a tagged fallback.
        environment["LD_PRELOAD"] += " " + preloading("no_dns", self.folder)["LD_PRELOAD"]
        # The system's Python lacks awslambdaric, so each node keeps retrying its installation.
        Path(self.folder, "python3").symlink_to("/usr/bin/python3")
        environment |= {"PATH": f"{self.folder}:{os.environ['PATH']}", "PIP_NO_INDEX": "1", "PIP_FIND_LINKS": os.devnull}
        # The real pip takes a second of CPU to fail.
        packages = sysconfig.get_path("purelib", "posix_user", {"userbase": self.folder})
        write(Path(packages), {"pip.py": "if __name__ == '__main__': raise SystemExit('ERROR: No matching distribution found')"})
        environment["PYTHONUSERBASE"] = self.folder
        if self.clock:
            environment |= {**self.clock.environment, "LD_PRELOAD": f"{environment['LD_PRELOAD']} {self.clock.environment['LD_PRELOAD']}"}
        for index in range(self.size):
            node = node_with(self.configuration(index), {"kubeconfig": kubeconfig, "shop.json": document("first"),
                                                         "moving.json": document("new")}, environment)
            self.nodes.append(self.enter_context(node))
        if self.size > 1:
            wait_until(lambda: all(len(alive(node)) == self.size for node in self.nodes), "all nodes see each other", DEADLINE)
            wait_until(lambda: all(len(admin(node, "/records")["voters"]) == self.size for node in self.nodes), "all nodes vote", DEADLINE)
        self.probe = Probe(self.nodes, self.folder)

    def configuration(self, index):
        main = {"upstream": "main"}
        routes = {"ANY /plain": main, "GET /cached": {**main, "cache": {}}, "GET /keyed": {**main, "api_key_required": True},
                  "POST /function": {"function": "worker"},
                  **{f"GET /{name}": {**main, "authorizer": name} for name in ("jwt", "lambda", "login")}}
        sockets = {"$connect": {"function": "worker"}, "$disconnect": {"function": "worker"}, "echo": {"echo": True}}
        worker = {**inline(WORKER), "memory": "512MiB", "environment": {"DONE": f"http://{loopback(self.backend.port)}/done"},
                  "concurrency": {"min": 2, "max": 2},
                  "sources": [{"arn": QUEUE, "batch": 1}, {"arn": STREAM, "start": "trim_horizon", "batch": 1}]}
        tenants = {**inline("exports.handler = async (_, context) => globalThis.first ??= context.tenantId"), "memory": "512MiB",
                   "tenant_isolation": True, "concurrency": {"min": 1, "max": 1}}
        config = settings(
            "abc"[index], [gossip_address(node) for node in self.nodes[:1]] if self.size > 1 else None,
            {"layers": {"Public": "fetch"}, "functions": ["*"], "strict": True, "companion": COMPANION},
            upstreams={"main": loopback(self.backend.port)}, functions={"worker": worker, "tenants": tenants}, iam=IAM,
            apis=[{"name": "site", "protocol": "http", "hosts": ["a.test"], "routes": routes, "mcp": True},
                  {"name": "chat", "id": "chat", "protocol": "websocket", "hosts": ["chat.test"], "websocket": {"routes": sockets},
                   "stages": {"live": {}}}],
            authorizers={"jwt": Issuer.authorizer(self.provider), "login": self.provider.authorizer(session={"lifetime": "2m"}),
                         "lambda": {"type": "lambda", "function": "worker", "simple_responses": True, "ttl": "1m",
                                    "identity": ["header:Authorization"]}},
            usage_plans={"gold": {"apis": ["site"], "quota": {"limit": 4_000_000_000, "period": "month"}}},
            api_keys={"configured": {"value": KEY, "plans": ["gold"]}},
            cache={"ram": "2MiB"}, log={"access": "/dev/null", "functions": "off", "store": "1MiB"},
            kubernetes={"kubeconfig": "kubeconfig", "bind": f"127.0.0.{index + 1}", "addresses": ["127.0.0.1"],
                        "ingress": {"http_port": self.ingress_port, "https_port": free_port(), "without_class": True}})
        config["functions"]["uninstalled"] = {"runtime": "python3", "handler": "index.handler", "inline": "handler = print"}
        config["node"]["workers"] = 2
        config["function_host"] = {"registries": [{"name": loopback(self.registry.port)}]}
        config["listeners"].append({"address": loopback(free_port()), "private": True, "vpc_endpoint": "vpce-soak"})
        config["apis"].append({"openapi": "moving.json", "name": "moving", "hosts": ["moving.test"], "stages": {"prod": {}},
                               "fallback": {"url": f"http://{loopback(self.backend.port)}/plain"}})
        config["domains"] = [{"name": "portal.test", "portal": {
            "authorizer": "login", "plans": {"gold": {}}, "apis": [{"stage": "site", "url": "http://a.test"}]}}]
        return deploying(config)

    def name(self):
        """A name that has not been used before."""
        return f"{TEMPORARY}{next(self.numbers):08}"

    def aws(self, node, service):
        if (node, service) not in self.clients:
            self.clients[node, service] = client(node, service)
        return self.clients[node, service]

    def on_all_nodes(self, read, expected):
        """Waits until `read(node)` has the expected value on every node."""
        for node in self.nodes:
            with contextlib.suppress(AssertionError):
                wait_until(lambda node=node: read(node) == expected, "", DEADLINE)
                continue
            check(read(node), expected)


def check(actual, expected):
    if actual != expected:
        raise AssertionError(f"expected {expected!r:.200}, got {actual!r:.400}")


def post(node, path, /, **body):
    response = node.admin(path, "POST", AUTHORIZED, json.dumps(body))
    if response.status != 200:
        raise AssertionError(f"POST {path}: {response.status} {response.text:.400}")
    return json.loads(response.text)
