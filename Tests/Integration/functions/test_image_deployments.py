"""Image functions with buildah, a registry and three nodes, in a network namespace."""
import base64
import http.server
import json
import re
import shutil
import socketserver
import threading
import urllib.parse
from typing import Any

from support import deployers
from support.deployers import ClientError
from support.guides import GuideTestCase, follows
from support.harness import ROOT, full_only, wait_until
from support.image_registry import Registry
from support.images import PYTHON_SETTINGS, layer, python_layer, shell_image, shell_layer, write_layout
from support.isolated_cluster import ROLE
from support.serverless import Dev, Project, reload, template, write

REGISTRY = "localhost:5000"
GREETING = '{"message": "Hello, Ada!"}'


class Engine(http.server.BaseHTTPRequestHandler):
    """The calls of Docker's API with which SAM pushes an image."""

    def do_GET(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if pushed := re.search(r"/images/(.+)/push\?tag=(.+)", urllib.parse.unquote(self.path)):
            self.server.push(f"{pushed[1]}:{pushed[2]}")
        body = json.dumps({"ApiVersion": "1.44", "Id": "sha256:" + "1" * 64, "status": "Pushed"}).encode()
        if self.path.endswith("/_ping"):
            body = b"OK"
        self.wfile.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    def do_POST(self) -> None:
        self.do_GET()


class Images(GuideTestCase):
    def node(self, name: str, permissions: Any = None) -> Any:
        node = super().node(name, permissions)
        node.config["function_host"] = {"registries": [{"name": f"{REGISTRY}/hello", "push_password": "for-pushing"},
                                                       {"name": "images.test/team", "url": f"http://{REGISTRY}/hello"}]}
        node.write(node.config)
        return node

    def setUp(self) -> None:
        self.cluster(3)
        self.work = self.enterContext(Project({}))
        write(self.work, {
            "storage.conf": f'[storage]\ndriver = "vfs"\ngraphroot = "{self.work}/graph"\nrunroot = "{self.work}/run"\n',
            "registries.conf": f'[[registry]]\nprefix = "public.ecr.aws"\nlocation = "{REGISTRY}"\ninsecure = true\n'
                               f'[[registry]]\nlocation = "{REGISTRY}"\ninsecure = true\n'})
        self.environment = {
            "CONTAINERS_STORAGE_CONF": f"{self.work}/storage.conf", "CONTAINERS_REGISTRIES_CONF": f"{self.work}/registries.conf",
            "BUILDAH_ISOLATION": "chroot", "TIDEGATE_IMAGE_BUILDER": "buildah", "XDG_CACHE_HOME": f"{self.work}/cache"}
        self.registry = Registry(self.work, 5000)
        self.addCleanup(self.registry.kill)

    def publish(self, answer: str, tag: str = "latest") -> str:
        return self.registry.push(shell_image(self.work / "image", "cat answer", layer({"answer": answer})), f"hello:{tag}")

    def example(self) -> None:
        self.registry.push(write_layout(self.work / "base", [shell_layer(), python_layer()], **PYTHON_SETTINGS), "lambda/python:3.13")
        self.project({})
        shutil.copytree(ROOT / "examples/image", self.folder, dirs_exist_ok=True)

    def results(self, name: str) -> set[str]:
        return {self.client("lambda", node).invoke(FunctionName=name)["Payload"].read().decode().strip('"') for node in range(3)}

    def serve(self, **stack: str) -> None:
        """Only the first node has the stack's files."""
        node = self.nodes[0]
        node.config["stacks"] = [{**stack, "apis": {"ServerlessHttpApi": {"hosts": ["hello.execute-api.us-east-1.amazonaws.com"]}}}]
        node.write(node.config)
        status, text = reload(node)
        self.assertLess(status, 300, text)

    @full_only
    @follows("images", "Build and run")
    def test_the_example_runs_under_dev_and_on_three_nodes(self) -> None:
        self.example()
        with Dev(self.folder, environment=self.environment) as dev:
            self.assertEqual(dev.get("/hello/Ada").body.decode(), GREETING, dev.process.output)
        self.assertIn("Hello, world!", self.step("invoke", "</dev/null", **self.environment))
        self.step("build", **self.environment)
        self.serve(template=f"{self.folder}/template.yaml", build=f"{self.folder}/.tidegate/build")
        wait_until(lambda: self.responses("hello", "/hello/Ada") == {(200, GREETING)}, "all nodes run the image", 120)

    def test_the_lambda_api_pins_the_digest_for_all_nodes(self) -> None:
        functions, digest = self.client("lambda"), self.publish("one")

        def create(uri: str, **more: Any) -> Any:
            return functions.create_function(FunctionName="f", Role=ROLE, PackageType="Image", Code={"ImageUri": uri}, Timeout=30, **more)
        for uri, more, reason in ((f"{REGISTRY}/hello-2", {}, "function_host.registries"), (f"{REGISTRY}/hello/../x", {}, "an ImageUri"),
                                  (f"{REGISTRY}/hello:absent", {}, "cannot pull"), (f"{REGISTRY}/hello", {"Handler": "a.b"}, "no Runtime")):
            with self.subTest(reason), self.assertRaisesRegex(ClientError, f"InvalidParameterValueException.*{reason}"):
                create(uri, **more)
        self.assertEqual("sha256:" + create("images.test/team", Publish=True)["CodeSha256"], digest)
        self.assertEqual(functions.get_function(FunctionName="f")["Code"]["ResolvedImageUri"], f"images.test/team@{digest}")
        functions.update_function_code(FunctionName="f", ImageUri=f"{REGISTRY}/hello@{self.publish('two')}")
        self.registry.kill()
        settings = {"Command": ["cat answer answer"]}
        changed = functions.update_function_configuration(FunctionName="f", ImageConfig=settings)
        self.assertEqual(changed["ImageConfigResponse"], {"ImageConfig": settings})
        wait_until(lambda: self.results("f") == {"twotwo"}, "all nodes run the new image", 60)
        self.assertEqual(self.results("f:1"), {"one"})
        login = self.client("ecr").get_authorization_token()["authorizationData"][0]
        self.assertEqual((base64.b64decode(login["authorizationToken"]), login["proxyEndpoint"]), (b"AWS:for-pushing", f"http://{REGISTRY}"))

    def test_stacks_pull_an_image_once(self) -> None:
        self.publish("one")
        event = {"Type": "HttpApi", "Properties": {"Path": "/", "Method": "get"}}

        def document(name: str, seconds: int, other: str = f"{REGISTRY}/unlisted") -> str:
            image = {"PackageType": "Image", "ImageUri": f"{REGISTRY}/hello"}
            used = {**image, "FunctionName": name, "Timeout": seconds, "Events": {"Get": event}}
            return json.dumps(template(F={"Type": "AWS::Serverless::Function", "Properties": used},
                                       Unused={"Type": "AWS::Serverless::Function", "Properties": {**image, "ImageUri": other}}))
        stacks = self.client("cloudformation")
        with self.assertRaisesRegex(ClientError, "does not pull from localhost:5000/unlisted"):
            stacks.create_stack(StackName="s", TemplateBody=document("uploaded", 20))
        change = stacks.create_change_set(StackName="lost", ChangeSetName="a", ChangeSetType="CREATE",
                                          TemplateBody=document("uploaded", 20, f"{REGISTRY}/hello:lost"))
        self.assertIn("hello:lost", stacks.describe_change_set(ChangeSetName=change["Id"])["StatusReason"])
        for verb, seconds in (("create", 20), ("update", 25)):
            getattr(stacks, f"{verb}_stack")(StackName="s", TemplateBody=document("uploaded", seconds, f"{REGISTRY}/hello"))
            stacks.get_waiter(f"stack_{verb}_complete").wait(StackName="s", WaiterConfig={"Delay": 0.2, "MaxAttempts": 600})
            write(self.work, {"template.json": document("filed", seconds)})
            self.serve(template=f"{self.work}/template.json")
            self.registry.kill()
        self.assertEqual(self.results("uploaded"), {"one"})
        wait_until(lambda: self.responses("hello", "/") == {(200, "one")}, "all nodes run the file's stack", 60)

    @full_only
    def test_an_edit_rebuilds_the_image(self) -> None:
        self.example()
        with Dev(self.folder, environment=self.environment) as dev:
            self.assertEqual(dev.get("/hello/Ada").body.decode(), GREETING, dev.process.output)
            write(self.folder, {"src/app.py": "def handler(*_): return 7"})
            wait_until(lambda: dev.get("/hello/Ada").body == b"7", "the edit is served", 180)

    @full_only
    @follows("images", "Deploy through a registry")
    def test_sam_deploys_the_example(self) -> None:
        self.example()
        self.shell("buildah build --build-arg GREETING=Hello --tag hello:latest src", **self.environment)
        built = (self.folder / "template.yaml").read_text().replace("Timeout:", "ImageUri: hello:latest\n      Timeout:")
        write(self.folder, {"template.yaml": built})
        engine = self.enterContext(socketserver.ThreadingUnixStreamServer(f"{self.work}/engine.sock", Engine))
        engine.push = lambda name: self.shell(f"buildah push hello:latest docker://{name}", **self.environment)
        threading.Thread(target=engine.serve_forever, daemon=True).start()
        self.addCleanup(engine.shutdown)
        address = f"unix://{engine.server_address}"
        self.step("sam deploy", DOCKER_HOST=address)
        api = deployers.client(self.nodes[0], "apigatewayv2").get_apis()["Items"][0]["ApiId"]
        self.assertEqual(self.responses(api, "/hello/Ada"), {(200, GREETING)})
        self.shell("sam delete --stack-name hello --no-prompts --region us-east-1", DOCKER_HOST=address)
        self.assertEqual(self.client("lambda").list_functions()["Functions"], [])
