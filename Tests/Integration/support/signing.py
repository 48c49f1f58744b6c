"""What the tests of IAM share: requests signed by botocore, and policies and documents in few words."""
import atexit
import functools
import json
import pathlib
import subprocess

from support.harness import ROOT

ACCOUNT = "123456789012"
SIGV4 = {"type": "apiKey", "name": "Authorization", "in": "header", "x-amazon-apigateway-authtype": "awsSigv4"}
SIGNED = {"security": [{"sigv4": []}]}


@functools.cache
def _signer():
    program = [ROOT / "var/test/venv/bin/python", pathlib.Path(__file__).with_name("botocore_signer.py")]
    process = subprocess.Popen(program, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    atexit.register(process.communicate)
    return process


def sign(key, host, target, method="GET", body=b"", headers=None, expires=0, age=0, service="execute-api", region="us-east-1"):
    """The target and the header fields of a signed request. `key` is (id, secret) or (id, secret, token); `expires` presigns."""
    call = {"key": key, "method": method, "url": f"http://{host}{target}", "body": (body or b"").decode("latin-1"),
            "headers": headers or {}, "expires": expires, "age": age, "service": service, "region": region}
    print(json.dumps(call), file=_signer().stdin, flush=True)
    signed = json.loads(_signer().stdout.readline())
    return signed["url"].removeprefix(f"http://{host}"), [tuple(field) for field in signed["headers"]]


def send(gateway, host, target, key=None, method="GET", body=None, headers=None, listener=0, **options):
    """Sends a request, signed if there is a key."""
    fields = list((headers or {}).items())
    if key:
        target, fields = sign(key, host, target, method, body, headers, **options)
    with gateway.wire(listener, timeout=30) as wire:
        return wire.request(method, target, fields, body, host=host)


def statement(effect, resource="*", action="execute-api:Invoke", **members):
    return {"Effect": effect, "Action": action, "Resource": resource, **members}


def policy(*statements):
    return {"Version": "2012-10-17", "Statement": list(statements)}


def key_of(name):
    return f"AKIA{name.upper()}", f"secret-of-{name}"


def user(name, *policies, **members):
    key, secret = key_of(name)
    return {"access_keys": [{"id": key, "secret": secret}], "policies": list(policies), **members}


def proxied(port, path="/", **members):
    """An operation that an HTTP backend on loopback serves."""
    integration = {"type": "http_proxy", "httpMethod": "ANY", "uri": f"http://127.0.0.1:{port}{path}"}
    return {"x-amazon-apigateway-integration": integration, **members}


def document(paths, **extensions):
    """The bytes of an OpenAPI document. `extensions` are named without `x-amazon-apigateway-`."""
    members = {f"x-amazon-apigateway-{name.replace('_', '-')}": value for name, value in extensions.items()}
    return json.dumps({"openapi": "3.0.1", "info": {"title": "guarded", "version": "1"}, "paths": paths,
                       "components": {"securitySchemes": {"sigv4": SIGV4}}, **members}, indent=1).encode()


def message(response):
    body = json.loads(response.body)
    return body.get("message", body.get("Message"))
