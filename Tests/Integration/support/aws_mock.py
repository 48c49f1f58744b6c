"""A loopback server that stands in for an AWS service or an OpenTelemetry collector, and a check of signatures by botocore."""
import collections
import gzip
import http.server
import json
import ssl
import threading

Call = collections.namedtuple("Call", "method target fields body client")


class Service(http.server.ThreadingHTTPServer):
    """Records each call, and responds with the (status, fields, body) that `respond(call)` returns."""

    def __init__(self, respond, certificate=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.respond, self.calls = respond, []
        self.url = f"http://127.0.0.1:{self.server_port}"
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*certificate)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        call = Call(self.command, self.path, {name.lower(): value for name, value in self.headers.items()}, body, self.client_address)
        self.server.calls.append(call)
        status, fields, result = self.server.respond(call)
        result = result if isinstance(result, bytes) else json.dumps(result).encode()
        self.send_response(status)
        for name, value in {**fields, "Content-Length": len(result)}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(result)

    do_GET = do_DELETE = do_PUT = do_POST

    def log_message(self, *_):
        pass


def payload(call):
    return json.loads(gzip.decompress(call.body) if call.fields.get("content-encoding") == "gzip" else call.body)


def signed_by(call, secret):
    """(key, region, service, signed fields) if botocore computes the same signature with this secret, else None."""
    # These imports are slow, and few users of this module need them.
    from botocore.auth import S3SigV4Auth, SigV4Auth
    from botocore.awsrequest import AWSRequest
    from botocore.credentials import Credentials
    parts = dict(part.strip().split("=", 1) for part in call.fields["authorization"].split(" ", 1)[1].split(","))
    key, _, region, service, _ = parts["Credential"].split("/")
    fields = {name: call.fields[name] for name in parts["SignedHeaders"].split(";")}
    request = AWSRequest(call.method, f"http://{call.fields['host']}{call.target}", headers=fields, data=call.body)
    request.context["timestamp"] = fields["x-amz-date"]
    signer = (S3SigV4Auth if service == "s3" else SigV4Auth)(Credentials(key, secret), service, region)
    expected = signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request)
    return (key, region, service, set(fields)) if expected == parts["Signature"] else None
