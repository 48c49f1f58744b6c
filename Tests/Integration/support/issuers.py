"""What the tests of authorizers share: signing keys, an OpenID Connect issuer on loopback, and documents with authorizers."""
import base64
import json
import time

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa, utils
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from support.upstream import Upstream

AUDIENCE = "orders"
CURVES = {"ES256": (ec.SECP256R1, "P-256", 32), "ES384": (ec.SECP384R1, "P-384", 48), "ES512": (ec.SECP521R1, "P-521", 66)}


def encoded(value):
    """Base64url of bytes, of text, or of anything else as JSON."""
    data = value if isinstance(value, bytes) else (value if isinstance(value, str) else json.dumps(value)).encode()
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def number(value, size=None):
    return encoded(value.to_bytes(size or (value.bit_length() + 7) // 8, "big"))


def bearer(token):
    return [("Authorization", f"Bearer {token}")]


class Key:
    def __init__(self, name, algorithm="RS256", bits=2048):
        self.name, self.algorithm = name, algorithm
        if algorithm in CURVES:
            curve, label, size = CURVES[algorithm]
            self.private = ec.generate_private_key(curve())
            point = self.private.public_key().public_numbers()
            members = {"kty": "EC", "crv": label, "x": number(point.x, size), "y": number(point.y, size)}
        elif algorithm == "EdDSA":
            self.private = ed25519.Ed25519PrivateKey.generate()
            members = {"kty": "OKP", "crv": "Ed25519", "x": encoded(self.private.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw))}
        else:
            self.private = rsa.generate_private_key(65537, bits)
            members = {"kty": "RSA", "n": number(self.private.public_key().public_numbers().n), "e": "AQAB"}
        self.jwk = {"kid": name, "use": "sig", **members}

    def sign(self, claims, **header):
        header = {"alg": self.algorithm, "kid": self.name, **header}
        message = f"{encoded({name: value for name, value in header.items() if value is not None})}.{encoded(claims)}"
        return f"{message}.{encoded(self._signature(message.encode(), header['alg']))}"

    def _signature(self, message, algorithm):
        if algorithm == "EdDSA":
            return self.private.sign(message)
        digest = getattr(hashes, f"SHA{algorithm[2:]}")()
        if algorithm in CURVES:
            pair = utils.decode_dss_signature(self.private.sign(message, ec.ECDSA(digest)))
            return b"".join(part.to_bytes(CURVES[algorithm][2], "big") for part in pair)
        scheme = padding.PSS(padding.MGF1(digest), digest.digest_size) if algorithm.startswith("PS") else padding.PKCS1v15()
        return self.private.sign(message, scheme, digest)


class Issuer(Upstream):
    """Publishes `keys`, at every path that ends as a discovery document's or a key set's does."""

    def __init__(self, *keys):
        super().__init__()
        self.keys, self.fetches = list(keys), 0
        self.on(None, self.publish)

    @property
    def url(self):
        return f"http://127.0.0.1:{self.port}"

    def publish(self, exchange):
        if exchange.request.target.endswith("/openid-configuration"):
            return exchange.respond(body=json.dumps({"issuer": self.url, "jwks_uri": f"{self.url}/keys"}).encode())
        self.fetches += 1
        return exchange.respond(body=json.dumps({"keys": [key.jwk for key in self.keys]}).encode())

    def claims(self, **changes):
        """Claims that pass. A change to None removes one."""
        now = int(time.time())
        claims = {"iss": self.url, "aud": AUDIENCE, "sub": "ada", "iat": now, "exp": now + 3600, **changes}
        return {name: value for name, value in claims.items() if value is not None}

    def token(self, **changes):
        return self.keys[0].sign(self.claims(**changes))

    def authorizer(self, **settings):
        return {"type": "jwt", "issuer": self.url, "audience": [AUDIENCE], **settings}


def function_uri(name):
    return f"arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/{name}/invocations"


def calling(name, version=None):
    return {"type": "aws_proxy", "httpMethod": "POST", "uri": function_uri(name), **({"payloadFormatVersion": version} if version else {})}


def guarded(title, authorizers, routes, integration, **root):
    """A document. `routes` maps a path to the security requirements of its GET."""
    schemes = {name: {"type": "apiKey", "name": "Authorization", "in": "header", "x-amazon-apigateway-authorizer": settings}
               for name, settings in authorizers.items()}
    schemes["key"] = {"type": "apiKey", "name": "x-api-key", "in": "header"}
    paths = {path: {"get": {"security": [security], "x-amazon-apigateway-integration": integration}} for path, security in routes.items()}
    return {"openapi": "3.0.1", "info": {"title": title, "version": "1"}, "paths": paths,
            "components": {"securitySchemes": schemes}, **root}


def served(name, protocol, **settings):
    """The entry of `apis` that serves NAME.json at the host NAME.test. A REST API has the stage `prod`."""
    stages = {"stages": {"prod": {}}} if protocol == "rest" else {}
    return {"name": name, "openapi": f"{name}.json", "protocol": protocol, "hosts": [f"{name}.test"], **stages, **settings}


def inline(source):
    return {"runtime": "nodejs20.x", "handler": "index.handler", "timeout": "20s", "inline": source.replace("$", "$$")}


ECHO = inline("exports.handler = async (event) => ({statusCode: 200, body: JSON.stringify(event)});")
