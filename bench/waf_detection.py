#!/usr/bin/python3
"""Reports how many attacks and how many ordinary requests the four managed rule groups block.

The attacks are the requests of the Core Rule Set's regression tests that expect a rule to match. A hash holds out half of them.
The rules were tuned on the other half and on the corpus. The held-out ordinary requests come from the Python packages of the tests:
botocore's examples and the packages' descriptions. All requests go to a node on loopback that responds with a mock.
"""
import argparse
import base64
import collections
import dataclasses
import hashlib
import json
import os
import re
import socket
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlencode

import gateways
import yaml  # type: ignore[import-untyped]
from works_waf import GROUPS, web_acl

ROOT: Path = Path(__file__).resolve().parent.parent
PACKAGES: str = 'var/test/venv/lib/*/site-packages'
FORM: str = 'application/x-www-form-urlencoded'
BODY_BYTES_MAX: int = 8192
QUERY_BYTES_MAX: int = 2048
OVERSIZE: str = 'over the size limits'
HALVES: tuple[str, str] = ('tuning', 'held out')


@dataclasses.dataclass(frozen=True)
class Sample:
    kind: str
    source: str
    message: bytes
    half: str = HALVES[0]


def message(method: str, target: str, headers: dict[str, Any], body: bytes = b'') -> bytes:
    """Replaces the host and supplies a user agent, because the groups block `localhost` and requests without one."""
    fields = {'user-agent': 'client/1.0'} | {name.lower(): value for name, value in headers.items()}
    fields |= {'host': 'shop.test', 'content-length': len(body), 'connection': 'close'}
    lines = ''.join(f'{name}: {value}\r\n' for name, value in fields.items() if name not in ('transfer-encoding', 'expect'))
    encoded = re.sub(r'[^!-~]|[#"<>`]', lambda found: quote(found[0]), target)
    return f'{method} {encoded} HTTP/1.1\r\n{lines}\r\n'.encode() + body


def post(kind: str, source: str, media_type: str, text: str) -> Sample:
    body = text.encode()
    return Sample(kind if len(body) <= BODY_BYTES_MAX else OVERSIZE, source, message('POST', '/items', {'content-type': media_type}, body))


def attacks(folder: Path) -> Iterator[Sample]:
    for path in sorted(folder.glob('*/*.yaml')):
        for test in (yaml.load(path.read_text(), yaml.CSafeLoader) or {}).get('tests') or []:
            for stage in test['stages']:
                sent = stage['input']
                if stage.get('output', {}).get('log', {}).get('expect_ids') and 'encoded_request' not in sent:
                    body = str(sent.get('data') or '').encode()
                    headers = ({'content-type': FORM} if body else {}) | sent.get('headers', {})
                    if 'multipart/' in str(headers):
                        body = re.sub(rb'\r?\n', b'\r\n', body)
                    source = f'{path.name} {test["test_id"]}'
                    yield Sample('attack: ' + path.parent.name.rsplit('-', 1)[1], source,
                                 message(sent.get('method', 'GET'), sent.get('uri', '/'), headers, body),
                                 HALVES[hashlib.sha256(source.encode()).digest()[0] % 2])


def objects(value: Any) -> Iterator[dict[str, Any]]:
    if isinstance(value, dict):
        yield value
    for child in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
        yield from objects(child)


def pieces(value: Any) -> Iterator[str]:
    """The largest parts of a document that are within the size limit."""
    if isinstance(value, dict | list):
        if len(text := json.dumps(value)) <= BODY_BYTES_MAX:
            yield text
        else:
            for child in value.values() if isinstance(value, dict) else value:
                yield from pieces(child)


def event_requests(document: Any) -> Iterator[Sample]:
    for event in objects(document):
        path = event.get('rawPath') or event.get('path')
        if isinstance(path, str) and path.startswith('/') and isinstance(event.get('headers'), dict):
            query = event.get('rawQueryString') or urlencode(event.get('queryStringParameters') or {})
            text = event.get('body') or ''
            body = (text if isinstance(text, str) else json.dumps(text)).encode()
            if event.get('isBase64Encoded') and re.fullmatch(rb'[A-Za-z0-9+/]+=*', body) and len(body) % 4 == 0:
                body = base64.b64decode(body)
            cookies = {'cookie': '; '.join(event['cookies'])} if event.get('cookies') else {}
            sent = message(event.get('httpMethod') or 'POST', f'{path}?{query}', event['headers'] | cookies, body)
            yield Sample('ordinary: requests of events', repr(sent), sent)


def ordinary(documents: Iterator[Path], prose: list[Path]) -> Iterator[Sample]:
    texts = {' '.join(paragraph.split()) for path in prose for paragraph in path.read_text(errors='replace').split('\n\n')
             if paragraph.lstrip()[:1].isupper()}
    for path in sorted(path for path in documents if path.suffix in ('.json', '.yaml', '.yml')):
        try:
            document = json.loads(path.read_bytes()) if path.suffix == '.json' else yaml.load(path.read_bytes(), yaml.CBaseLoader)
        except (ValueError, yaml.YAMLError):
            continue
        is_event = '/corpus/events/' in str(path)
        yield from event_requests(document) if is_event else ()
        for text in pieces(document):
            yield post('ordinary: events as JSON' if is_event else 'ordinary: documents as JSON', text, 'application/json', text)
        texts |= {text for item in objects(document) for name, text in item.items()
                  if name.lower() in ('description', 'summary') and isinstance(text, str)}
    for text in sorted(texts):
        form = urlencode({'text': text})
        for media_type, body in (('application/json', json.dumps({'text': text})), (FORM, form), ('text/plain', text)):
            yield post('ordinary: prose', text, media_type, body)
        if len(form) <= QUERY_BYTES_MAX:
            yield Sample('ordinary: prose', text, message('GET', f'/items?{form}', {}))


def status(port: int, request: bytes) -> int:
    with socket.create_connection(('127.0.0.1', port), timeout=60) as connection, connection.makefile('rb') as response:
        connection.sendall(request)
        return int(response.readline().split()[1])


def replay(binary: str, samples: list[Sample]) -> list[int]:
    port, admin = gateways.free_ports(2)
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, 'tidegate.yaml').write_text(json.dumps({
            'node': {'name': 'detection', 'data': 'data', 'workers': 1}, 'listeners': [{'address': f'127.0.0.1:{port}'}],
            'admin': {'listen': f'127.0.0.1:{admin}'}, 'log': {'access': 'off'}, 'waf': web_acl(GROUPS, 2_000_000_000),
            'apis': [{'name': 'shop', 'hosts': ['*'], 'web_acl': 'bench', 'routes': {'$default': {'mock': 200}}}]}))
        node = gateways.launch([binary, 'run', '--config', f'{folder}/tidegate.yaml'], os.sched_getaffinity(0), f'{folder}/log')
        try:
            deadline = time.monotonic() + 60
            while node.poll() is None and time.monotonic() < deadline:
                try:
                    return [status(port, sample.message) for sample in samples]
                except ConnectionRefusedError:
                    time.sleep(0.1)
            sys.exit(Path(folder, 'log').read_text())
        finally:
            gateways.end(node)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--tidegate', default=str(ROOT / '.build/release/tidegate'))
    parser.add_argument('--shared', type=Path, default=ROOT.parent / 'shared', help='the folder with data/waf and corpus')
    parser.add_argument('--errors', action='store_true', help='prints the missed attacks and false positives that are not held out')
    options = parser.parse_args()
    if not (options.shared / 'data/waf').is_dir():
        parser.error(f'{options.shared} has no data/waf')
    prose = [*Path('/usr/share/common-licenses').glob('*'), *(ROOT / 'docs/guides').glob('*.md')]
    tuned = dict.fromkeys(ordinary((options.shared.absolute() / 'corpus').rglob('*'), prose))
    unseen = dict.fromkeys(ordinary(ROOT.glob(f'{PACKAGES}/botocore/data/*/*/examples-1.json'), [*ROOT.glob(f'{PACKAGES}/*/METADATA')]))
    if not unseen:
        parser.error('the Python packages of the tests are missing: run ops/setup')
    samples = [*dict.fromkeys(attacks(options.shared / 'data/waf/crs-tests')), *tuned,
               *(dataclasses.replace(sample, half=HALVES[1]) for sample in unseen if sample not in tuned)]
    results: dict[tuple[str, str], list[int]] = collections.defaultdict(list)
    for sample, code in zip(samples, replay(options.tidegate, samples), strict=True):
        for kind in [sample.kind] + ['ordinary: all'] * sample.kind.startswith('ordinary'):
            results[kind, sample.half].append(code)
        if options.errors and sample.half == 'tuning' and (code == 403) != sample.kind.startswith('attack'):
            print(sample.kind, code, sample.message)
    print('| Requests | Blocked, tuned on | Blocked, held out | Refused as malformed |\n|---|---|---|---|')
    for kind in sorted({kind for kind, _ in results}):
        halves = [results[kind, half] for half in HALVES]
        cells = [f'{codes.count(403):,} of {len(codes):,} ({100 * codes.count(403) / max(len(codes), 1):.2f} %)' for codes in halves]
        print(f'| {kind} | {" | ".join(cells)} | {sum(code not in (200, 403) for codes in halves for code in codes)} |')
    held_out = results['ordinary: all', 'held out']
    return int(held_out.count(403) >= len(held_out) / 1000)


if __name__ == '__main__':
    sys.exit(main())
