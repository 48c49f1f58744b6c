"""Authorizers that call something: Lambda functions, introspection endpoints and forward authentication, and their cached results."""
import base64
import contextlib
import json
import os
import signal
import threading
import unittest
import urllib.parse

from support.cache_cluster import KEY, all_of
from support.harness import Gateway, configuration, free_port, loopback, suspend, wait_until
from support.issuers import ECHO, bearer, calling, function_uri, guarded, inline, served
from support.serverless import AUTHORIZED, TOKEN, Project, command, get, node_settings, node_with
from support.upstream import Upstream

# The first word of the token says what to do. `call` is different for each call, so it shows whether a result was cached.
CHECK = inline("""
exports.handler = async (event, {awsRequestId}) => {
  const [word, rest] = String(event.authorizationToken ?? event.identitySource?.[0] ?? event.headers.Authorization).split(" ");
  const arn = event.methodArn ?? event.routeArn;
  const policy = (Effect, Resource, more) =>
    ({Version: "2012-10-17", Statement: [{Action: "execute-api:Invoke", Effect, Resource, ...more}]});
  const context = {call: awsRequestId, event: JSON.stringify(event), tenant: rest, level: 3, paid: true};
  const result = {principalId: "ada", policyDocument: policy("Allow", "*"), context, usageIdentifierKey: rest, isAuthorized: true};
  if (word === "unauthorized") throw new Error("Unauthorized");
  if (word === "crash") throw new Error("no database for " + rest);
  if (word === "slow") await new Promise((done) => setTimeout(done, Number(rest)));
  return {
    deny: {...result, policyDocument: policy("Deny", "*"), isAuthorized: false}, narrow: {...result, policyDocument: policy("Allow", arn)},
    elsewhere: {...result, policyDocument: policy("Allow", "*", {Condition: {IpAddress: {"aws:SourceIp": "192.0.2.0/24"}}})},
    unknown: {...result, policyDocument: policy("Allow", "*", {Condition: {Sometimes: {"aws:SourceIp": "x"}}})},
    nested: {...result, context: {list: [1], map: {a: 1}}}, empty: {}, text: "Allow", truthy: {isAuthorized: "true"},
  }[word] ?? result;
};""")
API_KEY = "a-key-of-twenty-or-more-characters"


class Lambda(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        function = {"authorizerUri": function_uri("check")}
        rest = guarded("rest", {
            "token": {"type": "token", **function, "identityValidationExpression": "^[a-z]+( .*)?$"},
            "request": {"type": "request", **function,
                        "identitySource": "method.request.header.Authorization, method.request.querystring.a"},
            "fresh": {"type": "token", **function, "authorizerResultTtlInSeconds": 0},
            "brief": {"type": "token", **function, "authorizerResultTtlInSeconds": 1},
        }, {"/token": {"token": []}, "/second": {"token": []}, "/request/{id}": {"request": []}, "/fresh": {"fresh": []},
            "/brief": {"brief": []}, "/metered": {"token": [], "key": []}},
            calling("echo"), **{"x-amazon-apigateway-api-key-source": "AUTHORIZER"})
        request = {"type": "request", **function, "identitySource": "$request.header.Authorization"}
        http = guarded("http", {
            "simple": {**request, "authorizerPayloadFormatVersion": "2.0", "enableSimpleResponses": True,
                       "authorizerResultTtlInSeconds": 300},
            "policy": {**request, "authorizerPayloadFormatVersion": "2.0"}, "old": {**request, "authorizerPayloadFormatVersion": "1.0"},
        }, {"/simple": {"simple": []}, "/policy": {"policy": []}, "/old": {"old": []}}, calling("echo", "2.0"))
        routes = {"GET /limited": {"mock": 200, "authorizer": "check", "throttle": {"rate": "1/h", "by": ["claim:tenant"]}},
                  "GET /hasty": {"mock": 200, "authorizer": "hasty"}}
        config = node_settings(
            functions={"check": CHECK, "echo": ECHO}, function_host={"isolation": "none"},
            apis=[served("rest", "rest"), served("http", "http"), {"name": "plain", "routes": routes}],
            authorizers={"check": {"type": "lambda", "function": "check"},
                         "hasty": {"type": "lambda", "function": "check", "timeout": "200ms"}},
            api_keys={"partner": {"value": API_KEY, "plans": ["basic"]}}, usage_plans={"basic": {"apis": ["rest"]}})
        config["node"]["workers"] = 2
        cls.gateway = cls.enterClassContext(node_with(config, {"rest.json": rest, "http.json": http}))

    def ask(self, target, token, fields=()):
        host = "rest.test" if target.startswith("/prod/") else "a.test" if target in ("/limited", "/hasty") else "http.test"
        return get(self.gateway.port(), target, [*fields, *([("Authorization", token)] if token else [])], host=host)

    def context(self, target, token):
        response = self.ask(target, token)
        self.assertEqual(response.status, 200, response.body)
        context = json.loads(response.body)["requestContext"]["authorizer"]
        return context.get("lambda", context)

    def test_a_rest_api_responds_as_aws_does(self):
        denied, broken = "User is not authorized to access this resource", (500, "AuthorizerConfigurationException", {"message": None})
        unauthorized = (401, "UnauthorizedException", {"message": "Unauthorized"})
        for token, expected in {
            None: unauthorized, "unauthorized": unauthorized, "NOT-MATCHING": unauthorized,
            "deny": (403, "AccessDeniedException", {"Message": f"{denied} with an explicit deny"}),
            "elsewhere": (403, "AccessDeniedException", {"Message": denied}),
            "crash": broken, "empty": broken, "text": broken, "nested": broken, "unknown": broken,
        }.items():
            with self.subTest(token):
                self.assertEqual(self.ask("/prod/token", "allow").status, 200)
                response = self.ask("/prod/token", token)
                self.assertEqual((response.status, response.get("x-amzn-errortype"), json.loads(response.body)), expected)

    def test_an_http_api_responds_as_aws_does(self):
        messages = {401: "Unauthorized", 403: "Forbidden", 500: "Internal Server Error"}
        for path in ("/simple", "/policy", "/old"):
            for token, status in {None: 401, "unauthorized": 401, "deny": 403, "crash": 500, "empty": 500, "truthy": 500}.items():
                with self.subTest(path=path, token=token):
                    self.assertEqual(self.ask(path, "allow").status, 200)
                    response = self.ask(path, token)
                    self.assertEqual((response.status, json.loads(response.body)), (status, {"message": messages[status]}))

    def test_the_context_is_text_in_a_rest_api_and_keeps_its_types_in_an_http_api(self):
        context = self.context("/prod/token", "allow acme")
        self.assertEqual([context[name] for name in ("principalId", "tenant", "level", "paid")], ["ada", "acme", "3", "true"])
        self.assertIsInstance(context["integrationLatency"], int)
        self.assertEqual(self.context("/simple", "nested"), {"list": [1], "map": {"a": 1}})

    def test_each_kind_of_event(self):
        def event(target):
            return json.loads(self.context(target, "allow events")["event"])
        token = event("/prod/fresh")
        self.assertRegex(token.pop("methodArn"), r"^arn:aws:execute-api:us-east-1:\d{12}:\w+/prod/GET/fresh$")
        self.assertEqual(token, {"type": "TOKEN", "authorizationToken": "allow events"})
        request = event("/prod/request/7?a=1")
        names = ("type", "resource", "path", "pathParameters", "queryStringParameters", "stageVariables")
        self.assertEqual([request[name] for name in names],
                         ["REQUEST", "/request/{id}", "/request/7", {"id": "7"}, {"a": "1"}, {}])
        self.assertNotIn("body", request)
        old, new = event("/old"), event("/policy")
        self.assertEqual([old[name] for name in ("version", "type", "identitySource")], ["1.0", "REQUEST", "allow events"])
        self.assertEqual([new[name] for name in ("version", "type", "identitySource", "routeKey")],
                         ["2.0", "REQUEST", ["allow events"], "GET /policy"])
        self.assertTrue(new["routeArn"].endswith("/$default/GET/policy"))

    def test_results_are_cached_for_their_ttl_and_concurrent_misses_make_one_call(self):
        def call(target, token):
            return self.context(target, token)["call"]
        self.assertEqual(len(set(all_of([lambda: call("/prod/token", "slow 300")] * 12))), 1)
        self.assertEqual(call("/prod/token", "allow"), call("/prod/second", "allow"))
        self.assertNotEqual(call("/prod/fresh", "allow"), call("/prod/fresh", "allow"))
        first = call("/prod/brief", "allow")
        wait_until(lambda: call("/prod/brief", "allow") != first, "the result expires")

    def test_a_cached_policy_is_evaluated_for_each_route(self):
        self.assertEqual([self.ask(path, "narrow").status for path in ("/prod/token", "/prod/second", "/prod/token")], [200, 403, 200])

    def test_identity_sources_are_all_required_and_do_not_run_together(self):
        self.assertEqual([self.ask(f"/prod/request/1{query}", "allow").status for query in ("", "?a=", "?a=1&a=2")], [401] * 3)
        pairs = (("allow x,y", "z"), ("allow x", "y,z"), ("allow x", ",yz"))
        self.assertEqual(len({self.context(f"/prod/request/1?a={value}", token)["call"] for token, value in pairs}), 3)

    def test_the_api_key_comes_from_the_authorizer_only(self):
        self.assertEqual(self.ask("/prod/metered", f"allow {API_KEY}").status, 200)
        self.assertEqual([self.ask("/prod/metered", token, [("x-api-key", API_KEY)]).status for token in ("allow", "allow other")],
                         [403, 403])

    def test_limits_count_by_the_context(self):
        self.assertEqual([self.ask("/limited", token).status for token in ("allow a", "narrow a", "allow b")], [200, 429, 200])

    def test_a_slow_or_failing_function_lets_nobody_in_and_the_log_has_no_token(self):
        self.assertEqual(self.ask("/hasty", "slow 5000").status, 500)
        self.assertEqual(self.ask("/limited", "empty a-secret-token").status, 500)
        wait_until(lambda: "did not finish within 200 ms" in self.gateway.process.output, "the timeout is logged")
        self.assertNotIn("a-secret-token", self.gateway.process.output)


class Endpoints(unittest.TestCase):
    def setUp(self):
        self.upstream, self.endpoint, self.calls = self.enterContext(Upstream()), self.enterContext(Upstream()), []
        self.revoked = set()
        self.endpoint.on("/check", self.check)
        self.endpoint.on("/introspect", self.introspect)

    def check(self, exchange):
        self.calls.append(exchange.request)
        user = exchange.request.get("authorization", "").removeprefix("Bearer ")
        if not user:
            return exchange.respond(302, [("Location", "/login"), ("Set-Cookie", "a=1"), ("Set-Cookie", "b=2"), ("X-Internal", "1")], b"")
        status = 503 if user == "broken" else 403 if user in self.revoked else 200
        return exchange.respond(status, [("X-User", user)], b"no" if status == 403 else b"")

    def introspect(self, exchange):
        token = urllib.parse.parse_qs(exchange.read().decode())["token"][0]
        self.calls.append(exchange.request)
        active = {"active": True, "sub": "ada", "aud": "orders", "scope": "read"}
        results = {"a+b/c=": active, "old": {**active, "exp": 1000}, "billing": {**active, "aud": "billing"}, "odd": {"active": "true"}}
        exchange.respond(body=json.dumps(results.get(token, {"active": False})).encode())

    def settings(self, name="one", **authorizer):
        forward = {"type": "http", "url": f"http://127.0.0.1:{self.endpoint.port}/check", "context_headers": ["X-User"]}
        route = {"upstream": "main", "authorizer": "check", "request_headers": {"set": {"X-User": "$$context.authorizer.x-user"}}}
        config = configuration(self.upstream.port, routes={"$default": route}, node={"name": name},
                               authorizers={"check": authorizer if "type" in authorizer else {**forward, **authorizer}})
        config["admin"]["token"] = TOKEN
        return config

    def test_forward_authentication(self):
        gateway = self.enterContext(Gateway(self.settings()))
        forged = [("X-User", "root"), ("X-Forwarded-Uri", "/public"), ("X-Forwarded-For", "192.0.2.1")]
        self.assertEqual(gateway.get("/a?b=c", [*bearer("ada"), *forged, ("Cookie", "s=1")], "POST", b"x" * 200_000).status, 200)
        self.assertEqual((self.upstream.last().all("x-user"), len(self.upstream.last().body)), (["ada"], 200_000))
        names = ("x-forwarded-method", "x-forwarded-uri", "x-forwarded-host", "x-forwarded-for", "cookie", "content-length")
        self.assertEqual([self.calls[0].get(name) for name in names], ["POST", "/a?b=c", "a.test", "127.0.0.1", "s=1", None])
        login = gateway.get("/")
        self.assertEqual((login.status, login.get("location"), login.all("set-cookie"), login.get("x-internal")),
                         (302, "/login", ["a=1", "b=2"], None))
        self.revoked.add("ada")
        refused = gateway.get("/a?b=c", bearer("ada"))
        self.assertEqual((refused.status, refused.body, gateway.get("/", bearer("broken")).status), (403, b"no", 500))

    def test_cached_callers_outlast_an_outage_and_nobody_else_gets_in(self):
        gateway = self.enterContext(Gateway(self.settings(identity=["header:Authorization"], ttl="10m", timeout="5s")))
        self.assertEqual([gateway.get(path, bearer("ada")).status for path in ("/a", "/a", "/b")], [200] * 3)
        self.assertEqual(len(self.calls), 2)
        self.endpoint.stop()
        self.assertEqual([gateway.get("/a", bearer(user)).status for user in ("ada", "bob")], [200, 500])
        self.endpoint.start()
        wait_until(lambda: gateway.get("/a", bearer("bob")).status == 200, "the failure was not cached")

    def test_a_result_from_before_a_flush_is_not_cached(self):
        gateway = self.enterContext(Gateway(self.settings(identity=["header:Authorization"], ttl="10m")))
        asked, flushed = threading.Event(), threading.Event()
        self.endpoint.on("/check", lambda x: (asked.set(), flushed.wait(30), x.respond(200)))

        def flush():
            asked.wait(30)
            gateway.admin("/authorizers/flush", "POST", AUTHORIZED, "{}")
            flushed.set()
        all_of([lambda: gateway.get("/", bearer("ada")), flush])
        self.endpoint.on("/check", lambda x: x.respond(403))
        self.assertEqual(gateway.get("/", bearer("ada")).status, 403)

    def test_a_flush_reaches_all_nodes_and_one_that_was_paused(self):
        gossip, nodes, stack = free_port(), [], self.enterContext(contextlib.ExitStack())
        for name in "abc":
            config = self.settings(name, identity=["header:Authorization"], ttl="10m", cache_by="caller")
            config["cluster"] = {"listen": loopback(free_port() if nodes else gossip), "seeds": [loopback(gossip)], "keys": [KEY]}
            nodes.append(stack.enter_context(Gateway(config)))

        def statuses(user):
            return [node.get(f"/{len(self.calls)}", bearer(user)).status for node in nodes]

        def flush():
            return json.loads(nodes[0].admin("/authorizers/flush", "POST", AUTHORIZED, "{}").text)
        wait_until(lambda: flush() == {"applied": ["a", "b", "c"], "awaited": []}, "the nodes know each other", 60)
        self.assertEqual(statuses("ada"), [200] * 3)
        self.revoked.add("ada")
        self.assertEqual(statuses("ada"), [200] * 3)
        applied = flush()["applied"]
        self.assertEqual({status for name, status in zip("abc", statuses("ada"), strict=True) if name in applied}, {403})
        self.assertEqual(statuses("bob"), [200] * 3)
        self.revoked.add("bob")
        paused = nodes[2].serving_pid
        suspend(paused)
        try:
            self.assertNotIn("c", flush()["applied"])
        finally:
            os.kill(paused, signal.SIGCONT)
        wait_until(lambda: statuses("bob") == [403] * 3, "the paused node learns of the flush", 60)

    def test_introspection(self):
        config = self.settings(type="introspection", url=f"http://127.0.0.1:{self.endpoint.port}/introspect", client_id="gateway",
                               client_secret="a:secret", audience=["orders"], ttl="10m")
        config["apis"][0]["routes"]["GET /write"] = {"upstream": "main", "authorizer": "check", "scopes": ["write"]}
        gateway = self.enterContext(Gateway(config))
        for token, status in (("a+b/c=", 200), ("a+b/c=", 200), ("revoked", 401), ("old", 401), ("billing", 401), ("odd", 500)):
            self.assertEqual(gateway.get("/", bearer(token)).status, status, token)
        self.assertEqual(len(self.calls), 5)
        self.assertEqual(self.calls[0].get("authorization"), "Basic " + base64.b64encode(b"gateway:a%3Asecret").decode())
        self.assertEqual(gateway.get("/write", bearer("a+b/c=")).status, 403)
        self.assertNotIn("a:secret", gateway.admin("/config", fields=AUTHORIZED).text)


class Templates(unittest.TestCase):
    def test_an_authorizer_from_another_stack_is_replaced_by_one_of_the_configuration(self):
        endpoint = self.enterContext(Upstream())
        endpoint.on(None, lambda x: x.respond(200 if x.request.get("x-session") == "a-session-id" else 401))
        method = {"RestApiId": {"Ref": "Api"}, "ResourceId": {"Fn::GetAtt": ["Api", "RootResourceId"]}, "HttpMethod": "GET",
                  "AuthorizationType": "CUSTOM", "AuthorizerId": "a1b2c3", "MethodResponses": [{"StatusCode": "200"}],
                  "Integration": {"Type": "MOCK", "RequestTemplates": {"application/json": '{"statusCode": 200}'},
                                  "IntegrationResponses": [{"StatusCode": "200"}]}}
        files = {"template.json": {"Resources": {
            "Api": {"Type": "AWS::ApiGateway::RestApi", "Properties": {"Name": "shop"}},
            "Get": {"Type": "AWS::ApiGateway::Method", "Properties": method},
            "Live": {"Type": "AWS::ApiGateway::Deployment", "Properties": {
                "RestApiId": {"Ref": "Api"}, "StageName": "prod",
                "StageDescription": {"LoggingLevel": "INFO", "DataTraceEnabled": True}}}}}}
        with Project(files) as folder:
            report = json.loads(command("import", "template.json", "--json", folder=folder).stdout)
        self.assertEqual((report["unsupported"], "a1b2c3" in json.dumps(report["missing"])), ([], True))
        authorizer = {"type": "http", "url": f"http://127.0.0.1:{endpoint.port}/", "identity": ["header:X-Session"]}
        config = node_settings(stacks=[{"template": "template.json", "values": {"a1b2c3": "sessions"}}],
                               authorizers={"sessions": authorizer}, log={"execution": "execution.log"})
        gateway = self.enterContext(node_with(config, files))
        self.assertEqual([gateway.get("/prod/", [("X-Session", value)]).status for value in ("other", "a-session-id")], [401, 200])
        log = gateway.folder / "execution.log"
        wait_until(lambda: "status: 200" in log.read_text(), "the request is logged")
        self.assertIn("X-Session=***", log.read_text())
        self.assertNotIn("a-session-id", log.read_text())


class Refusals(unittest.TestCase):
    """`validate` fetches nothing, so the hosts in these files are not contacted."""

    def errors(self, files):
        with Project(files) as folder:
            result = command("validate", "--config", "tidegate.yaml", folder=folder)
        self.assertEqual(result.returncode, 1, result.stdout)
        return result.stdout + result.stderr

    def test_a_configuration_that_would_not_protect_is_refused_with_its_line(self):
        jwt = "type: jwt, audience: [a], issuer: 'https://id.test'"
        for authorizer, route, line, words in (
            ("type: saml", "authorizer: a", 3, "jwt"),
            ("type: jwt, issuer: 'https://id.test'", "authorizer: a", 3, "audience: is required"),
            ("type: jwt, audience: [a], issuer: 'http://id.test'", "authorizer: a", 3, "loopback only"),
            (f"{jwt}, algorithms: [HS256]", "authorizer: a", 3, "HS256"), (f"{jwt}, ttl: 5m", "authorizer: a", 3, "has no effect"),
            ("type: http, url: 'http://id.test', ttl: 1m", "authorizer: a", 3, "needs `identity`"),
            ("type: lambda, function: absent", "authorizer: a", 3, "there is no function"),
            (jwt, "authorizer: b", 5, "there is no authorizer `b`"), (jwt, "scopes: [x]", 5, "would not be checked"),
            ("type: http, url: 'http://id.test'", "authorizer: a, scopes: [x]", 5, "would not be checked"),
        ):
            with self.subTest(authorizer=authorizer, route=route):
                text = (f"listeners: [{{address: '127.0.0.1:1'}}]\nauthorizers:\n  a: {{{authorizer}}}\n"
                        f"apis:\n  - {{name: x, routes: {{'GET /': {{mock: 200, {route}}}}}}}\n")
                self.assertRegex(self.errors({"tidegate.yaml": text}), f"tidegate.yaml:{line}:.*{words}")

    def test_a_document_that_cannot_be_enforced_is_refused_with_its_line(self):
        for authorizer, words in (
            ({"type": "saml"}, "saml"), ({"type": "token", "authorizerUri": function_uri("absent")}, "there is no function absent"),
            ({"type": "jwt", "jwtConfiguration": {"issuer": "http://id.test", "audience": ["a"]}}, "loopback only"),
            ({"type": "jwt", "jwtConfiguration": {"issuer": "https://id.test"}}, "has no audience"),
        ):
            with self.subTest(words):
                text = json.dumps(guarded("rest", {"a": authorizer}, {"/": {"a": []}}, {"type": "mock"}), indent=1)
                first = next(n for n, line in enumerate(text.splitlines(), 1) if "x-amazon-apigateway-authorizer" in line)
                errors = self.errors({"tidegate.yaml": node_settings(apis=[served("rest", "rest")]), "rest.json": text})
                self.assertRegex(errors, f"rest.json:({first + 1}|{first + 2}):.*{words}")

    def test_an_authorizer_that_nobody_can_pass_gets_a_warning_and_lets_nobody_in(self):
        authorizers = {"pool": {"type": "cognito_user_pools", "providerARNs": ["arn:aws:1"]}}
        document = guarded("rest", authorizers, {"/": {"pool": []}}, {"type": "mock"})
        with node_with(node_settings(apis=[served("rest", "rest")]), {"rest.json": document}) as gateway:
            self.assertIn("is not a user pool", gateway.process.output)
            self.assertEqual(get(gateway.port(), "/prod/", bearer("a.b.c"), host="rest.test").status, 401)
