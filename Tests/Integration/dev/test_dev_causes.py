"""`tidegate dev` traces a failure back to the variable, file or response that caused it, and its step removes the failure."""
import unittest

from support.harness import full_only
from support.registries import BuildCase
from support.serverless import Dev, template, write
from test_build import python

SETTINGS: str = """import os
def read(name):
    return os.getenv(name)
class Settings:
    KEY = read("SIGNING_KEY")
    DEBUG = read("DEBUG")
"""
CODE: str = """import configparser, http.client, http.server, json, os, pickle, subprocess, threading, traceback
from settings import Settings
def is_ready():
    key = Settings.KEY
    if not key:
        return False
    return Settings.DEBUG or True
def guarded():
    if not is_ready():
        return {"statusCode": 400}
def parsed():
    body = json.loads(os.getenv("ACCOUNT"))
def unrelated():
    return Settings.DEBUG, 1 / 0
def database():
    int(os.environ["DB_HOST"])
def sample():
    import local
def ignored():
    from secrets import TOKEN
def silent():
    values = configparser.ConfigParser()
    values.read("app.ini")
    values["MAIN"]
def swallowed():
    try:
        open("words.txt")
    except Exception:
        return {"statusCode": 302}
def model():
    pickle.load(open("model.pkl", "rb"))
def program():
    subprocess.run(["absent-converter"])
def formatted():
    exec("try: program()\\nexcept OSError: traceback.format_exc()")
    return {"statusCode": 500}
def service():
    with http.server.HTTPServer(("127.0.0.1", 0), http.server.BaseHTTPRequestHandler) as server:
        threading.Thread(target=server.handle_request).start()
        connection = http.client.HTTPConnection(*server.server_address)
        connection.request("GET", "/")
        body = connection.getresponse().read()
    json.loads(body)
def item():
    import boto3
    found = boto3.resource("dynamodb").Table("counts").get_item(Key={"id": "visits"})
    if "Item" in found:
        return None
    return {"statusCode": 404}
def download():
    import boto3, io
    boto3.client("s3").download_fileobj("models", "a.bin", io.BytesIO())
def outdated():
    compile("asyncio.async", os.path.dirname(os.__file__) + "/elder/compat.py", "exec")
def vendored():
    raise AttributeError("module 'botocore.vendored.requests' has no attribute 'get'")
def wrapped():
    raise RuntimeError("words " * 100 + "Not enough segments")
def adapter(event={"wsgi.input": None}):
    event["headers"]
def handler(event, context):
    return globals()[event["rawQueryString"]]() or "works"
"""


class Causes(BuildCase):
    @full_only
    def test_steps_name_the_input_at_fault_and_remove_the_failure(self) -> None:
        variables = {"DB_HOST": {"Fn::GetAtt": ["Database", "Endpoint.Address"]}}
        stack = template(Hello=python(Timeout=60, MemorySize=512, Environment={"Variables": variables}),
                         Database={"Type": "AWS::RDS::DBInstance"},
                         Counts={"Type": "AWS::Serverless::SimpleTable", "Properties": {"TableName": "counts"}})
        folder = self.project({"template.yaml": stack, "src/index.py": CODE, "src/settings.py": SETTINGS, "src/local.example.py": "",
                               ".gitignore": "secrets.py", "data/words.txt": "", "src/model.pkl": "version https://git-lfs.invalid"})
        followed = {"guarded": "because nothing sets SIGNING_KEY, pass --env SIGNING_KEY=...", "parsed": "because nothing sets ACCOUNT,",
                    "database": "DB_HOST exists only at AWS", "sample": "copy src/local.example.py to local.py",
                    "ignored": ".gitignore keeps secrets.py out", "silent": "finds no app.ini", "swallowed": "copy data/words.txt to"}
        others = {"unrelated": "division by zero; correct", "model": "git lfs pull", "formatted": "runs the program absent-converter",
                  "service": "127.0.0.1 responded with 501", "item": "the table counts has no matching item",
                  "wrapped": "the code checks the token itself", "adapter": "called as a WSGI application",
                  "outdated": "the package elder was written for another Python", "vendored": "write `import requests`",
                  "download": "aws s3 mb s3://models; aws s3 cp FILE s3://models/a.bin"}
        with Dev(folder, environment=self.environment) as dev:
            for case, text in (followed | others).items():
                dev.get("/hello?" + case)
                dev.wait_for(text)
        write(folder, {"src/local.py": "", "src/secrets.py": "TOKEN = 1", "src/app.ini": "[MAIN]", "src/words.txt": ""})
        with Dev(folder, "--env", "SIGNING_KEY=a", "--env", "ACCOUNT={}", "--env", "DB_HOST=1", environment=self.environment) as dev:
            for case in followed:
                self.assertIn(b"works", dev.get("/hello?" + case).body, dev.process.output)


if __name__ == "__main__":
    unittest.main()
