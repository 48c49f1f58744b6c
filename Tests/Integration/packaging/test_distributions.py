"""The wheel and data folders on Debian 12 and 13, post-quantum TLS, and pip's build from source. Most runs in `make test-packages`."""
import base64
import contextlib
import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest
from unittest import mock

from debian_cache import fresh_root
from support import deployed_fixture, deployers
from support.certificates import openssl
from support.harness import ROOT, Gateway, binary, configuration, free_port, loopback, parse_metrics, wait_until
from support.ingress_site import IngressSite
from support.kube_control_plane import eventually
from support.serverless import get, write
from support.tls_contexts import server_context
from support.upstream import Upstream
from test_packages import PackageCase, package, run

HYBRID = "X25519MLKEM768"
HELLO = {"GET /hello": {"mock": {"status": 200, "body": "hello"}}}


class Recipes(unittest.TestCase):
    def test_the_extra_has_what_the_binary_would_install(self):
        server = re.search(r"let packages: .* = (.*)", (ROOT / "Sources/CLI/Builds/LocalAWS/LocalServer.swift").read_text())[1]
        runtime = re.findall(r'"\w+": "(\w+>=[^"]+)"', (ROOT / "Sources/Compute/Functions/Launch/PythonPackages.swift").read_text())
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
    def setUp(self):
        super().setUp()
        self.work = self.folder / "work"
        self.work.mkdir()
        self.in_work = ["env", f"--chdir={self.work}", f"HOME={self.work}"]
        openssl("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost",
                "-keyout", self.work / "tls.key", "-out", self.work / "tls.pem")

    def unpack_wheel(self):
        """The binary of the build for Debian 12, with that release's libraries."""
        run("/usr/bin/python3", "-m", "pip", "install", "--no-index", "--target", self.work / "wheel", package(r".*\.whl"))
        return self.work / "wheel/tidegate/bin/tidegate"


class DataFolder(DistributionCase):
    def test_each_build_opens_what_the_other_wrote(self):
        """The builds have different releases of RocksDB, libzip and zlib."""
        self.inside, self.upstream = [*self.install_deb(13, self.work), *self.in_work], self.enterContext(Upstream())
        self.upstream.on(None, lambda exchange: exchange.respond(200, [], os.urandom(5000)))
        programs = {12: self.unpack_wheel(), 13: "tidegate"}
        for writer, reader in ((12, 13), (13, 12)):
            with self.subTest(f"from Debian {writer} to {reader}"):
                with self.node(programs[writer], f"from-{writer}") as gateway:
                    contents, written = deployed_fixture.fill(gateway), self.state(gateway)
                # The second start moves RocksDB's log into a table file.
                for release in (writer, reader):
                    with self.node(programs[release], f"from-{writer}") as gateway:
                        self.assertEqual(self.state(gateway), written)
                        if release == reader:
                            self.assertEqual(deployed_fixture.losses(gateway, contents), [])

    @contextlib.contextmanager
    def node(self, program, data):
        config = deployers.settings(
            **deployed_fixture.SECTIONS, cache={"ram": "16MiB", "disk": "256MiB"},
            upstreams={"main": {"endpoints": [loopback(self.upstream.port)]}},
            apis=[{"name": "pages", "hosts": ["localhost"],
                   "routes": {**HELLO, "GET /page": {"upstream": "main", "cache": {"default_ttl": "1h"}}}}])
        config["node"]["data"] = data
        write(self.work, {**deployed_fixture.STACK_FILES, "tidegate.yaml": config})
        gateway = Gateway(config)
        self.addCleanup(gateway.__exit__, AssertionError, None, None)
        with self.serving([*self.inside, program, "run"], gateway.port(), b"hello") as gateway.process:
            eventually(lambda: gateway.is_ready() and deployers.admin(gateway, "/cache")["disk"]["on"], "the disk cache is on")
            yield gateway
            eventually(lambda: deployers.admin(gateway, "/cache")["disk"]["pending_bytes"] == 0, "the page is on disk")
            gateway.stop()

    def state(self, gateway):
        """The revisions, and the digest of a page that the upstream never sends twice."""
        revisions = set(re.findall(r'"revision": ?"(\w+)"', json.dumps(deployers.admin(gateway, "/deployments"))))
        page = get(gateway.port(), "/page", host="localhost")
        self.assertEqual((bool(revisions), page.status), (True, 200))
        return revisions, hashlib.sha256(page.body).hexdigest()


class Wheel(DistributionCase):
    def check_that_the_extra_works_offline(self, release, install, program):
        inside = [*fresh_root(self.folder / "root", release, ["python3-venv", "python3-pip"], self.work), *self.in_work]
        wheel = shutil.copy(package(r".*\.whl"), self.work)
        run(*inside, "sh", "-ec", f'{install} --no-compile "$0[dev]"', wheel)
        offline = [*inside, "env", "--ignore-environment", "PATH=/usr/bin", f"HOME={self.work}", "PIP_NO_INDEX=1",
                   "AWS_EC2_METADATA_DISABLED=true", self.work / program]
        run(*offline, "init", "--example", "notes")
        port = free_port()
        with self.serving([*offline, "dev", "notes", "--listen", loopback(port)], port, b"[]\n", path="/notes") as process:
            self.assertEqual(get(port, "/notes", method="POST", body=b'{"text": "milk"}', host="localhost").status, 201)
            self.assertNotIn("this happens once", process.output)
        self.check_that_it_finds_the_authorities_where_fedora_has_them(offline)

    def check_that_it_finds_the_authorities_where_fedora_has_them(self, program):
        for name in ("usr/lib/ssl", "etc/ssl"):
            shutil.rmtree(self.folder / "root" / name)
        write(self.folder / "root", {"etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem": (self.work / "tls.pem").read_text()})
        upstream, port = self.enterContext(Upstream(tls=server_context(self.work / "tls.pem", self.work / "tls.key"))), free_port()
        config = configuration(upstream.port, upstream={"tls": {"server_name": "localhost"}}, listener={"address": loopback(port)})
        config["apis"][0]["routes"].update(HELLO)
        write(self.work, {"tidegate.yaml": config})
        with self.serving([*program, "run"], port, b"hello") as process:
            self.assertEqual(get(port, "/").status, 200, process.output)

    def test_it_needs_only_glibc_2_35_and_the_libraries_that_every_system_has(self):
        self.assertLessEqual(int(re.search(r"manylinux_2_(\d+)", package(r".*\.whl").name)[1]), 35)
        loaded = run("ldd", self.unpack_wheel())
        outside = set(re.findall(r"(?m)^\s(lib[\w+]+)\S* => (?!.*/tidegate\.libs/)", loaded))
        self.assertEqual(outside - {"libpthread"}, {"libc", "libm", "libz", "libstdc++", "libgcc_s"})

    def test_it_refuses_the_password_hashes_that_it_cannot_check(self):
        hashed = run("openssl", "passwd", "-apr1", "tea").strip()
        for program, status in ((binary(), 200), (self.unpack_wheel(), 401)):
            with mock.patch.dict(os.environ, TIDEGATE_BIN=str(program)), IngressSite() as site, Upstream() as app:
                site.service("app", app.port)
                site.secret("users", {"auth": f"ann:{hashed}\nbob:{{PLAIN}}tea"})
                site.ingress("a", auth_type="basic", auth_secret="users")
                site.start()
                logins = [{"Authorization": "Basic " + base64.b64encode(pair).decode()} for pair in (b"ann:tea", b"bob:tea")]
                self.assertEqual([site.request("a.test", "/", login).status for login in logins], [status, 200])
                if status == 401:
                    site.expect_event("a", "line 1 of `auth`.*needs APR-util")

    def test_on_debian_12(self):
        self.check_that_the_extra_works_offline(12, "pip install --user --break-system-packages", ".local/bin/tidegate")

    def test_on_debian_13(self):
        self.check_that_the_extra_works_offline(13, "python3 -m venv venv; venv/bin/pip install", "venv/bin/tidegate")


class PostQuantum(DistributionCase):
    def node(self, name, upstream_port, seed, listen, key, program="tidegate", **tls):
        config = configuration(
            upstream_port, upstream={"tls": {"trust": "tls.pem", "server_name": "localhost", **tls}}, log={"access": f"{name}.log"},
            node={"name": name, "data": name}, cluster={"listen": loopback(listen), "seeds": [loopback(seed)], "keys": [key]})
        secure = free_port()
        config["listeners"].append({"address": loopback(secure), "tls": {"certificates": [{"certificate": "tls.pem", "key": "tls.key"}]}})
        config["apis"][0]["routes"].update({**HELLO, f"GET /{name}": {"mock": 200}})
        write(self.work, {f"{name}.yaml": config})
        plain = int(config["listeners"][0]["address"].split(":")[1])
        self.processes[name] = self.enterContext(self.serving([*self.inside, program, "run", "-c", f"{name}.yaml"], plain, b"hello"))
        return secure, int(config["admin"]["listen"].split(":")[1])

    def groups(self, admin, party):
        samples = parse_metrics(get(admin, "/metrics", host="localhost").body.decode()).items()
        return {dict(labels)["group"] for (name, labels), count in samples
                if name == "tidegate_tls_key_exchanges_total" and dict(labels)["with"] == party and count}

    def await_members(self, count, *admins):
        line = b'tidegate_cluster_members{state="alive"} %d\n' % count
        eventually(lambda: all(line in get(admin, "/metrics", host="localhost").body for admin in admins), f"{count} nodes are alive", 120)

    def test_the_hybrid_is_used_with_clients_upstreams_and_peers(self):
        """curl calls the node `front`, whose upstream is the node `back`, whose upstream has no hybrid."""
        self.inside, self.processes = [*self.install_deb(13, self.work), *self.in_work], {}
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
        self.assertEqual(eventually(lambda: self.groups(front_admin, "peer"), "the nodes have connected", 120), {HYBRID})

        # The wheel has Debian 12's OpenSSL. Its node joins the same cluster, which then loses its seed.
        seed_left = free_port()
        older, older_admin = self.node("older", front, seed, seed_left, key, program=self.unpack_wheel())
        run(*self.inside, "curl", "-fs", "-o", os.devnull, "--cacert", "tls.pem", f"https://localhost:{older}/")
        eventually(lambda: self.groups(front_admin, "peer") == {HYBRID, "x25519"}, "the older node has connected", 120)
        self.assertEqual([self.groups(older_admin, party) for party in ("client", "upstream", "peer")], [{"x25519"}] * 3)
        self.processes["back"].kill()
        self.await_members(2, front_admin, older_admin)

        plain, plain_admin = self.node("plain", front, seed_left, free_port(), key, post_quantum=False)
        self.await_members(3, front_admin, older_admin, plain_admin)
        run(*self.inside, "curl", "-fs", "-o", os.devnull, "--cacert", "tls.pem", f"https://localhost:{plain}/front")
        self.assertEqual(self.groups(plain_admin, "upstream"), {"x25519"})
