"""The workloads of the web application firewall: the cost of the managed groups, and a rate-based rule over five nodes."""
import json
import os
from collections.abc import Iterator
from typing import Any

from gateways import Failure
from works import SUBJECT, Row, in_turns, per_request
from works_routes import BROWSER

GROUPS: tuple[str, ...] = ('Common', 'KnownBadInputs', 'SQLi', 'AdminProtection')
MODULE: str = '/usr/lib/nginx/modules/ngx_http_modsecurity_module.so'
# Debian's Core Rule Set at its default paranoia level, without logs and without inspecting responses.
MODSECURITY: str = """modsecurity on;
    modsecurity_rules '
      SecRuleEngine On
      SecStatusEngine Off
      SecAuditEngine Off
      SecRequestBodyAccess On
      SecResponseBodyAccess Off
      SecRule REQUEST_HEADERS:Content-Type "^application/json" "id:1,phase:1,pass,nolog,ctl:requestBodyProcessor=JSON"
      Include /etc/modsecurity/crs/crs-setup.conf
      Include /usr/share/modsecurity-crs/rules/REQUEST-*.conf
    ';"""
HEADERS: dict[str, str] = {'Host': 'shop.test', 'User-Agent': 'shop-client/2.4', 'Accept': 'application/json'}
ORDER: str = json.dumps({
    'id': '7f3c9a52-1b7e-4c0d-9e55-0a6f2d8b41c3', 'created': '2026-03-14T09:26:53Z', 'currency': 'EUR', 'gift': False,
    'customer': {'name': "Siobhan O'Brien", 'email': 'siobhan@example.com', 'phone': '+353 1 555 0199'},
    'address': {'street': '14 Harbour Road', 'city': 'Dublin', 'postcode': 'D02 X285', 'country': 'IE'},
    'items': [{'sku': f'TG-{4700 + n}', 'title': 'Stoneware mug, blue glaze', 'quantity': n + 1, 'price': 12.5} for n in range(6)],
    'callback': 'https://shop.example.com/orders/confirm', 'note': 'Please ring twice (the bell is quiet), or leave it next door.',
}).ljust(1024)
LOADS: dict[str, tuple[dict[str, str], str]] = {
    'GET of 1 KiB': (HEADERS, ''), 'GET of 1 KiB by a browser': ({**HEADERS, **BROWSER}, ''),
    'POST of 1 KiB of JSON': ({**HEADERS, 'Content-Type': 'application/json'}, ORDER)}


def web_acl(groups: tuple[str, ...], limit: int) -> dict[str, Any]:
    """The section `waf` with one web ACL, `bench`, whose rate-based rule counts over a minute."""
    rules: list[dict[str, Any]] = [
        {'Name': name, 'OverrideAction': {'None': {}},
         'Statement': {'ManagedRuleGroupStatement': {'VendorName': 'AWS', 'Name': f'AWSManagedRules{name}RuleSet'}}} for name in groups]
    rules.append({'Name': 'rate', 'Action': {'Block': {'CustomResponse': {'ResponseCode': 429}}},
                  'Statement': {'RateBasedStatement': {'Limit': limit, 'EvaluationWindowSec': 60, 'AggregateKeyType': 'IP'}}})
    return {'web_acls': {'bench': {'DefaultAction': {'Allow': {}}, 'Rules': [{**rule, 'Priority': n} for n, rule in enumerate(rules)]}}}


def api(host: str, acl: str, target: dict[str, Any]) -> str:
    return f"  - {json.dumps({'name': 'shop', 'hosts': [host], 'web_acl': acl, 'routes': {'ANY /1k/{id}': target}})}\n"


def measure(bench: Any, row: Row, gateways: list[Any], headers: dict[str, str], body: str) -> Any:
    script = bench.settings.path('waf.lua')
    with open(script, 'w') as file:
        file.write(f'wrk.method, wrk.body = "POST", [==[{body}]==]\n' if body else '')
        file.writelines(f'wrk.headers["{name}"] = [==[{value}]==]\n' for name, value in headers.items())

    def drive(gateway: Any, query: str = 'page=2&sort=name') -> Any:
        # ModSecurity responds to too few requests in one second, and may exceed wrk's timeout.
        options = ['-s', script, '--timeout', '60s']
        return bench.client.wrk(gateway.url(f'/1k/7?{query}'), 5 if gateway.name == 'nginx' else 1, script=options)

    for gateway in gateways:
        if gateway.name != 'none' and not drive(gateway, 'page=1%27%20OR%201=1--').failed:
            raise Failure(f'{gateway.name} does not block SQL injection')
        if drive(gateway).failed:
            raise Failure(f'{gateway.name} refuses an ordinary request')
    return in_turns(bench, row, gateways, lambda gateway: per_request(gateway, lambda: drive(gateway)))


def cost(bench: Any) -> Iterator[Row]:
    section = f'waf: {json.dumps(web_acl(GROUPS, 2_000_000_000))}\n'
    gateways = [bench.house.start(SUBJECT, name, cluster=section, apis=api('shop.test', acl, {'upstream': 'origin'}))
                for name, acl in ((SUBJECT, 'bench'), ('none', 'none'))]
    if 'nginx' in bench.names:
        if not os.path.exists(MODULE):
            raise Failure('ModSecurity for nginx is missing: ops/setup bench')
        gateways.append(bench.house.start('nginx', rules=MODSECURITY, modules=f'load_module {MODULE};'))
    for title, (headers, body) in LOADS.items():
        row = Row('waf', f'{title} with four managed groups and a rate rule, against none', 'us CPU', 1.5, 'none', table='waf')
        yield measure(bench, row, gateways, headers, body)
        yield Row('waf', 'the same, against ModSecurity with the Core Rule Set', 'us CPU', 0.05, 'nginx', table='waf', rounds=row.rounds)


def rate(bench: Any) -> Iterator[Row]:
    """Offers three times the limit within a part of the window, each request at a random node."""
    for limit, seconds in ((100, 1), (1000, 10), (2000, 2), (30_000, 15)):
        nodes = bench.house.cluster(5, f'waf: {json.dumps(web_acl((), limit))}\n', apis=api('localhost', 'bench', {'mock': 200}))
        _, whole = bench.client.pace(3 * limit // seconds, seconds, '/1k/7', '', [node.plain for node in nodes])
        title = f'rate rule of {limit:,} over 5 nodes, {3 * limit:,} requests in {seconds} s: error'
        row = Row('waf-rate', title, 'share', 0.02, 'value', worst=True, table='waf')
        row.rounds[SUBJECT] = [{'value': abs(whole.ok - limit) / limit, 'answered': whole.ok, 'failed': whole.failed}]
        row.notes[SUBJECT] = f'{whole.ok:,} passed'
        for node in nodes:
            bench.house.stop(node)
        yield row


WAF_WORKS: dict[str, Any] = {'waf': cost, 'waf-rate': rate}
