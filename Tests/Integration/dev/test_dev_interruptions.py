"""`dev` and `build` cope with a closed terminal, a replaced folder, failing storage, and another process that builds the same code."""
import concurrent.futures
import os
import pty
import shutil
import signal
import subprocess

from support.harness import DEADLINE, Process, binary, free_port, wait_until
from support.registries import BuildCase
from support.serverless import Dev, Project, command, function, get, returning, template, write
from test_build import built, python
from test_dev_resources import IDS, TABLE, Case, project

HELLO: dict[str, object] = {"template.yaml": template(Hello=function()), "src/index.js": returning("old")}


class Interruptions(BuildCase):
    def test_closing_the_terminal_stops_dev_but_a_signal_alone_does_not(self) -> None:
        terminal, device = pty.openpty()
        port = free_port()
        # The tests themselves may run under nohup.
        launcher = ["env", "--default-signal=HUP", "setsid", "--ctty"]
        child = subprocess.Popen([*launcher, binary(), "dev", "--listen", str(port)], cwd=self.project(HELLO),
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
        write(self.folder, {"template.yaml": template(Hello=function(CodeUri="a/b/src")), "a/b/src/index.js": returning("deep")})
        self.assert_body(dev, "deep")
        (self.folder / "a").rename(self.cache / "a")
        write(self.folder, {"a/b/src/index.js": returning("replaced")})
        self.assert_body(dev, "replaced")

    def test_the_temporary_folder_of_a_killed_command_is_removed_and_that_of_a_running_one_stays(self) -> None:
        self.environment["TMPDIR"] = str(self.cache)
        Dev(self.project(HELLO), environment=self.environment).__enter__().process.kill()
        abandoned = set(self.cache.glob("tidegate-*"))
        with Dev(self.folder, environment=self.environment):
            running = set(self.cache.glob("tidegate-*")) - abandoned
            foreign = self.cache / "tidegate-dev-backup"
            foreign.mkdir(0o700)
            for folder in abandoned | running | {foreign}:
                os.utime(folder, (0, 0))
            command("invoke", "Hello", folder=self.folder, environment=self.environment)
            self.assertEqual((len(abandoned), len(running), set(self.cache.glob("tidegate-*"))), (1, 1, running | {foreign}))

    def test_a_failed_download_or_a_full_disk_does_not_loosen_a_pin(self) -> None:
        self.use_offline_uv()
        for error, step in (("Max retries exceeded with url: /top", "a download failed"), ("No space left on device", "free space")):
            self.add_program("uv", f"echo 'Collecting top==1.0'; echo 'ERROR: {error}'; exit 1")
            self.project({"template.yaml": template(Hello=python()), "src/index.py": "handler = max", "src/requirements.txt": "top==1.0"})
            output = command("invoke", "Hello", folder=self.folder, environment=self.environment).stderr
            self.assertEqual((step in output, "trying again" in output), (True, False), output)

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


class Storage(Case):
    def test_an_unreadable_data_file_is_set_aside_and_a_failed_save_is_reported(self) -> None:
        state = self.enterContext(Project({}))
        self.folder = self.enterContext(Project(project(Table=TABLE)))
        with self.start(XDG_STATE_HOME=str(state)):
            self.probe("table().put_item(Item={'id': 'precious'})")
        file = next(state.rglob("dynamodb.json"))
        damaged = file.read_bytes()[:-5]
        file.write_bytes(damaged)
        file.with_name("sns.json").write_bytes(b"[]")
        file.with_name("sqs.json").write_bytes(b"\xff")
        with self.start(XDG_STATE_HOME=str(state)) as dev:
            self.assertEqual(self.probe(IDS), [])
            dev.wait_for("cannot load its data of dynamodb")
            # MiniStack writes this file first.
            file.with_suffix(".json.tmp").mkdir(exist_ok=True)
        self.assertEqual([each.read_bytes() for each in sorted(state.rglob("*.unreadable-*"))], [damaged, b"[]", b"\xff"])
        self.assertIn("Is a directory; its latest changes are lost", dev.process.output)

    def test_a_route_names_the_server_that_did_not_start(self) -> None:
        self.serve(project(Table=TABLE), TIDEGATE_MINISTACK_PYTHON="/bin/false")
        self.assertRegex(self.dev.process.output, "501: .*Table is not created: the local AWS server did not start")
