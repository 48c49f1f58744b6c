"""The packages of `make package` install without Swift and serve. `make test-packages` makes them and runs this, as root."""
import contextlib
import hashlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tarfile
import tempfile
import unittest

from debian_cache import fresh_root
from support.harness import ROOT, Process, binary, free_port, loopback, wait_until
from support.serverless import function, get, node_settings, returning, template, write

DIST = pathlib.Path(os.environ.get("TIDEGATE_DIST", ROOT / "dist"))
GATEWAY_IMAGE, FUNCTIONS_IMAGE = r"(?!.*functions).*\.oci\.tar", r".*functions\.oci\.tar"
PROJECT = {"template.yaml": template(Hello=function()), "src/index.js": returning("from a function")}


def run(*command):
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=900)
    if done.returncode != 0:
        raise AssertionError(f"{command} ended with {done.returncode}:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


def package(pattern):
    [found] = [path for path in DIST.iterdir() if re.fullmatch(pattern, path.name)]
    return found


class ContainerFiles(unittest.TestCase):
    def test_the_shipped_configurations_are_valid(self):
        environment = {**os.environ, "CLUSTER_KEY": run(binary(), "keys", "generate").strip(), "ADMIN_TOKEN": "t" * 32}
        for name in ("debian/tidegate.yaml", "container.yaml", "compose-node.yaml"):
            done = subprocess.run([binary(), "validate", "-c", ROOT / "packaging" / name], capture_output=True, text=True, env=environment)
            self.assertEqual(done.returncode, 0, done.stderr)


@unittest.skipUnless("TIDEGATE_DIST" in os.environ, "runs in make test-packages")
class PackageCase(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="tidegate-package-")))
        self.folder.chmod(0o755)

    @contextlib.contextmanager
    def serving(self, command, port, body, environment=None, path="/hello"):
        """Runs a command until it responds to `path` with `body`."""
        process = Process(command, self.folder, environment)

        def response():
            process.require_alive()
            with contextlib.suppress(OSError):
                return get(port, path, host="localhost")
        try:
            self.assertEqual(wait_until(response, "the gateway responds", 300).body, body, process.output)
            yield process
        finally:
            process.kill()

    def install_deb(self, release, *shared):
        """Installs the package in a fresh Debian, and returns the start of a command that runs there."""
        inside = fresh_root(self.folder / "root", release, ["nodejs", "bubblewrap", "curl"], *shared)
        shutil.copy(package(rf".*\+deb{release}_.*\.deb"), self.folder / "root/tidegate.deb")
        run(*inside, "sh", "-ec", "apt-get update; apt-get install -y --no-install-recommends /tidegate.deb")
        return inside

    def with_free_ports(self, path):
        port = free_port()
        path.write_text(re.sub(r"[\d.]+:8080", loopback(port), path.read_text()).replace("127.0.0.1:9901", loopback(free_port())))
        return port


class Packages(PackageCase):
    def with_a_function(self, folder):
        config = node_settings(stacks=[{"template": "template.yaml"}])
        config["node"]["data"] = "/var/lib/tidegate"
        write(folder, {**PROJECT, "tidegate.yaml": config})
        return int(config["listeners"][0]["address"].split(":")[1])

    def test_the_checksums_match(self):
        listed = dict(line.split()[::-1] for line in (DIST / "SHA256SUMS").read_text().splitlines())
        self.assertEqual(listed, {p.name: hashlib.sha256(p.read_bytes()).hexdigest() for p in DIST.iterdir() if p.name != "SHA256SUMS"})
        self.assertIn("libssl", (DIST / "LIBRARIES.txt").read_text())

    def test_other_users_can_read_the_packages(self):
        self.assertEqual([path for path in (DIST, *DIST.iterdir()) if not path.stat().st_mode & 0o004], [])

    def test_the_deb_serves_in_a_fresh_debian_12(self):
        self.check_the_deb(12)

    def test_the_deb_serves_in_a_fresh_debian_13(self):
        self.check_the_deb(13)

    def check_the_deb(self, release):
        root, inside = self.folder / "root", self.install_deb(release)
        self.assertEqual(list(root.rglob("libswift*")), [])
        # The binary refers to it only weakly, so it would also start without it.
        self.assertIn("libaprutil", run(*inside, "ldd", "/usr/bin/tidegate"))
        self.assertRegex(run(*inside, "tidegate", "version"), r"\(commit [0-9a-f]{7}\)")
        self.assertTrue((root / "usr/share/bash-completion/completions/tidegate").stat().st_size)
        self.assertTrue((root / "etc/systemd/system/multi-user.target.wants/tidegate.service").is_symlink())
        # The user, capability and command of the unit.
        start = re.search(r"^ExecStart=(.*)", (root / "lib/systemd/system/tidegate.service").read_text(), re.M)[1].split()
        service = [*inside, "setpriv", "--reuid=tidegate", "--regid=tidegate", "--init-groups", "--no-new-privs",
                   "--inh-caps=+net_bind_service", "--ambient-caps=+net_bind_service", *start]
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(f"\0{self.folder.name}")
        manager.settimeout(30)
        port = self.with_free_ports(root / "etc/tidegate/tidegate.yaml")
        with self.serving(service, port, b"Hello from Tidegate\n", {"NOTIFY_SOCKET": f"@{self.folder.name}"}) as process:
            self.assertEqual(manager.recv(100), b"READY=1")
            run(*inside, "dpkg", "--install", "/tidegate.deb")
            self.assertIn("upgraded", run(*inside, "tidegate", "upgrade", "-c", "/etc/tidegate/tidegate.yaml"))
            process.send(signal.SIGTERM)
            self.assertEqual(process.wait(30), 0)
        with self.serving(service, self.with_a_function(root / "etc/tidegate"), b"from a function"):
            pass
        run(*inside, "dpkg", "--purge", "tidegate")
        self.assertFalse((root / "usr/bin/tidegate").exists())

    def test_the_images_have_their_user_authorities_and_time_zones(self):
        for pattern in (GATEWAY_IMAGE, FUNCTIONS_IMAGE):
            with self.subTest(pattern), tarfile.open(package(pattern)) as archive:
                [manifest] = json.load(archive.extractfile("manifest.json"))
                self.assertEqual(json.load(archive.extractfile(manifest["Config"]))["config"]["User"], "65532:65532")
                layer = self.enterContext(tarfile.open(fileobj=archive.extractfile(manifest["Layers"][0])))
                self.assertEqual(layer.getmember("var/lib/tidegate").uid, 65532)
                self.assertGreater(layer.extractfile("etc/ssl/certs/ca-certificates.crt").read().count(b"BEGIN CERTIFICATE"), 50)
                self.assertEqual(layer.extractfile("usr/share/zoneinfo/US/Eastern").read(4), b"TZif")

    def test_the_wheel_has_an_example_that_runs_with_its_table(self):
        run("/usr/bin/python3", "-m", "venv", self.folder / "venv")
        run(self.folder / "venv/bin/pip", "install", "--no-index", package(r".*\.whl"))
        program = self.folder / "venv/bin/tidegate"
        # As on a new machine, the local server and the CDK are installed first.
        fresh = ["env", "--unset=TIDEGATE_MINISTACK_PYTHON", f"XDG_CACHE_HOME={self.folder}/.cache"]
        for name in ("notes", "notes-serverless", "notes-cdk"):
            subprocess.run([program, "init", "--example", name], cwd=self.folder, check=True, capture_output=True)
            port = free_port()
            with self.serving([*fresh, program, "dev", "--listen", loopback(port)], port, b"[]\n", path="/notes"):
                self.assertEqual(get(port, "/notes", method="POST", body=b'{"text": "milk"}', host="localhost").status, 201)
                self.assertIn(b"milk", get(port, "/notes", host="localhost").body)
            shutil.rmtree(self.folder / name)

    def test_the_wheel_is_all_that_a_developer_needs(self):
        run("/usr/bin/python3", "-m", "venv", self.folder / "venv")
        run(self.folder / "venv/bin/pip", "install", "--no-index", package(r".*\.whl"))
        write(self.folder, PROJECT)
        port = free_port()
        with self.serving([self.folder / "venv/bin/tidegate", "dev", "--listen", loopback(port)], port, b"from a function") as process:
            mapped = pathlib.Path(f"/proc/{process.pid}/maps").read_text()
            self.assertNotIn("libswift", mapped)
            self.assertIn("tidegate.libs/librocksdb", mapped)

    def test_the_wheel_works_from_each_installer(self):
        wheel, tools = package(r".*\.whl"), ROOT / "var/installers/venv/bin"
        # Without a package index, pipx cannot fetch the pip that it shares between its environments.
        run("/usr/bin/python3", "-m", "venv", self.folder / "shared")
        user = ["env", "--ignore-environment", f"HOME={self.folder}", "PATH=/usr/bin:/bin", "PIP_NO_INDEX=1", "PIP_BREAK_SYSTEM_PACKAGES=1",
                f"PIPX_SHARED_LIBS={self.folder}/shared", f"PIPX_BIN_DIR={self.folder}/pipx", "AWS_EC2_METADATA_DISABLED=true"]
        run(*user, "python3", "-m", "pip", "install", "--user", wheel)
        run(*user, tools / "pipx", "install", wheel)
        write(self.folder, PROJECT)
        for command in ([self.folder / ".local/bin/tidegate"], ["python3", "-m", "tidegate"], [self.folder / "pipx/tidegate"],
                        [tools / "uvx", "--offline", "--python=/usr/bin/python3", "--from", wheel, "tidegate"]):
            port = free_port()
            with self.subTest(command[0]), self.serving([*user, *command, "dev", "--listen", loopback(port)], port, b"from a function"):
                pass

    def test_an_installation_needs_nothing_of_the_build(self):
        build = os.path.dirname(binary())
        run("/usr/bin/python3", "-B", ROOT / "packaging/scripts/package.py", "--build", build, "--install", self.folder / "prefix")
        program = self.folder / "prefix/bin/tidegate"
        self.assertNotRegex(run("ldd", program), f"swift|{ROOT}")
        self.assertIn("tidegate backup", run("zcat", self.folder / "prefix/share/man/man1/tidegate.1.gz"))
        shutil.copy(ROOT / "packaging/container.yaml", self.folder / "tidegate.yaml")
        (self.folder / "tidegate.yaml").write_text((self.folder / "tidegate.yaml").read_text().replace("/var/lib/tidegate", "var"))
        with self.serving([program, "run"], self.with_free_ports(self.folder / "tidegate.yaml"), b"Hello from Tidegate\n"):
            pass
