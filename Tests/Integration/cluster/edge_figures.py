"""Measures the cluster behind DNS and its automatic certificates on loopback. `TIDEGATE_BIN` chooses the binary.

    Tests/Runners/python_program.py Tests/Integration/cluster/edge_figures.py [kill] [scale] [orders]"""
import collections
import contextlib
import http.client
import random
import sys
import threading
import time

from edge import ZONE, Pebble, Site, Unbound, ask, question, resolves
from support.harness import Gateway, wait_until

KILLS, CLIENTS = 5, 4


def agree(site, numbers):
    wanted = {Site.host(number) for number in numbers}
    wait_until(lambda: all(resolves(host, site.dns) == wanted for host in wanted), f"all nodes answer {wanted}", 60)


def kill(stack, site):
    nodes = [stack.enter_context(Gateway(site.node(number))) for number in (1, 2, 3)]
    seconds = []
    for _ in range(KILLS):
        agree(site, (1, 2, 3))
        start = time.monotonic()
        nodes[2].process.kill()
        agree(site, (1, 2))
        seconds.append(time.monotonic() - start)
        nodes[2].start()
    return f"a killed node is gone from all answers after {min(seconds):.2f} to {max(seconds):.2f} s ({KILLS} kills)"


def scale(stack, site):
    """Each request resolves the name through Unbound and opens a new connection to one of the addresses. Nothing is retried."""
    def start(number):
        return stack.enter_context(Gateway(site.node(number, dns={"ttl": "2s"})))
    for number in (1, 2, 3):
        start(number)
    unbound = stack.enter_context(Unbound([(Site.host(number), site.dns) for number in (1, 2, 3)]))
    outcomes, done = [], threading.Event()

    def client():
        while not done.is_set():
            try:
                address = random.choice(sorted(ask("127.0.0.1", unbound.port, question(ZONE)).addresses))
                with contextlib.closing(http.client.HTTPConnection(address, site.http, timeout=10)) as connection:
                    connection.request("GET", "/")
                    response = connection.getresponse()
                    outcomes.append(response.read().decode() if response.status == 200 else f"failed: {response.status}")
            except (OSError, IndexError, http.client.HTTPException) as error:
                outcomes.append(f"failed: {error!r}")
            done.wait(0.002)
    threads = [threading.Thread(target=client) for _ in range(CLIENTS)]
    for thread in threads:
        thread.start()
    try:
        added = [start(number) for number in range(4, 11)]
        wait_until(lambda: {f"n{number}" for number in range(1, 11)} <= set(outcomes), "all ten nodes have served", 120)
        for node in added:
            node.stop()
        agree(site, (1, 2, 3))
    finally:
        done.set()
        for thread in threads:
            thread.join()
    failures = collections.Counter(outcome for outcome in outcomes if outcome.startswith("failed"))
    return f"from 3 to 10 nodes and back: {failures.total()} of {len(outcomes)} requests failed {dict(failures) or ''}"


def orders(stack, site):
    """The five nodes start at the same time."""
    pebble = stack.enter_context(Pebble(site, f"{Site.host(1)}:{site.dns}"))
    configs = [site.node(number, names=[ZONE], acme=pebble.settings()) for number in range(1, 6)]
    for config in configs:
        config["cluster"]["seeds"] = [other["cluster"]["listen"] for other in configs]
    threads = [threading.Thread(target=stack.enter_context, args=[Gateway(config)]) for config in configs]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    wait_until(lambda: all(pebble.serial(Site.host(number), site.https) for number in range(1, 6)), "all have the certificate", 120)
    return f"orders for one name in a cluster of five: {len(pebble.orders)}"


if __name__ == "__main__":
    figures = {figure.__name__: figure for figure in (kill, scale, orders)}
    if unknown := set(sys.argv[1:]) - figures.keys():
        sys.exit(f"there is no figure {unknown.pop()}; there are {', '.join(figures)}")
    for name in sys.argv[1:] or figures:
        with contextlib.ExitStack() as resources:
            print(figures[name](resources, Site()), flush=True)
