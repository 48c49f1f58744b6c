#!/usr/bin/python3 -B
"""Runs Swift and Python tests on a build with a sanitizer. A report from any process fails the run, even if every test passes."""
import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from results import ROOT

# The runners' exit code if no test matches.
NO_TESTS: int = 3
# These need more throughput than an unoptimized build with a sanitizer has.
TOO_SLOW: str = "LoadBound|test_h2load_loses_nothing|for_a_body_that_outgrows_the_cache|aFloodOfLogs"
# Targets and suites that use threads, sockets, C libraries or raw memory. The others are mostly simulations and parsers on one thread.
SWIFT_SUITES: list[str] = r"""
    ACME Auth Catalog ControlPlane DNS Functions Kubernetes MasterProcess WAF
    AWSWireTests.(CredentialChain|RemoteFunction|SignatureV4)
    CacheTests.(Disk\w+|Memory\w+)
    EventsTests.(SourceCore|Timetable)
    GatewayTests.(CacheService|DiskCache|FillGate|PeerMessage|PurgeGate|PurgeQueue|WebSocketCore)
    GossipTests.(DatagramSocket|GossipLoop|PeerStream|SealedPacket|SecretBox|SharedCounters)
    NodeTests.(AccessLog\w*|AdminReport|LineSink|NodeLog|SharedOutput|TrafficStore)
    ProxyTests.(BodyFiles|HTTP\w+|Health\w+|Peer\w+|Resolver|TLS\w+|UpstreamEjection|UpstreamRegistry|WebSocket\w+)
    RecordsTests.(Change|Encoding|LibraryDefect|Membership)
    RuntimeTests.(BufferPool|ByteReader|EventLoop|LoopTimer|Mailbox|Metric|SocketAddress)
""".split()
# The parenthesis restricts the pattern to test functions; a matching suite would run all its tests.
SWIFT_TESTS: str = rf"^({'|'.join(SWIFT_SUITES)})Tests\b(?!.*({TOO_SLOW})).*\("
# Together these run every module of the serving process. They measure neither time nor memory.
PYTHON_MODULES: list[str] = """
    http1 http2 malformed tls forwarding upstreams failures clients proxy_protocol ring grpc route_rules route_targets aggregation
    cluster identity limits keys metrics telemetry cloudwatch_logs metric_export requests
    cache cache_together cache_documents cache_endings cache_replicas cohorts stage_cache stage_hostile
    records catalog backup storage_keys management management_cluster stack_deployments stack_sam
    functions function_calls streaming extensions async_calls event_sources schedules dev
    authorizers jwt iam mutual_tls login waf_pipeline waf_rules waf_api
    websocket websocket_cluster services name_server acme
    kubernetes_source kubernetes_routing kubernetes_policy kubernetes_writer ingress
""".split()
PYTHON_TESTS: str = rf"^test_({'|'.join(PYTHON_MODULES)})\.(?!.*({TOO_SLOW}))"


def environment(reports: Path) -> dict[str, str]:
    options = {
        "ASAN_OPTIONS": f"log_path={reports}/address",
        "LSAN_OPTIONS": f"suppressions={ROOT}/Tests/Runners/leaks.supp:print_suppressions=0",
        "TSAN_OPTIONS": f"log_path={reports}/thread",
    }
    return {**os.environ, **{name: f"{value}:{os.environ.get(name, '')}" for name, value in options.items()}}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the folder that holds the gateway and the test bundle")
    parser.add_argument("pattern", nargs="?", default="", help="regular expression that replaces the default selection of tests")
    parser.add_argument("--processes", default=str(min(len(os.sched_getaffinity(0)), 12)), metavar="N", help="default: one per core")
    options = parser.parse_args()
    reports = Path(tempfile.mkdtemp(prefix="sanitizer-reports-"))
    # Some tests run the gateway as another user.
    reports.chmod(0o1777)
    runners = {
        "swift_tests.py": ["--build", options.build, options.pattern or SWIFT_TESTS],
        "python_tests.py": ["--binary", options.build / "tidegate", "--processes", options.processes, options.pattern or PYTHON_TESTS],
    }
    if options.pattern.startswith("test_"):
        del runners["swift_tests.py"]
    codes = {
        subprocess.run([sys.executable, "-B", Path(__file__).with_name(runner), *arguments], env=environment(reports)).returncode
        for runner, arguments in runners.items()}
    if found := sorted(reports.iterdir()):
        print(found[0].read_text(errors="replace"))
        print(f"sanitizer: FAILED with {len(found)} reports in {reports}; the first is above")
        return 1
    shutil.rmtree(reports)
    if options.pattern:
        # A user's pattern may match tests of only one runner.
        codes.discard(NO_TESTS)
    else:
        print(f"sanitizer: left out as too slow: {TOO_SLOW}")
    passed = codes == {0}
    print(f"sanitizer: no report; the tests {'passed' if passed else 'FAILED'}")
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
