"""The main proxy and cache workloads, unchanged, beside current releases of nginx and HAProxy."""
from collections.abc import Callable, Iterator
from typing import Any

from gateways import Failure
from newer_peers import FOLDER
from works import SUBJECT, WORKS, Row
from works_cache import CACHE_WORKS

NAMES: tuple[str, ...] = ("nginx", "haproxy")
WORKLOADS: list[Callable[[Any], Iterator[Row]]] = [WORKS["1k"], WORKS["64k"], WORKS["tls"], WORKS["h2"], CACHE_WORKS["hit1k"]]


def newer(bench: Any) -> Iterator[Row]:
    if not all((FOLDER / name).exists() for name in NAMES):
        raise Failure("the newer nginx and HAProxy are missing; run ops/setup bench as root, with micromamba")
    bench.names = [name for name in bench.names if name in (SUBJECT, *NAMES)]
    bench.settings.replaced = {name: str(FOLDER / name) for name in NAMES}
    try:
        for workload in WORKLOADS:
            for row in workload(bench):
                row.table = "newer"
                yield row
            while bench.started:
                bench.house.stop(bench.started.popitem()[1])
    finally:
        bench.settings.replaced = {}
