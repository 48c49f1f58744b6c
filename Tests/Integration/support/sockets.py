"""What the tests of WebSocket APIs share: a client that can send any frame, and signed calls to `@connections`."""
import datetime
import hashlib
import hmac
import json
import os
import struct
import urllib.parse

from support.serverless import node_settings
from support.signing import key_of, policy, statement, user
from support.wire import Wire, head

TEXT, BINARY, CLOSE, PING, PONG = 1, 2, 8, 9, 10
BACKEND = key_of("backend")
IAM = {"policies": {"manage": policy(statement("Allow", action="execute-api:ManageConnections"))},
       "users": {"backend": user("backend", "manage")}}


def settings(routes, *, api=None, sections=None, **websocket):
    """A node with one WebSocket API, `chat`, whose stage is `live`."""
    entry = {"name": "chat", "id": "chat", "protocol": "websocket", "websocket": {"routes": routes, **websocket},
             "stages": {"live": {}}, **(api or {})}
    return node_settings(**{"apis": [entry], "iam": IAM, **(sections or {})})


def frame(opcode, payload, *, final=True, reserved=0, masked=True):
    size, flag = len(payload), 0x80 if masked else 0
    if size < 126:
        length = bytes([flag | size])
    else:
        length = struct.pack("!BH", flag | 126, size) if size < 65536 else struct.pack("!BQ", flag | 127, size)
    if masked:
        key = os.urandom(4)
        payload = key + (int.from_bytes(payload, "big") ^ int.from_bytes((key * (size // 4 + 1))[:size], "big")).to_bytes(size, "big")
    return bytes([(0x80 if final else 0) | reserved | opcode]) + length + payload


class Socket:
    """One connection. `response` is the handshake's, and the connection is open if its status is 101."""

    def __init__(self, port, target="/live", fields=(), host="a.test", **options):
        self.wire = Wire(port, timeout=60, **options)
        upgrade = [("Connection", "Upgrade"), ("Upgrade", "websocket"), ("Sec-WebSocket-Version", "13"),
                   ("Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ==")]
        self.wire.send(head("GET", target, [*upgrade, *fields], host=host))
        self.response = self.wire.read_head()
        if self.response.status != 101:
            self.wire.read_body(self.response)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.wire.close()

    def send(self, message):
        """Bytes are sent as a binary message, text as it is, and anything else as JSON."""
        if isinstance(message, bytes):
            return self.wire.send(frame(BINARY, message))
        return self.wire.send(frame(TEXT, (message if isinstance(message, str) else json.dumps(message)).encode()))

    def read_frame(self):
        """The first byte and the payload."""
        first, size = self.wire.take(2)
        if size >= 126:
            size = int.from_bytes(self.wire.take(2 if size == 126 else 8), "big")
        return first, bytes(self.wire.take(size))

    def receive(self):
        """The next message as text or bytes, or the code of a Close frame."""
        first, payload = self.read_frame()
        if first & 15 == CLOSE:
            return int.from_bytes(payload[:2], "big")
        return payload.decode() if first & 15 == TEXT else payload

    def ask(self, message):
        self.send(message)
        return self.receive()

    def close(self, code=1000, reason=""):
        self.wire.send(frame(CLOSE, code.to_bytes(2, "big") + reason.encode()))
        return self.receive()

    def identify(self):
        """The connection's id, from the error frame of an API without `$default`, or from a route that replies with it."""
        return json.loads(self.ask({"action": "whoami"}))["connectionId"]


def signature(key, method, target, body, host):
    """The header fields of Signature Version 4. Unlike botocore in a subprocess, it can serve many threads."""
    path, _, query = target.partition("?")
    time = datetime.datetime.now(datetime.UTC).strftime("%Y%m%dT%H%M%SZ")
    scope = f"{time[:8]}/us-east-1/execute-api/aws4_request"
    canonical = "\n".join([method, urllib.parse.quote(path), "&".join(sorted(query.split("&"))), f"host:{host}\nx-amz-date:{time}\n",
                           "host;x-amz-date", hashlib.sha256(body).hexdigest()])
    secret = f"AWS4{key[1]}".encode()
    for part in [*scope.split("/"), "\n".join(["AWS4-HMAC-SHA256", time, scope, hashlib.sha256(canonical.encode()).hexdigest()])]:
        secret = hmac.digest(secret, part.encode(), "sha256")
    return [("X-Amz-Date", time),
            ("Authorization", f"AWS4-HMAC-SHA256 Credential={key[0]}/{scope}, SignedHeaders=host;x-amz-date, Signature={secret.hex()}")]


def manage(gateway, method, rest="", body=b"", *, key=BACKEND, stage="live", fields=(), host="a.test"):
    """Calls `/STAGE/@connections` followed by `rest`."""
    target, body = f"/{stage}/@connections{rest}", body.encode() if isinstance(body, str) else body
    with gateway.wire(timeout=30) as wire:
        return wire.request(method, target, [*(signature(key, method, target, body, host) if key else []), *fields], body, host=host)
