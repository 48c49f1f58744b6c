"""Applications as their frameworks package them, unchanged: the two examples, a zip made by Zappa, and FastAPI with Mangum."""
import json
import shutil
import subprocess
import unittest

from support.harness import ROOT, full_only
from support.serverless import FRAMEWORKS, WITH_FRAMEWORKS, Dev, Project, function, get, node_settings, node_with, template

FLASK = """
from flask import Flask, Response, jsonify, request, url_for
app = Flask(__name__)

@app.route("/echo", methods=["GET", "POST"])
def echo():
    response = jsonify(tags=request.args.getlist("tag"), body=request.get_data(as_text=True), url=url_for("echo"))
    response.set_cookie("a", "1")
    response.set_cookie("b", "2")
    return response

@app.get("/bytes")
def binary():
    return Response(bytes(range(256)), mimetype="application/octet-stream")
"""
FASTAPI = """
from fastapi import Cookie, FastAPI, Response
from mangum import Mangum
from pydantic import BaseModel
app = FastAPI()

class Item(BaseModel):
    price: float

@app.post("/items/{name}", status_code=201)
def create(name: str, item: Item, response: Response, session: str = Cookie()):
    response.set_cookie("seen", session)
    return {"name": name, "price": item.price}

handler = Mangum(app, lifespan="off")
"""
JSON = ("Content-Type", "application/json")


class Examples(unittest.TestCase):
    def copy(self, name):
        folder = self.enterContext(Project({}))
        shutil.copytree(ROOT / "examples" / name, folder, dirs_exist_ok=True, ignore=shutil.ignore_patterns("layer"))
        return folder

    def test_the_node_example_answers(self):
        with Dev(self.copy("node-hello")) as dev:
            self.assertEqual(json.loads(dev.get("/hello/Ada").body), {"message": "Hello, Ada!"})

    def test_the_flask_example_answers_at_its_dev_stage(self):
        folder = self.copy("flask")
        (folder / "layer/python").mkdir(parents=True)  # Flask is in the interpreter's own environment here
        with Dev(folder, environment=WITH_FRAMEWORKS) as dev:
            self.assertEqual(json.loads(dev.get("/dev/").body), {"message": "Hello from Flask!"})
            self.assertEqual(json.loads(dev.get("/dev/items/7?tag=a&tag=b").body), {"item": 7, "tags": ["a", "b"]})
            created = dev.get("/dev/items", [JSON], "POST", b'{"n": 1}')
            self.assertEqual((created.status, json.loads(created.body)), (201, {"created": {"n": 1}}))


class Frameworks(unittest.TestCase):
    @full_only
    def test_a_zip_made_by_zappa_runs(self):
        settings = {"dev": {"app_function": "shop.app", "project_name": "shop", "aws_region": "us-east-1", "s3_bucket": "unused",
                            "runtime": "python3.11", "use_precompiled_packages": False,
                            "exclude": ["boto3", "botocore", "s3transfer", "fastapi", "pydantic*", "troposphere", "pip", "setuptools"]}}
        folder = self.enterContext(Project({"shop.py": FLASK, "zappa_settings.json": settings}))
        offline = {"AWS_ACCESS_KEY_ID": "dummy", "AWS_SECRET_ACCESS_KEY": "dummy", "AWS_EC2_METADATA_DISABLED": "true",
                   "AWS_ENDPOINT_URL": "http://127.0.0.1:9", "VIRTUAL_ENV": str(FRAMEWORKS), "HOME": str(folder), **WITH_FRAMEWORKS}
        # --json also turns off Zappa's check for a newer version of itself.
        packed = subprocess.run([FRAMEWORKS / "bin/zappa", "package", "dev", "--json", "--output", "shop.zip"], cwd=folder, env=offline,
                                capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(packed.returncode, 0, packed.stdout + packed.stderr)
        api = {"Type": "AWS::Serverless::Api", "Properties": {"StageName": "dev", "BinaryMediaTypes": ["*~1*"]}}
        shop = function("/{proxy+}", "Api", Runtime="python3.11", Handler="handler.lambda_handler", CodeUri=str(folder / "shop.zip"),
                        MemorySize=512, event={"RestApiId": {"Ref": "Api"}, "Method": "any"})
        files = {"template.yaml": template(Api=api, Shop=shop)}
        with node_with(node_settings(stacks=[{"template": "template.yaml"}]), files, WITH_FRAMEWORKS) as gateway:
            response = get(gateway.port(), "/dev/echo?tag=a&tag=b", method="POST", body="grüße".encode(),
                           host="shop.execute-api.us-east-1.amazonaws.com")
            self.assertEqual(json.loads(response.body), {"tags": ["a", "b"], "body": "grüße", "url": "/dev/echo"}, gateway.process.output)
            # Zappa itself returns each cookie several times.
            self.assertEqual({value for name, value in response.fields if name.lower() == "set-cookie"}, {"a=1; Path=/", "b=2; Path=/"})
            self.assertEqual(get(gateway.port(), "/dev/bytes").body, bytes(range(256)))

    def test_fastapi_with_mangum_runs_behind_both_kinds_of_api(self):
        for kind, prefix in (("HttpApi", ""), ("Api", "/Prod")):
            app = function("/{proxy+}", kind, Runtime="python3.11", Handler="main.handler", MemorySize=512, event={"Method": "any"})
            files = {"template.yaml": template(App=app), "src/main.py": FASTAPI}
            with node_with(node_settings(stacks=[{"template": "template.yaml"}]), files, WITH_FRAMEWORKS) as gateway:
                created = get(gateway.port(), prefix + "/items/tea", [JSON, ("Cookie", "x=1; session=s7")], "POST", b'{"price": 2.5}')
                self.assertEqual((created.status, json.loads(created.body)), (201, {"name": "tea", "price": 2.5}), gateway.process.output)
                self.assertIn("seen=s7", created.get("set-cookie"))
                self.assertEqual(get(gateway.port(), prefix + "/items/tea", [JSON], "POST", b"{}").status, 422)
