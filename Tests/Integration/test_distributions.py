"""The wheel on Debian 12 and 13, post-quantum TLS on Debian 13, and pip's build from source. Most of it runs in `make test-packages`."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from certificates import openssl
from harness import ROOT, configuration, free_port, loopback, parse_metrics, wait_until
from serverless import get, write
from test_packages import PackageCase, package, run
from test_tls_interop import server_context
from upstream import Upstream

sys.path.insert(0, str(ROOT / "ops/packaging"))
import debian_root

HYBRID = "X25519MLKEM768"


class Recipes(unittest.TestCase):
    def test_the_extra_has_what_the_binary_would_install(self):
        server = re.search(r"let packages: .* = (.*)", (ROOT / "Sources/DevTools/LocalAWS/LocalServer.swift").read_text())[1]
        runtime = re.findall(r'"\w+": "(\w+>=[^"]+)"', (ROOT / "Sources/Functions/Launch/PythonPackages.swift").read_text())
        self.assertCountEqual((ROOT / "packaging/python-dev.txt").read_text().splitlines()[1:], json.loads(server) + runtime)

    def test_pip_says_that_swift_is_missing(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        command = ["/usr/bin/python3", "-m", "pip", "install", "--no-index", "--no-build-isolation", "--target", folder, ROOT]
        done = subprocess.run(command, env={"PATH": str(folder), "PYTHONDONTWRITEBYTECODE": "1"}, capture_output=True, text=True)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("needs Swift 6.2 or newer", done.stderr)


class FromSource(PackageCase):
    def test_pip_builds_the_command(self):
        """For git+URL, pip clones and then does the same. In this folder the build is incremental."""
        run("/usr/bin/python3", "-m", "venv", self.folder / "venv")
        subprocess.run([self.folder / "venv/bin/pip", "install", "--quiet", ROOT], check=True)
        self.assertIn("(commit ", run(self.folder / "venv/bin/tidegate", "version"))

    @unittest.skipUnless((ROOT / "var/actionlint/bin/actionlint").exists(), "ops/setup needs micromamba to install actionlint")
    def test_the_release_workflow_passes_actionlint(self):
        self.assertEqual(run(ROOT / "var/actionlint/bin/actionlint", ROOT / ".github/workflows/release.yml"), "")


class DistributionCase(PackageCase):
    def enter(self, release, packages):
        """The start of a command that runs in a fresh Debian, in `self.work`."""
        self.work = self.folder / "work"
        self.work.mkdir()
        root = debian_root.cached(self.folder / "root", release, packages)
        return [*debian_root.inside(root, self.work), "env", f"--chdir={self.work}", f"HOME={self.work}"]


class Wheel(DistributionCase):
    def check_that_the_extra_works_offline(self, release, install, program):
        inside = self.enter(release, ["python3-venv", "python3-pip"])
        wheel = shutil.copy(package(r".*\.whl"), self.work)
        run(*inside, "sh", "-ec", f'{install} "$0[dev]"', wheel)
        offline = [*inside, "env", "--ignore-environment", "PATH=/usr/bin", f"HOME={self.work}", "PIP_NO_INDEX=1", self.work / program]
        run(*offline, "init", "--example", "notes")
        port = free_port()
        with self.serving([*offline, "dev", "notes", "--listen", loopback(port)], port, b"[]\n", path="/notes") as process:
            self.assertEqual(get(port, "/notes", method="POST", body=b'{"text": "milk"}', host="localhost").status, 201)
            self.assertNotIn("this happens once", process.output)

    def test_on_debian_12(self):
        self.check_that_the_extra_works_offline(12, "pip install --user --break-system-packages", ".local/bin/tidegate")

    def test_on_debian_13(self):
        self.check_that_the_extra_works_offline(13, "python3 -m venv venv; venv/bin/pip install", "venv/bin/tidegate")


class PostQuantum(DistributionCase):
    def node(self, name, upstream_port, seed, listen, key, **tls):
        config = configuration(
            upstream_port, upstream={"tls": {"trust": "tls.pem", "server_name": "localhost", **tls}}, log={"access": f"{name}.log"},
            node={"name": name, "data": name}, cluster={"listen": loopback(listen), "seeds": [loopback(seed)], "keys": [key]})
        secure = free_port()
        config["listeners"].append({"address": loopback(secure), "tls": {"certificates": [{"certificate": "tls.pem", "key": "tls.key"}]}})
        config["apis"][0]["routes"]["GET /hello"] = {"mock": {"status": 200, "body": "hello"}}
        write(self.work, {f"{name}.yaml": config})
        plain = int(config["listeners"][0]["address"].split(":")[1])
        self.enterContext(self.serving([*self.inside, "tidegate", "run", "-c", f"{name}.yaml"], plain, b"hello"))
        return secure, int(config["admin"]["listen"].split(":")[1])

    def groups(self, admin, party):
        samples = parse_metrics(get(admin, "/metrics", host="localhost").body.decode()).items()
        return {dict(labels)["group"] for (name, labels), count in samples
                if name == "tidegate_tls_key_exchanges_total" and dict(labels)["with"] == party and count}

    def test_the_hybrid_is_used_with_clients_upstreams_and_peers(self):
        """curl calls the node `front`, whose upstream is the node `back`, whose upstream has no hybrid."""
        self.inside = self.enter(13, ["curl"])
        shutil.copy(package(r".*deb13.*\.deb"), self.work / "tidegate.deb")
        run(*self.inside, "sh", "-ec", "apt-get update; apt-get install -y --no-install-recommends ./tidegate.deb")
        openssl("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost",
                "-keyout", self.work / "tls.key", "-out", self.work / "tls.pem")
        classical = server_context(self.work / "tls.pem", self.work / "tls.key")
        classical.set_ecdh_curve("prime256v1")
        seed, key = free_port(), run(*self.inside, "tidegate", "keys", "generate").strip()
        back, back_admin = self.node("back", self.enterContext(Upstream(tls=classical)).port, seed, seed, key)
        front, front_admin = self.node("front", back, seed, free_port(), key)
        cases = [([], HYBRID), (["--http1.1"], HYBRID), (["--curves", f"X25519:{HYBRID}"], HYBRID), (["--curves", "X25519"], "x25519"),
                 (["--curves", "P-384"], "secp384r1"), (["--tls-max", "1.2"], "x25519")]
        for number, (options, group) in enumerate(cases):
            shown = run(*self.inside, "curl", "-fsv", "--stderr", "-", "-o", os.devnull, "--cacert", "tls.pem", *options,
                        f"https://localhost:{front}/case{number}")
            self.assertRegex(shown, f"SSL connection using .* / {group} /")

        def logged():
            lines = [json.loads(line) for line in (self.work / "front.log").read_text().splitlines() if '"/case' in line]
            return len(lines) == len(cases) and [line["tls_group"] for line in sorted(lines, key=lambda line: line["path"])]
        self.assertEqual(wait_until(logged, "the access log has all requests"), [group for _, group in cases])
        self.assertEqual(self.groups(front_admin, "client"), {HYBRID, "x25519", "secp384r1"})
        self.assertEqual((self.groups(front_admin, "upstream"), self.groups(back_admin, "upstream")), ({HYBRID}, {"secp256r1"}))
        self.assertEqual(wait_until(lambda: self.groups(front_admin, "peer"), "the nodes have connected", 120), {HYBRID})
        plain, plain_admin = self.node("plain", back, seed, free_port(), key, post_quantum=False)
        run(*self.inside, "curl", "-fs", "-o", os.devnull, "--cacert", "tls.pem", f"https://localhost:{plain}/")
        self.assertEqual(self.groups(plain_admin, "upstream"), {"x25519"})
