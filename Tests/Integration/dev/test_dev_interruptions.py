"""`dev` and `build` cope with a closed terminal, a replaced folder, and another process that builds the same code."""
import concurrent.futures
import os
import pty
import shutil
import signal
import subprocess

from support.harness import DEADLINE, Process, binary, free_port, wait_until
from support.registries import BuildCase
from support.serverless import command, function, get, returning, template, write
from test_build import built

HELLO: dict[str, object] = {"template.yaml": template(Hello=function()), "src/index.js": returning("old")}


class Interruptions(BuildCase):
    def test_closing_the_terminal_stops_dev_but_a_signal_alone_does_not(self) -> None:
        terminal, device = pty.openpty()
        port = free_port()
        child = subprocess.Popen(["setsid", "--ctty", binary(), "dev", "--listen", str(port)], cwd=self.project(HELLO),
                                 stdin=device, stdout=device, stderr=device, env=os.environ | self.environment)
        self.addCleanup(child.kill)
        os.close(device)
        output = b""
        while b"Ready." not in output:
            output += os.read(terminal, 4096)
        child.send_signal(signal.SIGHUP)
        self.assertEqual(get(port, "/hello", host="localhost").body, b"old")
        os.close(terminal)
        self.assertEqual(child.wait(DEADLINE), 0)

    def test_a_replaced_project_folder_is_served(self) -> None:
        dev = self.serve(HELLO)
        self.assert_body(dev, "old")
        dev.process.output_path = self.folder.rename(self.cache / "moved") / dev.process.output_path.name
        write(self.folder, HELLO | {"src/index.js": returning("cloned")})
        self.assert_body(dev, "cloned")
        shutil.rmtree(self.folder)
        dev.get("/hello")
        write(self.folder, HELLO | {"src/index.js": returning("restored")})
        self.assert_body(dev, "restored")

    def test_a_second_build_of_the_same_code_waits_for_the_first(self) -> None:
        started, released = self.cache / "started", self.cache / "released"
        recipe = f"cp index.js $(ARTIFACTS_DIR); touch {started}; until test -e {released}; do sleep 0.05; done"
        folder = self.project(HELLO | {"template.yaml": template(Hello=built(function(), "makefile")),
                                       "src/Makefile": f"build-Hello:\n\t{recipe}\n"})
        with concurrent.futures.ThreadPoolExecutor() as pool:
            first = pool.submit(command, "invoke", "Hello", folder=folder, environment=self.environment)
            try:
                wait_until(started.exists, "the first build")
                second = Process([binary(), "invoke", "Hello"], folder, self.environment)
                self.addCleanup(second.kill)
                wait_until(lambda: "Waiting for another tidegate process" in second.output, "the second waits")
            finally:
                released.touch()
        self.assertIn('"old"', first.result().stdout)
        self.assertEqual((second.wait(), '"old"' in second.output, "$ make" in second.output), (0, True, False), second.output)
