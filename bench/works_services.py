"""Aggregate routes and AWS service integrations, each compared with the plainer route that it extends. The origin is every backend."""
import http.client
import http.server
import json
import os
import statistics
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from gateways import Failure
from meters import memory_kib
from works import SUBJECT, Row, in_turns, per_request

Sample = dict[str, float] | None
MEBIBYTE: bytes = bytes(1 << 20)
OBJECT_MEBIBYTES: int = 1024
ROUTES: str = """      "GET /one": { upstream: origin }
      "GET /three": { aggregate: { parts: {
        a: { upstream: origin, path: /json/a }, b: { upstream: origin, path: /json/b }, c: { upstream: origin, path: /json/c } } } }
      "GET /busy": { upstream: origin }
      "GET /slowest": { aggregate: { parts: {
        a: { upstream: origin, path: /json/a }, b: { upstream: origin, path: /busy }, c: { upstream: origin, path: /json/c } } } }"""
TEMPLATE: str = """{"TableName": "orders", "Item": {"id": {"S": "$input.params('id')"}, "name": {"S": $input.json('$.name')},
 "total": {"N": "$input.path('$.total')"}, "request": {"S": "$context.requestId"}}}"""
ORDER: str = json.dumps({"name": "Ada Lovelace", "total": 129.5, "note": "please wrap it as a present"})


def ratio(first: Sample, second: Sample) -> Sample:
    if first is None or second is None:
        return None
    return {"value": first["value"] / second["value"], "failed": first["failed"] + second["failed"]}


def latency(port: int, path: str) -> Sample:
    """The median of 40 requests, one after the other."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
    times, failed = [], 0
    for _ in range(40):
        began = time.perf_counter()
        connection.request("GET", path)
        response = connection.getresponse()
        response.read()
        times.append(time.perf_counter() - began)
        failed += response.status != 200
    connection.close()
    return {"value": statistics.median(times), "failed": failed}


def aggregate(bench: Any) -> Iterator[Row]:
    gateway = bench.house.start(SUBJECT, "tidegate-aggregate", apis=ROUTES)
    gateway.name = SUBJECT

    def cpu(path: str) -> Sample:
        sample: Sample = per_request(gateway, lambda: bench.client.wrk(gateway.url(path), 1))
        return sample

    row = Row("aggregate", "Three parts of 1 KiB: CPU relative to one plain proxied request", "x", 3.5, "value", table="services")
    yield in_turns(bench, row, [gateway], lambda _: ratio(cpu("/three"), cpu("/one")))
    row = Row("aggregate", "Three parts: latency relative to the slowest, which takes 10 ms", "x", 1.1, "value", table="services")
    yield in_turns(bench, row, [gateway], lambda _: ratio(latency(gateway.plain, "/slowest"), latency(gateway.plain, "/busy")))


def start_api(bench: Any, name: str, method: str, integrations: dict[str, dict[str, Any]], endpoint_port: int) -> Any:
    """A gateway with a REST API at `localhost`, whose AWS services are all at this port."""
    responses = {"default": {"statusCode": "200"}}
    paths = {path: {method: {"responses": {"200": {"description": "ok"}},
                             "x-amazon-apigateway-integration": {**integration, "responses": responses}}}
             for path, integration in integrations.items()}
    file = Path(bench.settings.path(f"{name}.json"))
    file.write_text(json.dumps({"openapi": "3.0.1", "info": {"title": name, "version": "1"}, "paths": paths}))
    os.environ.update(AWS_ACCESS_KEY_ID="AKIDEXAMPLE", AWS_SECRET_ACCESS_KEY="not-a-secret", AWS_EC2_METADATA_DISABLED="true")
    os.environ.pop("AWS_SESSION_TOKEN", None)
    gateway = bench.house.start(
        SUBJECT, f"tidegate-{name}", apis=f"  - {{ openapi: {file}, protocol: rest, hosts: [localhost], stages: {{ s: {{}} }} }}",
        cluster=f'aws: {{ endpoint: "http://127.0.0.1:{endpoint_port}" }}')
    gateway.name = SUBJECT
    return gateway


def signed(bench: Any) -> Iterator[Row]:
    shared = {"httpMethod": "POST", "requestTemplates": {"application/json": TEMPLATE}}
    gateway = start_api(bench, "signed", "post", {
        "/signed": {"type": "aws", "uri": "arn:aws:apigateway:us-east-1:dynamodb:action/PutItem", **shared},
        "/unsigned": {"type": "http", "uri": f"http://127.0.0.1:{bench.house.origin_port}/", **shared}}, bench.house.origin_port)

    def cpu(path: str) -> Sample:
        sample: Sample = per_request(gateway, lambda: bench.client.post(gateway.url(f"/s/{path}?id=7"), "localhost", ORDER, 1))
        return sample

    row = Row(
        "signed", "A signed service call with a template: CPU relative to an `http` integration", "x", 1.3, "value", table="services")
    yield in_turns(bench, row, [gateway], lambda _: ratio(cpu("signed"), cpu("unsigned")))


class LargeObject(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.send_header("Content-Length", str(OBJECT_MEBIBYTES << 20))
        self.end_headers()
        for _ in range(OBJECT_MEBIBYTES):
            self.wfile.write(MEBIBYTE)

    def log_message(self, format: str, *arguments: Any) -> None:
        """Requests are not logged."""


def download(bench: Any) -> Iterator[Row]:
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), LargeObject) as store:
        threading.Thread(target=store.serve_forever, daemon=True).start()
        integration = {"type": "aws", "httpMethod": "GET", "uri": "arn:aws:apigateway:us-east-1:s3:path/files/large"}
        gateway = start_api(bench, "download", "get", {"/large": integration}, store.server_port)
        before = peak = memory_kib(gateway.pid)[1]
        connection = http.client.HTTPConnection("127.0.0.1", gateway.plain, timeout=60)
        connection.request("GET", "/s/large", headers={"Host": "localhost"})
        response, received = connection.getresponse(), 0
        while piece := response.read(16 << 20):
            received += len(piece)
            peak = max(peak, memory_kib(gateway.pid)[1])
        store.shutdown()
    if received != OBJECT_MEBIBYTES << 20:
        raise Failure(f"the download ended with status {response.status} after {received} bytes")
    row = Row("s3", "A 1 GiB download from S3: growth of resident memory", "MiB", 64, "value", table="services")
    row.rounds[SUBJECT] = [{"value": (peak - before) / 1024, "failed": 0}]
    yield row


SERVICE_WORKS: dict[str, Callable[[Any], Iterator[Row]]] = {"aggregate": aggregate, "signed": signed, "s3": download}
