"""Deploys an API with functions, and sends requests to each node that reports ready, as a load balancer would."""
import hashlib
import io
import itertools
import json
import math
import os
import threading
import time
import zipfile
from typing import Any

from testbed import Node, Testbed
from workload import BUCKET

FUNCTION_BYTES_MAX = 50_000_000
HANDLER = """const body = require('crypto').createHash('sha256').update(require('fs').readFileSync(__dirname + '/data')).digest('hex');
exports.handler = async () => ({statusCode: 200, body});"""


def mock(body: str) -> dict[str, Any]:
    response = {"statusCode": "200", "responseTemplates": {"application/json": body}}
    return {"type": "mock", "requestTemplates": {"application/json": '{"statusCode": 200}'}, "responses": {"default": response}}


def document(integrations: dict[str, dict[str, Any]]) -> str:
    paths = {path: {"get": {"responses": {"200": {"description": "OK"}}, "x-amazon-apigateway-integration": integration}}
             for path, integration in integrations.items()}
    return json.dumps({"openapi": "3.0.1", "info": {"title": "traffic", "version": "1"}, "paths": paths})


def deploy(node: Node, code_bytes: int) -> tuple[str, dict[str, str]]:
    """Returns the API's id and the body for each path. A function returns the digest of the data in its zip file."""
    s3, functions, gateway = (node.client(service, attempts=8, timeout=180) for service in ("s3", "lambda", "apigateway"))
    s3.create_bucket(Bucket=BUCKET)
    integrations, bodies = {"/mock": mock("mock")}, {"/mock": "mock"}
    count = math.ceil(code_bytes / FUNCTION_BYTES_MAX)
    for name in (f"function-{number}" for number in range(count)):
        data, packed = os.urandom(code_bytes // count), io.BytesIO()
        with zipfile.ZipFile(packed, "w") as archive:
            archive.writestr("index.js", HANDLER)
            archive.writestr("data", data)
        s3.put_object(Bucket=BUCKET, Key=name, Body=packed.getvalue())
        arn = functions.create_function(
            FunctionName=name, Runtime="nodejs20.x", Handler="index.handler", Role="arn:aws:iam::000000000000:role/chaos", Timeout=29,
            MemorySize=512, Code={"S3Bucket": BUCKET, "S3Key": name})["FunctionArn"]
        uri = f"arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/{arn}/invocations"
        integrations[f"/{name}"] = {"type": "aws_proxy", "httpMethod": "POST", "uri": uri}
        bodies[f"/{name}"] = hashlib.sha256(data).hexdigest()
    api = gateway.import_rest_api(body=document(integrations))["id"]
    gateway.create_deployment(restApiId=api, stageName="live")
    return api, bodies


class Traffic:
    def __init__(self, bed: Testbed, code_bytes: int) -> None:
        self.bed = bed
        self.api, self.bodies = deploy(bed.nodes[0], code_bytes)
        self.durations: list[float] = []
        self.failures: list[str] = []
        threading.Thread(target=self.discover, daemon=True).start()

    def discover(self) -> None:
        known: set[Node] = set()
        while True:
            for node in set(self.bed.nodes) - known:
                known.add(node)
                threading.Thread(target=self.load, args=[node], daemon=True).start()
            time.sleep(0.05)

    def load(self, node: Node) -> None:
        paths = itertools.cycle(self.bodies)
        while node in self.bed.nodes:
            interruptions = node.interruptions
            if node.is_ready():
                self.request(node, next(paths), interruptions)
            time.sleep(0.1)

    def request(self, node: Node, path: str, interruptions: int) -> None:
        start = time.monotonic()
        status, body = node.request(self.api, path)
        if node.interruptions != interruptions:
            return
        self.durations.append(time.monotonic() - start)
        if (status, body) != (200, self.bodies[path]):
            self.failures.append(f"{time.strftime('%T')} {node.name} was ready, but GET {path} gave {status} {body[:200]}")

    def request_everything(self) -> None:
        for node, path in itertools.product(self.bed.nodes, self.bodies):
            self.request(node, path, node.interruptions)

    def problems(self) -> list[str]:
        print(f"{len(self.durations)} requests to ready nodes; {len(self.failures)} failed; slowest {max(self.durations, default=0):.2f} s")
        return self.failures
