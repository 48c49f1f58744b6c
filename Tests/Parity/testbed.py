"""What the cases of one file need around them: upstreams, and one gateway that serves all of their APIs, each at a host of its own."""
import base64
import contextlib
import hashlib
import json
import pathlib
import ssl
import subprocess
import tempfile

import handlers
from documents import written
from support.certificates import Authority
from support.harness import Gateway, binary, configuration, free_port, loopback
from support.moto_server import KEYS, Moto
from support.upstream import Upstream
from support.wire import head

# What the recorded client (Python's requests) sends of its own accord.
CLIENT = {"User-Agent": "python-requests/2.32.3", "Accept-Encoding": "gzip, deflate", "Accept": "*/*", "Connection": "keep-alive"}
# The recorder replaces every account id with this one.
ACCOUNT = "111111111111"


class Request:
    """The request of a case, as the client that was recorded would send it."""

    def __init__(self, fields):
        self.method, self.path = fields.take("method", "GET"), fields.take("path", "/")
        self.query, self.host = fields.take("query", ""), fields.take("host")
        self.stage = None
        if target := fields.take("rawTarget"):
            # That client sends one slash where a path starts with several.
            self.stage, slash, rest = target.lstrip("/").partition("/")
            self.path = slash + rest
        named = {name.lower(): (name, value) for name, value in {**CLIENT, **fields.take("headers", {})}.items()}
        self.body = None
        if fields.has("bodyBase64"):
            self.body = base64.b64decode(fields.take("bodyBase64"))
        elif fields.has("bodyText"):
            self.body = fields.take("bodyText").encode()
        elif "bodyJson" in fields:
            self.body = json.dumps(fields.take("bodyJson")).encode()
            named.setdefault("content-type", ("Content-Type", "application/json"))
        # A header with the value null is one that the client was told to leave out; one with a list comes as often.
        self.fields = [
            (name, one) for name, value in named.values() if value is not None for one in (value if isinstance(value, list) else [value])]

    def bytes(self, prefix, host):
        """`prefix` is the stage's part of the path."""
        chunked = any(n.lower() == "transfer-encoding" for n, _ in self.fields)
        length = len(self.body or b"") if self.body or self.method not in ("GET", "HEAD", "OPTIONS") else None
        fields = self.fields + ([("Content-Length", length)] if length is not None and not chunked else [])
        body = self.body or b""
        if chunked:
            body = (b"%x\r\n%s\r\n" % (len(body), body) if body else b"") + b"0\r\n\r\n"
        target = prefix + self.path + (f"?{self.query}" if self.query else "")
        return head(self.method, target, fields, host=self.host or host) + body


class Refused(Exception):
    """The gateway does not take the API of this case."""


class Api:
    """One API of the gateway, or why the gateway refuses it."""

    def __init__(self, bed, name, stage):
        self.bed, self.name, self.stage = bed, name, stage
        self.prefix = "" if stage == "$default" else f"/{stage}"
        self.refusal = None

    def ask(self, request, with_certificate=False):
        """The response; a request with a host of its own is for a domain, whose paths have no stage."""
        if self.refusal:
            raise Refused(self.refusal)
        with self.bed.wire(with_certificate) as wire:
            wire.send(request.bytes("" if request.host else self.prefix, f"{self.name}.execute-api.localhost"))
            return wire.read(request.method)


class Testbed:
    """Use it in a `with` block: first upstreams and APIs are added, then `start` serves them."""

    def __init__(self):
        self._stack, self._deployer = contextlib.ExitStack(), None
        self._entries, self._files, self._apis, self._domains = {}, {}, [], {}
        self._plans, self._functions, self._client = {}, {}, None
        self._authority, self.gateway = None, None
        self._iam = {"organization": "o-recorded", "users": {}, "policies": {}}
        self._moto, self._buckets, self._endpoints = None, {}, {}

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        return self._stack.__exit__(*exception)

    # ---- backends
    def upstream(self, handler):
        """An upstream of its own that answers everything by `handler`."""
        upstream = self._stack.enter_context(Upstream())
        upstream.on(None, handler)
        return upstream

    def moto(self):
        """The stand-in for AWS's services."""
        if not self._moto:
            self._moto = self._stack.enter_context(Moto())
        return self._moto

    def bucket(self, handler):
        """The name of a new S3 bucket whose requests go to `handler`, and the handler."""
        if not self._buckets:
            upstream = self.upstream(lambda exchange: self._buckets[exchange.request.target.split("/")[1]](exchange))
            self._endpoints["AWS_ENDPOINT_URL_S3"] = f"http://127.0.0.1:{upstream.port}"
        name = f"bucket-{len(self._buckets)}"
        self._buckets[name] = handler
        return name, handler

    @staticmethod
    def closed_port():
        """Where no backend listens."""
        return free_port()

    def secure_upstream(self, handler):
        """The same behind TLS, as `localhost`, with a certificate that the gateway trusts."""
        self._issue_certificate()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*self._certificate)
        upstream = self._stack.enter_context(Upstream(tls=context))
        upstream.on(None, handler)
        return upstream

    def _issue_certificate(self):
        if not self._authority:
            self._authority = self._stack.enter_context(Authority())
            self._certificate = self._authority.issue("localhost", "DNS:localhost")

    def function(self, handler):
        """The integration URI of a Node.js function whose handler has this body. It runs as a process of the gateway."""
        name = "f" + hashlib.sha256(handler.encode()).hexdigest()[:12]
        if name not in self._functions:
            folder = self._stack.enter_context(tempfile.TemporaryDirectory(prefix="function-"))
            pathlib.Path(folder, "index.js").write_text(handlers.module(handler))
            self._functions[name] = {"runtime": "nodejs20.x", "code": folder, "handler": "index.handler", "timeout": "20s"}
        arn = f"arn:aws:lambda:us-east-1:{ACCOUNT}:function:{name}"
        return f"arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/{arn}/invocations"

    def deployer(self, config):
        """A second gateway, for calls of the management API. The cases of a file share it."""
        self._deployer = self._deployer or self._stack.enter_context(Gateway(config))
        return self._deployer

    # ---- clients
    def ask_for_certificates(self):
        """Adds a second listener, which requires a client certificate."""
        self._issue_certificate()
        if not self._client:
            self._client = ssl.create_default_context(cafile=self._authority.certificate)
            self._client.load_cert_chain(*self._authority.issue("client", client=True))

    def wire(self, with_certificate):
        options = {"index": 1, "tls": self._client, "server_name": "localhost"} if with_certificate else {}
        return self.gateway.wire(timeout=30, **options)

    # ---- APIs
    def api(self, document, stage="dev", variables=None, canary=None, **options):
        """Adds an API: `document` is an object, or the text of a file. The same API twice is one."""
        entry = {**options, "stages": {stage: {"variables": variables or {}}}}
        if canary:
            entry["stages"][stage]["canary"] = {**canary, "openapi": self._file(canary["openapi"])}
        entry["openapi"] = self._file(document)
        name = "v" + hashlib.sha256(json.dumps(entry, sort_keys=True).encode()).hexdigest()[:9]
        self._entries[name] = {"name": name, "id": name, **entry}
        api = Api(self, name, stage)
        self._apis.append(api)
        return api

    def _file(self, document):
        text = document if isinstance(document, str) else json.dumps(written(document), indent=1)
        name = f"{hashlib.sha256(text.encode()).hexdigest()[:12]}.{'json' if text.lstrip()[:1] == '{' else 'yaml'}"
        self._files[name] = text.encode()
        return name

    def key(self, api, plan, enabled=True):
        """The value of a new API key, whose usage plan has these members and covers the API."""
        value = f"key-{len(self._plans):020}"
        self._plans[value] = (api.name, {"apis": [f"{api.name}/{api.stage}"], **plan}, enabled)
        return value

    def user(self, policy, account=None):
        """The access key of a new IAM user with this policy, in the API's account or in another."""
        name = f"user{len(self._iam['users'])}"
        key = (f"AKIA{name.upper()}", f"secret-of-{name}")
        self._iam["policies"][name] = policy
        self._iam["users"][name] = {"policies": [name], "access_keys": [{"id": key[0], "secret": key[1]}]} | (
            {"account": account} if account else {})
        return key

    def domain(self, name, mappings):
        """`mappings` is {base path: Api}."""
        entry = {"name": name, "mappings": {path: f"{api.name}/{api.stage}" for path, api in mappings.items()}}
        if self._domains.setdefault(name, entry) != entry:
            raise ValueError(f"two cases want {name} for themselves")

    # ---- the gateway
    def _configuration(self, entries, domains=()):
        sections = {"domains": list(domains), "usage_plans": {}, "api_keys": {}, "iam": self._iam}
        for value, (api, plan, enabled) in self._plans.items():
            if any(entry["name"] == api for entry in entries):
                sections["usage_plans"][value] = plan
                sections["api_keys"][value] = {"value": value, "plans": [value], "enabled": enabled}
        if any("web_acl" in entry for entry in entries):
            sections["waf"] = {"web_acls": {"closed": {"DefaultAction": {"Block": {}}, "Rules": []}}}
        config = configuration(upstreams={}, apis=list(entries), **{name: section for name, section in sections.items() if section})
        if self._functions:
            config |= {"functions": self._functions, "function_host": {"isolation": "none"},
                       "execute_api": {"region": "us-east-1", "account": ACCOUNT}}
            config["admin"]["token"] = "a-token-that-no-case-uses"
        if self._client:
            certificate, key = self._certificate
            config["listeners"].append({"address": loopback(free_port()), "tls": {
                "certificates": [{"certificate": str(certificate), "key": str(key)}],
                "client": {"mode": "required", "trust": str(self._authority.certificate)}}})
        return config

    def refusal(self, config):
        """What `tidegate validate` has against a configuration, or None."""
        with tempfile.TemporaryDirectory(prefix="vectors-") as folder:
            path = pathlib.Path(folder) / "tidegate.yaml"
            path.write_text(json.dumps(config))
            for name, content in self._files.items():
                path.with_name(name).write_bytes(content)
            done = subprocess.run([binary(), "validate", "--config", path], capture_output=True, text=True, timeout=60)
        return None if done.returncode == 0 else (done.stdout + done.stderr).strip() or f"exit code {done.returncode}"

    def refuses(self, document, **options):
        """Whether a document by itself is refused; it is not served."""
        return self.refusal(self._configuration([{"name": "alone", "id": "alone", "openapi": self._file(document), **options}])) is not None

    def start(self):
        """Serves all that was added. One API that is refused would keep all from being served, so then each is tried alone."""
        entries, domains = dict(self._entries), self._domains.values()
        if entries and self.refusal(self._configuration(entries.values(), domains)):
            refusals = {name: self.refusal(self._configuration([entry])) for name, entry in entries.items()}
            for api in self._apis:
                api.refusal = refusals[api.name]
            entries = {name: entry for name, entry in entries.items() if not refusals[name]}
            domains = [d for d in domains if all(m.split("/")[0] in entries for m in d["mappings"].values())]
        environment = {"SSL_CERT_FILE": str(self._authority.certificate)} if self._authority else {}
        environment |= KEYS | self._endpoints | {"AWS_ENDPOINT_URL": self._moto.url if self._moto else f"http://{loopback(free_port())}"}
        if entries:
            config = self._configuration(entries.values(), domains)
            self.gateway = self._stack.enter_context(Gateway(config, environment, self._files))
