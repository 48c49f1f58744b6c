"""The Gateway API's HTTP and gRPC profiles and the Ingress scenarios. Traefik checks the runner itself."""
import collections
import contextlib
import csv
import os
import unittest

from conformance_ingress import IngressRunner, read_feature
from conformance_runner import CORE_FEATURES, TESTS, Runner
from support.harness import full_only
from support.kube_api import documents
from support.kube_cluster import CHART, DATA, ClusterTestCase
from support.kube_control_plane import HOST, eventually

CONTROLLER = "tidegate.dev/gateway-controller"
DEADLINE = int(os.environ.get("TIDEGATE_CONFORMANCE_DEADLINE", 60))
# The number of scenarios in each file.
INGRESS_FEATURES = {"default_backend": 1, "host_rules": 6, "ingress_class": 1, "load_balancing": 1, "path_rules": 16}
SHORT = {
    "BackendTLSPolicy", "GatewayFrontendClientCertificateValidation", "GatewayHTTPListenerIsolation", "GatewayModifyListeners",
    "GRPCRouteHeaderMatching", "HTTPRouteBackendProtocolWebSocket", "HTTPRouteCORS", "HTTPRouteHostnameIntersection",
    "HTTPRouteHTTPSListenerDetectMisdirectedRequests", "HTTPRouteMatching", "HTTPRouteMultipleGateways", "HTTPRouteReferenceGrant",
    "HTTPRouteRedirectPortAndScheme", "HTTPRouteRequestMirror", "HTTPRouteResponseHeaderModifier", "HTTPRouteRewritePath",
    "ListenerSetHTTPRouting"}
TRAEFIK_REPORT = DATA / "gateway-api/reports/traefik-traefik_experimental-v3.7.10-default-report.yaml"
# How Traefik 3.7.1 fails. Its report is for 3.7.10; docs/internals/conformance.md explains each difference.
TRAEFIK_FAILURES = {
    **{f"HTTPRoute{status}Redirect": "the response is <404" for status in (303, 307, 308)},
    "GatewayInvalidParametersRef": "lacks one of .'Accepted False InvalidParameters",
    "GatewayListenerUnsupportedProtocol": "PortUnavailable",
    "HTTPRouteNoBackendRefs": "the response is <503", "HTTPRouteBackendRequestHeaderModifier": "X-Header-Set is 'header-set'",
    "default_backend": "^1 failed.*response header Server", "path_rules": "^1 failed.*Exact is preferred"}


def passed_by_traefik():
    [profile] = [each for each in documents(TRAEFIK_REPORT.read_text())[0]["profiles"] if each["name"] == "GATEWAY-HTTP"]
    supported = {*CORE_FEATURES, *profile["extended"]["supportedFeatures"], "GRPCRouteNamedRouteRule"}
    return {name for name, test in TESTS.items() if set(test["features"]) <= supported} - set(profile["core"]["skippedTests"])


def http_profile(names):
    """The numbers of core and extended tests."""
    counts = collections.Counter(set(TESTS[name]["features"]) <= CORE_FEATURES for name in names if not name.startswith("GRPC"))
    return counts[True], counts[False]


def chart_node(cluster):
    """A node with default settings and only the chart's permissions."""
    cluster.apply(cluster.tool("helm", "template", "tidegate", CHART, "--show-only=templates/rbac.yaml").stdout)
    return cluster.node(kubernetes={"kubeconfig": str(cluster.write_kubeconfig(cluster.account_token("tidegate")))})


def default_class(cluster, controller):
    metadata = {"name": "conformance", "annotations": {"ingressclass.kubernetes.io/is-default-class": "true"}}
    cluster.put({"kind": "IngressClass", "metadata": metadata, "spec": {"controller": controller}})


def run_feature(test, name, deadline=DEADLINE):
    runner, (background, scenarios) = IngressRunner(test, test.cluster, deadline), read_feature(name)
    test.assertEqual(len(scenarios), INGRESS_FEATURES[name])
    runner.run(background)
    failures = []
    for scenario in scenarios:
        try:
            runner.run(scenario)
        except AssertionError as error:
            failures.append(str(error))
    assert not failures, f"{len(failures)} failed: {failures}"


@unittest.skipUnless(TRAEFIK_REPORT.exists(), "the official manifests are absent; set TIDEGATE_KUBERNETES_DATA")
class Coverage(unittest.TestCase):
    def test_the_profiles_have_as_many_tests_as_the_reports_count(self):
        self.assertEqual(http_profile(TESTS), (37, 57))
        self.assertEqual(http_profile(passed_by_traefik()), (36, 26))
        self.assertEqual(sum(set(test["features"]) <= CORE_FEATURES - {"HTTPRoute"} for test in TESTS.values()), 15)

    def test_every_indexed_test_of_the_profiles_is_there(self):
        rows = csv.DictReader((DATA / "gateway-api/tests.tsv").read_text().splitlines(), delimiter="\t")
        indexed = {row["test"] for row in rows if not {"TLSRoute", "TCPRoute", "UDPRoute"} & set(row["features"].split())}
        self.assertEqual((indexed | SHORT) - set(TESTS), set())


class Tidegate(ClusterTestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.runner = Runner(cls.cluster, CONTROLLER, DEADLINE)
        cls.node = chart_node(cls.cluster)
        eventually(lambda: cls.cluster.gateway_address("same-namespace", "gateway-conformance-infra"), "Tidegate writes status")

    def check(self, name):
        serving = self.node.serving_pid
        try:
            self.runner.run(name)
        finally:
            self.assertEqual(self.node.serving_pids, [serving], self.node.process.output[-6000:])

    @full_only
    def test_the_runner_notices_wrong_expectations_in_features_that_traefik_lacks(self):
        self.addCleanup(setattr, self.runner, "deadline", DEADLINE)
        self.runner.deadline = 10
        for name, change, error in [
                ("HTTPRouteCORS", {"forwarded": False}, "whether a backend responded"),
                ("HTTPRouteRequestMirror", {"mirrors": {"infra-backend-v3": 100}}, "the mirrors got"),
                ("GatewayTLSBackendClientCertificate", {"backend_client": "certificate"}, "the backend's peerCertificates"),
                ("GatewayFrontendClientCertificateValidationInsecureFallback", {"fails": "connection"}, "must get no response"),
                ("HTTPRouteHTTPSListener", {"client": "certificate"}, "asked for no client certificate")]:
            *steps, last = TESTS[name]["steps"]
            with self.subTest(name), self.assertRaisesRegex((AssertionError, RuntimeError), error):
                self.runner.run(name, [*steps, {**last, **change}])


class TidegateIngress(ClusterTestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        default_class(cls.cluster, CONTROLLER)
        chart_node(cls.cluster)

    check = run_feature


@full_only
class Traefik(ClusterTestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.runner = Runner(cls.cluster, "traefik.io/gateway-controller", DEADLINE)
        default_class(cls.cluster, "traefik.io/ingress-controller")
        cls.cluster.traefik(
            *(f"--entrypoints.port{port}.address={HOST}:{port}" for port in (80, 443, 8080, 8090)), "--entrypoints.port443.http.tls",
            f"--providers.kubernetesgateway.statusaddress.ip={HOST}", f"--providers.kubernetesingress.ingressendpoint.ip={HOST}",
            "--providers.kubernetesingress.strictprefixmatching", "--providers.providersthrottleduration=10ms")
        eventually(lambda: cls.cluster.gateway_address("same-namespace", "gateway-conformance-infra"), "Traefik writes status", 120)

    def check(self, name):
        failure = TRAEFIK_FAILURES.get(name)
        self.runner.deadline = 15 if failure else DEADLINE
        with self.assertRaisesRegex(AssertionError, failure) if failure else contextlib.nullcontext():
            if name in INGRESS_FEATURES:
                run_feature(self, name, self.runner.deadline)
            else:
                self.runner.run(name)


def add_tests(case, names, mark=lambda test: test):
    for name in names:
        setattr(case, f"test_{name}", mark(lambda self, name=name: self.check(name)))


add_tests(Tidegate, SHORT)
add_tests(Tidegate, set(TESTS) - SHORT, full_only)
add_tests(TidegateIngress, INGRESS_FEATURES)
add_tests(Traefik, [*(passed_by_traefik() if TRAEFIK_REPORT.exists() else TESTS), *INGRESS_FEATURES])
