"""What a call costs the gateway and the function together, with default settings: the sandbox and the logs are on, and the node scales."""
import contextlib
import http.client
import json
import re
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import meters
from gateways import Failure, Gateway, end, free_ports, launch
from works import SUBJECT, Row, in_turns, per_request
from works_functions import FRAMEWORKS, Sample, folder, function_processes, nginx, ready, start

PATH: str = "/hello/Ada"
GREETING: dict[str, str] = {"message": "Hello, Ada!"}
CONCURRENT_CALLS: int = 1000
FILES: dict[str, str] = {
    "index.js": """exports.handler = async (event) => ({
  statusCode: 200, headers: { 'Content-Type': 'application/json' },
  body: JSON.stringify({ message: `Hello, ${event.pathParameters.name}!` }) });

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
        "listeners": [{"address": f"127.0.0.1:{port}"}], "admin": {"listen": f"127.0.0.1:{admin}", "token": "a-token-for-the-benchmark"},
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


CALL_WORKS: dict[str, Callable[[Any], Iterator[Row]]] = {
    "call-node": node_call, "call-python": python_call, "call-memory": concurrent_calls}
