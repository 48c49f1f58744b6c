"""What stands behind the gateway: handlers for upstreams that answer as the recorded backends did."""
import email.utils
import json
import re
import urllib.parse
import uuid

JSON = [("Content-Type", "application/json")]


def static(body, status=200, fields=JSON):
    """One answer to everything."""

    def answer(exchange):
        exchange.read()
        exchange.respond(status, fields, body)

    return answer


def echo_body(exchange):
    """The bytes that it receives."""
    exchange.respond(200, JSON, exchange.read())


def status(exchange):
    """The status that the path ends with."""
    exchange.read()
    code = int(exchange.request.target.split("?")[0].rsplit("/", 1)[-1])
    exchange.respond(code, JSON, json.dumps({"message": "", "status_code": code}).encode())


def silence(exchange):
    """Reads the request and never answers; ends with the connection."""
    exchange.read()
    while exchange.take():
        pass
    exchange.close()


# ---- echoes of the whole request
def _report(exchange, headers):
    """What comes more than once is joined by commas."""
    request = exchange.request
    body = exchange.read().decode("utf-8", "replace")
    path, _, query = request.target.partition("?")
    return {
        "args": {name: ",".join(values) for name, values in urllib.parse.parse_qs(query, keep_blank_values=True).items()}, "data": body,
        "headers": headers, "method": request.method, "path": path, "domain": request.get("host"), "origin": "127.0.0.1",
    }


def _headers(request):
    return {name: ",".join(request.all(name)) for name, _ in request.fields}


def httpbin(exchange):
    """httpbin.org's /post, behind gunicorn: does not show what proxies on its way add."""
    hidden = re.compile(r"x-forwarded-.*|x-real-ip|x-request-id|via|connection")
    headers = {n: v for n, v in _headers(exchange.request).items() if not hidden.fullmatch(n)}
    fields = [
        ("Date", email.utils.formatdate(usegmt=True)), *JSON, ("Connection", "keep-alive"), ("Server", "gunicorn/19.9.0"),
        ("Access-Control-Allow-Origin", "*"), ("Access-Control-Allow-Credentials", "true")]
    exchange.respond(200, fields, json.dumps(_report(exchange, headers), indent=2).encode())


def function_url(exchange):
    """An echo behind a Lambda function URL, whose front adds what it knows of the connection, on both ways."""
    request = exchange.request
    headers = _headers(request)
    headers.pop("connection", None)
    headers["x-forwarded-for"] = ", ".join(filter(None, [request.get("x-forwarded-for"), "127.0.0.1"]))
    headers |= {
        "x-forwarded-port": "443", "x-forwarded-proto": "https", "x-amzn-tls-version": "TLSv1.3",
        "x-amzn-tls-cipher-suite": "TLS_AES_128_GCM_SHA256"}
    trace = f"Root=1-{uuid.uuid4().hex[:8]}-{uuid.uuid4().hex[:24]}"
    headers.setdefault("x-amzn-trace-id", trace)
    fields = [
        ("Date", email.utils.formatdate(usegmt=True)), *JSON, ("Connection", "keep-alive"), ("x-amzn-RequestId", str(uuid.uuid4())),
        ("X-Amzn-Trace-Id", trace)]
    exchange.respond(200, fields, json.dumps(_report(exchange, headers)).encode())


class Store:
    """Keeps bodies by path, and gives them back with the type that `response-content-type` asks for."""

    def __init__(self):
        self._objects, self.seen = {}, []

    def __call__(self, exchange):
        body, (path, _, query) = exchange.read(), exchange.request.target.partition("?")
        self.seen.append(exchange.request)
        if exchange.request.method == "PUT":
            self._objects[path] = body
            return exchange.respond(200, [("ETag", '"stored"')], b"")
        if path not in self._objects:
            return exchange.respond(404, JSON, b"{}")
        types = urllib.parse.parse_qs(query).get("response-content-type", ["binary/octet-stream"])
        return exchange.respond(200, [("Content-Type", types[0]), ("ETag", '"stored"')], self._objects[path])
