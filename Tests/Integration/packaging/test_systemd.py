"""The Debian package under a real systemd, in one boot of a virtual machine. `make test-packages` runs this, as root.

TIDEGATE_RELEASE_DEB names the Debian 12 package of the last release.
"""
import json
import os
import pathlib
import platform
import re
import tempfile
import unittest

import debian_guest
from support.secrets_syntax import SYNTAX
from support.serverless import proxy_document
from test_packages import package, run

CONFIGURATION, SECRETS = "/etc/tidegate/tidegate.yaml", "/etc/tidegate/secrets.env"
CGROUP = "/sys/fs/cgroup/system.slice/tidegate.service"
DROP_INS = "/run/systemd/system/tidegate.service.d"
# The restrictions of release 0.2.0's unit. A node keeps them through every upgrade in place.
OLDER_UNIT = "[Service]\nDelegate=no\nProtectControlGroups=yes\nRestrictSUIDSGID=yes\n"
HELLO = "Hello from Tidegate"
LOAD = "until [ -e /root/enough ]; do curl -s -o /dev/null -w '%{http_code}\\n' http://127.0.0.1:8080/hello; sleep 0.5; done"
FUNCTIONS = {
    "node/index.js": """
const fs = require('fs');
exports.handler = async () => ({statusCode: 200, body: JSON.stringify({
  folder: process.cwd(), variables: Object.keys(process.env), sees: ['/etc/tidegate', '/var/lib/tidegate'].filter(fs.existsSync)})});
""",
    "python/index.py": """
import os
def handler(event, context):
    if event["path"].endswith("/leak"):
        # The node's sampling does not count an anonymous file, so only the kernel can stop this.
        leak = os.memfd_create("leak")
        for _ in range(512):
            os.write(leak, bytes(1 << 20))
    return {"statusCode": 200, "body": os.getcwd()}
"""}


def with_functions():
    def function(runtime, code):
        return {"runtime": runtime, "code": f"/srv/{code}", "handler": "index.handler", "timeout": "25s", "scratch": "16MiB"}
    config = {"node": {"data": "/var/lib/tidegate"}, "listeners": [{"address": "127.0.0.1:80"}],
              "admin": {"listen": "127.0.0.1:9901", "token": "${ADMIN_TOKEN}"},
              "functions": {"node": function("nodejs18.x", "node"), "python": function("python3.11", "python")},
              "apis": [{"openapi": "api.json", "stages": {"prod": {}}}]}
    return {CONFIGURATION: json.dumps(config), "/etc/tidegate/api.json": json.dumps(proxy_document("node", "python")),
            SECRETS: "ADMIN_TOKEN=the-first-admin-token\n", **{f"/srv/{name}": code for name, code in FUNCTIONS.items()}}


def dependencies(deb):
    return re.findall(r"(?:^|, )([^\s,]+)", run("dpkg-deb", "--field", deb, "Depends"))


@unittest.skipUnless("TIDEGATE_RELEASE_DEB" in os.environ, "runs in make test-packages")
@unittest.skipUnless(platform.machine() == "x86_64", "the virtual machine is an x86-64 one")
class Service(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="tidegate-guest-")))
        debs = {"new": package(r".*\+deb12_.*\.deb"), "release": pathlib.Path(os.environ["TIDEGATE_RELEASE_DEB"])}
        libraries = {name for deb in debs.values() for name in dependencies(deb)}
        machine = debian_guest.machine_with(["bubblewrap", "nodejs", "python3", *sorted(libraries)])
        cls.guest = cls.enterClassContext(debian_guest.Guest(machine, folder))
        for name, deb in debs.items():
            cls.guest.put(f"/root/{name}.deb", debian_guest.uncompressed(deb, folder))

    def setUp(self):
        self.addCleanup(self.guest.run, "dpkg --purge tidegate; rm -rf /etc/tidegate /var/lib/tidegate; systemctl reset-failed")

    def install(self, name):
        return self.guest.run(f"dpkg --force-confold --install /root/{name}.deb")

    def get(self, path, port=8080):
        return self.guest.run(f"curl --silent --show-error --max-time 60 http://127.0.0.1:{port}{path}")

    def state(self, name):
        return self.guest.run(f"systemctl show --value --property={name} tidegate")

    def assert_functions_run(self):
        report = json.loads(self.get("/prod/node", 80))
        self.assertEqual((report.get("folder"), report.get("sees")), ("/var/task", []), report)
        self.assertNotIn("ADMIN_TOKEN", report["variables"])
        self.assertEqual(self.get("/prod/python", 80), "/var/task")
        limits = self.guest.run(f"cat {CGROUP}/function-*/memory.max {CGROUP}/function-*/pids.max").split()
        self.assertEqual(set(limits), {str((128 + 16) << 20), "1024"})

    def test_installation_reload_and_removal(self):
        guest = self.guest
        guest.run("systemd-run --unit=other python3 -m http.server --bind 127.0.0.1 8080")
        guest.wait_until("curl --silent http://127.0.0.1:8080/")
        self.assertIn("the service did not start", self.install("new"))
        self.assertEqual(guest.run("dpkg-query --show --showformat='${Status}' tidegate"), "install ok installed")
        guest.run("systemctl stop other; systemctl restart tidegate")
        self.assertEqual(self.get("/hello"), HELLO)
        self.assertEqual(self.state("UnitFileState"), "enabled")

        guest.run(f"echo GREETING=Welcome >{SECRETS}; sed -i 's/Hello from/${{GREETING}} from/' {CONFIGURATION}; systemctl reload tidegate")
        self.assertEqual(self.get("/hello"), "Welcome from Tidegate")
        self.assertNotEqual(guest.attempt(f": >{SECRETS}; systemctl reload tidegate")[0], 0)
        self.assertEqual(self.get("/hello"), "Welcome from Tidegate")
        # Only systemd can read such a file.
        guest.run(f"echo GREETING=Hello >{SECRETS}; chmod 600 {SECRETS}; systemctl restart tidegate; systemctl reload tidegate")
        self.assertEqual(self.get("/hello"), HELLO)

        guest.run("dpkg --remove tidegate")
        self.assertEqual(self.state("ActiveState"), "inactive")
        guest.run(f"test ! -e {CGROUP}; test ! -e /usr/bin/tidegate; test -e {SECRETS}")
        guest.run(f"dpkg --purge tidegate; test ! -e {SECRETS}; test -d /var/lib/tidegate")

    def test_functions_run_in_the_sandbox_with_their_limits(self):
        guest = self.guest
        self.install("new")
        for path, content in with_functions().items():
            guest.put(path, content)
        guest.run("systemctl restart tidegate")
        self.assert_functions_run()
        master = self.state("MainPID")

        self.assertIn("Internal server error", self.get("/prod/python/leak", 80))
        self.assertRegex(guest.run(f"cat {CGROUP}/memory.events"), r"oom_kill [1-9]")
        guest.wait_until("journalctl --unit=tidegate | grep 'Error Type: Runtime.OutOfMemory'")
        self.assertEqual(guest.run(f"ls -d {CGROUP}/function-* | wc -l"), "1")
        self.assert_functions_run()

        # ExecReload must be able to start although the service's cgroup now has children.
        guest.run(f"echo ADMIN_TOKEN=the-second-admin-token >{SECRETS}; systemctl reload tidegate")
        guest.run("curl --fail --silent --header 'Authorization: Bearer the-second-admin-token' http://127.0.0.1:9901/config")
        self.assertNotIn("systemctl restart", self.install("new"))
        guest.wait_until(f"[ /proc/{master}/exe -ef /usr/bin/tidegate ]")
        self.assert_functions_run()
        self.assertEqual((self.state("ActiveState"), self.state("MainPID")), ("active", master))

        guest.run(f"kill -KILL {master}")
        guest.wait_until("[ $(systemctl show --value -p NRestarts tidegate) = 1 ] && systemctl is-active tidegate")
        self.assert_functions_run()

    def test_an_upgrade_in_place_from_the_release(self):
        guest = self.guest
        self.install("release")
        guest.run(f"echo GREETING=Old >{SECRETS}; sed -i 's/Hello from/${{GREETING}} from/' {CONFIGURATION}; systemctl restart tidegate")
        self.assertEqual(self.get("/hello"), "Old from Tidegate")
        master = self.state("MainPID")
        guest.run(f"echo GREETING=New >{SECRETS}")
        guest.put("/root/load", LOAD)
        guest.run("systemd-run --unit=load --property=StandardOutput=file:/root/statuses sh /root/load")

        self.assertNotIn("systemctl restart", self.install("new"))
        guest.wait_until(f"[ /proc/{master}/exe -ef /usr/bin/tidegate ]")
        guest.run("touch /root/enough")
        guest.wait_until("! systemctl is-active load")
        self.assertEqual(guest.run("sort -u /root/statuses"), "200")
        self.assertEqual(self.get("/hello"), "New from Tidegate")
        guest.run(f"echo GREETING=Newer >{SECRETS}; systemctl reload tidegate")
        self.assertEqual((self.get("/hello"), self.state("MainPID")), ("Newer from Tidegate", master))

        for path, content in with_functions().items():
            guest.put(path, content)
        guest.run("systemctl restart tidegate")
        self.assert_functions_run()

    def test_an_upgrade_asks_for_a_restart_if_an_older_unit_started_the_node(self):
        guest = self.guest
        self.addCleanup(guest.run, f"rm -rf {DROP_INS}")
        guest.put(f"{DROP_INS}/older.conf", OLDER_UNIT)
        self.install("release")
        self.assertEqual(self.get("/hello"), HELLO)
        master = self.state("MainPID")
        guest.run(f"rm -r {DROP_INS}")

        self.assertIn("systemctl restart tidegate", self.install("new"))
        guest.wait_until(f"[ /proc/{master}/exe -ef /usr/bin/tidegate ]")
        for path, content in with_functions().items():
            guest.put(path, content)
        guest.run(f"kill -HUP {master}")
        guest.wait_until("journalctl --unit=tidegate | grep 'restart the node without a filter'")
        guest.run("systemctl restart tidegate")
        self.assert_functions_run()

    def test_systemd_reads_secrets_as_the_node_does(self):
        for text, expected in SYNTAX:
            self.guest.put("/root/syntax.env", text)
            shown = self.guest.run("systemd-run --quiet --pipe --property=EnvironmentFile=/root/syntax.env sh -c 'printenv V; echo .'")
            self.assertEqual(shown, f"{expected}\n.".strip(), text)
