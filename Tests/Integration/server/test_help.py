"""The command line explains itself: groups, examples, suggestions and completions."""
import json
import re
import shlex
import subprocess
import unittest

from support.harness import binary
from support.serverless import Project


class Help(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(Project({"typo.yaml": "listeners: [{adress: '127.0.0.1:1'}]"}))

    def tidegate(self, line):
        return subprocess.run([binary(), *shlex.split(line)], capture_output=True, text=True, timeout=60, cwd=self.folder)

    def commands(self):
        """As the man page's generator reads them."""
        root = json.loads(self.tidegate("--experimental-dump-help").stdout)["command"]
        return {each["commandName"]: each for each in root["subcommands"] if each["shouldDisplay"] and each["commandName"] != "help"}

    def check_example(self, text, commands):
        [example] = re.findall(r"Example: tidegate (.*)", text)
        name, *words = shlex.split(example)
        command = commands[name]
        if command.get("subcommands") and not words[0].startswith("-"):
            [command] = [each for each in command["subcommands"] if each["commandName"] == words[0]]
        options = {each["name"] for argument in command["arguments"] for each in argument.get("names", [])}
        self.assertLessEqual({word.lstrip("-") for word in words if word.startswith("-")}, options, example)

    def test_every_command_is_in_one_group_and_both_have_an_example(self):
        commands, listed = self.commands(), []
        parts = re.split(r"(?m)^(.*)SUBCOMMANDS:$", self.tidegate("--help").stdout)
        self.assertEqual(parts[1::2], ["DEVELOP ", "RUN ", "INSPECT ", "OPERATE "])
        for group in parts[2::2]:
            names = re.findall(r"(?m)^  ([a-z]+) ", group)
            self.check_example(group, {name: commands[name] for name in names})
            listed += names
        self.assertCountEqual(listed, commands)
        for name, command in commands.items():
            self.check_example(command["discussion"], {name: command})

    def test_a_typo_suggests_the_nearest_word(self):
        for line, meant, code in (
                ("stauts", "status", 64), ("func", "functions", 64), ("keys lst", "list", 64), ("events retyr 1", "retry", 64),
                ("events lst", "list", 1), ("help stauts", "status", 0), ("--verison", "--version", 64), ("purge --ulr=x", "--url", 64),
                ("backup --confg", "--config", 64), ("validate -config x", "--config", 64), ("events --faild", "--failed", 64),
                ("cache inspect --jsno", "--json", 64), ("validate -c typo.yaml", "address", 1)):
            with self.subTest(line):
                done = self.tidegate(line)
                self.assertRegex(done.stderr, f"id you mean ['`]{meant}['`]")
                self.assertEqual(done.returncode, code)

    def test_nothing_is_suggested_for_a_distant_word_or_a_correct_one(self):
        for line in ("xylophone", "serv", "''", "purge --soft", "backup -- --confg b"):
            with self.subTest(line):
                done = self.tidegate(line)
                self.assertNotIn("you mean", done.stderr)
                self.assertEqual(done.returncode, 64)

    def test_a_common_mistake_gets_advice(self):
        self.assertIn("--config FILE", self.tidegate("validate").stderr)
        self.assertIn("not a wildcard", self.tidegate("purge --prefix //shop.example/img/*").stderr)
        self.assertNotIn("wildcard", self.tidegate("purge --prefix //shop.example/img/").stderr)

    def test_a_protection_that_no_route_uses_gets_a_warning(self):
        protections = {"authorizer": "users", "api_key_required": True}
        for api, route, advice in (({}, {}, ["authorizer", "api_key_required"]), (protections, {}, []), ({}, protections, [])):
            configuration = {
                "listeners": [{"address": "127.0.0.1:1"}],
                "authorizers": {"users": {"type": "jwt", "issuer": "http://127.0.0.1:2", "audience": ["shop"]}},
                "usage_plans": {"gold": {"apis": ["shop"]}},
                "apis": [{"name": "shop", "routes": {"GET /": {"mock": 200, **route}}, **api}]}
            with self.subTest(api=api, route=route), Project({"tidegate.yaml": json.dumps(configuration)}) as folder:
                done = self.tidegate(f"validate -c {folder}/tidegate.yaml")
                self.assertEqual((done.returncode, re.findall(r"add `(\w+):", done.stderr)), (0, advice), done.stderr)

    def test_bash_completes_the_commands_of_all_groups(self):
        script = self.tidegate("completions bash").stdout
        script += '\nCOMP_WORDS=(tidegate ""); COMP_CWORD=1; _tidegate tidegate "" tidegate; echo "${COMPREPLY[@]}"'
        offered = subprocess.run(["bash"], input=script, capture_output=True, text=True, timeout=60).stdout.split()
        self.assertLessEqual(set(self.commands()), set(offered))
