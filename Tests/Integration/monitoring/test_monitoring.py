"""What `ops/monitoring` gives to operators, checked by the tools that they feed it to, and against the metrics that there are."""
import json
import os
import pathlib
import re
import signal
import subprocess
import unittest

from support.api_keys import keyed
from support.cluster_nodes import node
from support.harness import ROOT, Gateway, binary, configuration, parse_metrics

FOLDER = ROOT / "ops/monitoring"
NAME = re.compile(r"\btidegate_[a-z0-9_]+")


def everything(folder):
    """A node with all that has metrics of its own."""
    config = keyed()
    config["cluster"] = node("all", [])["cluster"]
    config["cache"] = {"disk": "64MiB"}
    config["log"] = {kind: str(pathlib.Path(folder) / f"{kind}.log") for kind in ("access", "execution")}
    config["opentelemetry"] = {"endpoint": "http://127.0.0.1:4318"}
    return config


class Monitoring(unittest.TestCase):
    def test_prometheus_takes_the_rules_and_they_fire_when_they_should(self):
        for command in (["check", "config", "prometheus.yml"], ["check", "rules", "alerts.yml", "rules.yml"],
                        ["test", "rules", "alerts_test.yml", "alerts_hourly_test.yml"]):
            done = subprocess.run(["promtool", *command], cwd=FOLDER, capture_output=True, text=True, timeout=60)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_rules_and_dashboards_ask_for_metrics_that_there_are(self):
        with Gateway(everything(ROOT / "var")) as gateway:
            text = gateway.admin("/metrics").text
        there = {name for name, _ in parse_metrics(text)} | set(re.findall(r"^# TYPE (\S+)", text, re.M))
        for file in ("alerts.yml", "rules.yml", "grafana.json", "../../docs/guides/monitoring.md"):
            # What rules make has names of its own.
            asked = set(NAME.findall(re.sub(r"- record: .*", "", (FOLDER / file).read_text())))
            self.assertGreater(len(asked), 4)
            self.assertEqual(asked - there, set(), file)

    def test_prometheus_takes_what_a_cluster_says(self):
        with Gateway(everything(ROOT / "var")) as gateway:
            for path in ("/metrics", "/metrics?scope=cluster"):
                done = subprocess.run(
                    ["promtool", "check", "metrics"], input=gateway.admin(path).text, capture_output=True, text=True, timeout=60)
                self.assertEqual(done.returncode, 0, (path, done.stderr[:2000]))

    def test_the_reference_has_every_metric(self):
        with Gateway(everything(ROOT / "var")) as gateway:
            text = gateway.admin("/metrics").text
        types = dict(re.findall(r"^# TYPE (\S+) (\S+)", text, re.M))
        written = "# Metrics\n\nWhat `/metrics` says; written by `make docs` from a running node.\n\n| metric | type | |\n|---|---|---|\n" + "".join(
            f"| `{name}` | {types[name]} | {help} |\n" for name, help in sorted(re.findall(r"^# HELP (\S+) (.*)", text, re.M)))
        path = ROOT / "docs/reference/metrics.md"
        if os.environ.get("TIDEGATE_WRITE_REFERENCE"):
            path.write_text(written)
        self.assertEqual(path.read_text(), written, "docs/reference/metrics.md is older than the code; run `make docs`")

    def test_the_operators_page_has_every_path_and_command(self):
        page = (ROOT / "docs/reference/admin-api.md").read_text() + (ROOT / "docs/reference/commands.md").read_text()
        with Gateway(configuration(upstreams={}, routes={"GET /": {"mock": 200}})) as gateway:
            paths = json.loads(gateway.admin("/?format=json").text)["paths"]
        self.assertGreater(len(paths), 15)
        missing = [path["path"] for path in paths if not re.search(rf" {path['path']}[`?]", page)]
        self.assertEqual(missing, [])
        help = subprocess.run([binary(), "--help"], capture_output=True, text=True, timeout=20).stdout
        commands = re.findall(r"^  ([a-z]+) ", help.split("SUBCOMMANDS:", 1)[1], re.M)
        self.assertGreater(len(commands), 12)
        self.assertEqual([command for command in commands if f"`{command}" not in page and command not in ("version", "help")], [])

    def test_the_operators_page_has_every_signal(self):
        page = (ROOT / "docs/reference/commands.md").read_text()
        told = set(re.findall(r"^\| `([A-Z0-9]+)`(?:, `([A-Z0-9]+)`)? \|", page.split("## Signals")[1].split("\n## ")[0], re.M))
        with Gateway(configuration(upstreams={}, routes={"GET /": {"mock": 200}})) as gateway:
            status = pathlib.Path(f"/proc/{gateway.process.pid}/status").read_text()
        # What the master takes from a queue is blocked; of its children it hears by CHLD.
        blocked = int(re.search(r"^SigBlk:\s+(\w+)", status, re.M).group(1), 16)
        taken = {s.name.removeprefix("SIG") for s in signal.Signals if blocked >> (s - 1) & 1} - {"CHLD"}
        self.assertEqual({name for names in told for name in names if name}, taken)

    def test_the_dashboards_are_json(self):
        self.assertTrue(json.loads((FOLDER / "grafana.json").read_text())["panels"])
        widgets = json.loads((FOLDER / "cloudwatch-dashboard.json").read_text())["widgets"]
        metrics = {row[1] for widget in widgets for row in widget["properties"].get("metrics", []) if isinstance(row[0], str)}
        named = (ROOT / "docs/reference/aws-apis.md").read_text().split("## API metrics")[1].split("\nDimensions")[0]
        self.assertGreater(len(metrics), 4)
        self.assertEqual({metric for metric in metrics if f"`{metric}`" not in named}, set())


if __name__ == "__main__":
    unittest.main()
