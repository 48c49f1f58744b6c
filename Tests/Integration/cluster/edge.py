"""What the tests of certificates and DNS share: nodes on loopback addresses of their own, a DNS client, pebble, Unbound and BIND.

Every server here listens on loopback and asks only other servers of the same test."""
import base64
import contextlib
import http.client
import http.server
import json
import os
import pathlib
import random
import shutil
import socket
import ssl
import struct
import tempfile
import threading

from support.certificates import Authority
from support.harness import Process, free_port, loopback, wait_until

KEY = base64.b64encode(os.urandom(32)).decode()
ZONE = "api.example.test"
A, NS, SOA, TXT, AAAA, AXFR = 1, 2, 6, 16, 28, 252


def program(name):
    path = shutil.which(name, path=os.environ.get("PATH", "") + ":/usr/sbin")
    if not path:
        raise RuntimeError(f"{name} is not installed; run `make setup`")
    return path


def question(name, kind=A, flags=0x0100, extra=b"", additional=0):
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split(".") if label)
    return struct.pack(">6H", random.randrange(65536), flags, 1, 0, 0, additional) + labels + b"\0" + struct.pack(">2H", kind, 1) + extra


class Reply:
    """A DNS response: .rcode, .flags, and .records as (section, type, ttl, data)."""

    def __init__(self, data):
        self.data = data
        _, self.flags, questions, *counts = struct.unpack(">6H", data[:12])
        self.rcode, self.authoritative, self.truncated = self.flags & 15, bool(self.flags & 0x400), bool(self.flags & 0x200)
        at, self.records = 12, []
        for _ in range(questions):
            at = self._behind_name(at) + 4
        for section, count in enumerate(counts):
            for _ in range(count):
                at = self._behind_name(at)
                kind, _, ttl, size = struct.unpack(">HHIH", data[at:at + 10])
                self.records.append((section, kind, ttl, data[at + 10:at + 10 + size]))
                at += 10 + size

    def _behind_name(self, at):
        while 0 < self.data[at] < 64:
            at += 1 + self.data[at]
        return at + (2 if self.data[at] else 1)

    @property
    def addresses(self):
        families = {A: socket.AF_INET, AAAA: socket.AF_INET6}
        return {socket.inet_ntop(families[kind], data) for section, kind, _, data in self.records if section == 0 and kind in families}


def ask(host, port, message, tcp=False, timeout=10):
    with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, socket.SOCK_STREAM if tcp else socket.SOCK_DGRAM) as s:
        s.settimeout(timeout)
        s.connect((host, port))
        if not tcp:
            s.send(message)
            return Reply(s.recv(4096))
        s.sendall(struct.pack(">H", len(message)) + message)
        with s.makefile("rb") as stream:
            return Reply(stream.read(struct.unpack(">H", stream.read(2))[0]))


def resolves(host, port, name=ZONE):
    """The addresses of a name, or an empty set while the server does not respond."""
    try:
        return ask(host, port, question(name), timeout=2).addresses
    except OSError:
        return set()


class Site:
    """The ports that all nodes of one cluster share, each on its own address."""

    def __init__(self):
        self.http, self.https, self.dns, self.gossip = (free_port() for _ in range(4))

    @staticmethod
    def host(number):
        return f"127.0.0.{10 + number}"

    def node(self, number, seed=1, names=(), dns=None, **sections):
        """Node 1 is the seed. With `seed=None` the node is standalone."""
        host = self.host(number)
        config = {
            "node": {"name": f"n{number}", "workers": 1, "data": "var", "drain": "10s"},
            "listeners": [{"address": f"{host}:{self.http}"}],
            "admin": {"listen": loopback(free_port())},
            "apis": [{"name": "test", "routes": {"$default": {"mock": {"status": 200, "body": f"n{number}"}}}}],
            "dns": {"name": ZONE, "listen": [f"{host}:{self.dns}"], "ttl": "1s", "rate_limit": 0, **(dns or {})},
            **sections,
        }
        if names:
            config["listeners"].append({"address": f"{host}:{self.https}", "tls": {"acme": list(names)}})
        if seed:
            config["cluster"] = {"listen": f"{host}:{self.gossip}", "seeds": [f"{self.host(seed)}:{self.gossip}"], "keys": [KEY]}
        return config


class Server(contextlib.AbstractContextManager):
    def __init__(self):
        self._folder = tempfile.TemporaryDirectory(prefix="edge-")
        self.folder = pathlib.Path(self._folder.name)
        self.port = free_port()
        self.process = None

    def run(self, command, environment=None):
        self.process = Process(command, self.folder, environment)

        def listens():
            self.process.require_alive()
            with socket.socket() as s:
                return s.connect_ex(("127.0.0.1", self.port)) == 0
        wait_until(listens, f"{command[0]} listens", 60)

    def __exit__(self, *_):
        if self.process:
            self.process.kill()
        self._folder.cleanup()


class Unbound(Server):
    """A resolver that sends all questions, also those about the root, to the given servers."""

    def __init__(self, servers):
        super().__init__()
        stubs = "".join(f"  stub-addr: {host}@{port}\n" for host, port in servers)
        (self.folder / "unbound.conf").write_text(
            f'server:\n  interface: 127.0.0.1@{self.port}\n  outgoing-interface: 127.0.0.1\n  do-ip6: no\n  username: ""\n  chroot: ""\n'
            f'  directory: "{self.folder}"\n  pidfile: ""\n  use-syslog: no\n  do-not-query-localhost: no\n  module-config: "iterator"\n'
            f'  local-zone: "test." nodefault\nstub-zone:\n  name: "{ZONE}"\n{stubs}stub-zone:\n  name: "."\n{stubs}')
        self.run([program("unbound"), "-d", "-c", self.folder / "unbound.conf"])


class Bind(Server):
    """The primary server of example.test. It takes updates, and neither recurses nor validates."""

    def __init__(self, records=""):
        super().__init__()
        self.secret = base64.b64encode(os.urandom(32)).decode()
        (self.folder / "zone").write_text("$TTL 1\n@ SOA ns hostmaster 1 3600 600 86400 1\n@ NS ns\nns A 127.0.0.1\n" + records)
        (self.folder / "named.conf").write_text(
            f'key edge {{ algorithm hmac-sha256; secret "{self.secret}"; }};\ncontrols {{ }};\n'
            f'options {{ directory "{self.folder}"; pid-file none; session-keyfile none; recursion no; dnssec-validation no; notify no;\n'
            f'  listen-on port {self.port} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }}; }};\n'
            'zone "example.test" { type primary; file "zone"; allow-update { key edge; }; };\n')
        self.run([program("named"), "-g", "-n", "1", "-c", self.folder / "named.conf"])

    def update(self, **changes):
        return {"server": loopback(self.port), "zone": "example.test", "key_name": "edge", "key": self.secret, "propagation": 0, **changes}


class Pebble(Server):
    """Let's Encrypt's test authority, behind a proxy that records requests and lets a test change responses."""

    def __init__(self, site, resolver, lifetime=86400, **settings):
        super().__init__()
        self.management, self.requests, self.directory_extras = free_port(), [], {}
        # Called with a request's path and payload. It may block, and may return (status, headers, JSON) in place of pebble's response.
        self.intercept = lambda path, payload: None
        with Authority() as authority:
            for name, file in zip(("cert.pem", "key.pem"), authority.issue("pebble", "IP:127.0.0.1"), strict=True):
                shutil.copy(file, self.folder / name)
            self.trust = shutil.copy(authority.certificate, self.folder / "ca.pem")
        (self.folder / "pebble.json").write_text(json.dumps({"pebble": {
            "listenAddress": loopback(self.port), "managementListenAddress": loopback(self.management), "certificate": "cert.pem",
            "privateKey": "key.pem", "httpPort": site.http, "tlsPort": site.https, "certificateValidityPeriod": lifetime, **settings}}))
        environment = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_AUTHZREUSE": "0"}
        self.run([program("pebble"), "-config", "pebble.json", "-dnsserver", resolver], environment)
        self._proxy = self._start_proxy()
        self.url = f"https://127.0.0.1:{self._proxy.server_port}"

    def __exit__(self, *_):
        self._proxy.shutdown()
        self._proxy.server_close()
        super().__exit__()

    def settings(self, **more):
        return {"directory": f"{self.url}/dir", "trust": str(self.trust), "retry": "1s", **more}

    def _call(self, port, method, path, body=None, headers=None):
        connection = http.client.HTTPSConnection("127.0.0.1", port, context=ssl.create_default_context(cafile=self.trust), timeout=30)
        with contextlib.closing(connection):
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
            return response.status, [h for h in response.getheaders() if h[0] in ("Location", "Replay-Nonce")], response.read()

    def _start_proxy(self):
        pebble = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def handle_request(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                payload = json.loads(base64.urlsafe_b64decode(json.loads(body)["payload"] + "==") or "null") if body else None
                if replaced := pebble.intercept(self.path, payload):
                    status, headers, content = replaced[0], replaced[1].items(), json.dumps(replaced[2]).encode()
                else:
                    status, headers, content = pebble._call(pebble.port, self.command, self.path, body or None, dict(self.headers))
                if self.path == "/dir" and status == 200:
                    content = json.dumps(json.loads(content) | pebble.directory_extras).encode()
                pebble.requests.append((self.path, status, payload))
                with contextlib.suppress(OSError):
                    self.send_response(status)
                    for name, value in [*headers, ("Content-Length", len(content))]:
                        self.send_header(name, value)
                    self.end_headers()
                    self.wfile.write(content)

            do_GET = do_POST = handle_request

            def log_message(self, *_):
                pass

        proxy = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.folder / "cert.pem", self.folder / "key.pem")
        proxy.socket = context.wrap_socket(proxy.socket, server_side=True, do_handshake_on_connect=False)
        proxy.handle_error = lambda *_: None
        threading.Thread(target=proxy.serve_forever, kwargs={"poll_interval": 0.05}, daemon=True).start()
        return proxy

    @property
    def orders(self):
        """The payloads of the orders that were created."""
        return [payload for path, status, payload in self.requests if path == "/order-plz" and status == 201]

    def serial(self, host, port, name=ZONE):
        """The serial number of the certificate that a listener presents, or None unless this authority has issued it for `name`."""
        if not hasattr(self, "_root"):
            self._root = ssl.create_default_context(cadata=self._call(self.management, "GET", "/roots/0")[2].decode())
        try:
            with socket.create_connection((host, port), timeout=10) as plain, self._root.wrap_socket(plain, server_hostname=name) as secure:
                return secure.getpeercert()["serialNumber"]
        except ssl.SSLCertVerificationError:
            return None
