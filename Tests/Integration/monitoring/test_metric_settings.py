"""Series names, the path of embedded metrics, credentials of the CloudWatch export, and the state of endpoints on the web page."""
import json
import os
import re
import subprocess
import tempfile
import unittest

from support.aws_mock import Service, payload, signed_by
from support.clock import Clock
from support.harness import Gateway, Process, binary, configuration, wait_until
from support.stages import REST, document, serve, to
from support.upstream import Upstream


def mock_only(**sections):
    return configuration(upstreams={}, routes={"GET /": {"mock": 200}}, **sections)


class Names(unittest.TestCase):
    def test_titles_that_differ_only_in_other_letters_than_ascii_have_series_of_their_own(self):
        upstream = self.enterContext(Upstream())
        titles = {"one": "注文 API", "two": "在庫 API", "three": "Bär", "four": "Br", "five": "Café", "six": "注文 一覧"}
        apis = {
            name: ({**document({"/x": {"get": to(upstream.port, "/x")}}), "info": {"title": title, "version": "1"}},
                   {**REST, "hosts": [f"{name}.test"]}) for name, title in titles.items()}
        gateway = serve(apis)
        for api in gateway.config["apis"]:
            del api["name"]
        with gateway:
            for count, name in enumerate(titles, 1):
                for _ in range(count):
                    with gateway.wire() as wire:
                        self.assertEqual(wire.request("GET", "/dev/x", host=f"{name}.test").status, 200)

            def counted():
                return {api["name"]: api["requests"] for api in json.loads(gateway.admin("/apis").text)["apis"]}

            wait_until(lambda: sum(counted().values()) == 21, "all requests are counted")
            self.assertEqual(counted(), {" API (one)": 1, " API (two)": 2, "Br (three)": 3, "Br": 4, "Caf": 5, "six": 6})


class EmbeddedMetrics(unittest.TestCase):
    def test_a_relative_path_is_relative_to_the_configuration_file(self):
        gateway = Gateway(mock_only(metrics={"emf": "emf.log"}))
        self.addCleanup(gateway.__exit__, AssertionError, None, None)
        elsewhere = self.enterContext(tempfile.TemporaryDirectory())
        gateway.write(gateway.config)
        gateway.process = Process([binary(), "run", "--config", gateway.path], elsewhere)
        wait_until(gateway.is_ready, "the gateway is ready")
        gateway.get("/")
        gateway.stop()
        self.assertNotIn("emf.log", os.listdir(elsewhere))
        self.assertIn('"ApiId":"test"', (gateway.folder / "emf.log").read_text())


class CloudWatchCredentials(unittest.TestCase):
    def exported(self, section):
        """The first PutMetricData, and the requests for container credentials."""
        keys = {"AccessKeyId": "TASK", "SecretAccessKey": "task-secret", "Token": "task-token", "Expiration": "2200-01-01T00:00:00Z"}
        with Clock() as clock, Service(lambda _: (200, {}, {})) as service, Service(lambda _: (200, {}, keys)) as container:
            environment = {**clock.environment, "AWS_REGION": "eu-north-1", "AWS_CONTAINER_CREDENTIALS_FULL_URI": container.url}
            # Always explicit, so that no fault can send the node to AWS. CloudWatchSettingsTests.swift covers the defaults.
            section = {**section, "endpoint": service.url}
            clock.set(clock.now() // 60 * 60 + 75)
            with Gateway(mock_only(metrics={"cloudwatch": section}), environment) as gateway:
                gateway.get("/")
                wait_until(lambda: ("tidegate_cloudwatch_behind_seconds", ()) in gateway.metrics(), "the export has begun")
                self.assertEqual(container.calls, [], "credentials are not looked up before they are needed")
                clock.advance(60)
                wait_until(lambda: service.calls, "a minute is sent", 30)
                self.assertNotIn("task-", gateway.process.output)
            self.assertIn("Count", {datum["MetricName"] for datum in payload(service.calls[0])["MetricData"]})
            return service.calls[0], container.calls

    def test_without_keys_the_chain_is_used(self):
        call, lookups = self.exported({})
        key, region, service, fields = signed_by(call, "task-secret")
        self.assertEqual((key, region, service, len(lookups)), ("TASK", "eu-north-1", "monitoring", 1))
        self.assertIn("x-amz-security-token", fields)

    def test_configured_keys_win(self):
        call, lookups = self.exported({"region": "us-west-2", "access_key": "STATIC", "secret_key": "static-secret"})
        self.assertEqual((signed_by(call, "static-secret")[:2], lookups), (("STATIC", "us-west-2"), []))

    def test_an_incomplete_section_is_refused(self):
        for section, cause in (({}, "has no region"), ({"region": "r", "access_key": "k"}, "needs both `access_key` and `secret_key`")):
            with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
                print(json.dumps(mock_only(metrics={"cloudwatch": section})), file=file, flush=True)
                done = subprocess.run([binary(), "validate", "--config", file.name], capture_output=True, text=True, timeout=30)
            self.assertEqual(done.returncode, 1)
            self.assertIn(cause, done.stdout + done.stderr)


class EndpointStates(unittest.TestCase):
    def test_the_only_backend_of_a_document_is_shown_as_its_requests_find_it(self):
        backend = Service(lambda _: (200, {"Connection": "close"}, {}))
        with serve({"shop": (document({"/x": {"get": to(backend.server_port, "/x")}}), REST)}) as gateway:
            def shown():
                page = gateway.admin("/ui").text
                return re.search(r'id="upstreams".*?<span class="\w+">(.*?)</span>', page, re.S).group(1), "endpoints down" in page

            with backend:
                self.assertEqual(shown(), ("no requests yet", False))
                self.assertEqual(gateway.get("/dev/x").status, 200)
                wait_until(lambda: shown() == ("healthy", False), "the backend is healthy")
                backend.respond = lambda _: (503, {"Connection": "close"}, {})
                self.assertEqual(gateway.get("/dev/x").status, 503)
                self.assertEqual(shown(), ("last request failed", False))
                backend.respond = lambda _: (200, {"Connection": "close"}, {})
                self.assertEqual(gateway.get("/dev/x").status, 200)
                wait_until(lambda: shown() == ("healthy", False), "the backend has recovered")
            self.assertGreaterEqual(gateway.get("/dev/x").status, 500)
            self.assertEqual(shown(), ("down", True))


if __name__ == "__main__":
    unittest.main()
