"""The exports of logs and metrics against a CloudWatch that denies some calls."""
import json
import unittest

from support.aws_mock import Service, payload
from support.clock import Clock
from support.deployers import KEY, SECRET, settings
from support.harness import Gateway, wait_until

TOKEN = "a-session-token-that-is-never-logged"


def denial(action):
    """As long as AWS's, which names the missing permission only after the caller."""
    return (f"User: arn:aws:sts::123456789012:assumed-role/a-role-with-a-name-of-usual-length/i-0123456789abcdef0 is not authorized "
            f"to perform: {action} because no identity-based policy allows the {action} action")


def target(service):
    return {"endpoint": service.url, "region": "us-east-1", "access_key": KEY, "secret_key": SECRET, "session_token": TOKEN}


class Denied(unittest.TestCase):
    def test_denied_log_groups_are_named_with_the_reason_and_the_others_are_exported(self):
        received = []

        def respond(call):
            operation, name = call.fields["x-amz-target"].split(".")[1], payload(call)["logGroupName"]
            if "allowed" in name:
                received.extend(payload(call)["logEvents"])
                return 200, {}, {}
            if "missing" in name and operation != "CreateLogGroup":
                return 400, {}, {"__type": "ResourceNotFoundException", "message": "The specified log group does not exist."}
            return 400, {}, {"__type": "com.amazon.coral#AccessDeniedException", "Message": f"{denial('logs:' + operation)} {TOKEN}"}

        apis = [{"name": name, "hosts": [name], "access_log": "$context.path", "routes": {"$default": {"mock": 200}}}
                for name in ("allowed", "denied", "missing")]
        with Service(respond) as service, Gateway(settings(log={"cloudwatch": target(service)}, apis=apis)) as node:
            def get(host):
                with node.wire() as wire:
                    self.assertEqual(wire.request("GET", "/", [], None, host=host).status, 200)
            get("denied")
            get("missing")
            for group, action in (("denied", "logs:PutLogEvents"), ("missing", "logs:CreateLogGroup")):
                wait_until(lambda group=group, action=action: any(
                    f"Logs_{group}/" in line and denial(action) in line for line in node.process.output.splitlines()), f"{group} is logged")
            get("allowed")
            wait_until(lambda: received, "the allowed group is exported")
            self.assertNotIn(TOKEN, node.process.output)

    def test_the_metric_export_logs_the_whole_reason(self):
        error = json.dumps({"__type": "AccessDeniedException", "Message": denial("cloudwatch:PutMetricData")}).encode()
        apis = [{"name": "app", "routes": {"$default": {"mock": 200}}}]
        with Service(lambda _: (400, {}, error)) as service, Clock() as clock:
            clock.advance(75 - clock.now() % 60)
            with Gateway(settings(metrics={"cloudwatch": target(service)}, apis=apis), clock.environment) as node:
                def is_logged():
                    node.get("/")
                    if not service.calls:
                        clock.advance(2)
                    return denial("cloudwatch:PutMetricData") in node.process.output
                wait_until(is_logged, "AWS's message is logged", 60)
