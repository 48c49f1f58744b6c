"""The two compatibility promises, for every release in Tests/Vectors/upgrade: its data opens whole, and its public names still exist."""
import collections
import functools
import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from support import deployed_fixture, deployers
from support import release_fixture as fixtures
from support.api_keys import key, usage
from support.clock import Clock
from support.cluster_nodes import members
from support.deployments import version
from support.harness import Gateway, binary, free_port, wait_until
from support.serverless import command, node_with


class Upgrade:
    """Mixed into one test case per release."""
    fixture = None

    def setUp(self):
        self.contents = json.loads((self.fixture / "contents.json").read_text())

    def start(self, clustered):
        """Starts on the release's data five minutes after it was written, without the OpenAPI file and without the upstream."""
        clock = self.enterContext(Clock())
        clock.set(self.contents["time"] + 300)
        gateway = Gateway(fixtures.settings(free_port(), clustered), clock.environment)
        fixtures.restore(self.fixture, gateway)
        # The time of this file tells a cluster member how long it was away.
        os.utime(gateway.folder / "var/cache-purges", (self.contents["time"],) * 2)
        return self.enterContext(gateway)

    def assert_has_the_data(self, gateway):
        self.assertEqual(usage(gateway, "live")["used"], fixtures.KEYED_REQUESTS)
        self.assertEqual(fixtures.recorded_requests(gateway, self.contents["time"]), self.contents["requests"])
        statuses = {name: gateway.get("/private", key(value)).status for name, value in self.contents["keys"].items()}
        self.assertEqual(statuses, {"live": 200, "deleted": 403})
        self.assertEqual(version(gateway), "newer")
        for revision in self.contents["revisions"]:
            self.assertIn(revision, gateway.admin("/deployments").text)
        # A cluster member serves from its disk only after it has looked for missed purges.
        wait_until(lambda: fixtures.get_page(gateway).body == fixtures.CACHED_BODY, "the cached response is served")
        self.assertEqual([path.name for path in (gateway.folder / "var").iterdir() if re.search("broken|unread", path.name)], [])

    def listed(self, kind):
        names = (self.fixture / f"{kind}.txt").read_text().splitlines()
        self.assertTrue(names)
        return names

    def assert_still_has(self, kind, present):
        self.assertEqual(sorted(set(self.listed(kind)) - set(present)), [], f"{kind} of {self.fixture.name} that this build lacks")

    def test_a_single_node_reads_the_data(self):
        self.assert_has_the_data(self.start(clustered=False))

    def test_a_cluster_member_reads_the_data_and_its_identity(self):
        gateway = self.start(clustered=True)
        # Since 0.2.0 a folder records its location, and a copy such as this one must not claim the identity of the original.
        is_same = members(gateway)["under-test"]["id"] == self.contents["id"]
        self.assertEqual(is_same, self.fixture.name == "0.1.0")
        self.assert_has_the_data(gateway)

    def test_admin_paths_and_metrics_still_exist(self):
        gateway = self.start(clustered=True)
        self.assert_still_has("admin-paths", fixtures.admin_path_names(gateway))
        self.assert_still_has("metrics", fixtures.metric_names(gateway))

    def test_commands_and_flags_still_exist(self):
        self.assert_still_has("commands", current_commands())

    def test_configuration_keys_are_still_known(self):
        for path in by_section(self.listed("configuration-keys")):
            with self.subTest(".".join(path)):
                # The invented key shows that validation reached this section.
                self.assertEqual(unknown_keys(path), ["invented"])


class UpgradeOfDeployments(Upgrade):
    """For releases with management APIs."""

    def assert_has_the_deployments(self, restore, without=None):
        contents = json.loads((self.fixture / "deployed.json").read_text())
        contents["reads"] = [read for read in contents["reads"] if read[0] != without]
        gateway = node_with(deployers.settings(**deployed_fixture.SECTIONS), deployed_fixture.STACK_FILES)
        gateway.write(gateway.config)
        restore(gateway)
        with gateway:
            self.assertEqual(deployed_fixture.losses(gateway, contents), [])

    def test_what_was_deployed_is_listed_and_served(self):
        self.assert_has_the_deployments(lambda gateway: fixtures.restore(self.fixture, gateway, "deployed.tar.gz"))

    def test_a_backup_is_restored(self):
        def restore(gateway):
            done = command("restore", str(self.fixture / "deployed-backup.zip"), folder=gateway.folder)
            self.assertEqual(done.returncode, 0, done.stderr)
        # A backup holds no log events.
        self.assert_has_the_deployments(restore, without="logs")


class Defaults(unittest.TestCase):
    def test_no_documented_default_has_changed(self):
        """The reference is generated from the table that supplies the defaults, and a unit test keeps it current."""
        released = {line for file in fixtures.FIXTURES.glob("*/defaults.txt") for line in file.read_text().splitlines()}
        self.assertTrue(released)
        self.assertEqual(sorted(released - set(fixtures.defaults())), [], "a change of default is a break; add a setting instead")


def by_section(keys):
    sections = collections.defaultdict(list)
    for name in keys:
        *path, last = name.split(".")
        sections[tuple(path)].append(last)
    return sections


@functools.cache
def released_keys():
    return by_section(line for file in sorted(fixtures.FIXTURES.glob("*/configuration-keys.txt")) for line in file.read_text().splitlines())


# Releases share most of their names, and each result takes a process.
@functools.cache
def current_commands():
    return frozenset(fixtures.command_names())


@functools.cache
def unknown_keys(path):
    """What `tidegate validate` reports as unknown in the section at `path`, given the keys of all releases and an invented one."""
    value = dict.fromkeys([*released_keys()[path], "invented"], "x")
    for index, step in reversed(list(enumerate(path))):
        if step == "*":
            step = "GET /x" if path[index - 1] in ("routes", "methods") else "x"
        value = [value] if step == "[]" else {step: value}
    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder, "tidegate.yaml")
        file.write_text(json.dumps(value, indent=1))
        done = subprocess.run([binary(), "validate", "--config", file], capture_output=True, text=True, timeout=60)
    return re.findall(r"([^.\s]+): unknown key", done.stdout + done.stderr)


for release in sorted(path for path in fixtures.FIXTURES.iterdir() if path.is_dir()):
    case = "From_" + re.sub(r"\W", "_", release.name)
    checks = UpgradeOfDeployments if (release / "deployed.json").exists() else Upgrade
    globals()[case] = type(case, (checks, unittest.TestCase), {"fixture": release})
