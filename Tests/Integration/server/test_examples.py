"""The examples, as somebody new starts them: what the manual shows is what comes, and Ctrl-C leaves nothing behind."""
import json
import os
import re
import shlex
import signal
import subprocess
import unittest

from support.harness import ROOT, alone, binary, wait_until

# What differs from one request to the next.
VARIABLE = re.compile(r"^(Date|x-amzn-RequestId|x-amz-apigw-id|X-Amzn-Trace-Id): .*$", re.M)


def shown(heading):
    """The commands of a section of the OpenAPI guide with their output: [(line, output)]."""
    section = (ROOT / "docs/guides/openapi.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    blocks = re.findall(r"^```console\n(.*?)^```", section, re.M | re.S)
    return [(line, output) for block in blocks for line, output in re.findall(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", block, re.M)]


# ops/quickstart tries the default ports first, so two runs at once can take the same one.
@alone
class Petstore(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.run_file = ROOT / "var/petstore/run.json"
        cls.run_file.unlink(missing_ok=True)
        command = [ROOT / "ops/quickstart", "--example", "petstore", "--binary", binary(), "--ports", "auto"]
        cls.child = subprocess.Popen(command, stdout=subprocess.DEVNULL, start_new_session=True)
        cls.addClassCleanup(cls.stop)
        wait_until(lambda: cls.child.poll() is not None or cls.run_file.exists() and cls.run_file.read_text(), "the example runs")
        cls.started = json.loads(cls.run_file.read_text())

    @classmethod
    def stop(cls):
        """Ctrl-C, once."""
        if cls.child.poll() is None:
            os.kill(cls.child.pid, signal.SIGINT)
        return cls.child.wait(40)

    def say(self, line):
        """What a command of the guide prints, whatever ports were free."""
        address = self.started["nodes"][0]["listen"]
        words = [word.replace("127.0.0.1:8080", address) for word in shlex.split(line)]
        said = subprocess.run([*words, "--silent", "--show-error"], capture_output=True, text=True, timeout=30)
        self.assertEqual(said.returncode, 0, said.stderr)
        return said.stdout.replace("\r\n", "\n")

    def test_the_guide_shows_what_comes(self):
        examples = [example for example in shown("Try the example") if example[0].startswith("curl ")]
        self.assertEqual(len(examples), 3)
        for line, output in examples:
            with self.subTest(line):
                self.assertEqual(VARIABLE.sub(r"\1: …", self.say(line)).rstrip("\n"), VARIABLE.sub(r"\1: …", output).rstrip("\n"))

    def test_what_needs_no_gateway_says_what_the_guide_shows(self):
        examples = [example for example in shown("Try the example") if not example[0].startswith("curl ")]
        self.assertEqual(len(examples), 2)
        for line, output in examples:
            with self.subTest(line):
                words = [binary(), *shlex.split(line)[1:]]
                said = subprocess.run(words, cwd=ROOT, capture_output=True, text=True, timeout=30)
                self.assertEqual((said.returncode, said.stdout), (0, output), said.stderr)

    def test_the_canary_has_fish_for_those_who_belong_to_it(self):
        pets = "curl http://127.0.0.1:8080/prod/pets -H 'X-Client: {}'"
        answers = {client: {"fish" in self.say(pets.format(client)) for _ in range(3)} for client in ("amy", "bob", "ada", "eve")}
        self.assertEqual(answers, {"amy": {True}, "bob": {True}, "ada": {False}, "eve": {False}})

    def test_z_ctrl_c_stops_everything(self):
        self.assertEqual(self.stop(), 0)
        pids = [process["pid"] for part in ("nodes", "upstreams") for process in self.started[part]]
        self.assertEqual([pid for pid in pids if os.path.exists(f"/proc/{pid}")], [])


if __name__ == "__main__":
    unittest.main()
