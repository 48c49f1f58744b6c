"""Functions of all origins in one catalog: listings, calls through the Lambda API, changes of code, and stacks without an API."""
import hashlib
import json
import os
import re
import shutil
import types
import unittest

from support.cluster_nodes import gossip_address
from support.deployers import AUTHORIZED, ClientError, admin, alive, client, settings
from support.function_uploads import LOCAL, PLAIN, SECRET, upload
from support.harness import parse_metrics, wait_until
from support.installed import Installed
from support.isolated_cluster import zipped
from support.serverless import Dev, Project, command, function, get, node_with, proxy_document, reload, returning, template, write

RELEASE = shutil.which(os.environ.get("TIDEGATE_RELEASE_BIN", ""))
# Responds with the digest of data.bin.
DIGEST = ("exports.handler = async () => ({statusCode: 200, body: require('crypto').createHash('sha256')"
          ".update(require('fs').readFileSync('data.bin')).digest('hex')});")


def worker(name, **properties):
    """A SAM function that no API calls."""
    return function(FunctionName=name, Events={}, **properties)


def invoke(aws, name):
    return json.load(aws.invoke(FunctionName=name)["Payload"])["body"]


def body(gateway, path):
    response = get(gateway.port(), path)
    return response.body.decode() if response.status == 200 else response.status


def origins(gateway):
    return [(item["name"], item["origin"]) for item in admin(gateway, "/functions")["functions"]]


class Case(unittest.TestCase):
    def refused(self, code, text, call, /, *arguments, **named):
        with self.assertRaises(ClientError) as caught:
            call(*arguments, **named)
        self.assertEqual(caught.exception.response["Error"]["Code"], code, caught.exception)
        self.assertIn(text, caught.exception.response["Error"]["Message"])


class Listings(Case):
    @classmethod
    def setUpClass(cls):
        config = settings(permissions={"functions": ["*"]}, functions={"filed": LOCAL, "twice": LOCAL},
                          stacks=[{"template": "jobs/template.yaml"}], **PLAIN)
        limits = {"plain": {}, "team": {"prefixes": ["team-"], "functions": ["filed"]}, "viewer": {"read_only": True, "functions": ["*"]}}
        config["admin"]["access_keys"] |= {key: f"the-secret-of-{key}" for key in limits}
        config["admin"]["deployers"] += list(limits)
        config["admin"]["permissions"] |= {key: limit for key, limit in limits.items() if limit}
        cls.node = cls.enterClassContext(node_with(config, {
            "private-folder/index.js": returning("from the file"), "jobs/src/index.js": returning("from the stack"),
            "jobs/template.yaml": template(Job=worker("job", Environment={"Variables": {"WORD": SECRET}}))}))
        cls.aws = client(cls.node, "lambda")
        for name in ("uploaded", "twice"):
            upload(cls.aws, name, {"index.js": returning("from the upload")})

    def of(self, key):
        return client(self.node, "lambda", key, f"the-secret-of-{key}")

    def test_lambda_lists_and_calls_the_functions_of_every_origin(self):
        pages = self.aws.get_paginator("list_functions").paginate(PaginationConfig={"PageSize": 3})
        names = [item["FunctionName"] for page in pages for item in page["Functions"]]
        self.assertEqual([(name, invoke(self.aws, name)) for name in names], [
            ("filed", "from the file"), ("job", "from the stack"), ("twice", "from the upload"), ("uploaded", "from the upload")])
        self.assertEqual([self.aws.get_function(FunctionName=name).get("Tags") for name in names],
                         [{"tidegate:origin": "file"}, {"tidegate:origin": "stack:jobs"}, None, None])
        shown = self.aws.get_function_configuration(FunctionName="filed")
        self.assertEqual([shown[member] for member in ("Runtime", "Timeout", "MemorySize", "State")], ["nodejs20.x", 20, 128, "Active"])
        self.assertEqual(invoke(self.aws, shown["FunctionArn"]), "from the file")
        self.refused("ResourceNotFoundException", "filed:1", self.aws.get_function, FunctionName="filed", Qualifier="1")

    def test_the_admin_api_the_page_and_the_command_show_each_origin(self):
        self.assertEqual(origins(self.node), [
            ("filed", "file"), ("job", "stack:jobs"), ("twice", "file"), ("twice", "aws_api"), ("uploaded", "aws_api")])
        self.assertEqual(json.loads(command("functions", "--json", folder=self.node.folder).stdout), admin(self.node, "/functions"))
        self.assertIn("functions.1.origin stack:jobs\n", command("functions", folder=self.node.folder).stdout)
        page = self.node.admin("/ui", fields=AUTHORIZED).text
        self.assertRegex(page, r">job</a></th>.*>stack <a [^>]*>jobs</a>")
        self.assertRegex(page, r">twice</a></th>.*>file</div><div>AWS API<")

    def test_no_listing_has_an_environment_or_the_location_of_code(self):
        shown = repr([self.aws.list_functions(FunctionVersion="ALL"), admin(self.node, "/functions"),
                      *(self.aws.get_function(FunctionName=name) for name in ("filed", "job"))])
        self.assertIn("index.handler", shown)
        for hidden in (SECRET, "private-folder", "jobs/src"):
            self.assertNotIn(hidden, shown)

    def test_a_configured_function_is_read_only(self):
        for name, origin in (("filed", "by a configuration file"), ("job", "by the stack jobs")):
            arn = self.aws.get_function_configuration(FunctionName=name)["FunctionArn"]
            for call, arguments in (
                    (self.aws.delete_function, {}), (self.aws.publish_version, {}),
                    (self.aws.update_function_configuration, {"Timeout": 5}),
                    (self.aws.update_function_code, {"ZipFile": zipped({"index.js": ""})}),
                    (self.aws.put_function_concurrency, {"ReservedConcurrentExecutions": 0})):
                self.refused("InvalidParameterValueException", origin, call, FunctionName=name, **arguments)
            self.refused("InvalidParameterValueException", origin, self.aws.tag_resource, Resource=arn, Tags={"a": "b"})

    def test_calling_a_configured_function_or_taking_its_name_needs_the_grant(self):
        plain, team = self.of("plain"), self.of("team")
        self.assertEqual(plain.get_function_configuration(FunctionName="job")["Handler"], "index.handler")
        for name in ("filed", "job"):
            self.refused("AccessDeniedException", f'`functions: ["{name}"]`', invoke, plain, name)
            self.refused("AccessDeniedException", f'`functions: ["{name}"]`', upload, plain, name, {"index.js": ""})
        self.assertEqual([item["FunctionName"] for item in team.list_functions()["Functions"]], ["filed"])
        self.assertEqual(invoke(team, "filed"), "from the file")
        self.refused("AccessDeniedException", "team-", team.get_function, FunctionName="job")
        self.refused("AccessDeniedException", "read-only", invoke, self.of("viewer"), "filed")


class Changes(Case):
    def setUp(self):
        document = proxy_document("hello", "later")
        document = json.dumps(document).replace("functions/later/", "functions/arn:aws:lambda:us-east-1:000000000000:function:later/")
        config = settings(permissions={"functions": ["*"]}, functions={"hello": dict(LOCAL)}, **PLAIN,
                          apis=[{"name": "shop", "openapi": "api.json", "stages": {"prod": {}}}])
        self.node = self.enterContext(node_with(config, {"private-folder/index.js": returning("one"), "api.json": document}))
        self.aws = client(self.node, "lambda")

    def compiled(self):
        return parse_metrics(self.node.admin("/metrics", fields=AUTHORIZED).text)["tidegate_apis_compiled_total", ()]

    def change(self, **keys):
        self.node.config["functions"]["hello"] |= keys
        self.node.write(self.node.config)
        return reload(self.node)

    def test_new_code_and_settings_compile_no_api(self):
        self.assertEqual((body(self.node, "/prod/hello"), body(self.node, "/prod/later")), ("one", 500))
        before = self.compiled()
        self.assertGreater(before, 0)
        write(self.node.folder, {"private-folder/index.js": "exports.handler = async () => ({statusCode: 200, body: process.env.WORD});"})
        for word in ("two", "three"):
            self.assertEqual(self.change(environment={"WORD": word})[0], 200)
            self.assertEqual((body(self.node, "/prod/hello"), invoke(self.aws, "hello")), (word, word))
        upload(self.aws, "later", {"index.js": returning("first")})
        self.assertEqual(body(self.node, "/prod/later"), "first")
        self.aws.update_function_code(FunctionName="later", ZipFile=zipped({"index.js": returning("second")}))
        self.assertEqual(body(self.node, "/prod/later"), "second")
        self.aws.delete_function(FunctionName="later")
        self.assertEqual((body(self.node, "/prod/later"), self.compiled()), (500, before))

    def test_a_function_that_cannot_run_any_more_refuses_the_reload(self):
        status, text = self.change(runtime="provided.al2023")
        self.assertEqual((status, body(self.node, "/prod/hello")), (422, "one"), text)
        self.assertIn("the function hello cannot run", text)
        write(self.node.folder, {"private-folder/index.js": returning("two")})
        self.assertEqual((self.change(runtime="nodejs20.x")[0], body(self.node, "/prod/hello")), (200, "two"))

    def test_a_route_calls_the_function_of_the_file_and_not_an_upload_of_its_name(self):
        upload(self.aws, "hello", {"index.js": returning("uploaded")})
        self.assertEqual((body(self.node, "/prod/hello"), invoke(self.aws, "hello")), ("one", "uploaded"))
        self.aws.delete_function(FunctionName="hello")
        self.assertEqual(invoke(self.aws, "hello"), "one")


class StacksWithoutAnAPI(Case):
    FILES = {"template.yaml": template(Job=worker("job")), "src/index.js": returning("one")}

    def test_under_stacks(self):
        node = self.enterContext(node_with(
            settings(permissions={"functions": ["job"]}, stacks=[{"template": "template.yaml", "name": "jobs"}], **PLAIN), self.FILES))
        aws = client(node, "lambda")
        self.assertEqual((command("validate", folder=node.folder).returncode, invoke(aws, "job")), (0, "one"))
        write(node.folder, {"src/index.js": returning("two")})
        self.assertEqual((reload(node)[0], invoke(aws, "job")), (200, "two"))
        for broken, reason in ((template(Job=worker("job", CodeUri="absent")), "absent"),
                               (template(Queue={"Type": "AWS::SQS::Queue"}), "no API and no function")):
            write(node.folder, {"template.yaml": broken})
            self.assertIn(reason, reload(node)[1])
            self.assertEqual(invoke(aws, "job"), "two")
        del node.config["stacks"]
        node.write(node.config)
        self.assertEqual((reload(node)[0], origins(node)), (200, []))
        self.refused("ResourceNotFoundException", "job", invoke, aws, "job")

    def test_under_dev_and_invoke(self):
        with Project(self.FILES) as folder, Dev(folder) as dev:
            secret, address = re.search(r"AWS_SECRET_ACCESS_KEY=(\w+) .* --endpoint-url http://(\S+) --function-name job",
                                        dev.process.output).groups()
            aws = client(types.SimpleNamespace(config={"admin": {"listen": address}}), "lambda", "dev", secret)
            self.assertEqual(invoke(aws, "job"), "one")
            write(folder, {"src/index.js": returning("two")})
            wait_until(lambda: invoke(aws, "job") == "two", "the edit applies")
            self.assertEqual(json.loads(command("invoke", "Job", folder=folder).stdout)["body"], "two")

    def test_through_cloudformation(self):
        node = self.enterContext(node_with(settings(**PLAIN), {}))
        stacks, document = client(node, "cloudformation"), template(Job=worker("job", InlineCode=returning("one")))
        stacks.create_stack(StackName="jobs", TemplateBody=json.dumps(document))
        stacks.get_waiter("stack_create_complete").wait(StackName="jobs", WaiterConfig={"Delay": 0.2, "MaxAttempts": 300})
        self.assertEqual((invoke(client(node, "lambda"), "job"), origins(node)), ("one", [("job", "aws_api")]))
        stacks.delete_stack(StackName="jobs")
        wait_until(lambda: origins(node) == [], "the function is deleted")


class Cluster(Case):
    """Each archive has several pieces."""

    def setUp(self):
        self.nodes = []

    def join(self, program=None):
        config = settings("abcd"[len(self.nodes)], [gossip_address(node) for node in self.nodes[:1]], **PLAIN)
        self.nodes.append(self.enterContext(Installed(config, first=program)))
        wait_until(lambda: all(len(alive(node)) == len(self.nodes) for node in self.nodes), "all nodes see each other", 60)
        return self.nodes[-1]

    @staticmethod
    def code():
        data = os.urandom(5 << 20)
        return {"index.js": DIGEST, "data.bin": data}, hashlib.sha256(data).hexdigest()

    def upload(self, node, name):
        files, digest = self.code()
        upload(client(node, "lambda"), name, files)
        return digest

    def deploy(self, node):
        files, digest = self.code()
        write(node.folder, {"app/template.yaml": template(Hello=function(FunctionName="hello")),
                            **{f"app/src/{name}": content for name, content in files.items()}})
        node.write(node.config | {"stacks": [{"template": "app/template.yaml"}]})
        self.assertEqual(reload(node)[0], 200)
        return digest

    def assert_all_run(self, uploads, deployed):
        def runs(node):
            try:
                return body(node, "/hello") == deployed and {name: invoke(client(node, "lambda"), name) for name in uploads} == uploads
            except ClientError:
                return False
        for node in self.nodes:
            wait_until(lambda node=node: runs(node), f"node {node.config['node']['name']} runs all code", 90)

    def test_code_of_both_origins_reaches_a_live_node_and_one_that_joins_later(self):
        first, second = self.join(), self.join()
        uploads, deployed = {"up": self.upload(second, "up")}, self.deploy(first)
        self.assertEqual(invoke(client(first, "lambda"), "up"), uploads["up"])
        self.join()
        self.assert_all_run(uploads, deployed)
        for node in self.nodes:
            self.assertEqual(origins(node), [("hello", "stack:app"), ("up", "aws_api")])
            self.assertEqual([item["FunctionName"] for item in client(node, "lambda").list_functions()["Functions"]], ["hello", "up"])

    @unittest.skipUnless(RELEASE, "make test-upgrade builds the release to start from")
    def test_code_travels_in_both_directions_between_this_build_and_the_release(self):
        old = self.join(RELEASE)
        uploads, deployed = {"before": self.upload(old, "before")}, self.deploy(old)
        new = self.join()
        self.assert_all_run(uploads, deployed)
        uploads["new"] = self.upload(new, "new")
        deployed = self.deploy(new)
        self.join(RELEASE)
        self.assert_all_run(uploads, deployed)
