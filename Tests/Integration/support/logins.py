"""A strict OpenID provider that tests can script, and a client that keeps cookies as a browser does."""
import base64
import hashlib
import json
import secrets
import threading
import urllib.parse

from support.harness import free_port
from support.issuers import Issuer, Key, encoded
from support.serverless import get

SECRET = "s3cret+with:marks"
PAGE = [("Accept", "text/html")]


def query(url):
    return dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(url).query))


class Provider(Issuer):
    """Checks PKCE and the client's secret. Codes and refresh tokens work once. The client `public` has no secret."""

    refresh_bytes = 12

    def __init__(self, now):
        super().__init__(Key("first", "ES256"))
        # Tests stop and start it. Meanwhile the kernel could give a port of its own range to another process.
        self.port = free_port()
        self.now, self.grants, self.revoked, self.refreshes = now, {}, [], []
        self.userinfo, self.changes, self.responds = {}, {}, threading.Event()
        self.responds.set()
        # Changes to the discovery document and to token responses, and the status and body of an error that replaces those.
        self.document, self.tokens, self.error = {}, {}, None
        self.on("/.well-known/openid-configuration", lambda x: self.send(x, 200, {
            "issuer": self.url, "jwks_uri": f"{self.url}/keys",
            **{f"{name}_endpoint": f"{self.url}/{name}" for name in ("authorization", "token", "userinfo", "revocation", "end_session")},
            **self.document}))
        self.on("/authorization", self.authorize)
        self.on("/token", self.grant)
        self.on("/userinfo", lambda x: self.send(x, 200 if self.userinfo else 500, self.userinfo))
        self.on("/revocation", lambda x: (self.revoke(query(f"?{x.read().decode()}")["token"]), x.respond()))

    @staticmethod
    def send(exchange, status, value):
        exchange.respond(status, [("Content-Type", "application/json")], json.dumps(value).encode())

    def authorizer(self, **settings):
        settings = {"type": "oidc", "issuer": self.url, "client_id": "wiki", "client_secret": SECRET, **settings}
        return {name: value for name, value in settings.items() if value is not None}

    def approve(self, location, key=None, **claims):
        """The target of the callback, after a user with these claims has logged in."""
        asked, code = query(location), secrets.token_hex(8)
        self.grants[code] = (asked, key or self.keys[0], claims)
        return f"{urllib.parse.urlsplit(asked['redirect_uri']).path}?code={code}&state={asked['state']}"

    def revoke(self, token):
        self.revoked.append(token)

    def issue(self, form, asked, tokens):
        """The status and body for a valid grant. `asked` is the authorization request."""
        return 200, tokens

    def authorize(self, exchange):
        target = exchange.request.target
        exchange.respond(302, [("Location", urllib.parse.urljoin(query(target)["redirect_uri"], self.approve(target)))])

    def grant(self, exchange):
        form = query(f"?{exchange.read().decode()}")
        if self.error:
            return self.send(exchange, *self.error)
        basic = base64.b64decode(exchange.request.get("authorization", "")[6:]).decode()
        client, secret = map(urllib.parse.unquote_plus, basic.split(":")) if basic else (form["client_id"], form.get("client_secret"))
        if secret != (None if client == "public" else SECRET):
            return self.send(exchange, 401, {"error": "invalid_client"})
        if "refresh_token" in form:
            self.refreshes.append(form["refresh_token"])
        self.responds.wait(30)
        asked, key, claims = grant = self.grants.pop(form.get("code") or form["refresh_token"], (None, None, None))
        proof = (encoded(hashlib.sha256(form.get("code_verifier", "").encode()).digest()), form.get("redirect_uri"))
        if not asked or "code" in form and proof != (asked["code_challenge"], asked["redirect_uri"]):
            return self.send(exchange, 400, {"error": "invalid_grant"})
        # Grants run in several threads, so `self.refresh_token` can be another user's by the time of the response.
        token, now = secrets.token_urlsafe(self.refresh_bytes), int(self.now())
        self.refresh_token, self.grants[token] = token, grant
        claims = self.claims(**{"aud": client, "nonce": asked["nonce"], "iat": now, "exp": now + 600, **claims, **self.changes})
        tokens = {"access_token": f"access-{secrets.token_hex(8)}", "token_type": "Bearer", "expires_in": 600, "refresh_token": token,
                  "id_token": key.sign(claims), **self.tokens}
        return self.send(exchange, *self.issue(form, asked, tokens))


class Google(Provider):
    """A revocation withdraws the user's whole grant to the application (Google's guide to OAuth 2.0, "Revoking a token")."""

    def revoke(self, token):
        self.grants.clear()
        super().revoke(token)


class B2C(Provider):
    """Azure AD B2C returns an access token only if a scope names an API (MicrosoftDocs/azure-docs#64582)."""

    def issue(self, form, asked, tokens):
        if "https://" not in asked["scope"]:
            del tokens["access_token"], tokens["expires_in"]
        return 200, {**tokens, "id_token_expires_in": 600}


class ADFS(Provider):
    """A refreshed token has only the scopes that the refresh names, and userinfo needs `openid` (oauth2-proxy#2923)."""

    def __init__(self, now):
        super().__init__(now)
        self.on("/userinfo", lambda x: self.send(x, 200 if "openid" in x.request.get("authorization") else 403, {"sub": "ada"}))

    def issue(self, form, asked, tokens):
        return 200, {**tokens, "access_token": ".".join(["access", *(asked if "code" in form else form).get("scope", "").split()])}


class User:
    def __init__(self, provider, gateway, host="a.test", fields=(), cookies=()):
        self.provider, self.gateway, self.host, self.fields, self.cookies = provider, gateway, host, fields, dict(cookies)

    def copy(self, gateway=None, host=None):
        return User(self.provider, gateway or self.gateway, host or self.host, self.fields, self.cookies)

    @property
    def header(self):
        return [("Cookie", "; ".join(f"{name}={value}" for name, value in self.cookies.items()))] if self.cookies else []

    def get(self, target, fields=(), method="GET", body=None):
        response = get(self.gateway.port(), target, [*self.fields, *self.header, *fields], method, body, host=self.host)
        for line in response.all("set-cookie"):
            name, value = line.split(";")[0].split("=", 1)
            assert len(line) <= 4096, "a browser would drop this cookie"
            self.cookies[name] = value
            if "Max-Age=0" in line:
                del self.cookies[name]
        return response

    def begin(self, target="/"):
        response = self.get(target, PAGE)
        assert response.status == 302, response
        return response.get("location")

    def log_in(self, target="/", **claims):
        """The response to the callback."""
        return self.get(self.provider.approve(self.begin(target), **claims), PAGE)
