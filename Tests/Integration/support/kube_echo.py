"""Echo servers in place of pods. They behave like the backend of the Gateway API's conformance suite.

Port 3000 speaks HTTP/1.1 and WebSocket (or gRPC), 3001 only h2c, and 8443 TLS with either version. The response is JSON with `path`,
`host`, `method`, `proto`, `headers` (lists by lower-case name), `body`, `namespace`, `pod`, `peer` and `tls`; gRPC has it as its message.

  ?delay=1s                                  waits
  /status/503                                responds with that status
  the gRPC method EchoThree                  is not implemented
  X-Echo-Set-Header: a:1,b:2                 sets response headers
  /retry/?uuid=U&succeedAfter=2              resets the first two attempts; `responseCode` and `delayRetry` change how they fail"""
import base64
import collections
import contextlib
import email.utils
import hashlib
import json
import re
import socket
import ssl
import threading
import time
import urllib.parse

import h2.config
import h2.connection
import h2.events
import h2.exceptions

from support.wire import Response, Wire, parse_fields

HTTP, H2C, TLS = 3000, 3001, 8443


def background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def seconds(duration):
    return float(duration[:-2]) / 1000 if duration.endswith("ms") else float(duration.rstrip("s"))


class Accepted(Wire):
    def __init__(self, connection):
        self.socket, self.buffer = connection, b""


class Server:
    """Runs `handle(connection)` in a thread for each connection."""

    def __init__(self, address, handle):
        self.listener, self.handle, self.connections = socket.create_server(address, backlog=1024), handle, set()
        background(self._accept)

    def _accept(self):
        with contextlib.suppress(OSError), self.listener:
            while True:
                background(self._serve, self.listener.accept()[0])

    def _serve(self, connection):
        # TLS takes over the descriptor, so `stop` needs its own.
        with connection, connection.dup() as copy:
            self.connections.add(copy)
            with contextlib.suppress(OSError, ValueError, h2.exceptions.H2Error):
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.handle(connection)
            self.connections.discard(copy)

    def stop(self):
        for each in [self.listener, *self.connections]:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)


class EchoPod:
    """`requests` lists what it has received. A test may replace `respond`."""

    def __init__(self, name, namespace, ip, labels, tls=None, grpc=False):
        self.name, self.namespace, self.ip, self.labels, self.tls = name, namespace, ip, labels, tls
        self.ready, self.terminating = True, False
        self.requests, self.attempts = [], collections.Counter()
        handlers = {HTTP: self._http2 if grpc else self._http1, H2C: self._http2, **({TLS: self._tls} if tls else {})}
        self.servers = [Server((ip, port), handle) for port, handle in handlers.items()]

    def stop(self):
        for server in self.servers:
            server.stop()

    def respond(self, request):
        """(status, fields, body), or None to reset the connection."""
        path, _, query = request["path"].partition("?")
        query = dict(urllib.parse.parse_qsl(query))
        if status := re.fullmatch(r"/status/(\d\d\d)", path):
            return int(status[1]), [], b""
        if path.startswith("/retry/") and self.attempts[query["uuid"]] < int(query["succeedAfter"]):
            self.attempts[query["uuid"]] += 1
            time.sleep(seconds(query.get("delayRetry", "0")))
            return (int(query["responseCode"]), [], b"") if "responseCode" in query else None
        time.sleep(seconds(query.get("delay", "0")))
        fields = {}
        for pair in filter(None, ",".join(request["headers"].get("x-echo-set-header", [])).split(",")):
            name, _, value = pair.strip().partition(":")
            fields[name] = f"{fields[name]},{value.strip()}" if name in fields else value
        fields.setdefault("Date", email.utils.formatdate(usegmt=True))
        return 200, [*fields.items(), ("content-type", "application/json")], json.dumps(request).encode()

    def _record(self, connection, method, path, proto, fields, body):
        headers, named = {}, dict(fields)
        for name, value in fields:
            if name != "host" and not name.startswith(":"):
                headers.setdefault(name, []).append(value)
        request = {
            "path": path, "host": named.get(":authority", named.get("host")), "method": method, "proto": proto, "headers": headers,
            "body": body.decode("latin-1"), "namespace": self.namespace, "pod": self.name, "peer": connection.getpeername()}
        if isinstance(connection, ssl.SSLSocket):
            peer = connection.getpeercert(True)
            request["tls"] = {"serverName": connection.sni, "peerCertificates": [ssl.DER_cert_to_PEM_cert(peer)] if peer else []}
        self.requests.append(request)
        return request

    def _tls(self, connection):
        with self.tls.wrap_socket(connection, server_side=True) as secure:
            (self._http2 if secure.selected_alpn_protocol() == "h2" else self._http1)(secure)

    def _http1(self, connection):
        wire = Accepted(connection)
        while True:
            first, *lines = wire.take_until(b"\r\n\r\n", "a head").split(b"\r\n")
            method, path, proto = first.decode("latin-1").split(" ")
            message = Response(proto, 0, parse_fields(lines))
            if message.get("expect"):
                wire.send(b"HTTP/1.1 100 Continue\r\n\r\n")
            if message.get("content-length") or message.get("transfer-encoding"):
                wire.read_body(message)
            request = self._record(connection, method, path, proto, message.fields, message.body)
            if message.get("upgrade", "").lower() == "websocket":
                return echo_frames(wire, message.get("sec-websocket-key"))
            response = self.respond(request)
            if response is None:
                return wire.reset()
            status, fields, body = response
            head = "".join(f"{name}: {value}\r\n" for name, value in [*fields, ("content-length", len(body))])
            wire.send(f"HTTP/1.1 {status} Echo\r\n{head}\r\n".encode("latin-1") + (b"" if method == "HEAD" else body))
            if message.get("connection") == "close":
                return

    def _http2(self, connection):
        """Streams are answered one after the other, and a response must fit into one frame."""
        peer, streams = h2.connection.H2Connection(h2.config.H2Configuration(client_side=False, header_encoding="latin-1")), {}
        peer.initiate_connection()
        while data := connection.recv(1 << 16):
            for event in peer.receive_data(data):
                if isinstance(event, h2.events.RequestReceived):
                    streams[event.stream_id] = event.headers, bytearray()
                elif isinstance(event, h2.events.DataReceived):
                    streams[event.stream_id][1].extend(event.data)
                    peer.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
                elif isinstance(event, h2.events.StreamEnded):
                    fields, body = streams.pop(event.stream_id)
                    request = self._record(connection, dict(fields)[":method"], dict(fields)[":path"], "HTTP/2.0", fields, body)
                    self._respond_on_stream(peer, event.stream_id, request)
            connection.sendall(peer.data_to_send())

    def _respond_on_stream(self, peer, stream, request):
        response = self.respond(request)
        if response is None:
            return peer.reset_stream(stream)
        status, fields, body = response
        if request["headers"].get("content-type", [""])[0].startswith("application/grpc"):
            peer.send_headers(stream, [(":status", "200"), *{**dict(fields), "content-type": "application/grpc"}.items()])
            if request["path"].endswith("/EchoThree"):
                return peer.send_headers(stream, [("grpc-status", "12")], end_stream=True)
            peer.send_data(stream, len(body).to_bytes(5, "big") + body)
            peer.send_headers(stream, [("grpc-status", "0")], end_stream=True)
        else:
            peer.send_headers(stream, [(":status", str(status)), *fields])
            peer.send_data(stream, b"" if request["method"] == "HEAD" else body, end_stream=True)


def echo_frames(wire, key):
    accept = base64.b64encode(hashlib.sha1(key.encode() + b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11").digest())
    wire.send(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n" % accept)
    while True:
        kind, length = wire.take(2)
        extended = wire.take({126: 2, 127: 8}.get(length & 127, 0))
        mask = wire.take(4)
        payload = wire.take(int.from_bytes(extended, "big") or length & 127)
        wire.send(bytes([kind, length & 127]) + extended + bytes(byte ^ mask[index % 4] for index, byte in enumerate(payload)))
        if kind & 15 == 8:
            return


def server_context(certificate, key, client_authority=None):
    """TLS for a pod. With an authority, a client's certificate is verified if it sends one."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    context.set_alpn_protocols(["h2", "http/1.1"])
    context.sni_callback = lambda connection, name, _: setattr(connection, "sni", name)
    if client_authority:
        context.verify_mode = ssl.CERT_OPTIONAL
        context.load_verify_locations(client_authority)
    return context
