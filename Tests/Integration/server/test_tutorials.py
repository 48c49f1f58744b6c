"""The tutorials and the short run of the README give the output that they show."""
import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess
import tempfile
import textwrap
import unittest

from support.harness import ROOT, binary, free_port, wait_until
from support.serverless import WITH_FRAMEWORKS

FENCE = re.compile(r"^```(\w*)\n(.*?)^```\n", re.M | re.S)


def sections(text):
    """The text of each top-level section of a YAML file, by its key."""
    return {match[1]: match[0] for match in re.finditer(r"^(\w+):.*\n(?:[ \t].*\n)*", text, re.M)}


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Tutorials(unittest.TestCase):
    """Follows a page. The paragraph before a file's block says what to do with it: Create, Change or Add to the routes."""

    def setUp(self):
        home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (home / "bin").mkdir()
        (home / "bin/tidegate").symlink_to(binary())
        self.environment = {**os.environ, "PATH": f"{home / 'bin'}:{WITH_FRAMEWORKS['PATH']}", "no_proxy": "*"}
        self.folder = home
        self.logs = home
        self.ports = {shown: free_port() for shown in ("3000", "8080", "8443", "9001", "9901")}
        self.jobs = []
        self.addCleanup(self.kill_jobs)

    def kill_jobs(self):
        for job in self.jobs:
            with contextlib.suppress(ProcessLookupError):
                if job.poll() is None:
                    os.killpg(job.pid, signal.SIGKILL)
            job.wait()

    def test_the_short_run_of_the_readme(self):
        self.follow("README.md", "## A short run", outputs=3, jobs=2)

    def test_the_sam_application(self):
        self.follow("docs/tutorials/sam.md", "## 1.", outputs=5, jobs=1)

    def test_the_proxy_with_a_cache(self):
        self.follow("docs/tutorials/proxy.md", "## 1.", outputs=9, jobs=2)

    def follow(self, path, first_heading, outputs, jobs):
        page = (ROOT / path).read_text()
        page = re.sub(rf"(?<=:)({'|'.join(self.ports)})\b", lambda port: str(self.ports[port[1]]), page)
        steps = page[page.index(first_heading):]
        compared = 0
        for block in FENCE.finditer(steps):
            if block[1] == "console":
                for command, shown in re.findall(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", block[2], re.M):
                    self.compare(command, self.execute(command.partition("  # ")[0].rstrip()), shown)
                    compared += bool(shown)
            else:
                self.edit(steps[:block.start()].rstrip().rsplit("\n\n", 1)[1], block[2])
        self.assertGreaterEqual(compared, outputs)
        self.assertEqual([job.wait(40) for job in self.jobs], [0] * jobs)

    def edit(self, instruction, text):
        verb, name = re.match(r"(Create|Change|Add to the routes in) `([^`]+)`", instruction).groups()
        file = self.folder / name
        file.parent.mkdir(exist_ok=True)
        if verb == "Change":
            text = "".join({**sections(file.read_text()), **sections(text)}.values())
        elif verb == "Add to the routes in":
            text = file.read_text().replace("    routes:\n", "    routes:\n" + textwrap.indent(text, " " * 6))
        file.write_text(text)

    def execute(self, command):
        """Runs the command in a shell of its own, and returns its output. The folder and the jobs carry over, as in one terminal."""
        if command.endswith(" &"):
            return self.start(command.removesuffix(" &"))
        script = command.replace("$(jobs -p)", " ".join(str(job.pid) for job in self.jobs))
        done = subprocess.run(["bash", "-c", script], cwd=self.folder, env=self.environment, capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, 0, f"{command}\n{done.stdout}{done.stderr}")
        self.assertNotIn("warning:", done.stdout + done.stderr, command)
        if entered := re.search(r"\bcd (\S+)$", command):
            self.folder /= entered[1]
        return done.stdout

    def start(self, command):
        command = command.replace("tidegate dev", f"tidegate dev --listen {self.ports['3000']}")
        log = self.logs / f"job-{len(self.jobs)}.log"
        with log.open("w") as output:
            job = subprocess.Popen(["bash", "-c", f"exec {command}"], cwd=self.folder, env=self.environment, start_new_session=True,
                                   stdout=output, stderr=subprocess.STDOUT)
        self.jobs.append(job)

        def is_ready():
            if " dev " in command:
                return "Ready." in log.read_text()
            return listens(self.ports["9001" if " origin " in command else "8080"])

        wait_until(lambda: job.poll() is not None or is_ready(), f"`{command}` is ready", 120)
        self.assertIsNone(job.poll(), f"{command}\n{log.read_text()}")
        return log.read_text()

    def compare(self, command, output, shown):
        """Each line that the page shows is a line of the output. An ellipsis stands for any text."""
        for line in shown.splitlines():
            self.assertRegex(output, "(?m)^" + re.escape(line).replace("…", ".*") + "$", command)


if __name__ == "__main__":
    unittest.main()
