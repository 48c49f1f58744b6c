"""The figures as people and programs read them: medians, ratios of the rounds' pairs, bars, and the machine they were taken on."""
import datetime
import os
import platform
import re
import statistics
import subprocess

from newer_peers import FOLDER as NEWER
from works import PEERS

# For each table its markers in results.md and its columns; a gateway that takes part in several guises is shown by its best one.
TABLES = {
    'proxy': (('<!-- last run -->', '<!-- end of last run -->'), ('tidegate', 'nginx', 'haproxy', 'envoy', 'caddy')),
    'newer': (('<!-- last newer run -->', '<!-- end of last newer run -->'), ('tidegate', 'nginx', 'haproxy')),
    'limits': (('<!-- last limits run -->', '<!-- end of last limits run -->'), ('tidegate', 'haproxy')),
    'observe': (('<!-- last observe run -->', '<!-- end of last observe run -->'), ('tidegate', 'nginx', 'haproxy')),
    'cache': (('<!-- last cache run -->', '<!-- end of last cache run -->'), ('tidegate', 'nginx', 'haproxy', 'varnish')),
    'routes': (('<!-- last routes run -->', '<!-- end of last routes run -->'), ('tidegate', 'nginx', 'haproxy')),
    'access': (('<!-- last access run -->', '<!-- end of last access run -->'), ('tidegate', 'envoy')),
    'waf': (('<!-- last waf run -->', '<!-- end of last waf run -->'), ('tidegate', 'none', 'nginx')),
    'services': (('<!-- last services run -->', '<!-- end of last services run -->'), ('tidegate',)),
    'websocket': (('<!-- last websocket run -->', '<!-- end of last websocket run -->'), ('tidegate', 'nchan')),
    'management': (('<!-- last management run -->', '<!-- end of last management run -->'), ('tidegate',)),
}
# The workloads that fill each table. The figures of all others are copied into results.md by hand.
WORKLOADS = {
    'proxy': ('1k', '64k', 'tls', 'h2', 'handshakes', 'idle', 'tail', 'workers'),
    'newer': ('newer',),
    'limits': ('limits', 'spread', 'overload', 'quota'),
    'observe': ('log', 'scrape', 'counts', 'page'),
    'cache': ('hit1k', 'hit64k', 'peerhit', 'collapse', 'purge', 'diskhit', 'restart', 'killratio'),
    'routes': ('browser', 'rules', 'proxy1k', 'proxy64k'),
    'access': ('jwt', 'jwtnew', 'sigv4'),
    'waf': ('waf', 'waf-rate'),
    'services': ('aggregate', 'signed', 's3'),
    'websocket': ('ws-idle', 'ws-post', 'ws-broadcast'),
    'management': ('create-deployment', 'many-apis'),
}
GUISES = ('', '-big', '-2', '-sendfile')


def values(rounds):
    return [sample['value'] for sample in rounds if sample]


def median(rounds):
    return statistics.median(values(rounds)) if values(rounds) else None


def ratio(rounds, base):
    """Median over the rounds in which both were measured: a pair shares the machine's mood of that minute."""
    pairs = [a['value'] / b['value'] for a, b in zip(rounds, base) if a and b and b['value'] > 0]
    return statistics.median(pairs) if pairs else None


def judged(row):
    """The row's outcome: best peer, the subject's figure against the bar, and whether it holds."""
    peers = [n for n in row.rounds if n in (row.rivals or PEERS) and median(row.rounds[n]) is not None]
    best = min(peers, key=lambda n: median(row.rounds[n])) if peers else None
    base = {'best': best, 'value': None}.get(row.versus, row.versus)
    mine = row.rounds.get(row.subject, [])
    if row.versus == 'value':
        figure = max(values(mine), default=None) if row.worst else median(mine)
    else:
        figure = ratio(mine, row.rounds[base]) if base in row.rounds else None
    failed = sum(sample['failed'] for sample in mine if sample)
    whole = bool(mine) and all(mine) and not failed
    if row.bar is None or row.subject not in {*row.rounds, *row.left_out} or (whole and figure is None):
        holds = None  # nothing to hold, nobody to hold it, or nobody to compare with
    else:
        holds = whole and figure is not None and figure <= row.bar
    return dict(best=best, base=base, figure=figure, failed=failed, holds=holds)


def table(row):
    """One row of the issue's table with a line for each gateway."""
    outcome = judged(row)
    lines = [f'\n{row.title}', f'  {"":14}{row.unit:>10}{"min":>10}{"max":>10}{"/ " + (outcome["base"] or outcome["best"] or "-"):>16}']
    for name, rounds in row.rounds.items():
        got = values(rounds)
        if not got:
            lines.append(f'  {name:14}  too few responses' + (f' ({row.notes[name]})' if name in row.notes else ''))
            continue
        against = ratio(rounds, row.rounds.get(outcome['base'] or outcome['best'], []))
        failed = sum(sample['failed'] for sample in rounds if sample)
        lines.append(f'  {name:14}{median(rounds):10.2f}{min(got):10.2f}{max(got):10.2f}{f"{against:.3f}" if against else "-":>16}'
                     + (f'  {failed} failed' if failed else '') + (f'  ({row.notes[name]})' if name in row.notes else ''))
    lines += [f'  {name:14}  left out: {reason}' for name, reason in row.left_out.items()]
    if row.bar is not None:
        shown = 'not measured' if outcome['figure'] is None else f'{outcome["figure"]:.3f}'
        unit = f' {row.unit}' if row.versus == 'value' else f' x {outcome["base"] or "the best rival"}'
        lines.append(f'  target: <= {row.bar:g}{unit}; {row.subject}: {shown} {verdict(outcome)}')
    return '\n'.join(lines)


def verdict(outcome):
    return {True: 'met', False: 'MISSED', None: '-'}[outcome['holds']]


def tables(rows):
    """The tables that these rows belong to."""
    return [name for name in TABLES if any(row.table == name for row in rows)]


def missing_workloads(chosen):
    """For each table that the chosen workloads contribute to, the other workloads that it needs."""
    return {name: [w for w in needed if w not in chosen] for name, needed in WORKLOADS.items() if set(needed) & set(chosen)}


def summary(rows, name):
    """A table of results.md, in Markdown."""
    columns = TABLES[name][1]
    lines = ['| Workload | ' + ' | '.join(columns) + ' | Result | Target | |', '|---' * (len(columns) + 4) + '|']
    for row in rows:
        if row.table != name:
            continue
        outcome = judged(row)

        def cell(name):
            figures = [median(row.rounds[n]) for n in (name + guise for guise in GUISES) if n in row.rounds]
            figures = [f for f in figures if f is not None]
            return f'{min(figures):.2f}' if figures else '–'
        figure = '–' if outcome['figure'] is None else f'{outcome["figure"]:.3f}'
        against = '' if row.versus == 'value' else f' × {outcome["base"] or "the best rival"}'
        bar = '–' if row.bar is None else f'≤ {row.bar:g}{against}'
        cells = [f'{row.title}, {row.unit}', *map(cell, columns), figure, bar, verdict(outcome)]
        lines.append('| ' + ' | '.join(cells) + ' |')
    return '\n'.join(lines)


def first_line(command, pattern=r'.*'):
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=20)
    except (OSError, subprocess.TimeoutExpired):
        return None
    found = re.search(pattern, (done.stdout + done.stderr).strip())
    return found[0] if found else None


def circumstances(settings):
    """Machine, versions and commit."""
    with open('/proc/cpuinfo') as f:
        model = re.search(r'model name\s*: (.*)', f.read())
    version = {
        'nginx': (['nginx', '-v'], r'[\d.]+$'), 'haproxy': (['haproxy', '-v'], r'\d[\d.]+'), 'wrk': (['wrk', '-v'], r'(?<=wrk )\S+'),
        'envoy': ([settings.find('envoy'), '--version'], r'\d+\.\d+\.\d+(?=/)'), 'caddy': ([settings.find('caddy'), 'version'], r'v[\d.]+'),
        'newer nginx': ([NEWER / 'nginx', '-v'], r'[\d.]+$'), 'newer haproxy': ([NEWER / 'haproxy', '-v'], r'\d[\d.]+'),
        'varnish': ([settings.find('varnish'), '-V'], r'(?<=varnish-)[\d.]+\d'),
        'openssl': (['openssl', 'version'], r'\d[\d.]+'), 'tidegate': ([settings.find('tidegate'), 'version'], r'\d.*'),
        'h2load': (['h2load', '--version'], r'\d[\d.]+')}
    git = ['git', '-C', settings.root]
    if settings.is_own_build:
        commit = first_line([*git, 'rev-parse', '--short=12', 'HEAD'], r'^[0-9a-f]{12}$')
    else:
        commit = first_line([settings.binary, 'version'], r'(?<=commit )[0-9a-f]+')
    return dict(
        taken=datetime.datetime.now(datetime.timezone.utc).strftime('%Y-%m-%d %H:%M UTC'),
        commit=commit,
        dirty=settings.is_own_build and bool(first_line([*git, 'status', '--porcelain', '--untracked-files=no'], r'.+')),
        cpu=model[1] if model else platform.machine(), cpus=os.cpu_count(), kernel=platform.release(),
        load=round(os.getloadavg()[0], 2), pinning=settings.pinning(), network=settings.network, rounds=settings.rounds, seconds=settings.seconds,
        versions={name: first_line(*how) for name, how in version.items() if how[0][0]})


def busy(c):
    """A warning when the machine had other work at the start, else nothing."""
    return f'\nThe machine is busy (load {c["load"]}): the figures will be unsteady.' if c['load'] > 0.7 else ''


def headline(c):
    versions = ', '.join(f'{name} {text}' for name, text in c['versions'].items() if text)
    commit = (c['commit'] or 'no commit') + (' with changes' if c['dirty'] else '')
    return (f'{c["taken"]}, {commit}; {c["cpu"]}, {c["cpus"]} CPUs, Linux {c["kernel"]}, load {c["load"]} at the start; {c["pinning"]}; {c["network"]}; '
            f'{c["rounds"]} x {c["seconds"]} s; {versions}')


def caption(c: dict, name: str) -> str:
    """The line above a table of results.md."""
    versions = {peer: c['versions'].get(f'newer {peer}' if name == 'newer' else peer) for peer in TABLES[name][1][1:]}
    peers = ''.join(f'; {peer} {version}' for peer, version in versions.items() if version)
    commit = (c['commit'] or 'unknown')[:8] + (' with changes' if c['dirty'] else '')
    return f'Measured at commit {commit}; {c["cpu"]}; {c["rounds"]} rounds of {c["seconds"]} s{peers}.'


def keep(readme, rows, c):
    """Puts the run between its tables' markers in results.md."""
    with open(readme) as f:
        text = f.read()
    for name in tables(rows):
        first, last = TABLES[name][0]
        before, rest = text.split(first, 1)
        after = rest.split(last, 1)[1]
        text = f'{before}{first}\n{caption(c, name)}\n\n{summary(rows, name)}\n{last}{after}'
    with open(readme, 'w') as f:
        f.write(text)
