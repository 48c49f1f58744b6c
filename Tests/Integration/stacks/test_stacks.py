"""Stacks under `tidegate run`: deployment to a cluster with function code, revisions that are refused, and what a template declares."""
import concurrent.futures
import hashlib
import io
import json
import os
import re
import shutil
import signal
import socket
import stat
import unittest
import zipfile

from support.cluster_nodes import KEY
from support.harness import free_port, full_only, loopback, wait_until
from support.machines import Machine, Node
from support.registries import PYTHON, runtime_client_wheel, wheel
from support.serverless import (AUTHORIZED, FRAMEWORKS, Project, command, function, get, node_settings, node_with, proxy_document, reload,
                                returning, template, write)

STACK = [{"template": "app/template.yaml"}]


def archive(entries):
    """A zip file. An entry whose content is a tuple is a symbolic link."""
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as out:
        for name, content in entries.items():
            info = zipfile.ZipInfo(name)
            info.compress_type = zipfile.ZIP_DEFLATED
            info.external_attr = ((stat.S_IFLNK | 0o777) if isinstance(content, tuple) else (stat.S_IFREG | 0o644)) << 16
            out.writestr(info, content[0] if isinstance(content, tuple) else content)
    return buffer.getvalue()


def body(gateway, path="/hello"):
    response = get(gateway.port(), path)
    return response.body.decode() if response.status == 200 else response.status


class Cluster(unittest.TestCase):
    def member(self, name, seeds, files=None, **sections):
        config = node_settings(cluster={"listen": loopback(free_port()), "seeds": seeds, "keys": [KEY]}, **sections)
        config["node"]["name"] = name
        return config, files or {}

    def start(self, member):
        return self.enterContext(node_with(*member))

    def test_a_stack_reaches_nodes_that_have_neither_template_nor_code_and_survives_their_restart(self):
        data = os.urandom(9 << 20)  # several pieces on the peer link
        code = ("exports.handler = async () => ({statusCode: 200, body: require('crypto').createHash('sha256')"
                ".update(require('fs').readFileSync('data.bin')).digest('hex') + require('shared')});")
        layer = {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer.zip"}}
        first = self.start(self.member("a", [], {
            "app/template.yaml": template(Hello=function(Layers=[{"Ref": "Shared"}]), Shared=layer), "app/src/index.js": code,
            "app/src/data.bin": data, "app/layer.zip": archive({"nodejs/node_modules/shared/index.js": "module.exports = '!';"})},
            stacks=STACK))
        expected = hashlib.sha256(data).hexdigest() + "!"
        second = self.start(self.member("b", [first.config["cluster"]["listen"]]))
        self.assertEqual(body(second), expected)
        write(first.folder, {"app/src/index.js": returning("two")})
        self.assertEqual(reload(first)[0], 200)
        wait_until(lambda: body(second) == "two", "the second node runs the new code", 60)
        first.stop()
        second.stop()
        second.start()
        self.assertEqual(body(second), "two")

    def join_without_code(self, *, is_late=False):
        """Returns a new node that cannot download the cluster's only function, and that function's archive under another name."""
        first = self.start(self.member("a", [], {"app/template.yaml": template(Hello=function()), "app/src/index.js": returning("hi")},
                                       stacks=STACK))
        [code] = first.folder.glob("var/functions/**/*.zip")
        hidden = code.rename(code.with_suffix(".hidden"))
        second = node_with(*self.member("b", [first.config["cluster"]["listen"]]))
        second.is_ready = lambda: '"serving"' in second.process.output
        if is_late:
            os.killpg(first.process.pid, signal.SIGSTOP)
        try:
            self.enterContext(second)
        finally:
            os.killpg(first.process.pid, signal.SIGCONT)
        reason = "catching up with the cluster's deployments"
        wait_until(lambda: reason in second.admin("/overview", fields=AUTHORIZED).text, "the second node reports what it waits for", 60)
        refusal = second.admin("/readyz")
        self.assertEqual((refusal.status, reason in refusal.text), (503, True))
        return second, hidden

    def test_a_new_node_is_ready_when_it_serves_the_apis_of_the_cluster(self):
        second, hidden = self.join_without_code()
        wait_until(lambda: "it does not have the archive" in second.process.output, "the second node logs why its download fails", 60)
        hidden.rename(hidden.with_suffix(".zip"))
        wait_until(lambda: second.admin("/readyz").status == 200, "the second node is ready", 60)
        self.assertEqual(body(second), "hi")

    @full_only
    def test_a_node_that_joins_late_becomes_ready_without_an_api_that_no_node_can_send(self):
        second, hidden = self.join_without_code(is_late=True)
        wait_until(lambda: "cannot get an API" in second.process.output, "the second node stops waiting", 60)
        self.assertEqual((second.admin("/readyz").status, body(second)), (200, 404))
        hidden.rename(hidden.with_suffix(".zip"))
        wait_until(lambda: body(second) == "hi", "the second node serves the API", 60)

    def test_a_node_without_an_admin_token_does_not_run_functions_that_others_deploy(self):
        first = self.start(self.member("a", [], {"app/template.yaml": template(Hello=function()), "app/src/index.js": returning("hi")},
                                       stacks=STACK))
        config, files = self.member("b", [first.config["cluster"]["listen"]])
        del config["admin"]["token"]
        second = self.start((config, files))
        wait_until(lambda: "admin.token" in second.admin("/deployments").text, "the second node reports why it refuses the stack")
        self.assertEqual((body(first), body(second)), ("hi", 404))

    def test_a_node_that_joins_while_the_package_index_fails_serves_when_it_is_back(self):
        code = {"app/src/index.py": "def handler(*_):\n    import boto3\n    return {'statusCode': 200, 'body': 'hi'}"}
        functions = {"own": {"runtime": PYTHON, "handler": "index.handler", "code": "app/src", "timeout": "20s"}}
        files = code | {"app/template.yaml": template(Hello=function("/prod/own", Runtime=PYTHON)), "own.json": proxy_document("own")}
        config, _ = self.member("a", [], functions=functions, apis=[{"openapi": "own.json", "hosts": ["own.test"], "stages": {"prod": {}}}],
                                stacks=[STACK[0] | {"apis": {"ServerlessHttpApi": {"hosts": ["stack.test"]}}}])
        self.start((config, files, {"PATH": f"{FRAMEWORKS}/bin:/usr/bin"}))
        index = self.enterContext(Project({}))
        second = self.start((*self.member("b", [config["cluster"]["listen"]], code, functions=functions),
                             {"PATH": "/usr/bin", "PIP_NO_INDEX": "1", "PIP_FIND_LINKS": f"{index} ada:hunter2@localhost/wheels"}))
        wait_until(lambda: second.process.output.count("cannot apply a deployment") >= 2, "the second node refuses both APIs", 120)
        shown = second.admin("/deployments?format=text", fields=AUTHORIZED).text
        self.assertRegex(shown, "b refuses .*pip could not install awslambdaric")
        self.assertIn("ada:***@", second.process.output)
        self.assertNotIn("hunter2", shown + second.process.output)
        self.assertIn("functions cannot run on Python", second.admin("/overview", fields=AUTHORIZED).text)
        runtime_client_wheel(index)
        wait_until(lambda: "is not served" not in second.admin("/overview", fields=AUTHORIZED).text, "the node applies both APIs", 150)
        wait_until(lambda: "could not install boto3" in second.process.output, "the node reports that boto3 is still absent")
        self.assertEqual(get(second.port(), "/prod/own", host="stack.test").status, 500)
        wheel(index, "boto3", "1.30")
        wait_until(lambda: all(get(second.port(), "/prod/own", host=host).body == b"hi" for host in ("stack.test", "own.test")),
                   "the second node serves both APIs", 150)
        wait_until(lambda: "could not install" not in second.admin("/overview", fields=AUTHORIZED).text, "the warnings end", 60)

    def test_a_node_without_python_serves_a_stack_when_python_is_installed(self):
        files = {"app/template.yaml": template(Hello=function(Runtime=PYTHON)), "app/src/index.py": "def handler(*_): return 'hi'"}
        host = {"isolation": "none"}
        config, _ = self.member("a", [], stacks=STACK, function_host=host)
        first = self.start((config, files, {"PATH": f"{FRAMEWORKS}/bin:/usr/bin"}))
        python = self.enterContext(Project({})) / "python"
        second = self.start((*self.member("b", [config["cluster"]["listen"]], function_host=host), {"PATH": f"{python}/bin"}))
        wait_until(lambda: "`python3` is not on PATH" in second.process.output, "the second node refuses the stack", 120)
        python.symlink_to(FRAMEWORKS)
        wait_until(lambda: body(first) == body(second) == "hi", "both nodes serve the stack", 150)

    def test_a_node_with_a_full_disk_serves_a_stack_when_it_has_space_again(self):
        machine, host = Machine(self), {"isolation": "none"}
        first = Node(self, self.member("a", [], stacks=STACK, function_host=host)[0], machine)
        write(first.folder, {"app/template.yaml": template(Hello=function()), "app/src/index.js": returning("hi")}
              | {f"app/src/{number}": "" for number in range(200)})
        second = Node(self, self.member("b", [first.config["cluster"]["listen"]], function_host=host)[0], machine)
        machine.run(f"mkdir -p {second.data}/functions; mount -t tmpfs -o nr_inodes=100 none {second.data}/functions")
        first.start()
        second.start()
        wait_until(lambda: "No space left" in second.admin("/deployments", fields=AUTHORIZED).text, "the second node refuses the stack", 60)
        machine.run(f"mount -o remount,nr_inodes=1000 {second.data}/functions")
        with machine.network():
            wait_until(lambda: body(second) == "hi", "the second node serves the stack", 60)


class Revisions(unittest.TestCase):
    def start(self, files, **sections):
        return self.enterContext(node_with(node_settings(**{"stacks": STACK, **sections}), files))

    def test_a_call_in_flight_finishes_on_the_old_code(self):
        with socket.create_server(("127.0.0.1", 0)) as barrier, concurrent.futures.ThreadPoolExecutor() as pool:
            barrier.settimeout(30)
            waiting = ("exports.handler = async () => { await new Promise(done => "
                       f"require('net').connect({barrier.getsockname()[1]}, '127.0.0.1').on('close', done).resume());"
                       "return {statusCode: 200, body: require('fs').readFileSync('version', 'utf8')}; };")
            gateway = self.start({"app/template.yaml": template(Hello=function()), "app/src/index.js": waiting, "app/src/version": "old"})
            slow = pool.submit(body, gateway)
            connection, _ = barrier.accept()
            write(gateway.folder, {"app/src/index.js": returning("new"), "app/src/version": "new"})
            self.assertEqual(reload(gateway)[0], 200)
            self.assertEqual(body(gateway), "new")
            connection.close()
            self.assertEqual(slow.result(), "old")

    def test_a_broken_revision_is_refused_and_the_old_one_serves_also_after_a_restart(self):
        good = template(Hello=function(), Rest=function("/rest", "Api"))
        hosts = {"ServerlessHttpApi": {"hosts": ["*"]}, "ServerlessRestApi": {"hosts": ["rest.test"]}}
        gateway = self.start({"app/template.yaml": good, "app/src/index.js": returning("good")}, stacks=[{**STACK[0], "apis": hosts}])
        for broken, cause in (
                ("Resources: [", "template.yaml"),
                ({**good, "Resources": {**good["Resources"], "Hello": function(CodeUri="absent")}}, "absent"),
                ({**good, "Resources": {**good["Resources"], "Rest": function("/rest", "Api",
                    event={"Auth": {"Authorizer": "Undefined"}})}}, "Undefined"),
                ({**good, "Resources": {**good["Resources"], "Hello": function(
                    Environment={"Variables": {"A": {"Fn::ImportValue": "shared-topic"}}})}}, "shared-topic")):
            write(gateway.folder, {"app/template.yaml": broken})
            status, text = reload(gateway)
            self.assertNotEqual(status, 200, cause)
            self.assertIn(cause, text)
            self.assertEqual(body(gateway), "good")
        gateway.stop()
        shutil.rmtree(gateway.folder / "app")
        gateway.start()
        self.assertEqual((body(gateway), get(gateway.port(), "/Prod/rest", host="rest.test").body), ("good", b"good"))

    def test_two_stacks_of_one_template_both_survive_its_loss(self):
        stacks = [{**STACK[0], "name": name, "apis": {"ServerlessHttpApi": {"hosts": [f"{name}.test"]}}} for name in ("one", "two")]
        gateway = self.start({"app/template.yaml": template(Hello=function()), "app/src/index.js": returning("good")}, stacks=stacks)
        gateway.stop()
        shutil.rmtree(gateway.folder / "app")
        gateway.start()
        self.assertEqual([get(gateway.port(), "/hello", host=host).body for host in ("one.test", "two.test")], [b"good", b"good"])

    def test_unchanged_code_is_the_same_revision_and_withdrawn_code_is_deleted(self):
        gateway = self.start({"app/template.yaml": template(Hello=function()), "app/src/index.js": returning("same")})
        write(gateway.folder, {"app/src/index.js": returning("same")})
        self.assertEqual([api["outcome"] for api in json.loads(reload(gateway)[1])["deployments"]], ["unchanged"])
        archives = gateway.folder / "var/functions/archives"
        self.assertEqual(len(list(archives.iterdir())), 1)
        gateway.write({**gateway.config, "stacks": []})
        self.assertEqual(reload(gateway)[0], 200)
        self.assertEqual((body(gateway), list(archives.iterdir())), (404, []))

    def test_keys_usage_plans_and_domains_of_a_template_are_served(self):
        secret = "a-key-of-twenty-or-more-characters"
        api = {"Ref": "Api"}
        gateway = self.start({"app/src/index.js": returning("in"), "app/template.yaml": template(
            Api={"Type": "AWS::Serverless::Api", "Properties": {"StageName": "live", "Auth": {"ApiKeyRequired": True}}},
            Hello=function("/hello", "Api", event={"RestApiId": api}),
            Key={"Type": "AWS::ApiGateway::ApiKey", "Properties": {"Enabled": True, "Value": secret}},
            Plan={"Type": "AWS::ApiGateway::UsagePlan",
                  "Properties": {"ApiStages": [{"ApiId": api, "Stage": "live"}], "Quota": {"Limit": 2, "Period": "MONTH"}}},
            Link={"Type": "AWS::ApiGateway::UsagePlanKey",
                  "Properties": {"KeyId": {"Ref": "Key"}, "KeyType": "API_KEY", "UsagePlanId": {"Ref": "Plan"}}},
            Domain={"Type": "AWS::ApiGateway::DomainName", "Properties": {"DomainName": "shop.test"}},
            Mapping={"Type": "AWS::ApiGateway::BasePathMapping",
                     "Properties": {"DomainName": {"Ref": "Domain"}, "BasePath": "v1", "RestApiId": api, "Stage": "live"}})})
        key = [("x-api-key", secret)]
        statuses = [get(gateway.port(), "/live/hello").status, get(gateway.port(), "/live/hello", key).status,
                    get(gateway.port(), "/v1/hello", key, host="shop.test").status, get(gateway.port(), "/live/hello", key).status]
        self.assertEqual(statuses, [403, 200, 200, 429])
        self.assertNotIn(secret, gateway.admin("/config", fields=AUTHORIZED).text)


class Addresses(unittest.TestCase):
    def test_a_variable_with_the_aws_address_of_the_stacks_api_gets_a_warning(self):
        variables = {name: {"Fn::Sub": f"https://{api}.execute-api.us-east-1.amazonaws.com"}
                     for name, api in (("OWN_URL", "${ServerlessHttpApi}"), ("OTHER_URL", "a1b2c3d4e5"))}
        with Project({"tidegate.yaml": node_settings(stacks=STACK), "app/src/index.js": "",
                      "app/template.yaml": template(Hello=function("/hello", Environment={"Variables": variables}))}) as folder:
            result = command("validate", folder=folder)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertIn("OWN_URL has this stack's API at amazonaws.com", result.stderr)
        self.assertNotIn("OTHER_URL", result.stderr)


class Values(unittest.TestCase):
    def test_a_value_that_nothing_reads_gets_a_warning(self):
        values = {"shop-queue": "a", "shop-qeue": "b", "Table": "c", "Tabel.Arn": "d"}
        stack = template(Hello=function("/hello", Environment={"Variables": {"A": {"Fn::ImportValue": "shop-queue"}}}),
                         Table={"Type": "AWS::Serverless::SimpleTable"})
        options = ["app/template.yaml"] + [f"--value={name}={value}" for name, value in values.items()]
        with Project({"tidegate.yaml": node_settings(stacks=[STACK[0] | {"values": values}]), "app/src/index.js": "",
                      "app/template.yaml": stack}) as folder:
            for arguments in (["validate"], ["import", *options], ["build", *options]):
                result = command(*arguments, folder=folder, environment={"XDG_CACHE_HOME": str(folder / "cache")})
                self.assertEqual(result.returncode, 0, result.stderr)
                self.assertEqual(re.findall(r"the value (\S+) has no effect", result.stdout + result.stderr), ["Tabel.Arn", "shop-qeue"])


class Packages(unittest.TestCase):
    def validate(self, files, code, prepare=None):
        config = node_settings(functions={"f": {"runtime": "nodejs20.x", "handler": "index.handler", "code": code}})
        with Project({"tidegate.yaml": config, **files}) as folder:
            if prepare:
                prepare(folder)
            result = command("validate", folder=folder)
            self.assertFalse((folder / "var").exists(), "validate must not write to the data folder")
            return result

    def test_entries_that_leave_the_folder_are_refused(self):
        for entries in ({"../out": "x"}, {"/etc/out": "x"}, {"a/../../out": "x"}, {"link": ("/etc",)}, {"a/link": ("../..",)},
                        {"here": (".",), "link": ("here/..",)}):
            result = self.validate({"code.zip": archive({"index.js": "", **entries})}, "code.zip")
            self.assertEqual(result.returncode, 1, entries)
            self.assertIn("function's folder", result.stderr)
        self.assertEqual(self.validate({"code.zip": archive({"index.js": "", "bin/tool": ("../index.js",)})}, "code.zip").returncode, 0)
        linked = self.validate({"src/index.js": ""}, "src", lambda folder: (folder / "src/secret").symlink_to("../tidegate.yaml"))
        self.assertIn("the link secret", linked.stderr)

    def test_code_that_is_too_large_absent_or_no_zip_is_refused(self):
        too_large = self.validate({"src/big": ""}, "src", lambda folder: os.truncate(folder / "src/big", 251 << 20))
        for result, cause in ((too_large, "250 MiB"), (self.validate({}, "absent"), "absent"),
                              (self.validate({"code.zip": "text"}, "code.zip"), "as a zip file")):
            self.assertEqual(result.returncode, 1)
            self.assertIn(cause, result.stderr)
            self.assertIn("functions.f", result.stderr)

    def test_a_file_is_never_written_through_a_link(self):
        code = archive({"index.js": returning(""), "real/keep": "", "link": ("real",), "link/file": "x"})
        config = node_settings(stacks=STACK)
        with Project({"tidegate.yaml": config, "app/template.yaml": template(Hello=function(CodeUri="c.zip")),
                      "app/c.zip": code}) as folder:
            result = command("run", folder=folder)
            self.assertEqual(result.returncode, 1)
            self.assertIn("cannot unpack into link", result.stderr)
