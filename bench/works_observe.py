"""The works of what operators see: what a line of the access log costs a request, what a scrape of many series takes from whoever scrapes and
from requests at the time, and whether AWS's own clients are told the truth by every node, also when one is killed."""
import json
import os
import signal
import subprocess
import threading
import time

from gateways import Failure, awake, free_ports, launch
from works import SUBJECT, Row, beyond, beyond_in_turn, in_turns, interleaved
from works_limits import api

LOGGERS = (SUBJECT, 'nginx', 'haproxy')
SERIES, RATE = 10_000, 4000
# Requests a second, and seconds.
CALLS = {'/ok': (8000, 10), '/lost': (1000, 10), '/broken': (500, 10), '/1k/7': (500, 10)}
DELAYS = ['0.1', '0.2', '0.3', '0.4', '0.5', '0.55', '0.6', '0.7', '0.8', '0.9', '1.0']
DELAYED = (('Stage', '$default'), ('Method', 'GET'), ('Resource', '/delay/{seconds}'))
QUIET = 5
OUTAGE = 600


def log(bench):
    """The same load at a gateway that logs and at one that does not; the sample is the difference. Tidegate's have two stages of a REST API:
    `prod` counts each operation by itself and has a JSON line, `plain` neither counts by operation nor writes."""
    def pair(kind):
        if kind != SUBJECT:
            return bench.house.start(kind, f'{kind}-log', logs=True), bench.gateway(kind)
        return tuple(bench.house.start(kind, f'{kind}-{name}', logs=True, apis=observed(bench)) for name in ('log', 'log-too'))
    pairs = {}
    for kind in LOGGERS:
        if kind in bench.names:
            pairs[kind] = pair(kind)
            pairs[kind][0].name = kind

    def added(gateway):
        if gateway.name != SUBJECT:
            return beyond(*((g, lambda url=g.url('/1k/7'): bench.client.wrk(url, 1)) for g in pairs[gateway.name]))
        host = ['-H', 'Host: localhost']
        return beyond_in_turn(pairs[SUBJECT], lambda g: bench.client.wrk(g.url('/prod/1k/7'), 1, script=host),
                              lambda g: bench.client.wrk(g.url('/plain/1k/7'), 1, script=host))
    yield in_turns(bench, Row('log', 'added cost of detailed metrics and a JSON access log (other gateways: only the log)',
                              'us CPU', 1.0, 'value', table='observe'), [pair[0] for pair in pairs.values()], added)


def observed(bench):
    """A REST API with one operation and two stages."""
    document = {'openapi': '3.0.1', 'info': {'title': 'observed', 'version': '1'}, 'paths': {'/1k/{id}': {'get': {
        'x-amazon-apigateway-integration': {'type': 'http_proxy', 'httpMethod': 'GET', 'uri': f'http://127.0.0.1:{bench.house.origin_port}/1k/7'}}}}}
    with open(bench.settings.path('observed.json'), 'w') as f:
        json.dump(document, f)
    stages = 'prod: { detailed_metrics: true, access_log: json }, plain: { access_log: "off" }'
    return f'  - {{ openapi: {f.name}, hosts: [localhost], stages: {{ {stages} }} }}'


def scrape(bench):
    """`/metrics` of 300 routes, each of which has had requests; and requests at a fixed rate, with and without a scrape a second."""
    gateway = bench.house.start(SUBJECT, 'tidegate-scrape', cpus=bench.settings.shared_cpus)
    gateway.name = SUBJECT
    text = gateway.ask('/metrics', gateway.admin)
    series = sum(not line.startswith('#') for line in text.splitlines())
    assert series >= SERIES, f'{series} series'
    taking = Row('scrape', f'/metrics with {SERIES:,} series', 'ms', 50, 'value', table='observe')
    taking.notes[SUBJECT] = f'of {series:,} series, for as many'

    def timed(gateway):
        started = time.monotonic()
        gateway.ask('/metrics', gateway.admin)
        return dict(value=(time.monotonic() - started) * 1e3 * SERIES / series, answered=1, failed=0)
    yield in_turns(bench, taking, [gateway], timed)

    def delayed(gateway):
        seconds, over = bench.settings.seconds, threading.Event()

        def scrapes():
            while not over.wait(1):
                gateway.ask('/metrics', gateway.admin)
        still = bench.client.paced(gateway.url('/1k/7'), RATE, seconds)
        scraper = threading.Thread(target=scrapes)
        scraper.start()
        busy = bench.client.paced(gateway.url('/1k/7'), RATE, seconds)
        over.set()
        scraper.join()
        return dict(value=(busy.p99 - still.p99) / 1e3, answered=busy.answered, failed=busy.failed + still.failed)
    row = Row('scrape', f'p99 of {RATE:,} requests a second with a scrape a second: increase', 'ms', 1.0, 'value', table='observe')
    # Each of the two tails swings with the host by more than the bar.
    with awake(bench.settings.shared_cpus):
        interleaved(row, [gateway], 3 * bench.settings.rounds, delayed)
    yield row


class Clients:
    """boto3 and awscli, from the environment that `ops/setup` made."""

    def __init__(self, root):
        self.root, self.bin = root, f'{root}/var/test/venv/bin'
        if not os.path.exists(f'{self.bin}/aws'):
            raise Failure('AWS\'s clients are missing; run ops/setup test')

    def boto3(self, node, metric, statistic, route=()):
        question = self.question(metric)
        question['Dimensions'] += [{'Name': name, 'Value': value} for name, value in route]
        call = json.dumps({'service': 'cloudwatch', 'endpoint': f'http://127.0.0.1:{node.admin}', 'operation': 'get_metric_statistics',
                           'parameters': {**question, **self.statistic(statistic)}})
        done = subprocess.run([f'{self.bin}/python3', f'{self.root}/Tests/Integration/support/aws_client.py'], input=call, capture_output=True, text=True)
        return self.value(json.loads(done.stdout), statistic)

    def awscli(self, node, metric, statistic):
        asked = self.question(metric)
        kind = '--extended-statistics' if statistic.startswith('p') else '--statistics'
        done = subprocess.run(
            [f'{self.bin}/aws', 'cloudwatch', 'get-metric-statistics', '--endpoint-url', f'http://127.0.0.1:{node.admin}', '--output', 'json',
             '--namespace', asked['Namespace'], '--metric-name', metric, '--dimensions', 'Name=ApiId,Value=counted', '--start-time',
             str(int(asked['StartTime'])), '--end-time', str(int(asked['EndTime'])), '--period', str(asked['Period']), kind, statistic],
            capture_output=True, text=True, env={**os.environ, 'AWS_ACCESS_KEY_ID': 'anybody', 'AWS_SECRET_ACCESS_KEY': 'any secret',
                                                 'AWS_DEFAULT_REGION': 'us-east-1'})
        if done.returncode != 0:
            raise Failure(f'awscli: {done.stderr[-300:]}')
        return self.value(json.loads(done.stdout), statistic)

    def sum_at(self, endpoint, metric, route):
        """The sum over an hour that a service itself knows of a route: moto adds wider series up where a narrower one is not named."""
        question = self.question(metric)
        question['Dimensions'] += [
            dict(Name=name, Value=value) for name, value in zip(('Stage', 'Method', 'Resource'), ('$default', *route.split(' ', 1)))]
        call = json.dumps({'service': 'cloudwatch', 'endpoint': endpoint, 'operation': 'get_metric_statistics',
                           'parameters': {**question, 'Namespace': 'Tidegate', 'Statistics': ['Sum'], 'Period': 3600}})
        done = subprocess.run([f'{self.bin}/python3', f'{self.root}/Tests/Integration/support/aws_client.py'], input=call, capture_output=True,
                              text=True)
        answer = json.loads(done.stdout) if done.stdout else {}
        return sum(point['Sum'] for point in answer.get('Datapoints', []))

    @staticmethod
    def question(metric):
        now = time.time()
        return {'Namespace': 'AWS/ApiGateway', 'MetricName': metric, 'Dimensions': [{'Name': 'ApiId', 'Value': 'counted'}],
                'StartTime': now - 3500, 'EndTime': now + 60, 'Period': 7200}

    @staticmethod
    def statistic(name):
        return {'ExtendedStatistics': [name]} if name.startswith('p') else {'Statistics': [name]}

    @staticmethod
    def value(answer, statistic):
        points = answer['Datapoints']
        return (points[0]['ExtendedStatistics'] if statistic.startswith('p') else points[0])[statistic] if points else 0


def counts(bench):
    """A known load at three nodes, of which each is then asked for the sums; latencies beside those that the client saw; and the same
    while a node is killed."""
    clients, port = Clients(bench.settings.root), free_ports(1)[0]
    backend = launch([bench.settings.tool('tidegate'), 'origin', '--listen', f'127.0.0.1:{port}'], bench.settings.client_cpus, os.devnull)
    try:
        before = bench.house.fetches()
        nodes = three(bench, port)
        sent = {path: bench.client.pace(rate, seconds, path, '', [n.plain for n in nodes])[1].sent for path, (rate, seconds) in CALLS.items()}
        fetched = bench.house.fetches() - before
        time.sleep(QUIET)
        # Each node was asked once whether it serves.
        cached = sent['/1k/7'] + len(nodes)
        truth = {'Count': sum(sent.values()) + len(nodes), '4xx': sent['/lost'], '5xx': sent['/broken'],
                 'CacheHitCount': cached - fetched, 'CacheMissCount': fetched}
        wrong = [(name, metric, asked(node, metric, 'Sum'), value) for node in nodes for metric, value in truth.items()
                 for name, asked in (('boto3', clients.boto3), ('awscli', clients.awscli)) if asked(node, metric, 'Sum') != value]
        row = Row('counts', f'{sum(sent.values()):,} requests at three nodes, each queried by boto3 and awscli: wrong sums',
                  'count', 0, 'value', worst=True, table='observe')
        row.rounds[SUBJECT] = [dict(value=len(wrong), answered=truth['Count'], failed=0)]
        row.notes[SUBJECT] = str(wrong or f'{cached - fetched} hits, {fetched} fetches')
        yield row
        yield percentiles(bench, clients, nodes)
        for node in nodes:
            bench.house.stop(node)
        yield killed(bench, clients, three(bench, port))
    finally:
        backend.kill()
        backend.wait()


def three(bench, port):
    routes = {'GET /ok': 'mock: 200', 'GET /lost': 'mock: 404', 'GET /broken': 'mock: 500', 'GET /delay/{seconds}': 'upstream: delays',
              'GET /1k/{id}': 'upstream: origin, cache: { default_ttl: 1h }'}
    return bench.house.cluster(3, apis=api('counted', 'localhost', routes).replace('[localhost]', '["127.0.0.1", localhost]'),
                               upstreams=f'upstreams:\n  delays: {{ endpoints: [127.0.0.1:{port}] }}')


def percentiles(bench, clients, nodes):
    load = bench.client.paced_over(nodes[0].plain, [f'/delay/{seconds}' for seconds in DELAYS], 64, 64, 4 * bench.settings.seconds)
    time.sleep(QUIET)
    off = []
    for name, seen in (('p50', load.p50), ('p99', load.p99)):
        off += [abs(clients.boto3(node, 'Latency', name, DELAYED) * 1000 / seen - 1) for node in nodes]
    row = Row('counts', 'p50 and p99 of requests delayed by 0.1 to 1 s: error against client timings', 'share', 0.01, 'value', worst=True,
              table='observe')
    row.rounds[SUBJECT] = [dict(value=max(off), answered=load.answered, failed=load.failed)]
    return row


def killed(bench, clients, nodes):
    """All ask for the same, and of what the dead node had counted no more is missing than what it had no time to tell."""
    rate, seconds = 3000, 12
    # Each node gets a third of its own, so that it is known what the dead one had answered.
    running = [bench.client.pacing(rate // 3, seconds, '/ok', '', [node.plain]) for node in nodes]
    time.sleep(seconds / 2)
    os.killpg(nodes[0].pid, signal.SIGKILL)
    answered = sum(whole.ok for _, whole in map(bench.client.paced_result, running))
    time.sleep(QUIET)
    said = {asked(node, 'Count', 'Sum') for node in nodes[1:] for asked in (clients.boto3, clients.awscli)}
    row = Row('counts', 'metrics lost when a node is killed', 's', 5, 'value', worst=True, table='observe')
    lost = (answered - min(said)) / (rate / 3)
    row.rounds[SUBJECT] = [dict(value=lost, answered=answered, failed=len(said) - 1)]
    row.notes[SUBJECT] = f'{answered:,} answered, the other nodes say {", ".join(f"{n:,.0f}" for n in said)}'
    return row


def page(bench):
    """How soon the web page of one node shows in a real browser that another one was killed."""
    from support.browser import Browser
    nodes = bench.house.cluster(5, apis=api('counted', 'localhost', {'GET /ok': 'mock: 200'}))
    row = Row('page', 'time until the web page shows a killed node', 's', 3, 'value', worst=True, table='observe')
    row.rounds[SUBJECT] = []
    with Browser() as browser:
        browser.open(f'http://127.0.0.1:{nodes[0].admin}/ui')
        for node in reversed(nodes[2:]):
            os.killpg(node.pid, signal.SIGKILL)
            started = time.monotonic()
            while os.path.basename(node.folder) not in browser.value("document.querySelector('#state .bad')?.textContent ?? ''"):
                if time.monotonic() - started > 30:
                    raise Failure(f'the page does not show that {os.path.basename(node.folder)} is gone')
                time.sleep(0.02)
            row.rounds[SUBJECT].append(dict(value=time.monotonic() - started, answered=1, failed=0))
    yield row


def outage(bench):
    """A quarter of an hour: minutes for CloudWatch, played by moto, which is away for ten of them."""
    moto, port = bench.settings.tool('moto_server'), free_ports(1)[0]
    endpoint = f'http://127.0.0.1:{port}'
    service = f'metrics: {{ cloudwatch: {{ endpoint: "{endpoint}", region: us-east-1, access_key: anybody, secret_key: any }} }}\n'
    nodes = bench.house.cluster(3, more=service, apis=api('counted', 'localhost', {'GET /ok': 'mock: 200'}))
    sent = bench.client.pace(20, OUTAGE, '/ok', '', [n.plain for n in nodes])[1].sent
    server = launch([moto, '-H', '127.0.0.1', '-p', str(port)], bench.settings.client_cpus, os.devnull)
    try:
        clients, deadline, got = Clients(bench.settings.root), time.monotonic() + 300, 0
        while got < sent and time.monotonic() < deadline:
            time.sleep(5)
            got = clients.sum_at(endpoint, 'Count', 'GET /ok')
        row = Row('outage', f'{sent:,} requests over {OUTAGE // 60} minutes in which CloudWatch was unreachable: error',
                  'requests', 0, 'value', worst=True, table='observe')
        row.rounds[SUBJECT] = [dict(value=abs(sent - got), answered=sent, failed=0)]
        yield row
    finally:
        server.kill()
        server.wait()


OBSERVE_WORKS = {'log': log, 'scrape': scrape, 'counts': counts, 'page': page, 'outage': outage}
