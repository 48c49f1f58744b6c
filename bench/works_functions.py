"""Lambda functions behind the gateway, beside the same code on an ordinary server and beside MiniStack. Only Tidegate writes logs."""
import contextlib
import http.client
import json
import os
import shutil
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import meters
from gateways import Failure, Gateway, end, free_ports, launch
from works import SUBJECT, Row, in_turns, interleaved

Sample = dict[str, float] | None
ROOT: Path = Path(__file__).resolve().parents[1]
FRAMEWORKS: Path = ROOT / "var/frameworks/venv/bin"
MINISTACK: Path = ROOT / "var/ministack/venv/bin/ministack"
PROCESSES: int = 4
WAITING: int = 1000
NODE_SERVER: str = """require('http').createServer((request, response) => {
  const name = request.url.split('/')[2];
  response.setHeader('Content-Type', 'application/json');
  response.end(JSON.stringify({ message: `Hello, ${name}!` }));
}).listen(process.argv[1], '127.0.0.1')"""
PYTHON_HELLO: str = "def handler(event, context):\n    return {'statusCode': 200, 'body': 'hello'}\n"
SLOW: str = "exports.handler = () => new Promise(done => setTimeout(done, 50, 'late'));"
DEPLOY_TO_MINISTACK: str = """
import boto3, io, sys, zipfile
code = io.BytesIO()
with zipfile.ZipFile(code, 'w') as archive:
    archive.writestr('index.py', sys.argv[1])
arn = boto3.client('lambda').create_function(
    FunctionName='hello', Runtime='python3.11', Handler='index.handler', Role='arn:aws:iam::000000000000:role/unused',
    Code={'ZipFile': code.getvalue()})['FunctionArn']
apis = boto3.client('apigatewayv2')
api = apis.create_api(Name='hello', ProtocolType='HTTP')['ApiId']
target = apis.create_integration(ApiId=api, IntegrationType='AWS_PROXY', IntegrationUri=arn, PayloadFormatVersion='2.0')['IntegrationId']
apis.create_route(ApiId=api, RouteKey='GET /hello', Target='integrations/' + target)
apis.create_stage(ApiId=api, StageName='$default', AutoDeploy=True)
print(api)
"""


def start(bench: Any, name: str, command: list[str], port: int, cpus: set[int], environment: dict[str, str] | None = None) -> Gateway:
    """Starts a server that the run ends again. Python functions and gunicorn use the same interpreter."""
    path = {"PATH": f"{FRAMEWORKS}:{os.environ['PATH']}"}
    process = launch(command, cpus, bench.settings.path(f"{name}.log"), {**path, **(environment or {})})
    server = Gateway(name, process.pid, port, None, process)
    bench.house.running.append(server)
    return server


def ready(server: Gateway, path: str) -> Gateway:
    deadline = time.monotonic() + 60
    while True:
        try:
            server.ask(path)
            return server
        except Failure:
            if time.monotonic() > deadline or server.process.poll() is not None:
                raise
            time.sleep(0.1)


def folder(bench: Any, name: str) -> Path:
    path = Path(bench.settings.path(name))
    shutil.rmtree(path, ignore_errors=True)
    path.mkdir(parents=True)
    return path


def tidegate(bench: Any, template: Path | dict[str, Any], function: str, cpus: set[int], **more: Any) -> Gateway:
    """A node with one worker that serves a template, with a fixed number of isolated function processes."""
    work, (port, admin) = folder(bench, "tidegate-functions"), free_ports(2)
    if isinstance(template, dict):
        (work / "template.json").write_text(json.dumps(template))
        template = work / "template.json"
    stack = {"template": str(template), "functions": {function: {"concurrency": {"min": PROCESSES, "max": PROCESSES,
        "queue": 2 * WAITING}}}}
    (work / "tidegate.yaml").write_text(json.dumps({
        "node": {"workers": 1}, "listeners": [{"address": f"127.0.0.1:{port}"}],
        "admin": {"listen": f"127.0.0.1:{admin}", "token": "a-token-for-the-benchmark"}, "stacks": [{**stack, **more.pop("stack", {})}],
        **more}))
    return start(bench, SUBJECT, [bench.settings.tool(SUBJECT), "run", "--config", str(work / "tidegate.yaml")], port, cpus)


def inline(runtime: str, code: str) -> dict[str, Any]:
    event = {"Type": "HttpApi", "Properties": {"Path": "/hello", "Method": "get"}}
    properties = {"Runtime": runtime, "Handler": "index.handler", "InlineCode": code, "Events": {"Get": event}}
    return {"Transform": "AWS::Serverless-2016-10-31", "Resources": {"Hello": {"Type": "AWS::Serverless::Function",
        "Properties": properties}}}


def nginx(bench: Any, backend: int, cpus: set[int]) -> Gateway:
    work, (port,) = folder(bench, "nginx-functions"), free_ports(1)
    temporary = "".join(f"{kind}_temp_path {work}; " for kind in ("proxy", "fastcgi", "uwsgi", "scgi", "client_body"))
    (work / "nginx.conf").write_text(
        f"daemon off; master_process off; pid {work}/pid; events {{}} http {{ access_log off; keepalive_requests 1000000; {temporary}"
        f"upstream app {{ server 127.0.0.1:{backend}; keepalive 128; keepalive_requests 1000000; }} server {{ listen 127.0.0.1:{port};"
        'location / { proxy_pass http://app; proxy_http_version 1.1; proxy_set_header Connection ""; } } }')
    return start(bench, "nginx", [bench.settings.tool("nginx"), "-c", str(work / "nginx.conf"), "-e", str(work / "error.log")], port, cpus)


def function_processes(gateway: Gateway) -> list[int]:
    """The children of Tidegate's serving process, each the root of one function process's tree. nginx has none."""
    def children(pid: int) -> list[int]:
        return [int(child) for task in meters.tasks_of(pid) for child in Path(task, "children").read_text().split()]
    return [pid for serving in children(gateway.pid) for pid in children(serving)]


def own(measure: Callable[[int], float], gateway: Gateway) -> float:
    """A figure of the gateway's process tree without its functions."""
    return measure(gateway.pid) - sum(map(measure, function_processes(gateway)))


def node_hello(bench: Any) -> Iterator[Row]:
    """The gateways have a CPU to themselves. The client and all Node.js processes share the other."""
    settings, (backend,) = bench.settings, free_ports(1)
    ready(start(bench, "node", [settings.tool("node"), "-e", NODE_SERVER, str(backend)], backend, settings.client_cpus), "/hello/Ada")
    gateways = [tidegate(bench, ROOT / "examples/node-hello/template.yaml", "Hello", settings.gateway_cpus),
                nginx(bench, backend, settings.gateway_cpus)]
    for gateway in gateways:
        bench.client.wrk(ready(gateway, "/hello/Ada").url("/hello/Ada"), 3)
        for pid in function_processes(gateway):
            meters.pin(pid, settings.client_cpus)

    def sample(gateway: Gateway) -> Sample:
        before = own(meters.cpu_microseconds, gateway)
        load = bench.client.wrk(gateway.url("/hello/Ada"), 1)
        spent = own(meters.cpu_microseconds, gateway) - before
        return {"value": spent / load.answered, "answered": load.answered, "failed": load.failed} if load.answered >= 100 else None
    yield in_turns(bench, Row("lambda", "warm Node.js function, beside nginx in front of a Node.js server", "us CPU", 2.0), gateways,
                   sample)


def flask(bench: Any) -> Iterator[Row]:
    """Everything shares all CPUs. The target, 0.7 times the requests per second, is 1/0.7 times the time per request."""
    cpus, (backend,) = set(range(bench.settings.count)), free_ports(1)
    example = folder(bench, "flask")
    shutil.copytree(ROOT / "examples/flask", example, dirs_exist_ok=True, ignore=shutil.ignore_patterns("layer"))
    (example / "layer/python").mkdir(parents=True)
    gunicorn = [str(FRAMEWORKS / "gunicorn"), "-w", str(PROCESSES), "-b", f"127.0.0.1:{backend}", "--chdir", str(example / "src"),
                "app:app"]
    ready(start(bench, "gunicorn", gunicorn, backend, cpus), "/items/7")
    paths = {SUBJECT: "/dev/items/7", "nginx": "/items/7"}
    gateways = [tidegate(bench, example / "template.yaml", "App", cpus), nginx(bench, backend, cpus)]
    for gateway in gateways:
        bench.client.wrk(ready(gateway, paths[gateway.name]).url(paths[gateway.name]), 2)

    def sample(gateway: Gateway) -> Sample:
        load = bench.client.wrk(gateway.url(paths[gateway.name]), 1)
        return {"value": 1e6 / load.answered, "answered": load.answered, "failed": load.failed} if load.answered else None
    yield in_turns(bench, Row("flask", "the Flask example, beside gunicorn behind nginx", "us/request", 1 / 0.7), gateways, sample)


def latency(bench: Any) -> Iterator[Row]:
    """One call after the other, to the same Python function behind an HTTP API."""
    if not MINISTACK.exists():
        raise Failure("MiniStack is missing: ops/setup bench")
    cpus, (port,) = set(range(bench.settings.count)), free_ports(1)
    offline = {"AWS_ACCESS_KEY_ID": "dummy", "AWS_SECRET_ACCESS_KEY": "dummy", "AWS_EC2_METADATA_DISABLED": "true",
               "AWS_DEFAULT_REGION": "us-east-1", "AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}"}
    settings = {**offline, "BIND_HOST": "127.0.0.1", "GATEWAY_PORT": str(port), "LOG_LEVEL": "ERROR"}
    peer = ready(start(bench, "ministack", [str(MINISTACK)], port, cpus, settings), "/_ministack/health")
    api = subprocess.run([FRAMEWORKS / "python3", "-c", DEPLOY_TO_MINISTACK, PYTHON_HELLO], env={**os.environ, **offline}, text=True,
                         stdout=subprocess.PIPE, check=True).stdout.strip()
    gateways = [ready(tidegate(bench, inline("python3.11", PYTHON_HELLO), "Hello", cpus), "/hello"), peer]

    def sample(gateway: Gateway) -> Sample:
        times, failed = [], 0
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", gateway.plain, timeout=30)) as connection:
            for _ in range(45):
                began = time.perf_counter()
                connection.request("GET", "/hello", headers={"Host": f"{api}.execute-api.localhost:{gateway.plain}"})
                failed += connection.getresponse().read() != b"hello"
                times.append((time.perf_counter() - began) * 1e6)
        return None if failed else {"value": statistics.median(times[5:]), "answered": len(times), "failed": 0}
    row = Row("warm", "median latency of a warm call, beside MiniStack", "us", 1 / 20, "ministack")
    yield interleaved(row, gateways, bench.settings.rounds, sample)


def queue(bench: Any) -> Iterator[Row]:
    """A plain route at 2,000 requests a second, alone and while 1,000 calls wait for 4 processes that take 50 ms each."""
    settings = bench.settings
    gateway = tidegate(
        bench, inline("nodejs20.x", SLOW), "Hello", settings.gateway_cpus, stack={"apis": {"ServerlessHttpApi": {"hosts": ["localhost"]}}},
        upstreams={"origin": {"endpoints": [f"127.0.0.1:{bench.house.origin_port}"]}},
        apis=[{"name": "plain", "routes": {"$default": {"upstream": "origin"}}}])
    ready(gateway, "/1k/7")
    tail = Row("queue", f"p99 of a plain route while {WAITING} calls wait, beside its usual", "us", 1.2, "alone")
    memory = Row("queue", f"memory that {WAITING} waiting calls take", "KiB", None, "value", worst=True)
    tail.rounds, memory.rounds = {SUBJECT: [], "alone": []}, {SUBJECT: []}

    def resident(pid: int) -> float:
        return float(meters.memory_kib(pid)[0])

    def plain(name: str) -> None:
        load = bench.client.paced(gateway.url("/1k/7"), 2000, settings.seconds)
        tail.rounds[name].append({"value": load.p99, "answered": load.answered, "failed": load.failed})
    bench.client.paced(gateway.url("/1k/7"), 2000, 1)
    idle = own(resident, gateway)
    for _ in range(settings.rounds):
        plain("alone")
        command = [settings.tool("wrk"), "-t1", f"-c{WAITING + PROCESSES}", "-d600s", "--timeout", "60s", "-H", "Host: localhost"]
        crowd = launch([*command, gateway.url("/hello")], settings.client_cpus, os.devnull)
        try:
            time.sleep(1)
            plain(SUBJECT)
            memory.rounds[SUBJECT].append({"value": own(resident, gateway) - idle, "answered": WAITING, "failed": 0})
        finally:
            end(crowd)
    yield tail
    yield memory


FUNCTION_WORKS: dict[str, Callable[[Any], Iterator[Row]]] = {"lambda": node_hello, "flask": flask, "warm": latency, "queue": queue}
