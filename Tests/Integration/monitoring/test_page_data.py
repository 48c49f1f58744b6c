"""The web page shows and changes the local tables, queues and buckets of `tidegate dev`, in Chromium."""
import json
import re
import unittest

import boto3
from support.browser import Browser
from support.harness import Gateway, configuration, free_port, loopback
from support.serverless import Dev, Project, get
from test_page_requests import HOSTILE, PageTestCase

TEMPLATE = """
Transform: AWS::Serverless-2016-10-31
Parameters: {Team: {Type: String}, Phrase: {Type: String, NoEcho: true}}
Resources:
  Notes: {Type: AWS::Serverless::SimpleTable, Properties: {TableName: !Sub "${Team}-notes"}}
  Files: {Type: AWS::S3::Bucket}
  Jobs: {Type: AWS::SQS::Queue}
  Mail: {Type: AWS::SQS::Queue, Properties: {FifoQueue: true}}
  Setting: {Type: AWS::SSM::Parameter, Properties: {Type: String, Value: hidden-setting}}
  Worker:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.11
      Handler: index.handle
      Timeout: 25
      InlineCode: "def handle(event, context): print('got', event['Records'][0]['body'])"
      Events: {Job: {Type: SQS, Properties: {Queue: !GetAtt Jobs.Arn}}}
Outputs: {Uploads: {Value: !Sub "s3://${Files}/in"}, Given: {Value: !Ref Phrase}, Stored: {Value: !GetAtt Setting.Value}}
"""
PURGE = {"kind": "queue", "name": "shop-Jobs"}


def admin(dev, path, body=None, fields=()):
    port, token = re.search(r"Web page: \S+:(\d+)\S+#token=(\S+)", dev.process.output).groups()
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json", "Host": loopback(port), **dict(fields)}
    host = headers.pop("Host")
    return get(int(port), path, headers.items(), "POST" if body else "GET", body and json.dumps(body).encode(), host=host)


class LocalData(PageTestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(Project({"shop/template.yaml": TEMPLATE}))
        cls.dev = cls.enterClassContext(Dev(folder / "shop", "--parameter", "Team=kitchen", "--parameter", "Phrase=hidden-phrase"))
        cls.browser = cls.enterClassContext(Browser())

    def setUp(self):
        self.browser.open("about:blank")
        self.browser.open(re.search(r"Web page: (\S+)", self.dev.process.output)[1])
        self.press("Local data")

    def client(self, service):
        url = re.search(r"AWS services at (\S+)", self.dev.process.output)[1]
        return boto3.client(service, "us-east-1", endpoint_url=url, aws_access_key_id="test", aws_secret_access_key="test")

    def check_hostile_text(self, name):
        self.see("#items pre", HOSTILE)
        self.assertEqual(self.browser.value("document.images.length"), 0)
        self.check_layout(name)

    def read_two_pages(self):
        first = self.text("#items h3").split("|")
        self.press("Next page")
        self.assertNotIn("Next page", self.text("#items"))
        self.assertEqual((len(first), len({*first, *self.text("#items h3").split("|")})), (50, 52))

    def purge(self):
        self.press("Purge")
        self.press("Delete all")
        self.see("details .result", "Done.")
        self.see("#items", "There are none.")

    def test_a_table(self):
        tables = self.client("dynamodb")
        values = {"text": {"S": HOSTILE}, "n": {"N": "12345678901234567890.5"}, "list": {"L": [{"BS": [b"\xff"]}, {"NULL": True}]}}
        for number in range(52):
            tables.put_item(TableName="kitchen-notes", Item={"id": {"S": f"é {number}"}, **values})
        self.see("#local-tables", "items: 52")
        self.check_layout("data")
        self.press("kitchen-notes")
        self.see("#items", '"n": 12345678901234567890.5, "list": [["/w=="], null]')
        self.read_two_pages()
        self.check_hostile_text("table")
        self.purge()
        self.assertEqual(tables.scan(TableName="kitchen-notes")["Count"], 0)

    def test_a_bucket(self):
        buckets, key = self.client("s3"), "a+b &é%20" + HOSTILE
        for name, body in {key: HOSTILE + "€" * 20_000, "binary": b"\xff\0", **{f"empty/{number}": "" for number in range(50)}}.items():
            buckets.put_object(Bucket="shop-files", Key=name, Body=body)
        for name, shown in (("binary", "not UTF-8 text"), ("empty/0", "0 bytes"), (key, "Only the beginning")):
            self.press("shop-files")
            self.press(name)
            self.see("#items", shown)
        self.check_hostile_text("object")
        self.press("shop-files")
        self.read_two_pages()
        self.purge()
        self.assertEqual(buckets.list_objects_v2(Bucket="shop-files")["KeyCount"], 0)

    def test_looking_at_a_queue_receives_nothing(self):
        self.press("shop-Mail.fifo")
        self.enter("textarea", HOSTILE)
        self.press("Send")
        self.check_hostile_text("queue")
        [message] = self.client("sqs").receive_message(QueueUrl="shop-Mail.fifo", AttributeNames=["All"], VisibilityTimeout=600)["Messages"]
        self.assertEqual((message["Body"], message["Attributes"]["ApproximateReceiveCount"]), (HOSTILE, "1"))
        self.see("#items", "in flight")
        self.purge()

    def test_a_message_runs_its_trigger_which_is_not_listed_as_a_function(self):
        self.press("shop-Jobs")
        self.enter("textarea", "first job")
        self.press("Send")
        self.dev.wait_for("got first job")
        self.press("Functions")
        self.see("[data-label=Invocations]", "1")
        self.assertEqual(self.text("#functions tbody th"), "Worker")

    def test_the_stack_shows_its_resources_but_no_secret(self):
        self.press("Stacks")
        self.press("shop")
        self.see("#resources-file", "kitchen-notes")
        self.assertNotIn("***", self.text("#resources-file"))
        self.assertCountEqual(self.text("#outputs-file [data-label=Value]").split("|"), ["s3://shop-files/in", "***", "***"])
        self.assertNotIn("skipped", self.text("main"))
        self.check_layout("local-stack")

    def test_refusals(self):
        for path, body in (("/local-data/purge", PURGE), ("/local-data/send", {"name": "shop-Jobs", "message": "refused"})):
            for name, value, status in (("Authorization", "Bearer wrong", 401), ("Origin", "http://other.example", 403),
                                        ("Host", "other.example", 403), ("Content-Type", "text/plain", 415)):
                self.assertEqual(admin(self.dev, path, body, {name: value}).status, status, (path, name))
            self.assertEqual(admin(self.dev, path).status, 405)
            self.assertEqual(admin(self.dev, path, {**body, "name": 1}).status, 400)
            self.assertIn(b"does not exist", admin(self.dev, path, {**body, "name": "absent"}).body)
        self.assertEqual(admin(self.dev, "/local-data", fields={"Authorization": "Bearer wrong"}).status, 401)
        for query in ("kind=topic&name=a", "kind=table", "kind=queue&name=shop-Jobs&after=x", "kind=table&name=kitchen-notes&after=x"):
            self.assertEqual(admin(self.dev, f"/local-data?{query}").status, 422, query)


class WithoutTheLocalServer(unittest.TestCase):
    def test_a_node_has_no_local_data(self):
        with Gateway(configuration(upstreams={}, routes={"GET /": {"mock": 200}})) as gateway:
            self.assertNotIn("Local data", gateway.admin("/ui").text)
            self.assertEqual([gateway.admin(path).status for path in ("/ui?view=data", "/local-data")], [404, 404])

    def test_the_users_own_server_is_not_purged(self):
        folder = self.enterContext(Project({"template.yaml": TEMPLATE}))
        with Dev(folder, "--env", f"AWS_ENDPOINT_URL=http://{loopback(free_port())}") as dev:
            self.assertNotIn(b"Local data", admin(dev, "/ui").body)
            self.assertEqual(admin(dev, "/local-data/purge", PURGE).status, 404)
