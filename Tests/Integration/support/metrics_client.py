"""AWS's own client for the CloudWatch metrics of a node."""
import json
import subprocess
import time

from support.harness import ROOT

ENVIRONMENT = ROOT / "var/test/venv/bin"
NAMESPACE = "AWS/ApiGateway"
SHOP = {"ApiId": "test"}


class Client:
    """AWS's client in a process of its own, since it lives in an environment of its own."""

    def __enter__(self):
        self.process = subprocess.Popen(
            [ENVIRONMENT / "python3", ROOT / "Tests/Integration/support/aws_client.py"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        return self

    def __exit__(self, *_):
        self.process.stdin.close()
        self.process.wait(10)
        self.process.stdout.close()

    def call(self, gateway, operation, protocol=None, key=None, **parameters):
        print(
            json.dumps({
                "service": "cloudwatch", "endpoint": f"http://127.0.0.1:{gateway.admin_port}", "operation": operation,
                "protocol": protocol, "key": key, "parameters": parameters,
            }), file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def value(self, gateway, metric, statistic="Sum", dimensions=SHOP, **options):
        """A statistic of the last hour as one value; None where nothing was counted."""
        now = time.time()
        extended = statistic.startswith("p")
        answer = self.call(
            gateway, "get_metric_statistics", Namespace=NAMESPACE, MetricName=metric, Dimensions=named(dimensions),
            StartTime=now - 3500, EndTime=now + 60, Period=7200, **{"ExtendedStatistics" if extended else "Statistics": [statistic]},
            **options)
        points = answer["Datapoints"]
        assert len(points) < 2, answer
        return (points[0]["ExtendedStatistics"] if extended else points[0])[statistic] if points else None


def named(dimensions):
    return [{"Name": name, "Value": value} for name, value in dimensions.items()]
