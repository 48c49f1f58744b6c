"""Login with mocks that imitate Keycloak, Entra ID, B2C, AD FS, Google, Cognito and Auth0, and with the mistakes of their first setup."""
import json
import unittest
import uuid

from support.clock import Clock
from support.harness import Gateway, configuration, wait_until
from support.issuers import Key
from support.logins import ADFS, B2C, PAGE, Google, Provider, User, query
from support.upstream import Upstream

REASON = {"X-Reason": "$$context.authorizer.error"}


class Providers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.clock, cls.upstream, cls.key = cls.enterClassContext(Clock()), cls.enterClassContext(Upstream()), Key("rsa")

    def setUp(self):
        self.play(Provider)

    def play(self, kind):
        self.provider = self.enterContext(kind(self.clock.now))
        self.provider.keys = [self.key]

    def visitor(self, name=None, **settings):
        """A user of a new gateway. The provider calls itself `name`, and is reached on loopback."""
        routes = {"$default": {"upstream": "main"}, **{f"GET /{each}": {"mock": 200, "scopes": [each]} for each in ("email", "write")}}
        config = configuration(self.upstream.port, routes=routes, authorizers={"staff": self.provider.authorizer(**settings)})
        if name:
            config["authorizers"]["staff"]["issuer"] = self.provider.document["issuer"] = self.provider.changes["iss"] = name
            config["issuers"] = {name: {"address": self.provider.url}}
        config["apis"][0].update(authorizer="staff", response_headers={"set": REASON})
        return User(self.provider, self.enterContext(Gateway(config, self.clock.environment)))

    def refused(self, response, status, reason):
        self.assertRegex(f"{response.status} {response.get('x-reason')}", f"^{status} .*{reason}")

    def survives(self, user, *error):
        """A wrong client secret is the operator's mistake, so it ends no session."""
        self.provider.error = error
        self.clock.advance(600)
        self.assertEqual(user.get("/").status, 200)
        self.refused(user.copy().log_in("/oauth2/login"), 503, error[1]["error_description"])
        self.provider.error = None
        self.clock.advance(600)
        self.assertEqual(user.get("/").status, 200)

    def test_keycloak(self):
        user = self.visitor("https://keycloak.test/realms/shop", claims={"realm_access.roles": ["staff"]})
        self.provider.tokens = {"refresh_expires_in": 1800, "not-before-policy": 0, "session_state": "s", "scope": "openid email profile"}
        callback = self.provider.approve(user.begin(), typ="ID", azp="wiki", realm_access={"roles": ["staff"]}, groups=["/a/b"])
        self.assertEqual(user.get(f"{callback}&session_state=s&iss=https%3A%2F%2Fkeycloak.test%2Frealms%2Fshop").status, 302)
        self.survives(user, 400, {"error": "unauthorized_client", "error_description": "Invalid client credentials"})
        self.refused(user.log_in("/oauth2/login"), 403, "no claim `realm_access.roles`")
        self.refused(user.log_in("/oauth2/login", realm_access={"roles": []}), 403, "`realm_access.roles` has none")

    def test_entra(self):
        groups = [str(uuid.UUID(int=number)) for number in range(200)]
        user = self.visitor("https://entra.test/tenant/v2.0", claims={"groups": groups[-1:]}, access_token_header="Authorization")
        self.provider.tokens = {"expires_in": "3599", "ext_expires_in": "3599", "access_token": "a" * 2500, "refresh_token": "r" * 1800}
        self.assertEqual([user.log_in(groups=groups, tid="tenant", ver="2.0").status, user.get("/").status], [302, 200])
        self.assertLess(len(user.get("/oauth2/logout").get("location")), 2000)
        self.refused(user.log_in(_claim_names={"groups": "src1"}), 403, "no claim `groups`")
        callback = self.provider.approve(user.begin()) + "&error=invalid_client&error_description=AADSTS650053%3A+no+scope%0D%0ATrace"
        self.refused(user.get(callback), 401, "AADSTS650053")

    def test_google(self):
        self.provider.document = {"end_session_endpoint": None}
        parameters = {"access_type": "offline", "prompt": "select_account consent", "max_age": 300, "include_granted_scopes": True}
        user = self.visitor("https://google.test", parameters=parameters, claims={"hd": ["a.test"], "email_verified": [True]})
        self.assertLess({name: str(value).lower() for name, value in parameters.items()}.items(), query(user.begin()).items())
        claims = {"hd": "a.test", "email_verified": True, "azp": "wiki"}
        self.assertEqual([user.log_in(auth_time=int(self.clock.now()) - age, **claims).status for age in (900, 0)], [401, 302])
        self.provider.tokens, grants = {"refresh_token": None}, dict(self.provider.grants)
        for count in (1, 2):
            self.provider.grants.update(grants)
            self.clock.advance(600)
            self.assertEqual((user.get("/").status, len(self.provider.refreshes)), (200, count))
        self.assertIn(b"Logged out", user.get("/oauth2/logout").body)

    def test_a_logout_at_google_spares_the_other_devices(self):
        self.play(Google)
        for revokes, status in ((None, 200), (True, 401)):
            laptop = self.visitor("https://accounts.google.com", revoke_at_logout=revokes)
            phone = laptop.copy()
            self.assertEqual([laptop.log_in().status, phone.log_in().status], [302, 302])
            laptop.copy().get("/oauth2/logout")
            if revokes:
                wait_until(lambda: self.provider.revoked, "the grant is revoked")
            self.clock.advance(600)
            self.assertEqual([laptop.get("/").status, phone.get("/").status, bool(self.provider.revoked)], [401, status, bool(revokes)])

    def test_b2c(self):
        self.play(B2C)
        user = self.visitor("https://b2c.test/tenant/v2.0/", email_claim="emails", email_domains=["a.test"])
        self.refused(user.log_in(email="ada@a.test"), 403, "no claim `emails`")
        self.refused(user.log_in(emails=["ada@a.test"], email_verified="false"), 403, "trust_unverified_email")
        user.log_in(emails=["ada@b.test", "ada@a.test"])
        self.clock.advance(600)
        self.assertEqual((user.get("/").status, self.upstream.last().get("x-forwarded-email"), len(self.provider.refreshes)),
                         (200, "ada@a.test", 1))
        self.refused(self.visitor("https://b2c.test/tenant/v2.0/", userinfo=True).log_in(), 401, "no access token.*`scopes`")

    def test_adfs(self):
        self.play(ADFS)
        for path, scopes, status in (("adfs", None, 200), ("other", None, 401), ("other", ["openid"], 200)):
            user = self.visitor(f"https://fs.test/{path}", userinfo=True, refresh_scopes=scopes)
            self.assertEqual(user.log_in().status, 302)
            self.clock.advance(600)
            self.assertEqual(user.get("/").status, status, (path, scopes))

    def test_unverified_addresses_can_be_trusted(self):
        user = self.visitor(email_domains=["a.test"], trust_unverified_email=True)
        self.assertEqual([user.log_in(email=f"ada@{host}.test", email_verified=False).status for host in "ba"], [403, 302])
        self.assertEqual((user.get("/").status, self.upstream.last().get("x-forwarded-email")), (200, "ada@a.test"))

    def test_claims_as_strings_lists_and_objects(self):
        user = self.visitor(claims={name: ["staff"] for name in ("groups", "a.test/teams.name", "roles")}, claim_separators={"groups": ","},
                            headers={"X-Groups": "groups", "X-Teams": "a.test/teams.name"})
        member = {"groups": "[print, staff]", "a.test/teams": [{"name": "a,b"}, {}, {"name": "staff"}], "roles": {"staff": {"1": "org"}}}
        for change in ({"groups": "print,staffing"}, {"groups": ["print,staff"]}, {"a.test/teams": [{"id": "staff"}]},
                       {"roles": "print,staff"}, {"roles": {"staff": False}}):
            self.assertEqual(user.log_in(**{**member, **change}).status, 403, change)
        user.log_in(**member)
        self.assertEqual([user.get("/").status, *map(self.upstream.last().get, ("x-groups", "x-teams"))],
                         [200, "print,staff", "a%2Cb,staff"])

    def test_cognito(self):
        self.provider.tokens = {"access_token": self.provider.token(token_use="access", scope="openid email")}
        for host, after in (("cognito-idp", "/bye"), ("issuer-cognito-idp", None)):
            user = self.visitor(f"https://{host}.us-east-1.amazonaws.com/us-east-1_Example", scopes=["email", "write"],
                                claims={"cognito:groups": ["staff"]}, after_logout=after)
            user.log_in(token_use="id", email_verified="true", **{"cognito:groups": ["staff"]})
            self.assertEqual([user.get("/email").status, user.get("/write").status, query(user.get("/oauth2/logout").get("location"))],
                             [200, 403, {"client_id": "wiki", "logout_uri": f"http://a.test{after or '/'}"}])

    def test_auth0(self):
        user = self.visitor("https://auth0.test/", claims={"https://a.test/roles": ["staff"]}, headers={"X-Roles": "https://a.test/roles"})
        user.log_in(sub="auth0|1", **{"https://a.test/roles": ["staff"]})
        self.assertEqual((user.get("/").status, self.upstream.last().get("x-roles")), (200, "staff"))
        self.survives(user, 401, {"error": "access_denied", "error_description": "Unauthorized"})
        self.provider.error = 403, {"error": "invalid_grant"}
        self.clock.advance(600)
        self.assertEqual(user.get("/").status, 401)

    def test_an_issuer_that_differs_is_named_before_the_login(self):
        for ending, reason in (("/", "set `issuer` to exactly"), ("/{tenantid}/v2.0", "one tenant")):
            self.provider.document["issuer"] = self.provider.url + ending
            self.refused(self.visitor().get("/", PAGE), 503, reason)

    def test_an_error_that_quotes_a_credential_is_not_repeated(self):
        user = self.visitor()
        callback = self.provider.approve(user.begin())
        self.provider.error = 400, {"error": "invalid_grant", "error_description": f"Invalid code: {query(callback)['code']}"}
        self.refused(user.get(callback), 401, r"Invalid code: \*\*\*$")

    def test_endpoints_replace_only_themselves(self):
        self.provider.document["token_endpoint"] = f"{self.provider.url}/wrong"
        endpoints = {"authorization": f"{self.provider.url}/other?p=1", "token": f"{self.provider.url}/token"}
        user = self.visitor(endpoints=endpoints)
        self.assertIn("/other?p=1&response_type=code", user.begin())
        self.assertEqual(user.log_in().status, 302)
        self.assertIn("/end_session?", user.get("/oauth2/logout").get("location", ""))
        self.provider.document["issuer"] = None
        self.assertIn("/other?", self.visitor(endpoints=endpoints).begin())

    def test_a_host_outside_the_cookie_domain_gets_an_error(self):
        user = self.visitor(session={"domain": "a.test"})
        self.assertEqual([user.copy(host=host).get("/", PAGE).status for host in ("a.test", "x.A.test:81")], [302, 302])
        self.refused(user.copy(host="ba.test").get("/", PAGE), 500, "session.domain")

    def test_the_largest_session_is_usable(self):
        user = self.visitor(userinfo=True)
        for tab in range(30):
            user.begin(f"/{tab}")
        self.provider.userinfo = {"sub": "ada", "photo": "x" * 21_900}
        self.assertEqual([user.log_in().status, user.get("/").status], [302, 200])
        self.assertEqual(len(json.loads(user.get("/oauth2/userinfo").body)["photo"]), 21_900)

    def test_a_refreshed_cookie_arrives_although_the_backend_fails(self):
        self.upstream.on("/broken", lambda x: x.close())
        user = self.visitor()
        user.log_in()
        self.clock.advance(600)
        response = user.get("/broken")
        self.assertEqual((response.status, len(response.all("set-cookie"))), (502, 1))
