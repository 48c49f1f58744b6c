"""`secrets.env` beside the configuration is read at each start, reload and upgrade, and functions cannot read it."""
import json
import os
import signal
import subprocess
import unittest

from support.harness import Gateway, binary, wait_until
from support.secrets_syntax import OWN_SYNTAX, SYNTAX
from support.serverless import function, node_settings, template, write

TOKEN = "the-first-admin-token"


def settings(body):
    config = node_settings(apis=[{"name": "app", "routes": {"GET /value": {"mock": {"status": 200, "body": body}}}}])
    config["admin"]["token"] = "${ADMIN_TOKEN}"
    return config


def set_secrets(gateway, text, token=TOKEN):
    (gateway.folder / "secrets.env").write_text(f"ADMIN_TOKEN={token}\n{text}")


def run(gateway, command, **environment):
    """The exit code and the output of a command for this node."""
    done = subprocess.run([binary(), command, "-c", gateway.path], env={**os.environ, **environment}, text=True, timeout=200, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.returncode, done.stdout


def value(gateway):
    return gateway.get("/value").body.decode()


class SecretsFile(unittest.TestCase):
    def start(self, body="${V:-unset}"):
        """As under systemd, the node's environment has the variables that the file had at the start."""
        gateway = Gateway(settings(body), {"V": "first", "ADMIN_TOKEN": TOKEN, "OWN": "started"})
        set_secrets(gateway, "V=first\n")
        return self.enterContext(gateway)

    def crash(self, gateway):
        crashed = gateway.serving_pid
        os.kill(crashed, signal.SIGKILL)
        wait_until(lambda: gateway.serving_pid != crashed, "the serving process is restarted")

    def test_a_reload_sees_changed_deleted_and_new_variables(self):
        gateway = self.start("${V:-unset} ${NEW:-unset}")
        for text, expected in (("V=second\n", "second unset"), ("", "unset unset"), ("NEW=new\n", "unset new")):
            set_secrets(gateway, text)
            self.assertEqual(run(gateway, "reload"), (0, "reloaded\n"))
            self.assertEqual(value(gateway), expected)

    def test_the_syntax_is_systemd_s(self):
        gateway = self.start("<${V}>")
        for text, expected in SYNTAX:
            set_secrets(gateway, text)
            self.assertEqual((run(gateway, "reload")[0], value(gateway)), (0, f"<{expected}>"), text)
        set_secrets(gateway, "V=a\nexport W=hidden\n")
        output = run(gateway, "reload")[1]
        self.assertIn("secrets.env:3:1: this line is ignored", output)
        self.assertNotIn("hidden", output)

    def test_a_comment_is_no_part_of_a_value(self):
        gateway = self.start("<${V}>")
        for text, expected in OWN_SYNTAX:
            (gateway.folder / "secrets.env").write_text(f"{text}ADMIN_TOKEN={TOKEN}\n")
            self.assertEqual((run(gateway, "reload"), value(gateway)), ((0, "reloaded\n"), f"<{expected}>"), text)
        set_secrets(gateway, "V=a\u00a0# b\n")
        self.assertIn("no-break space", run(gateway, "reload")[1])

    def test_a_setting_decides_between_the_file_and_the_environment(self):
        gateway = Gateway(settings("${V} ${W}"), {"V": "own-value", "COPIED": "a # as systemd reads it"})
        set_secrets(gateway, "V=filed-value\nW=only\nCOPIED=a # as systemd reads it\n")
        with gateway:
            self.assertEqual(value(gateway), "filed-value only")
            self.assertRegex(gateway.process.output, "value of V; .*node.secrets_precedence")
            self.assertNotIn("-value", gateway.process.output)
            for precedence, expected in (("file", "filed-value only"), ("environment", "own-value only")):
                gateway.config["node"]["secrets_precedence"] = precedence
                gateway.write(gateway.config)
                self.assertEqual((run(gateway, "reload"), value(gateway)), ((0, "reloaded\n"), expected))
            set_secrets(gateway, "W=changed\n")
            self.assertEqual((run(gateway, "reload", V="own-value")[0], value(gateway)), (0, "own-value changed"))
            self.crash(gateway)
            self.assertEqual(value(gateway), "own-value changed")

    def test_an_unclosed_quote_is_named_without_its_value(self):
        gateway = self.start()
        for quote in "'\"":
            set_secrets(gateway, f"V=a\nW={quote}hidden\nX=hidden\n")
            output = run(gateway, "reload")[1]
            self.assertIn("secrets.env:3:1: a quote is not closed", output)
            self.assertNotIn("hidden", output)
            set_secrets(gateway, f"V=a\nW={quote}two\nlines{quote}")
            self.assertNotIn("not closed", run(gateway, "reload")[1])

    def test_an_upgrade_and_a_restart_after_a_crash_see_the_file(self):
        gateway = self.start()
        set_secrets(gateway, "")
        self.crash(gateway)
        self.assertEqual(value(gateway), "unset")
        set_secrets(gateway, "V=crashed\n")
        self.crash(gateway)
        self.assertEqual(value(gateway), "crashed")
        wait_until(gateway.is_ready, "the node is ready")
        set_secrets(gateway, "V=upgraded\n")
        self.assertEqual((run(gateway, "upgrade")[0], value(gateway)), (0, "upgraded"))

    def test_a_restart_after_a_crash_survives_a_bad_file(self):
        gateway = self.start("${V}")
        set_secrets(gateway, "V=last valid\n")
        self.assertEqual(run(gateway, "reload")[0], 0)
        set_secrets(gateway, "")
        self.crash(gateway)
        self.assertEqual(value(gateway), "last valid")

    def test_the_service_manager_s_reload_changes_the_admin_token(self):
        gateway = self.start()
        set_secrets(gateway, "V=second\n", "the-second-admin-token")
        code, output = run(gateway, "reload")
        self.assertEqual((code, value(gateway)), (1, "first"))
        self.assertIn("SIGHUP or restart", output)
        self.assertEqual((run(gateway, "reload", MAINPID=str(gateway.process.pid))[0], value(gateway)), (0, "second"))
        self.assertEqual(gateway.admin("/config", fields={"Authorization": f"Bearer {TOKEN}"}).status, 401)

    def test_what_a_reload_cannot_apply_is_named(self):
        gateway = self.start("${OWN}")
        self.assertEqual(run(gateway, "reload", OWN="started"), (0, "reloaded\n"))
        self.assertRegex(run(gateway, "reload", OWN="changed")[1], "warning: OWN .* needs a restart")
        set_secrets(gateway, "AWS_SESSION_TOKEN=dummy\n")
        self.assertRegex(run(gateway, "reload", OWN="started")[1], "warning: .*AWS_SESSION_TOKEN.* needs a restart")
        (gateway.folder / "secrets.env").unlink()
        (gateway.folder / "secrets.env").mkdir()
        self.assertRegex(run(gateway, "reload", OWN="started", ADMIN_TOKEN=TOKEN)[1], "is not a regular file.* needs a restart")
        gateway.write({**gateway.config, "api_keys": {"partner": {"value": "${ONLY_IN_THE_COMMAND}"}}})
        code, output = run(gateway, "reload", OWN="started", ADMIN_TOKEN=TOKEN, ONLY_IN_THE_COMMAND="n" * 30)
        self.assertEqual(code, 1)
        self.assertRegex(output, "ONLY_IN_THE_COMMAND.* needs a restart")

    def test_a_function_whose_code_is_the_configuration_s_folder_gets_no_secret(self):
        code = ("exports.handler = async () => ({statusCode: 200, body: "
                "JSON.stringify([...require('fs').readdirSync('.'), ...Object.keys(process.env)])});")
        gateway = Gateway(node_settings(stacks=[{"template": "template.json"}]))
        write(gateway.folder, {"template.json": template(Hello=function(CodeUri=".")), "index.js": code, "secrets.env": "SECRET=s\n"})
        with gateway:
            self.assertEqual({"index.js", "secrets.env", "SECRET"} & set(json.loads(gateway.get("/hello").body)), {"index.js"})
