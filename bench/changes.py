#!/usr/bin/env python3
"""Measures what one change costs a node with many APIs, against one with few, and how soon such a node serves after a restart.

README.md describes the method. Exit codes: 0 all targets are met, 1 one is missed."""
import argparse
import base64
import contextlib
import http.client
import io
import itertools
import json
import os
import secrets
import statistics
import subprocess
import sys
import tempfile
import time
import zipfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from gateways import Failure, free_ports
from option_types import binary, positive
from works_management import KEY_ID, SECRET, Deployer

FEW: int = 10
RATIO_MAX: float = 1.5
ADD_RATIO_MAX: float = 2
RELOAD_RATIO_MAX: float = 5
START_SECONDS_MAX: float = 1.0
TURN_CHANGES: int = 10
TOKEN: str = 'the-token-of-the-benchmark'
FUNCTION_ARN: str = 'arn:aws:lambda:us-east-1:000000000000:function:bench'
VERSIONS: Iterator[int] = itertools.count(1)


def document(name: str, version: int) -> str:
    """A REST API with five routes: one returns the version, one calls the function, and three call a backend of the API's own."""
    integrations: dict[str, Any] = {
        '/version': {'type': 'mock', 'requestTemplates': {'application/json': '{"statusCode": 200}'},
                     'responses': {'default': {'statusCode': '200', 'responseTemplates': {'application/json': str(version)}}}},
        '/function': {'type': 'aws_proxy', 'httpMethod': 'POST',
                      'uri': f'arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/{FUNCTION_ARN}/invocations'}}
    number: int = int(name.removeprefix('api'))
    for path in ('/a', '/b', f'/c{version}'):
        integrations[path] = {'type': 'http_proxy', 'httpMethod': 'GET', 'uri': f'http://127.1.{number // 250}.{number % 250 + 1}:9{path}'}
    paths = {path: {'get': {'responses': {'200': {'description': 'ok'}}, 'x-amazon-apigateway-integration': integration}}
             for path, integration in integrations.items()}
    return json.dumps({'openapi': '3.0.1', 'info': {'title': name, 'version': '1'}, 'paths': paths})


def code(version: int) -> str:
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, 'w') as files:
        files.writestr('index.js', f'exports.handler = async () => ({{statusCode: 200, body: "{version}"}});')
    return base64.b64encode(archive.getvalue()).decode()


class Node:
    """One node, whose APIs come from OpenAPI files or, if `is_managed`, through the management API."""

    def __init__(self, binary: Path, folder: Path, count: int, is_managed: bool) -> None:
        self.binary: Path = binary
        self.folder: Path = folder
        self.port, self.admin = free_ports(2)
        self.apis: list[str] = [] if is_managed else [f'api{number}' for number in range(count)]
        self.plan: str = ''
        for api in self.apis:
            (folder / f'{api}.json').write_text(document(api, 0))
        (folder / 'tidegate.yaml').write_text(json.dumps({
            'node': {'name': 'bench', 'workers': 2, 'data': 'var'}, 'listeners': [{'address': f'127.0.0.1:{self.port}'}],
            'admin': {'listen': f'127.0.0.1:{self.admin}', 'token': TOKEN, 'access_keys': {KEY_ID: SECRET}, 'deployers': [KEY_ID]},
            'function_host': {'isolation': 'none'},
            'apis': [{'openapi': f'{api}.json', 'id': api, 'stages': {'prod': {}}} for api in self.apis]}, indent=1))
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> float:
        """Returns the seconds until the last API has responded."""
        began: float = time.monotonic()
        with (self.folder / 'log').open('ab') as log:
            self.process = subprocess.Popen(
                [self.binary, 'run', '--config', 'tidegate.yaml'], cwd=self.folder, stdout=log, stderr=log,
                env={'PATH': os.environ['PATH'], 'AWS_EC2_METADATA_DISABLED': 'true'})
        while self.process.poll() is None and time.monotonic() < began + 300:
            with contextlib.suppress(OSError):
                status, _ = self.get(self.apis[-1]) if self.apis else self.request(self.admin, 'GET', '/readyz', {})
                if status == 200:
                    return time.monotonic() - began
            time.sleep(0.002)
        raise Failure(f'the node has not started:\n{(self.folder / "log").read_text()[-2000:]}')

    def stop(self) -> None:
        if self.process:
            self.process.terminate()
            self.process.wait()

    @staticmethod
    def request(port: int, method: str, path: str, headers: dict[str, str], body: str | None = None) -> tuple[int, str]:
        with contextlib.closing(http.client.HTTPConnection('127.0.0.1', port, timeout=300)) as connection:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def get(self, api: str) -> tuple[int, str]:
        return self.request(self.port, 'GET', '/prod/version', {'Host': f'{api}.execute-api.localhost'})

    def require(self, api: str, version: int) -> None:
        if self.get(api) != (200, str(version)):
            raise Failure(f'{api} does not serve version {version}')

    def populate(self, count: int) -> None:
        deployer = Deployer(self)
        function = {'FunctionName': 'bench', 'Runtime': 'nodejs20.x', 'Handler': 'index.handler', 'Code': {'ZipFile': code(0)},
                    'Role': 'arn:aws:iam::000000000000:role/bench'}
        deployer.call('POST', '/2015-03-31/functions', '', json.dumps(function), 'lambda')
        self.apis = [deployer.create(document(f'api{number}', 0)) for number in range(count)]
        plan = {'name': 'bench', 'apiStages': [{'apiId': self.apis[0], 'stage': 'prod'}]}
        self.plan = deployer.call('POST', '/usageplans', '', json.dumps(plan))['id']

    def thread_times(self) -> dict[str, int]:
        """Nanoseconds of CPU, by thread of the serving process."""
        assert self.process
        pid: str = Path(f'/proc/{self.process.pid}/task/{self.process.pid}/children').read_text().split()[0]
        times: dict[str, int] = {}
        for thread in Path(f'/proc/{pid}/task').iterdir():
            with contextlib.suppress(OSError):
                times[thread.name] = int((thread / 'schedstat').read_text().split()[0])
        return times


Change = Callable[[Node, Deployer, int], None]


def change_route(node: Node, deployer: Deployer, version: int) -> None:
    number: int = version % FEW
    deployer.call('PUT', f'/restapis/{node.apis[number]}', 'mode=overwrite', document(f'api{number}', version))
    deployer.deploy(node.apis[number])
    node.require(node.apis[number], version)


def change_key(node: Node, deployer: Deployer, version: int) -> None:
    key = deployer.call('POST', '/apikeys', '', json.dumps({'name': f'key{version}', 'enabled': True, 'value': secrets.token_hex(16)}))
    deployer.call('POST', f'/usageplans/{node.plan}/keys', '', json.dumps({'keyId': key['id'], 'keyType': 'API_KEY'}))


def change_code(_: Node, deployer: Deployer, version: int) -> None:
    deployer.call('PUT', '/2015-03-31/functions/bench/code', '', json.dumps({'ZipFile': code(version)}), 'lambda')


def add_api(node: Node, deployer: Deployer, _: int) -> None:
    api: str = deployer.create(document('api0', 0))
    node.require(api, 0)
    deployer.call('DELETE', f'/restapis/{api}', '', '')


def change_file(node: Node, _: Deployer, version: int) -> None:
    api: str = node.apis[version % FEW]
    (node.folder / f'{api}.json').write_text(document(api, version))
    node.request(node.admin, 'POST', '/reload', {'Authorization': f'Bearer {TOKEN}', 'Content-Type': 'application/json'}, '{}')
    node.require(api, version)


def milliseconds(node: Node, change: Change) -> float:
    """CPU of one change, as the mean of a turn."""
    deployer, before = Deployer(node), node.thread_times()
    for version in itertools.islice(VERSIONS, TURN_CHANGES):
        change(node, deployer, version)
    return sum(spent - before.get(thread, 0) for thread, spent in node.thread_times().items()) / TURN_CHANGES / 1e6


def compare(title: str, nodes: list[Node], change: Change, rounds: int, ratio_max: float = RATIO_MAX) -> bool:
    turns: list[list[float]] = [[milliseconds(node, change) for node in nodes] for _ in range(rounds + 1)][1:]
    few, many = (statistics.median(turn[index] for turn in turns) for index in (0, 1))
    is_met: bool = many / few <= ratio_max
    verdict: str = f'at most {ratio_max}: {"met" if is_met else "MISSED"}'
    print(f'{title:<32}{few:8.2f} ms{many:9.2f} ms   ratio {many / few:5.2f}   {verdict}', flush=True)
    return is_met


def restart(title: str, node: Node, rounds: int) -> bool:
    times: list[float] = []
    for _ in range(rounds):
        node.stop()
        times.append(node.start())
    seconds: float = statistics.median(times)
    is_met: bool = seconds <= START_SECONDS_MAX
    print(f'{title:<32}{"":11}{seconds:10.2f} s{"":17}at most {START_SECONDS_MAX:g} s: {"met" if is_met else "MISSED"}', flush=True)
    return is_met


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', type=binary, default=str(Path(__file__).resolve().parents[1] / '.build/release/tidegate'))
    parser.add_argument('--apis', type=positive, default=1000, help='how many APIs the larger node has')
    parser.add_argument('--rounds', type=positive, default=7)
    options = parser.parse_args()
    print(f'{"":<32}{FEW:6} APIs{options.apis:7} APIs')
    results: list[bool] = []
    for is_managed in (True, False):
        with contextlib.ExitStack() as stack:
            nodes: list[Node] = []
            for count in (FEW, options.apis):
                folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix='tidegate-bench-')))
                nodes.append(Node(options.binary.resolve(), folder, count, is_managed))
                stack.callback(nodes[-1].stop)
                nodes[-1].start()
                if is_managed:
                    nodes[-1].populate(count)
            if is_managed:
                results.append(compare('CPU of a route change', nodes, change_route, options.rounds))
                results.append(compare('CPU of a new key', nodes, change_key, options.rounds))
                results.append(compare('CPU of new function code', nodes, change_code, options.rounds))
                results.append(compare('CPU to add and delete an API', nodes, add_api, options.rounds, ADD_RATIO_MAX))
            else:
                results.append(compare('CPU of a reload with a new file', nodes, change_file, options.rounds, RELOAD_RATIO_MAX))
            results.append(restart('Restart, ' + ('managed APIs' if is_managed else 'OpenAPI files'), nodes[1], options.rounds))
    return 0 if all(results) else 1


if __name__ == '__main__':
    try:
        sys.exit(main())
    except Failure as failure:
        sys.exit(f'error: {failure}')
