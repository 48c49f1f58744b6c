"""Secrets appear in no page, no admin view and no output of `explain`. Every secret here contains `hush`."""
import html
import json
import re
import unittest

from support import deployers
from support.cluster_nodes import gossip_address
from support.harness import Gateway, wait_until
from support.serverless import command, function, node_with, template

VIEWS = ("/config", "/stages", "/errors", "/deployments", "/overview", "/upstreams", "/authorizers", "/apis", "/limits", "/metrics")
LEAK = re.compile(r"(?i)hush.{0,60}")
FUNCTION = "arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/echo/invocations"
THROWS = "exports.handler = async () => { throw new Error('cannot log in with ' + process.env.LOGIN); };"


def get(**integration):
    return {"get": {"responses": {"200": {"description": "ok"}}, "x-amazon-apigateway-integration": integration}}


def mock(text):
    return get(type="mock", requestTemplates={"application/json": '{"statusCode": 200}'},
               responses={"default": {"statusCode": "200", "responseTemplates": {"application/json": text}}})


DOCUMENT = {"openapi": "3.0.1", "info": {"title": "doc", "version": "1"}, "paths": {
    "/variable": get(type="http_proxy", httpMethod="GET", uri="http://127.0.0.1:9/${stageVariables.hookToken}/shown"),
    "/value": get(type="http_proxy", httpMethod="GET", uri="http://127.0.0.1:9/${Hook}/shown"),
    "/mapped": get(type="http_proxy", httpMethod="GET", uri="http://127.0.0.1:9/{token}?api_key=hush&page=shown", requestParameters={
        "integration.request.path.token": "'hush in/path'", "integration.request.querystring.password": "'hush'",
        "integration.request.header.Authorization": "'hush-header'"}),
    "/event": get(type="aws_proxy", httpMethod="POST", uri=FUNCTION),
    "/answer": mock("shown " + "." * 68 + " $stageVariables.hookToken")}}
STACK = {
    **template(
        Api={"Type": "AWS::Serverless::Api", "Properties": {
            "StageName": "live", "Variables": {"given": {"Ref": "Given"}, "fallback": {"Ref": "Fallback"}, "plain": "shown"}}},
        Fails=function("/fails", "Api", InlineCode=THROWS, Environment={"Variables": {"LOGIN": "hush-environment"}},
                       event={"RestApiId": {"Ref": "Api"}})),
    "Parameters": {"Given": {"Type": "String", "NoEcho": True}, "Fallback": {"Type": "String", "NoEcho": True, "Default": "hush-default"}}}
ROUTES = {
    "GET /when": [{"when": {"headers": {"X-Origin-Secret": "hush", "X-Plan": "shown"}, "query": {"token": "hush"}}, "mock": 200}],
    "GET /rewrite": {"upstream": "http://127.0.0.1:9", "rewrite": "/x?token=hush&page=shown",
                     "request_headers": {"set": {"Authorization": "hush"}}},
    "GET /redirect": {"redirect": "https://example.test/x?signature=hush&page=shown"},
    "GET /parts": {"aggregate": {"parts": {"one": {"upstream": "http://127.0.0.1:9", "path": "/x?key=hush&page=shown"}}}},
    "GET /guarded": {"mock": 200, "authorizer": "check"}}


def settings():
    variables = {"hookToken": "hush a/variable", "pwd": "hush", "database": "postgres://app:hush@db.test/shown"}
    return deployers.settings(
        "a", [],
        apis=[{"name": "plain", "hosts": ["plain.test"], "routes": ROUTES},
              {"name": "doc", "hosts": ["doc.test"], "openapi": "doc.json", "values": {"Hook": "hush-value"},
               "stages": {"prod": {"variables": variables}}}],
        stacks=[{"name": "filed", "template": "stack.json", "parameters": {"Given": "hush-given"},
                 "apis": {"Api": {"hosts": ["stack.test"]}}}],
        functions={"echo": {"runtime": "nodejs20.x", "handler": "index.handler", "code": "src"}},
        authorizers={"check": {"type": "introspection", "url": "http://127.0.0.1:9/hush-url", "client_id": "c",
                               "client_secret": "hush-client"}})


def fetch(gateway, path):
    response = gateway.admin(path, fields=deployers.AUTHORIZED)
    assert response.status == 200, (path, response.status)
    return response.text


def pages(gateway):
    """Every page that links lead to, for one time range."""
    texts, waiting = {}, ["/ui"]
    while waiting:
        if (path := waiting.pop()) not in texts:
            texts[path] = fetch(gateway, path)
            links = [html.unescape(link) for link in re.findall(r'href="(?:/?ui)?(\?[^"#]*)"', texts[path])]
            waiting += ["/ui" + link for link in links if "range=" not in link]
    return texts


class Masking(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        files = {"doc.json": DOCUMENT, "stack.json": STACK, "src/index.js": THROWS}
        cls.gateway = cls.enterClassContext(node_with(settings(), files, {"TIDEGATE_DEBUG_PLANS": "the-key-that-masks-the-plans"}))
        # This node knows the stack only from its revision.
        cls.peer = cls.enterClassContext(Gateway(deployers.settings("b", [gossip_address(cls.gateway)])))
        wait_until(lambda: '"live"' in fetch(cls.peer, "/stages"), "the second node serves the stack")

    def test_pages_and_views_show_no_secret(self):
        stacks = deployers.client(self.gateway, "cloudformation")
        uploaded = json.dumps({**STACK, "Outputs": {"Api": {"Value": {"Ref": "Api"}}}}).replace("hush-", "hush-uploaded-")
        stacks.create_stack(StackName="up", TemplateBody=uploaded, Parameters=[{"ParameterKey": "Given", "ParameterValue": "hush-call"}])
        outputs = wait_until(lambda: stacks.describe_stacks()["Stacks"][0].get("Outputs"), "the stack is created", 60)
        self.assertEqual(deployers.text(self.gateway, outputs[0]["OutputValue"], "/live/fails"), 502)
        self.assertEqual(deployers.text(self.gateway, None, "/live/fails", host="stack.test"), 502)
        deployers.text(self.gateway, None, "/guarded", host="plain.test", fields=[("Authorization", "Bearer abc")])
        purge = self.gateway.admin("/purge", "POST", deployers.AUTHORIZED, '{"url": "http://plain.test/x?token=hush"}')
        self.assertEqual(purge.status, 200)
        wait_until(lambda: fetch(self.gateway, "/errors").count("cannot log in with") == 2, "both errors are listed")
        crawled = {gateway: pages(gateway) for gateway in (self.gateway, self.peer)}
        for gateway, found in crawled.items():
            texts = {**found, **{path: fetch(gateway, path) for path in VIEWS}}
            self.assertEqual({path: leaks for path, text in texts.items() if (leaks := LEAK.findall(text))}, {})
            self.assertIn('"fallback": "***"', texts["/stages"])
        self.assertIn("postgres://***@db.test/shown", fetch(self.gateway, "/stages"))
        everything = html.unescape("".join(crawled[self.gateway].values()))
        for shown in "x-origin-secret: ***", "x-plan: shown", "/x?token=***&page=shown":
            self.assertIn(shown, everything)

    def test_compiled_plans_show_no_secret_as_text_or_as_bytes(self):
        plans = json.dumps([stage.get("plans") for stage in deployers.admin(self.gateway, "/stages")["stages"]])
        self.assertIn('"resourcePath": "/', plans)
        self.assertEqual(LEAK.findall(plans), [])
        self.assertNotIn(", ".join(map(str, b"hush")), plans)

    def test_the_reason_why_a_node_refuses_a_revision_is_masked(self):
        link = get(type="http_proxy", httpMethod="GET", uri="http://127.0.0.1:9/", connectionType="VPC_LINK", connectionId={"Ref": "Given"})
        api = {"Type": "AWS::Serverless::Api", "Properties": {"StageName": "live", "DefinitionBody": {**DOCUMENT, "paths": {"/": link}}}}
        config = deployers.settings("c", [], upstreams={"hush-link": "127.0.0.1:9"},
                                    stacks=[{"template": "stack.json", "parameters": {"Given": "hush-link"}}])
        with node_with(config, {"stack.json": {**STACK, "Resources": {"Api": api}}}) as owner, \
                Gateway(deployers.settings("d", [gossip_address(owner)])):
            shown = wait_until(lambda: "no upstream" in (view := fetch(owner, "/deployments")) and view, "the second node has refused")
        self.assertEqual(LEAK.findall(shown), [])

    def test_explain_shows_no_secret(self):
        requests = [["plain.test/when?token=hush", "-H", "X-Origin-Secret: hush", "-H", "X-Plan: shown"], ["stack.test/live/fails"]]
        requests += [[f"plain.test/{path}"] for path in ("rewrite", "redirect", "parts")]
        requests += [[f"doc.test/prod{path}"] for path in DOCUMENT["paths"]]
        for url, *options in requests:
            for form in [], ["--json"]:
                with self.subTest(url, form=form):
                    done = command("explain", "GET", f"http://{url}", *options, *form, folder=self.gateway.folder)
                    self.assertEqual(done.returncode, 0, done.stderr)
                    self.assertEqual(LEAK.findall(done.stdout + done.stderr), [])
                    self.assertIn("***", done.stdout)
                    self.assertIn("shown", done.stdout)
