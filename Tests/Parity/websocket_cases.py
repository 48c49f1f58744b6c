"""Shows on real connections what the developer guide says about WebSocket APIs (file 19)."""
import json
import re

from cases import Unclear
from documents import ANY, INTEGRATION
from support.sockets import TEXT, Socket, frame
from testbed import Refused

EXTENSION = "x-tidegate-websocket"


def _api(bed, routes, expression="$request.body.action"):
    """Adds an API with these operations by route key, and returns the means to connect to it."""
    paths = {f"/{key}": {ANY: operation} for key, operation in routes.items()}
    members = {"openapi": "3.0.1", "info": {"title": "sockets"}, EXTENSION: {"routeSelectionExpression": expression}, "paths": paths}
    api = bed.api(json.dumps(members), protocol="websocket")

    def connect(fields=()):
        if api.refusal:
            raise Refused(api.refusal)
        return Socket(bed.gateway.port(), api.prefix, fields, host=f"{api.name}.execute-api.localhost")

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
