"""Runs the Ingress conformance scenarios from their Gherkin files, which hold their own answers. An unknown step is an error."""
import dataclasses
import json
import re
import secrets
import textwrap
import urllib.parse

from conformance_certificates import Certificate, client_context
from conformance_requests import app_of
from conformance_status import expect
from support.kube_api import documents
from support.kube_cluster import DATA
from support.kube_control_plane import eventually
from support.kube_echo import HTTP
from support.wire import Wire

STEPS = []


@dataclasses.dataclass
class Scenario:
    """A step is a list: its sentence, then its block of text or the rows of its table."""
    title: str
    steps: list = dataclasses.field(default_factory=list)
    examples: list = dataclasses.field(default_factory=list)


def read_feature(name):
    """The background and the scenarios."""
    sections, table = [Scenario("Background")], None
    lines = iter((DATA / f"ingress/features/{name}.feature").read_text().splitlines())
    for line in map(str.strip, lines):
        keyword, _, rest = line.partition(" ")
        if keyword.startswith("Scenario"):
            sections.append(Scenario(line))
        elif keyword in ("Given", "When", "Then", "And", "But"):
            sections[-1].steps.append(table := [rest])
        elif keyword == "Examples:":
            table = sections[-1].examples
        elif keyword == "|":
            table.append([cell.strip() for cell in line.split("|")[1:-1]])
        elif keyword == '"""':
            block = []
            while (text := next(lines)).strip() != '"""':
                block.append(text)
            table.append(textwrap.dedent("\n".join(block)))
    return sections[0], sections[1:]


def step(pattern):
    def register(function):
        STEPS.append((re.compile(pattern), function))
        return function
    return register


class IngressRunner:
    """Needs a default IngressClass. The Ingresses are deleted when `test` ends."""

    def __init__(self, test, cluster, deadline=60):
        self.test, self.cluster, self.deadline = test, cluster, deadline

    def run(self, scenario):
        """Requests are repeated until the whole scenario passes, because a controller may write a status before it serves."""
        names, *rows = scenario.examples or [[], []]
        for row in rows:
            def perform(row=row):
                for sentence, *attached in scenario.steps:
                    for name, value in zip(names, row):
                        sentence = sentence.replace(f"<{name}>", value)
                    [(match, function)] = [(match, function) for pattern, function in STEPS if (match := pattern.fullmatch(sentence))]
                    function(self, *match.groups(), *attached)
                return True
            sends = any(each[0].startswith("I send") for each in scenario.steps)
            eventually(perform, f"{scenario.title} {row}", self.deadline if sends else 0)

    @step("a new random namespace")
    def new_namespace(self):
        self.namespace = self.cluster.namespace(f"ingress-{secrets.token_hex(4)}")

    @step('a self-signed TLS secret named "(.*)" for the "(.*)" hostname')
    def secret(self, name, host):
        self.certificates = {host: Certificate(self.cluster.folder / name, [host])}
        self.cluster.tls_secret(name, *self.certificates[host].files, self.namespace)

    @step('an Ingress resource named "(.*)" with this spec:')
    def ingress_with_spec(self, name, spec):
        self.ingress(None, {"kind": "Ingress", "metadata": {"name": name}, "spec": documents(spec)[0]})

    @step("an Ingress resource( in a new random namespace)?")
    def ingress(self, in_new_namespace, manifest):
        if in_new_namespace:
            self.new_namespace()
        [self.object] = documents(manifest)
        spec = self.object["spec"]
        backends = [spec.get("defaultBackend"), *(path["backend"] for rule in spec.get("rules", []) for path in rule["http"]["paths"])]
        for name, port in {each["service"]["name"]: each["service"]["port"] for each in backends if each}.items():
            self.cluster.pod(name, self.namespace)
            ports = [{"name": port.get("name", ""), "port": port.get("number", 8080), "targetPort": HTTP}]
            service = {"kind": "Service", "metadata": {"name": name}, "spec": {"selector": {"app": name}, "ports": ports}}
            self.cluster.apply(service, self.namespace)
        self.cluster.put(self.object, self.namespace)
        self.test.addCleanup(self.cluster.remove, self.object, self.namespace)

    def addresses(self, name):
        return self.cluster.get("Ingress", name, self.namespace)["status"]["loadBalancer"].get("ingress")

    @step("The Ingress status shows the IP address or FQDN where it is exposed")
    def has_address(self):
        self.address = eventually(lambda: self.addresses(self.object["metadata"]["name"]), "the Ingress has an address")[0]["ip"]
        self.targets = {}

    @step("The Ingress status should not contain the IP address or FQDN")
    def has_no_address(self):
        """The controller has seen this Ingress once it has given an address to a later one."""
        name, [rule] = self.object["metadata"]["name"], self.object["spec"]["rules"]
        self.ingress_with_spec("later", {"rules": [{**rule, "host": "later"}]})
        self.has_address()
        eventually(lambda: self.send("GET", "http://later").status == 200, "the later Ingress is served")
        expect(self.addresses(name), None, "the Ingress's address")
        expect(self.send("GET", f"http://{rule['host']}").status, 404, "the status")

    @step(r'The backend deployment "(.*)" for the ingress resource is scaled to (\d+)')
    def scale(self, name, count):
        for _ in range(int(count) - 1):
            self.cluster.pod(name, self.namespace)
        self.cluster.publish(name, self.namespace)

    @step(r'I send a "(\w+)" request to (.*)')
    def send(self, method, text):
        """Follows redirects, as upstream's client does."""
        url = urllib.parse.urlsplit(text.replace('"', ""))
        port, tls = (443, client_context("http/1.1")) if url.scheme == "https" else (80, None)
        self.targets[port] = self.targets.get(port) or self.cluster.targets(self.address, port)
        assert self.targets[port], f"port {port} has no endpoints"
        ip, target = self.targets[port][0]
        with Wire(target, ip, tls, url.hostname) as wire:
            self.presented, body = tls and wire.socket.getpeercert(True), b"" if method in ("POST", "PUT", "PATCH") else None
            fields = [("User-Agent", "Go-http-client/1.1")]
            self.response = wire.request(method, url.path or "/", fields, body, host=url.hostname or self.address)
        return self.send(method, self.response.get("location")) if self.response.status in (301, 302, 303, 307, 308) else self.response

    @step(r"I send (\d+) requests to (.*)")
    def send_many(self, count, url):
        self.responses = [self.send("GET", url) for _ in range(int(count))]

    @step(r"all the responses status-code must be (\d+) and the response body should contain the IP address of (\d+) different .* pods")
    def spread(self, status, count):
        expect({each.status for each in self.responses}, {int(status)}, "the set of statuses")
        expect(len({json.loads(each.body)["pod"] for each in self.responses}), int(count), "the number of pods")

    @step('the secure connection must verify the "(.*)" hostname')
    def verifies(self, host):
        assert self.presented == self.certificates[host].der, "the server has another certificate"

    @step(r"the response status-code must be (\d+)")
    def status(self, status):
        expect(self.response.status, int(status), "the status")

    @step('the response must be served by the "(.*)" service')
    def served_by(self, name):
        echo = json.loads(self.response.body)
        expect((echo["namespace"], app_of(echo)), (self.namespace, name), "the backend")

    @step('the response proto must be "(.*)"')
    def version(self, version):
        expect(self.response.version, version, "the response's version")

    @step('the request (method|path|proto|host) must be "(.*)"')
    def received(self, part, value):
        expect(json.loads(self.response.body)[part], f"/{value}" if part == "path" else value, f"the request's {part}")

    @step("the (request|response) headers must contain <key> with matching <value>")
    def headers(self, side, _, *rows):
        values_of = self.response.all if side == "response" else json.loads(self.response.body)["headers"].get
        for name, value in rows:
            values = values_of(name.lower())
            assert values and value in ("*", *values), f"the {side} header {name} is {values}"
