"""The works of limits: what they cost a request, whether they hold over a cluster that is asked at a node drawn anew each time, what an
overloaded upstream still does, and what becomes of a quota when nodes are killed."""
import json
import os
import signal
import time

from gateways import Failure, awake, await_agreed
from works import SUBJECT, Row, beyond_in_turn, in_turns, interleaved, per_request

NODES, SETTLING = 5, 2                     # seconds that do not count: the bucket is full at the start
KEY = 'bench-0123456789abcdef'
QUOTA, QUOTA_CALLS = 1_200_000, 1_000_000
KEYS = f'api_keys: {{ bench: {{ value: {KEY}, plans: [gold] }} }}\n'


def api(name, host, routes, more=''):
    lines = ''.join(f'      "{key}": {{ {what} }}\n' for key, what in routes.items())
    return f'  - name: {name}\n    protocol: http\n    hosts: [{host}]\n{more}    routes:\n{lines}'


def cost(bench):
    """The same load with and without two limits (of the plan and of the route) and an API key; the sample is the difference."""
    plans = KEYS + 'usage_plans: { gold: { apis: [keyed], throttle: { rate: 100000000 } } }\n'
    routes = {'GET /1k/{id}': 'upstream: origin, throttle: { rate: 100000000, by: [client] }'}
    apis = api('keyed', 'localhost', routes, '    api_key_required: true\n')
    gateway, other = (bench.house.start(SUBJECT, f'tidegate-{label}', cluster=plans, apis=apis) for label in ('limits', 'unlimited'))
    gateway.name = SUBJECT
    script = bench.settings.path('key.lua')
    with open(script, 'w') as f:
        f.write(f'wrk.headers["Host"] = "localhost"\nwrk.headers["x-api-key"] = "{KEY}"\n')

    def limited(gateway):
        return per_request(gateway, lambda: bench.client.wrk(gateway.url('/1k/7'), 1, script=['-s', script]))

    def plain(gateway):
        return per_request(gateway, lambda: bench.client.wrk(gateway.url('/1k/7'), 1))

    def added(gateway):
        return beyond_in_turn((gateway, other), lambda g: bench.client.wrk(g.url('/1k/7'), 1, script=['-s', script]),
                              lambda g: bench.client.wrk(g.url('/1k/7'), 1))
    yield in_turns(bench, Row('limits', 'cost that two limits and an API key add to a 1 KiB request', 'us CPU', 1.0, 'value',
                              table='limits'), [gateway], added)
    if 'haproxy' in bench.names:
        peer = bench.house.start('haproxy-limit')
        peer.name = 'haproxy'
        yield in_turns(bench, Row('limits', 'the whole request; HAProxy with one stick-table limit', 'us CPU', 1.0, table='limits'),
                       [gateway, peer], lambda g: limited(g) if g.name == SUBJECT else plain(g))


def spread(bench):
    """Limits of the whole cluster, offered twice and ten times as much at nodes drawn anew; then all of it at one node."""
    seconds = 30
    for limit, times in ((10, 2), (10, 10), (1000, 2), (1000, 10), (10000, 2), (10000, 10)):
        yield held(bench, limit, limit * times, seconds, NODES, f'limit {limit:,} a second over {NODES} nodes, {times} times that offered',
                   max(1.0, 0.01 * limit * (seconds - SETTLING)))
    for limit in (1000, 10000):
        yield struck(bench, limit, 2 * limit, seconds)
    yield held(bench, 5000, 10000, seconds, 1, f'limit 5,000 a second, all load at one of {NODES} nodes', 0.02 * 5000 * (seconds - SETTLING))


def held(bench, limit, rate, seconds, asked, title, bar):
    row = Row('spread', f'{title}: error in an expected {limit * (seconds - SETTLING):,}',
              'requests', bar, 'value', worst=True, table='limits')
    routes = {'GET /limited': f'mock: 200, throttle: {{ rate: {limit} }}'}
    nodes = bench.house.cluster(NODES, apis=api('limited', 'localhost', routes))
    windows, whole = bench.client.pace(rate, seconds, '/limited', '', [n.plain for n in nodes[:asked]])
    passed = sum(w.ok for w in windows[SETTLING:])
    row.rounds[SUBJECT] = [dict(value=abs(passed - limit * (seconds - SETTLING)), answered=whole.ok, failed=whole.failed)]
    row.notes[SUBJECT] = f'{passed:,} passed, {sum(w.sent for w in windows) / seconds:,.0f} a second offered'
    for node in nodes:
        bench.house.stop(node)
    return row


def struck(bench, limit, rate, seconds):
    """As `held`, while one of the nodes is killed and started again. Requests that were drawn for it meanwhile fail; no others may."""
    bar = max(1.0, 0.05 * limit)
    row = Row('spread', f'limit {limit:,} a second, a node killed and restarted: largest excess in a second',
              'requests', bar, 'value', worst=True, table='limits')
    nodes = bench.house.cluster(NODES, apis=api('limited', 'localhost', {'GET /limited': f'mock: 200, throttle: {{ rate: {limit} }}'}))
    client = bench.client.pacing(rate, seconds, '/limited', '', [n.plain for n in nodes])
    time.sleep(seconds / 3)
    killed = time.monotonic()
    # Not the first: it has no seeds, and would be a cluster of its own until the others have found it.
    os.killpg(nodes[-1].pid, signal.SIGKILL)
    nodes[-1].process.wait()
    time.sleep(seconds / 6)
    nodes[-1].relaunch()
    bench.house.await_ready(nodes[-1])
    lost = round((time.monotonic() - killed + 1) * rate / NODES)
    windows, whole = bench.client.paced_result(client)
    most = max(w.ok for w in windows[SETTLING:])
    # The client stands still now and then, above all while a node dies; what flows in meanwhile a bucket rightly gives out afterwards.
    over = saved = behind = 0
    for window in windows[SETTLING:]:
        over = max(over, window.ok - limit - saved)
        behind += rate - window.sent
        saved = min(max(saved + limit - window.ok, 0), limit, max(behind, 0))
    row.rounds[SUBJECT] = [dict(value=over, answered=whole.ok, failed=max(0, whole.failed - lost))]
    row.notes[SUBJECT] = f'{most:,} at most in a second, {min(w.ok for w in windows[SETTLING:]):,} at least'
    for node in nodes:
        bench.house.stop(node)
    return row


def overload(bench):
    """An upstream that works on 32 requests at once, 10 ms each: 3,200 a second. First a quarter of that, then four times as much."""
    limits = 'upstreams:\n  busy: { endpoints: ["127.0.0.1:%d"], limits: { adaptive: true } }\n' % bench.house.origin_port
    goodput = Row('overload', 'upstream of 3,200 a second, 12,800 offered: unused upstream capacity', 'share', 0.05, 'value',
                  worst=True, table='limits')
    late = Row('overload', 'the same: p99 of successes, relative to no overload', 'times', 3.0, 'value', worst=True, table='limits')
    gateway = bench.house.start(SUBJECT, 'tidegate-busy', upstreams=limits, apis=api('busy', 'localhost', {'GET /busy': 'upstream: busy'}))
    for row in (goodput, late):
        row.rounds[SUBJECT] = []
    for _ in range(bench.settings.rounds):
        with awake(bench.settings.client_cpus | bench.settings.gateway_cpus):
            _, calm = bench.client.pace(800, 3, '/busy', '', [gateway.plain])
            windows, busy = bench.client.pace(12800, 10, '/busy', '', [gateway.plain])
        done = sum(w.ok for w in windows[1:]) / (3200 * (len(windows) - 1))
        goodput.rounds[SUBJECT].append(dict(value=1 - done, answered=busy.ok, failed=busy.failed))
        late.rounds[SUBJECT].append(dict(value=busy.p99 / calm.p99, answered=busy.ok, failed=calm.failed + calm.refused))
    yield from (goodput, late)


def quota(bench):
    """A million requests of one API key at three nodes, each of which is killed in turn, then all at once."""
    row = Row('quota', f'monthly quota, {QUOTA_CALLS:,} requests at 3 nodes, each killed, then all: counting error',
              'share', 0.001, 'value', worst=True, table='limits')
    plans = KEYS + f'usage_plans: {{ gold: {{ apis: [keyed], quota: {{ limit: {QUOTA}, period: month }} }} }}\n'
    nodes = bench.house.cluster(3, plans, apis=api('keyed', 'localhost', {'GET /counted': 'mock: 200'}, '    api_key_required: true\n'))
    passed = 0
    for victims in ([nodes[0]], [nodes[1]], [nodes[2]], nodes, []):
        client = bench.client.pacing(20000, QUOTA_CALLS / 5 / 20000, '/counted', f'x-api-key: {KEY}', [n.plain for n in nodes])
        time.sleep(QUOTA_CALLS / 5 / 20000 - 1)
        for node in victims:
            os.killpg(node.pid, signal.SIGKILL)
            node.process.wait()
        passed += bench.client.paced_result(client)[1].ok
        for node in victims:
            node.relaunch()
        for node in victims:
            bench.house.await_ready(node)
        await_agreed(nodes)
    deadline = time.monotonic() + 20
    while len(used := {json.loads(n.ask('/usage?key=bench', n.admin))['keys'][0]['used'] for n in nodes}) > 1:
        if time.monotonic() > deadline:
            raise Failure(f'the nodes do not agree on what was used: {used}')
        time.sleep(0.1)
    row.rounds[SUBJECT] = [dict(value=abs(used.pop() - passed) / passed, answered=passed, failed=0)]
    row.notes[SUBJECT] = f'{passed:,} passed'
    yield row


LIMIT_WORKS = {'limits': cost, 'spread': spread, 'overload': overload, 'quota': quota}
