"""What a call costs the gateway and the function together, with default settings: the sandbox and the logs are on, and the node scales."""
import base64
import contextlib
import http.client
import json
import os
import re
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import meters
from gateways import Failure, Gateway, end, free_ports, launch
from works import SUBJECT, Row, in_turns, interleaved, per_request
from works_functions import FRAMEWORKS, Sample, folder, function_processes, nginx, ready, start
from works_management import KEY_ID, SECRET, Deployer

PATH: str = "/hello/Ada"
GREETING: dict[str, str] = {"message": "Hello, Ada!"}
TOKEN: str = "a-token-for-the-benchmark"
CONCURRENT_CALLS: int = 1000
FILES: dict[str, str] = {
    "index.js": """exports.handler = async (event) => ({
  statusCode: 200, headers: { 'Content-Type': 'application/json' },
  body: JSON.stringify({ message: `Hello, ${event.pathParameters.name}!` }) });

exports.job = async () => ({});

exports.waiting = () => new Promise((resolve) => setTimeout(resolve, 100, 'late'));""",
    "server.js": """const { handler } = require('./index.js');
require('http').createServer(async (request, response) => {
  const { statusCode, headers, body } = await handler({ pathParameters: { name: request.url.split('/')[2] } });
  response.statusCode = statusCode;
  for (const name in headers) response.setHeader(name, headers[name]);
  response.end(body);
}).listen(process.argv[2], '127.0.0.1');""",
    "index.py": """import json
def handler(event, context):
    body = json.dumps({"message": f"Hello, {event['pathParameters']['name']}!"})
    return {"statusCode": 200, "headers": {"Content-Type": "application/json"}, "body": body}
""",
    "server.py": """from index import handler
def app(environ, start_response):
    result = handler({"pathParameters": {"name": environ["PATH_INFO"].split("/")[2]}}, None)
    body = result["body"].encode()
    start_response("200 OK", [*result["headers"].items(), ("Content-Length", str(len(body)))])
    return [body]
""",
}


def all_cpus(bench: Any) -> set[int]:
    return set(range(bench.settings.count))


def write_code(bench: Any) -> Path:
    code: Path = folder(bench, "calls-code")
    for name, text in FILES.items():
        (code / name).write_text(text)
    return code


def default_node(bench: Any, code: Path, **function: Any) -> Gateway:
    """The function's log goes to standard output, which is a file."""
    work, (port, admin) = folder(bench, "tidegate-calls"), free_ports(2)
    (work / "tidegate.yaml").write_text(json.dumps({
        "listeners": [{"address": f"127.0.0.1:{port}"}], "admin": {"listen": f"127.0.0.1:{admin}", "token": TOKEN},
        "functions": {"hello": {"code": str(code), "handler": "index.handler", **function}},
        "apis": [{"name": "hello", "routes": {"GET /hello/{name}": {"function": "hello"}}}]}))
    Path(bench.settings.path(f"{SUBJECT}.log")).unlink(missing_ok=True)
    command: list[str] = [bench.settings.tool(SUBJECT), "run", "--config", str(work / "tidegate.yaml")]
    return ready(start(bench, SUBJECT, command, port, all_cpus(bench)), PATH)


def body(gateway: Gateway) -> Any:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", gateway.plain, timeout=30)) as connection:
        connection.request("GET", PATH)
        return json.load(connection.getresponse())


def megabytes(gateway: Gateway) -> float:
    return float(meters.memory_kib(gateway.pid)[0]) * 1024 / 1e6


def compare(bench: Any, row: Row, node: Gateway, server: Gateway) -> Row:
    proxy: Gateway = ready(nginx(bench, ready(server, PATH).plain, all_cpus(bench)), PATH)
    for gateway in (node, proxy):
        if body(gateway) != GREETING:
            raise Failure(f"{gateway.name} does not return the handler's result")
        bench.client.wrk(gateway.url(PATH), 3)

    def sample(gateway: Gateway) -> Sample:
        roots: tuple[int, ...] = (node.pid,) if gateway is node else (proxy.pid, server.pid)
        result: Sample = per_request(gateway, lambda: bench.client.wrk(gateway.url(PATH), 1), roots)
        return result
    in_turns(bench, row, [node, proxy], sample)
    row.notes[SUBJECT] = f"{len(function_processes(node))} function processes, {megabytes(node):.0f} MB in all"
    return row


def node_call(bench: Any) -> Iterator[Row]:
    code, (port,) = write_code(bench), free_ports(1)
    server: Gateway = start(bench, "node", [bench.settings.tool("node"), str(code / "server.js"), str(port)], port, all_cpus(bench))
    row: Row = Row("call-node", "gateway and Node.js function, beside the handler as a server behind nginx", "us CPU", 1.5)
    yield compare(bench, row, default_node(bench, code, runtime="nodejs20.x"), server)


def python_call(bench: Any) -> Iterator[Row]:
    code, (port,) = write_code(bench), free_ports(1)
    options: list[str] = ["-w", str(bench.settings.count), "-b", f"127.0.0.1:{port}", "--chdir", str(code), "server:app"]
    server: Gateway = start(bench, "gunicorn", [str(FRAMEWORKS / "gunicorn"), *options], port, all_cpus(bench))
    row: Row = Row("call-python", "gateway and Python function, beside the handler in gunicorn behind nginx", "us CPU", 0.8)
    yield compare(bench, row, default_node(bench, code, runtime="python3.11"), server)


def concurrent_calls(bench: Any) -> Iterator[Row]:
    """The highest memory of the node with its functions, read four times a second."""
    node: Gateway = default_node(
        bench, write_code(bench), runtime="nodejs20.x", handler="index.waiting", concurrency={"per_process": CONCURRENT_CALLS})
    seconds: int = 3 * bench.settings.seconds
    report: Path = folder(bench, "calls-load") / "wrk.txt"
    command: list[str] = [bench.settings.tool("wrk"), "-t1", f"-c{CONCURRENT_CALLS}", f"-d{seconds}s", "--timeout", "30s", node.url(PATH)]
    client: subprocess.Popen[bytes] = launch(command, bench.settings.client_cpus, str(report))
    peak: float = 0
    try:
        while client.poll() is None:
            peak = max(peak, megabytes(node))
            time.sleep(0.25)
    finally:
        end(client)
    answered: int = sum(map(int, re.findall(r"(\d+) requests in", report.read_text())))
    failed: int = sum(map(int, re.findall(r"(?:responses:|connect|read|write|timeout) (\d+)", report.read_text())))
    # Calls that wait in a queue take little memory too.
    average: float = answered * 0.1 / seconds
    if average < CONCURRENT_CALLS / 2:
        raise Failure(f"only {average:.0f} of {CONCURRENT_CALLS} calls were in the handler on average, "
                      f"so {peak:.0f} MB is not a valid result; run call-memory on an idle machine")
    row: Row = Row("call-memory", f"node and function with {CONCURRENT_CALLS} concurrent calls of 100 ms", "MB", 300, "value", worst=True)
    row.rounds[SUBJECT] = [{"value": peak, "answered": answered, "failed": failed}]
    row.notes[SUBJECT] = f"{average:.0f} calls in the handler on average, {len(function_processes(node))} function processes"
    yield row


def admin_text(node: Gateway, path: str) -> str:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", node.admin, timeout=30)) as connection:
        connection.request("GET", path, headers={"Authorization": f"Bearer {TOKEN}"})
        return connection.getresponse().read().decode()


def wait_until(condition: Callable[[], bool], what: str) -> None:
    deadline: float = time.monotonic() + 60
    while not condition():
        if time.monotonic() > deadline:
            raise Failure(f"timed out waiting until {what}")
        time.sleep(0.5)


def job_cluster(bench: Any) -> list[Gateway]:
    """Three nodes with the function `job`, which the deployer may call."""
    code: Path = write_code(bench)
    key: str = base64.b64encode(os.urandom(32)).decode()
    gossip: list[str] = [f"127.0.0.1:{port}" for port in free_ports(3)]
    nodes: list[Gateway] = []
    for index, name in enumerate(("jobs-a", "jobs-b", "jobs-c")):
        file: Path = folder(bench, name) / "tidegate.yaml"
        port, admin = free_ports(2)
        file.write_text(json.dumps({
            "node": {"name": name}, "listeners": [{"address": f"127.0.0.1:{port}"}],
            "cluster": {"listen": gossip[index], "seeds": gossip[:index], "keys": [key]},
            "admin": {"listen": f"127.0.0.1:{admin}", "token": TOKEN, "access_keys": {KEY_ID: SECRET}, "deployers": [KEY_ID],
                      "permissions": {KEY_ID: {"functions": ["job"]}}},
            "functions": {"job": {"runtime": "nodejs20.x", "code": str(code), "handler": "index.job"}},
            "apis": [{"name": "ready", "routes": {"GET /ready": {"mock": 200}}}]}))
        Path(bench.settings.path(f"{name}.log")).unlink(missing_ok=True)
        command: list[str] = [bench.settings.tool(SUBJECT), "run", "--config", str(file)]
        nodes.append(ready(start(bench, name, command, port, all_cpus(bench)), "/ready"))
        nodes[-1].admin = admin
    wait_until(lambda: [each["state"] for each in json.loads(admin_text(nodes[0], "/members"))["members"]] == ["alive"] * 3, "all join")
    return nodes


def job_api(deployer: Deployer) -> str:
    """The host of a REST API that passes the caller's invocation type on."""
    header: str = "X-Amz-Invocation-Type"
    arn: str = "arn:aws:lambda:us-east-1:000000000000:function:job"
    integration: dict[str, Any] = {
        "type": "aws", "httpMethod": "POST", "responses": {"default": {"statusCode": "200"}},
        "uri": f"arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/{arn}/invocations",
        "requestParameters": {f"integration.request.header.{header}": f"method.request.header.{header}"}}
    post: dict[str, Any] = {"parameters": [{"name": header, "in": "header", "schema": {"type": "string"}}],
                            "responses": {"200": {"description": "ok"}}, "x-amazon-apigateway-integration": integration}
    document: dict[str, Any] = {"openapi": "3.0.1", "info": {"title": "jobs", "version": "1"}, "paths": {"/jobs": {"post": post}}}
    return deployer.create(json.dumps(document)) + ".execute-api.localhost"


def compare_modes(bench: Any, nodes: list[Gateway], way: str, url: str, fields: dict[str, str]) -> Row:
    """A turn ends when every event has run and its copy is deleted."""
    script: Path = folder(bench, "calls-load") / "post.lua"
    script.write_text('wrk.method, wrk.body = "POST", "{}"')

    def is_drained() -> bool:
        return not any(re.search(r"(?m)^tidegate_async_(events_waiting|copies)\S* [1-9]", admin_text(node, "/metrics")) for node in nodes)

    def drive(side: Gateway) -> Any:
        mode: dict[str, str] = {"X-Amz-Invocation-Type": "Event" if side.name == SUBJECT else "RequestResponse"}
        load: Any = bench.client.wrk(url, 2, script=["-s", str(script), *(f"-H{name}: {value}" for name, value in (fields | mode).items())])
        time.sleep(0.5)
        wait_until(is_drained, "all events have run")
        return load

    sides: list[Gateway] = [Gateway(name, nodes[0].pid, nodes[0].plain, None, nodes[0].process) for name in (SUBJECT, "synchronous")]
    drive(sides[0])
    row: Row = Row("call-async", f"asynchronous call through {way} on three nodes, beside a synchronous one", "us CPU", 4, "synchronous")
    interleaved(row, sides, 3, lambda side: per_request(side, lambda: drive(side), [node.pid for node in nodes]))
    return row


def asynchronous_calls(bench: Any) -> Iterator[Row]:
    nodes: list[Gateway] = job_cluster(bench)
    deployer: Deployer = Deployer(nodes[0])
    path: str = "/2015-03-31/functions/job/invocations"
    yield compare_modes(bench, nodes, "a route", nodes[0].url("/prod/jobs"), {"Host": job_api(deployer)})
    yield compare_modes(bench, nodes, "Invoke", f"http://{deployer.host}{path}", deployer.sign("POST", path, "", "{}", "lambda"))


CALL_WORKS: dict[str, Callable[[Any], Iterator[Row]]] = {
    "call-node": node_call, "call-python": python_call, "call-memory": concurrent_calls, "call-async": asynchronous_calls}
