"""Shows on real connections what the developer guide says about WebSocket APIs (file 19)."""
import json
import re
import urllib.parse

import backends
from cases import Unclear
from documents import ANY, INTEGRATION
from support.harness import wait_until
from support.sockets import TEXT, Socket, frame
from testbed import Refused

EXTENSION = "x-tidegate-websocket"


def _api(bed, routes, expression="$request.body.action", **options):
    """Adds an API with these operations by route key, and returns the means to connect to it."""
    paths = {f"/{key}": {ANY: operation} for key, operation in routes.items()}
    members = {"openapi": "3.0.1", "info": {"title": "sockets"}, EXTENSION: {"routeSelectionExpression": expression}, "paths": paths}
    api = bed.api(json.dumps(members), protocol="websocket", **options)

    def connect(fields=(), query=""):
        if api.refusal:
            raise Refused(api.refusal)
        return Socket(bed.gateway.port(), api.prefix + (query and f"?{query}"), fields, host=f"{api.name}.execute-api.localhost")

    return connect


def _naming(key):
    """A route that replies with its key."""
    responses = {"$default": {"responseTemplates": {"$default": "$context.routeKey"}}}
    return {EXTENSION: {"twoWay": True}, INTEGRATION: {"type": "mock", "responses": responses}, "operationId": key}


def _differs(what, came, wanted):
    return [] if came == wanted else [f"{what} is {came!r} instead of {wanted!r}"]


def selected(case, bed):
    """The API has the expected route and `$default`. A key that no route may have can only lead to the latter."""
    expression, message, key = case.take("routeSelectionExpression"), case.take("message"), case.part("expected").take("routeKey")
    wanted = key if key and not key.startswith("$") else "$default"
    connect = _api(bed, {name: _naming(name) for name in (wanted, "$default", "join")}, expression)

    def check():
        with connect() as socket:
            return _differs("the route", socket.ask(message), wanted)

    return check


def event_like(sample: dict, bed):
    """Returns a function that connects, sends a message and disconnects, and gives the event of the sample's type."""
    kind = sample["requestContext"].get("eventType")
    route = {"CONNECT": "$connect", "DISCONNECT": "$disconnect"}.get(kind, "$default")
    sink = bed.upstream(backends.static(b"{}"))
    handler = f"await fetch('http://127.0.0.1:{sink.port}', {{method: 'POST', body: JSON.stringify(event)}}); return {{statusCode: 200}};"
    routes = {"$default": _naming("$default")} | {route: {INTEGRATION: {"type": "aws_proxy", "uri": bed.function(handler)}}}
    connect = _api(bed, routes, variables=sample.get("stageVariables"))
    own = re.compile("host|connection|upgrade|content-length|sec-websocket-(key|version)|x-forwarded-.*|x-amzn-.*", re.IGNORECASE)
    fields = [field for field in (sample.get("headers") or {}).items() if kind == "CONNECT" and not own.fullmatch(field[0])]
    if kind != "CONNECT" and (agent := sample["requestContext"].get("identity", {}).get("userAgent")):
        fields.append(("User-Agent", agent))

    def provoke() -> dict:
        with connect(fields, urllib.parse.urlencode(sample.get("queryStringParameters") or {})) as socket:
            socket.wire.send(frame(TEXT, (sample.get("body") or "{}").encode()) if route == "$default" else frame(8, b"\x03\xe8"))
            wait_until(lambda: sink.seen and sink.last().body, "the function reports its event")
        return json.loads(sink.last().body)

    return provoke


def provoked(condition, wanted, bed):
    """A close code or the outcome of a handshake, by the words that describe its condition."""
    if (code := wanted.take("closeCode", None)) is not None:
        return _closed(condition, code, bed)
    header, status = wanted.take("handshakeHeader", None), wanted.take("handshakeStatus", 101)
    returned = re.search(r"returns (\d{3})", condition)
    if "$connect" not in condition or not (header or returned):
        raise Unclear(f"nothing is known to lead to {condition!r}")
    fields = [tuple(header.split(": ", 1))] if header else []
    result = {"statusCode": int(returned[1]) if returned else 200, "headers": dict(fields)}
    connect = _api(bed, {"$connect": {INTEGRATION: {"type": "aws_proxy", "uri": bed.function(f"return {json.dumps(result)};")}}})

    def check():
        with connect(fields) as socket:
            found = _differs("the status", socket.response.status, status)
            return found + [one for name, value in fields for one in _differs(name, socket.response.get(name.lower()), value)]

    return check


def _closed(condition, code, bed):
    full = b"x" * 32768
    if "binary" in condition.lower():
        inputs = [frame(2, b"x")]
    elif re.search(r"frame >|message >|too large", condition):
        inputs = [frame(TEXT, full + b"x"), frame(TEXT, full, final=False) + frame(0, full, final=False) * 3 + frame(0, b"x")]
    else:
        raise Unclear(f"nothing is known to lead to {condition!r}")
    connect = _api(bed, {"$default": _naming("$default")})

    def check():
        found = []
        for sent in inputs:
            with connect() as socket:
                found += _differs("the reply to the largest frame", socket.ask(full.decode()), "$default")
                socket.wire.send(sent)
                found += _differs("the close code", socket.receive(), code)
        return found

    return check
