"""The `send` and `call` steps of Tests/Vectors/gateway-api: one request on a new connection, and the checks of its response."""
import contextlib
import dataclasses
import json
import urllib.parse
import uuid

from conformance_certificates import client_context
from conformance_status import INFRA, expect
from support import http2
from support.wire import Response, Truncated, Wire

SERVER_CERTIFICATE = "tls-validity-checks-certificate"
GRPC_SERVICE = "gateway_api_conformance.echo_basic.grpcecho.GrpcEcho"


@dataclasses.dataclass
class Destination:
    """`authority` is the Gateway's address as a client names it, and `ip` and `port` are where the Service leads."""
    authority: str
    ip: str
    port: int
    certificates: dict


def listed(value):
    return value if isinstance(value, list) else [value]


def app_of(echo):
    return echo["pod"].rpartition("-")[0]


def check_headers(values_of, wanted, what, ignore_spaces=False):
    for name, allowed in (wanted or {}).items():
        actual, allowed = ",".join(values) if (values := values_of(name.lower())) else None, listed(allowed)
        if ignore_spaces:
            actual, *allowed = [each and each.replace(" ", "") for each in [actual, *allowed]]
        assert actual in allowed, f"the {what} header {name} is {actual!r}, not in {allowed}"


@dataclasses.dataclass
class Request:
    send: str
    host: str = None
    headers: dict = None
    http2: bool = False
    sni: str = None
    client: str = None
    backend_sets: dict = None
    status: int | list = 200
    fails: str = None
    forwarded: bool = True
    backend: str = None
    namespace: str = INFRA
    backend_sni: str = None
    backend_client: str = None
    received: dict = None
    response: dict = None
    ignore_spaces: bool = False
    location: dict = None

    def run(self, to):
        """Returns what the backend received, if it responded."""
        method, path = self.send.replace("UNIQUE", uuid.uuid4().hex).split()
        tls = self.sni and client_context("h2" if self.http2 else "http/1.1", self.client and to.certificates[self.client])
        response = None
        with contextlib.suppress(Truncated, *[OSError] if self.fails == "connection" else []):
            response = self.exchange(to, method, path, tls)
        assert not self.client or "CERTIFICATE_REQUEST" in str(tls.messages), "the server asked for no client certificate"
        if self.fails == "connection":
            if response:
                raise RuntimeError(f"{self} must get no response, but got {response}")
            return None
        assert response, "the connection ended without a response"
        if self.fails == "response":
            if response.status == 200:
                raise RuntimeError(f"{self} must never succeed")
            assert response.status not in (408, 504), f"the response is {response}"
            return None
        assert response.status in listed(self.status), f"the response is {response}"
        check_headers(response.all, self.response, "response", self.ignore_spaces)
        if self.location:
            self.check_location(response.get("location", ""), to, path)
        if response.status in (200, 204):
            echo = json.loads(response.body) if response.get("content-type") == "application/json" else {}
            expect("pod" in echo, self.forwarded, "whether a backend responded")
            if self.forwarded:
                self.check_echo(echo, to, method, path)
            return echo

    def exchange(self, to, method, path, tls):
        sets = ",".join(f"{name}:{value}" for name, value in (self.backend_sets or {}).items())
        fields = [*{"User-Agent": "Go-http-client/1.1", **(self.headers or {}), "X-Echo-Set-Header": sets}.items()]
        fields, host = [*fields, ("Accept-Encoding", "gzip")], self.host or to.authority
        with (http2.Client if self.http2 else Wire)(to.port, host=to.ip, tls=tls, server_name=self.sni) as connection:
            if tls and not self.fails:
                assert connection.socket.getpeercert(True) == to.certificates[SERVER_CERTIFICATE].der, "the server has another certificate"
            if not self.http2:
                body = b"" if method in ("POST", "PUT", "PATCH") else None
                return connection.request(method, path, [*fields, ("Connection", "close")], body, host=host)
            stream = connection.request(method, path, fields, authority=host, scheme="https" if tls else "http")
        expect(stream.reset, None, "the stream's error")
        response = Response("HTTP/2", stream.status, stream.fields)
        response.body = stream.body
        return response

    def check_location(self, text, to, path):
        assert text, "the response has no Location"
        used, ports = "https" if self.sni else "http", {"http": 80, "https": 443}
        url = urllib.parse.urlsplit(urllib.parse.urljoin(f"{used}://{to.authority}{path}", text))
        scheme = self.location.get("scheme", used)
        wanted = {"scheme": scheme, "host": (self.host or to.authority).split(":")[0], "port": ports[scheme], "path": path, **self.location}
        expect({"scheme": url.scheme, "host": url.hostname, "port": url.port or ports[scheme], "path": url.path}, wanted, "Location")

    def check_echo(self, echo, to, method, path):
        wanted = {"method": method, "path": path, "host": self.host, "namespace": self.namespace, "headers": self.headers}
        wanted.update(self.received or {})
        check_headers(echo["headers"].get, wanted.pop("headers"), "request")
        client = self.backend_client and [to.certificates[self.backend_client].pem]
        actual = {**echo, **echo.get("tls", {}), "name": app_of(echo)}
        for key, value in {**wanted, "name": self.backend, "serverName": self.backend_sni, "peerCertificates": client}.items():
            if value:
                expect(actual.get(key), value, f"the backend's {key}")


@dataclasses.dataclass
class Call:
    call: str
    host: str = None
    headers: dict = None
    backend: str = None
    code: int = 0

    def run(self, to):
        path = f"/{GRPC_SERVICE}/{self.call}"
        fields = [("content-type", "application/grpc"), ("te", "trailers"), *(self.headers or {}).items()]
        with http2.Client(to.port, host=to.ip) as client:
            stream = client.request("POST", path, fields, bytes(5), authority=self.host or to.authority)
        assert stream.fields, f"the stream was reset with {stream.reset}"
        # gRPC clients report HTTP's 404 as UNIMPLEMENTED, and here any other response without a status as UNKNOWN.
        code = dict(stream.trailers or stream.fields).get("grpc-status", 12 if stream.status == 404 else 2)
        expect(int(code), self.code, f"the gRPC status after {stream.fields}")
        if self.code == 0:
            echo = json.loads(stream.body[5:])
            expect((echo["path"], echo["namespace"], app_of(echo)), (path, INFRA, self.backend or app_of(echo)), "the call's destination")
            return echo
