"""What a node does when an OpenTelemetry collector rejects part of a message or asks for a delay."""
import email.utils
import time
import unittest

from support.aws_mock import Service
from support.harness import Gateway, configuration, wait_until


def exporting(collector):
    telemetry = {"endpoint": collector.url, "traces": 1, "metrics": "100ms"}
    return Gateway(configuration(upstreams={}, routes={"GET /": {"mock": 200}}, node={"workers": 1}, opentelemetry=telemetry))


class Responses(unittest.TestCase):
    def test_partial_rejections_are_counted_and_logged_once_and_not_sent_again(self):
        def respond(call):
            rejected = {"rejectedSpans": "1"} if call.target == "/v1/traces" else {"rejectedDataPoints": 2}
            return 200, {}, {"partialSuccess": {**rejected, "errorMessage": f"too old for {call.target}"}}

        with Service(respond) as collector, exporting(collector) as gateway:
            def rejected(signal):
                return gateway.metrics().get(("tidegate_otlp_rejected_total", (("signal", signal),)), 0)

            gateway.get("/")
            wait_until(lambda: rejected("traces") == 1 and rejected("metrics") >= 6, "rejections are counted")
            wait_until(lambda: gateway.metrics()[("tidegate_trace_log_dropped_total", ())] == 1, "the span counts as dropped")
            gateway.stop()
            self.assertEqual([gateway.process.output.count(f"too old for /v1/{signal}") for signal in ("traces", "metrics")], [1, 1])
            self.assertEqual(sum(call.target == "/v1/traces" for call in collector.calls), 1)

    def test_nothing_is_sent_before_the_time_in_retry_after(self):
        allowed, arrivals = {}, {}

        def respond(call):
            if call.target in allowed:
                arrivals.setdefault(call.target, time.time())
                return 200, {}, {}
            is_date = call.target == "/v1/metrics"
            allowed[call.target] = int(time.time()) + 3 if is_date else time.time() + 3
            return 429, {"Retry-After": email.utils.formatdate(allowed[call.target], usegmt=True) if is_date else 3}, {}

        with Service(respond) as collector, exporting(collector) as gateway:
            gateway.get("/")
            wait_until(lambda: len(arrivals) == 2, "both signals are sent again", 30)
        # A lower bound: load can only make a message later.
        for target, arrival in arrivals.items():
            self.assertGreaterEqual(arrival, allowed[target], target)


if __name__ == "__main__":
    unittest.main()
