"""The web page under `tidegate dev`, in Chromium: a developer finds out why requests fail. TIDEGATE_SCREENSHOTS=FOLDER saves pictures."""
import json
import os
import pathlib
import re
import subprocess
import unittest

from support.browser import Browser
from support.harness import free_port, wait_until
from support.serverless import WITH_FRAMEWORKS, Dev, Project
from test_page_views import OFF_SCREEN

HOSTILE = "</pre></textarea><img src=x>"
TEMPLATE = """
Transform: AWS::Serverless-2016-10-31
Globals: {Function: {Runtime: python3.11, CodeUri: src, Timeout: 25, MemorySize: 512}}
Resources:
  Shop:
    Type: AWS::Serverless::Api
    Properties:
      Name: shop
      StageName: prod
      MergeDefinitions: true
      Models: {Order: {type: object, required: [item], properties: {item: {type: string}, count: {type: integer, minimum: 1}}}}
      Auth: {Authorizers: {Users: {UserPoolArn: "arn:aws:cognito-idp:us-east-1:123456789012:userpool/us-east-1_example"}}}
      DefinitionBody:
        openapi: 3.0.1
        info: {title: shop, version: "1"}
        paths:
          /status:
            get:
              responses: {"200": {description: OK}}
              x-amazon-apigateway-integration:
                type: mock
                requestTemplates: {application/json: "#set($name = 'abc')\\n$name.substring(9)"}
                responses: {default: {statusCode: "200"}}
  Orders:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.order
      Policies: [{LambdaInvokePolicy: {FunctionName: !Ref Mailer}}]
      Environment: {Variables: {MAILER: !Ref Mailer}}
      Events:
        Create:
          Type: Api
          Properties:
            {RestApiId: !Ref Shop, Path: /orders, Method: post, Auth: {Authorizer: Users}, RequestModel: {Model: Order, ValidateBody: true}}
  Echo:
    Type: AWS::Serverless::Function
    Properties: {Handler: app.echo, Events: {Put: {Type: Api, Properties: {RestApiId: !Ref Shop, Path: "/echo/{id}", Method: put}}}}
  Mailer: {Type: AWS::Serverless::Function, Properties: {Handler: app.mail, EventInvokeConfig: {MaximumRetryAttempts: 0}}}
  Idle: {Type: AWS::Serverless::Function, Properties: {Handler: app.mail}}
Outputs: {Worker: {Value: !GetAtt Mailer.Arn, Description: Sends confirmations}}
"""
CODE = """import json
import os

PRICES = {"tea": 4, "cake": 3}


def price_of(item):
    return PRICES[item]


def order(event, context):
    item = json.loads(event["body"])["item"]
    print("looking up the price of", item)
    price = price_of(item)
    import boto3
    boto3.client("lambda").invoke(FunctionName=os.environ["MAILER"], InvocationType="Event", Payload=json.dumps({"item": item}))
    return {"statusCode": 201, "body": json.dumps({"price": price})}


def mail(event, context):
    assert event["item"] != "cake", "out of cake"
    print("confirmed", event["item"])
    return event


def echo(event, context):
    print(event["body"])
    return {"statusCode": 200, "body": event["headers"]["X-Note"] + event["body"]}
"""


class PageTestCase(unittest.TestCase):
    def text(self, selector):
        return self.browser.value(f"[...document.querySelectorAll({json.dumps(selector)})].map(each => each.textContent).join('|')") or ""

    def see(self, selector, text):
        try:
            wait_until(lambda: text in self.text(selector), f"{selector} shows {text}", 40)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.text(selector) or self.text('main')}") from None

    def press(self, text, within="body"):
        """Activates a link, button or summary by keyboard."""
        found = f"[...document.querySelectorAll('{within} :is(a,button,summary)')].find(e => e.textContent.startsWith({json.dumps(text)}))"
        wait_until(lambda: self.browser.value(f"(e => (e?.focus(), e === document.activeElement))({found})"), f"{text} has the focus", 40)
        is_link = self.browser.value("window.isOld = document.activeElement.matches('a:not([download])')")
        self.browser.call("Input.dispatchKeyEvent", type="keyDown", key="Enter", text="\r", windowsVirtualKeyCode=13)
        if is_link:
            is_open = "!window.isOld && document.readyState == 'complete' && !!document.querySelector('#views')"
            wait_until(lambda: self.browser.value(is_open), f"{text} has opened", 40)

    def enter(self, selector, value):
        self.browser.value(f"document.querySelector({json.dumps(selector)}).value = {json.dumps(value)}")

    def check_layout(self, name):
        for width, scheme in ((390, "dark"), (1200, "light")):
            self.browser.call("Emulation.setDeviceMetricsOverride", width=width, height=1500, deviceScaleFactor=1, mobile=False)
            self.browser.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
            if "TIDEGATE_SCREENSHOTS" in os.environ:
                self.browser.value("scrollTo(0, 0)")
                self.browser.screenshot(pathlib.Path(os.environ["TIDEGATE_SCREENSHOTS"]) / f"{name}-{width}.png")
            if width == 390:
                self.assertEqual(self.browser.value(OFF_SCREEN), [], name)


class Development(PageTestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(Project({"shop/template.yaml": TEMPLATE, "shop/src/app.py": CODE}))
        nowhere = f"http://127.0.0.1:{free_port()}"
        cls.dev = cls.enterClassContext(Dev(cls.folder / "shop", "--aws-endpoint", nowhere, environment=WITH_FRAMEWORKS))
        cls.browser = cls.enterClassContext(Browser())

    def setUp(self):
        self.browser.open("about:blank")
        self.browser.open(re.search(r"Web page: (\S+)", self.dev.process.output)[1])
        self.see("#views", "Requests")

    def tearDown(self):
        self.assertEqual([each for each in self.browser.said if each.get("entry", {}).get("source") in (None, "security")], [])

    def try_route(self, route):
        for text in ("APIs", "shop", "Operations", route):
            self.press(text)

    def send(self, status, body=None):
        if body:
            self.enter("[open] [name=body]", json.dumps(body))
        self.press("Send", "[open]")
        self.see(".result", f"{status} in ")
        self.press("Show its steps")

    def test_the_printed_link_signs_in_and_leaves_no_token_in_the_address(self):
        self.assertNotIn("token", self.browser.value("location.href"))

    def test_the_cause_of_a_401(self):
        token = json.loads(self.dev.get("/.tidegate/token", method="POST", body=b'{"expires_in": -900}').body)["token"]
        self.assertEqual(self.dev.get("/prod/orders", [("Authorization", token)], "POST", b"{}").status, 401)
        self.see("#requests tbody tr:first-child", "401")
        self.check_layout("requests")
        self.press("POST /prod/orders")
        self.assertRegex(self.text("#steps tr:has(.bad)"), "authorize cognito Users.*expired")
        self.assertRegex(self.text("#steps tbody tr:last-child"), "integrate.*not reached")

    def test_the_cause_of_a_template_error(self):
        self.try_route("GET /status")
        # The first look-up finds nothing, as when it overtakes the request's record.
        self.browser.value("""{
          const real = fetch;
          let count = 0;
          window.fetch = (url, options) => url.includes('/requests?id=') && !count++ ? Response.json({requests: []}) : real(url, options);
        }""")
        self.send(500)
        self.assertRegex(self.text("#steps tr:has(.bad)"), r"map request.*template of the request.*\b2\b.*substring")

    def test_the_cause_of_an_exception(self):
        self.try_route("POST /orders")
        self.assertEqual(json.loads(self.text("[open] [name=body]")), {"item": "string", "count": 1})
        self.check_layout("operations")
        self.send(502, {"item": "coffee"})
        self.assertRegex(self.text("#calls .error"), r"(?s)KeyError: 'coffee'.*line 8, in price_of")
        self.see("#calls", "looking up the price of coffee")
        self.assertIn('"httpMethod": "POST"', self.text("#calls"))
        self.assertIn("test-user", self.text("#steps details"))
        self.check_layout("request")

    def test_an_edited_request_shows_the_functions_that_it_caused(self):
        self.try_route("POST /orders")
        self.send(400, {"count": 2})
        self.assertRegex(self.text("#steps tr:has(.bad)"), "validate.*item")
        self.enter("[name=body]", '{"item": "tea"}')
        self.press("Send")
        self.see(".result", '{"price": 4}')
        self.press("Show its steps")
        self.see("#calls", "confirmed tea")
        self.assertEqual(self.text("#calls h3 a"), "Orders|Mailer")

    def test_a_failed_event_is_on_its_functions_page_and_can_run_again(self):
        self.try_route("POST /orders")
        self.send(201, {"item": "cake"})
        self.press("Mailer")
        self.see("#events", "1 failed")
        self.see("#log", "out of cake")
        self.check_layout("function")
        before = self.text("#log").count("START")
        self.press("Run again")
        wait_until(lambda: self.text("#log").count("START") > before, "the function runs again")

    def test_text_stays_text_on_the_page_and_in_the_curl_command(self):
        for number, body in enumerate([f"@{HOSTILE}'\u0301 $(touch made)\n", "two\r\nlines"]):
            response = self.dev.get(f"/prod/echo/{number}<i>?a=[1]'", [("X-Note", HOSTILE + "'")], "PUT", body.encode())
            self.press("Requests")
            self.press(f"PUT /prod/echo/{number}<i>")
            self.assertEqual(self.browser.value("document.querySelectorAll('img, h2 i').length"), 0)
            done = subprocess.run(["sh", "-c", self.text("pre:has(+ [data-copy])")], cwd=self.folder, capture_output=True, timeout=30)
            self.assertEqual(done.stdout.partition(b"\r\n\r\n")[2].decode(), response.body.decode())
            self.press("Send")
            self.see(".result", response.body.decode())
        self.assertFalse((self.folder / "made").exists())

    def test_an_idle_function_has_a_page_with_a_test_call(self):
        self.press("Functions")
        self.check_layout("functions")
        self.press("Idle")
        self.assertIn("app.mail", self.text("#settings"))
        self.enter("[name=event]", "{")
        self.press("Call")
        self.see(".result", "not JSON")
        self.enter("[name=event]", '{"item": 12345678901234567890}')
        self.press("Call")
        self.see(".result", "12345678901234567890")
        self.see("#processes [data-label='Cold starts']", "1")
        self.see("#requests", "CALL Idle")

    def test_a_stack_has_its_outputs_and_links_to_its_parts(self):
        self.press("Stacks")
        self.check_layout("stacks")
        self.press("", "#stacks")
        self.assertRegex(self.text("#outputs-file"), "Worker.*:function:Mailer")
        self.check_layout("stack")
        self.press("Orders")
        self.assertIn("POST /orders", self.text("#triggers"))

    def test_the_openapi_document_can_be_downloaded(self):
        self.browser.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(self.folder))
        self.try_route("Download")
        file = self.folder / "shop.openapi.json"
        document = json.loads(wait_until(lambda: file.exists() and file.read_text(), "the file is saved"))
        self.assertEqual(document["servers"], [{"url": f"http://127.0.0.1:{self.dev.port}/prod"}])
        self.assertEqual(sorted(document["paths"]), ["/echo/{id}", "/orders", "/status"])
        self.assertNotIn("integration", json.dumps(document))
