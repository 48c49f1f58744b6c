"""The workloads of the management API: how soon all nodes serve a deployment, and how the cost of a change grows with the APIs."""
import hashlib
import hmac
import http.client
import json
import os
import re
import statistics
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from gateways import Failure, launch
from load import settled
from works import SUBJECT, Row
from works_deploy import CONNECTIONS, NODES, RATE, RESOURCES, SECONDS, document, put, reload

KEY_ID: str = 'AKIDBENCH'
SECRET: str = 'the-secret-of-the-benchmark'
FEW: int = 30
MANY: int = 300
CHANGES: int = 30


class Deployer:
    """Signed calls to one node, on one connection."""

    def __init__(self, node: Any) -> None:
        self.host: str = f'127.0.0.1:{node.admin}'
        self.connection: http.client.HTTPConnection = http.client.HTTPConnection(self.host, timeout=30)

    def sign(self, method: str, path: str, query: str, body: str, service: str) -> dict[str, str]:
        now = time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())
        scope = f'{now[:8]}/us-east-1/{service}/aws4_request'
        canonical = f'{method}\n{path}\n{query}\nhost:{self.host}\nx-amz-date:{now}\n\nhost;x-amz-date\n{sha256(body)}'
        code = f'AWS4{SECRET}'.encode()
        for part in (*scope.split('/'), f'AWS4-HMAC-SHA256\n{now}\n{scope}\n{sha256(canonical)}'):
            code = hmac.digest(code, part.encode(), 'sha256')
        authorization = f'AWS4-HMAC-SHA256 Credential={KEY_ID}/{scope}, SignedHeaders=host;x-amz-date, Signature={code.hex()}'
        return {'X-Amz-Date': now, 'Authorization': authorization}

    def call(self, method: str, path: str, query: str, body: str, service: str = 'apigateway') -> Any:
        self.connection.request(method, f'{path}?{query}', body, self.sign(method, path, query, body, service))
        response = self.connection.getresponse()
        text = response.read().decode()
        if response.status >= 300:
            raise Failure(f'{method} {path}: {response.status} {text}')
        return json.loads(text or '{}')

    def create(self, text: str) -> str:
        api: str = self.call('POST', '/restapis', 'mode=import', text)['id']
        self.deploy(api)
        return api

    def deploy(self, api: str) -> None:
        self.call('POST', f'/restapis/{api}/deployments', '', '{"stageName": "prod"}')


def sha256(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


def managed_cluster(bench: Any) -> list[Any]:
    nodes: list[Any] = bench.house.cluster(NODES)
    for node in nodes:
        access = f'admin: {{ access_keys: {{ {KEY_ID}: {SECRET} }}, deployers: [{KEY_ID}],'
        put(node, 'tidegate.yaml', re.sub(r'(?m)^admin: \{', access, Path(node.folder, 'tidegate.yaml').read_text()))
        if not reload(node):
            raise Failure(f'{node.name} refuses the deployer')
    return nodes


def served_version(connection: http.client.HTTPConnection, host: str) -> Any:
    connection.request('GET', '/prod/r7/1', headers={'Host': host})
    response = connection.getresponse()
    body = response.read()
    return json.loads(body)['version'] if response.status == 200 else None


def create_deployment(bench: Any) -> Iterator[Row]:
    nodes = managed_cluster(bench)
    deployer = Deployer(nodes[0])
    api = deployer.create(document(0))
    host, version, calls = f'{api}.execute-api.localhost', 0, []
    watches = [http.client.HTTPConnection('127.0.0.1', node.plain, timeout=10) for node in nodes]
    title = f'CreateDeployment of {RESOURCES} resources, {NODES} nodes, {NODES * RATE:,} requests/s: delay until all nodes serve it'
    row = Row('create-deployment', title, 'ms', 250, 'value', worst=True, table='management')
    row.rounds[SUBJECT] = []
    for _ in range(bench.settings.rounds):
        logs = [bench.settings.path(f'create-deployment-{node.name}.log') for node in nodes]
        clients = [
            launch([bench.settings.tool('h2load'), '--h1', '-t1', f'-c{CONNECTIONS}', f'--rps={RATE / CONNECTIONS}', '-D', str(SECONDS),
                    f'--log-file={log}', f'--connect-to=127.0.0.1:{node.plain}', f'http://{host}/prod/r9/2'],
                   bench.settings.client_cpus, os.devnull)
            for node, log in zip(nodes, logs, strict=True)]
        delays = []
        while any(client.poll() is None for client in clients):
            version += 1
            deployer.call('PUT', f'/restapis/{api}', 'mode=overwrite', document(version))
            called = time.monotonic()
            deployer.deploy(api)
            acknowledged = time.monotonic()
            while [served_version(watch, host) for watch in watches] != [version] * NODES and time.monotonic() < acknowledged + 10:
                pass
            delays.append((time.monotonic() - acknowledged) * 1e3)
            calls.append((acknowledged - called) * 1e3)
        load = settled(logs)
        row.rounds[SUBJECT].append({'value': max(delays), 'answered': load.answered, 'failed': load.failed})
    row.notes[SUBJECT] = f'{version} deployments; the call itself takes a median of {statistics.median(calls):.0f} ms'
    yield row


def bytes_written(nodes: list[Any]) -> int:
    """By the serving processes, to files, logs and peers."""
    children = [pid for node in nodes for pid in Path(f'/proc/{node.pid}/task/{node.pid}/children').read_text().split()]
    return sum(int(Path(f'/proc/{pid}/io').read_text().split('wchar:')[1].split()[0]) for pid in children)


def many_apis(bench: Any) -> Iterator[Row]:
    """A change is an import of three resources followed by CreateDeployment."""
    def small(version: int) -> str:
        whole = json.loads(document(version))
        return json.dumps({**whole, 'paths': dict(list(whole['paths'].items())[:3])})

    nodes = managed_cluster(bench)
    deployer, texts, base = Deployer(nodes[0]), [small(version) for version in range(CHANGES)], f'{FEW} APIs'
    title = f'one more change with {MANY} APIs on {NODES} nodes, against {FEW}'
    took = Row('many-apis', f'{title}: time', 'ms', 2, base, table='management')
    wrote = Row('many-apis', f'{title}: written', 'KiB', 2, base, table='management')
    apis: list[str] = []
    for name, count in ((base, FEW), (SUBJECT, MANY)):
        apis += [deployer.create(texts[0]) for _ in range(count - len(apis))]
        took.rounds[name], wrote.rounds[name] = [], []
        for _ in range(bench.settings.rounds):
            before, times = bytes_written(nodes), []
            for api, text in zip(apis, texts, strict=False):
                began = time.monotonic()
                deployer.call('PUT', f'/restapis/{api}', 'mode=overwrite', text)
                deployer.deploy(api)
                times.append((time.monotonic() - began) * 1e3)
            took.rounds[name].append({'value': statistics.median(times), 'answered': CHANGES, 'failed': 0})
            wrote.rounds[name].append({'value': (bytes_written(nodes) - before) / CHANGES / 1024, 'answered': CHANGES, 'failed': 0})
    yield took
    yield wrote


MANAGEMENT_WORKS: dict[str, Any] = {'create-deployment': create_deployment, 'many-apis': many_apis}
