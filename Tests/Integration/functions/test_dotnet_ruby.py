"""Our bootstraps and builders for .NET and Ruby, with the real toolchains and no package registry."""
import json
import os
import pathlib
import re
import socket
import subprocess
import unittest
from typing import Any

from support import deployers
from support.corpus import CORPUS
from support.harness import ROOT, free_port, full_only, wait_until
from support.isolated_cluster import zipped
from support.serverless import Dev, Project, command, function, get, node_settings, node_with, template, write

RECORDINGS = CORPUS / "events/localstack-lambda/test_lambda_common.snapshot.json"
DOTNET = ROOT / "var/dotnet/lib/dotnet"
RUBY = """LOG = Logger.new($stdout)
def echo(event:, context:)
  LOG.warn("careful")
  event
end
module Shop
  class App
    def self.fail(event:, context:) = raise("Error: some_error_msg")
    def self.stream(**) = StringIO.new("[1]")
    def self.variables(**) = ENV.to_h
    def self.context(event:, context:) = [context.function_name, context.memory_limit_in_mb, context.get_remaining_time_in_millis > 0]
    def self.layer(**) = require("word") && WORD
    def self.wait(**) = sleep
    def self.grow(**) = ["x" * (200 << 20), sleep]
  end
end"""
PROJECT = """<Project Sdk="Microsoft.NET.Sdk"><PropertyGroup><TargetFramework>net8.0</TargetFramework>
<ImplicitUsings>enable</ImplicitUsings><RunAnalyzers>false</RunAnalyzers></PropertyGroup>%s</Project>"""
CSHARP = """using Amazon.Lambda.Core;
[assembly: LambdaSerializer(typeof(Serializer))]
public class Base {
  public async Task<string> Echo(string text, ILambdaContext context) {
    await Task.Yield();
    context.Logger.LogWarning("careful {count}", 3);
    return text;
  }
}
public class App : Base {
  public static object Http() => new { statusCode = 200, body = "one" };
  public Stream Raw(Stream input) => input;
  public async Task Fail() { await Task.Yield(); throw new Exception("Error: some_error_msg"); }
  public object Variables() => Environment.GetEnvironmentVariables();
  public object[] Context(ILambdaContext context) => [context.FunctionName, context.MemoryLimitInMB, context.RemainingTime.Ticks > 0];
  public void Wait() => Thread.Sleep(-1);
  public int Grow() => new byte[1 << 30].Length;
}"""


class Case(unittest.TestCase):
    runtime: str

    def setUp(self) -> None:
        home = str(self.enterContext(Project({})))
        self.environment = {"XDG_CACHE_HOME": home, "HOME": home, "PATH": f"{DOTNET}:{os.environ['PATH']}", "UseSharedCompilation": "false",
                            "MSBUILDDISABLENODEREUSE": "1", "DOTNET_TieredPGO": "0", "DOTNET_GENERATE_ASPNET_CERTIFICATE": "false",
                            "DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE": "true"}
        # The SDK would spend much of a short build on optimizing its own code.
        self.environment["DOTNET_TC_CallCountThreshold"] = "FFFF"
        self.count = 0

    def build(self, folder: pathlib.Path) -> dict[str, Any]:
        """Returns the stack for a node."""
        done = command("build", folder=folder, environment=self.environment, seconds=300)
        self.assertEqual(done.returncode, 0, done.stderr)
        return {"template": str(folder / "template.yaml"), "build": str(folder / ".tidegate/build")}

    def serve(self, folder: pathlib.Path) -> str:
        with node_with(node_settings(stacks=[self.build(folder)]), {}, self.environment) as node:
            return get(node.port(), "/hello").body.decode()

    def upload(self, files: dict[str, Any]) -> None:
        self.node = self.enterContext(node_with(deployers.settings(), {}, self.environment))
        self.aws = deployers.client(self.node, "lambda", read_timeout=300)
        self.code = zipped(files)

    def call(self, handler: str, event: Any = None, **settings: Any) -> Any:
        """Calls a new function."""
        self.count += 1
        self.aws.create_function(FunctionName=f"f{self.count}", Runtime=self.runtime, Handler=handler, Code={"ZipFile": self.code},
                                 Role="arn:aws:iam::000000000000:role/any", **{"Timeout": 60, **settings})
        return json.load(self.aws.invoke(FunctionName=f"f{self.count}", Payload=json.dumps(event))["Payload"])

    def await_log(self, pattern: str) -> None:
        wait_until(lambda: re.search(pattern, self.node.process.output), f"the log has {pattern}")

    def check_recordings(self, error: dict[str, Any], variables: dict[str, str]) -> None:
        if not RECORDINGS.exists():
            self.skipTest("the corpus with AWS's recordings is absent")
        recorded = {name.split("::")[-1]: each["recorded-content"] for name, each in json.loads(RECORDINGS.read_text()).items()}
        self.assertTrue(error["stackTrace"])
        self.assertEqual(error | {"stackTrace": "<stack-trace>"},
                         recorded[f"test_uncaught_exception_invoke[{self.runtime}]"]["error_result"]["Payload"])
        expected = recorded[f"test_introspection_invoke[{self.runtime}]"]["invocation_result_payload"]["environment"]
        absent = ("XRAY_DAEMON", "TELEMETRY", "KEY", "TOKEN", "SHLVL", "GEM_HOME", "SSL_CERT_FILE")
        self.assertEqual([name for name in expected if name not in variables and not any(part in name for part in absent)], [])
        for name in ("AWS_EXECUTION_ENV", "LAMBDA_TASK_ROOT", "LAMBDA_RUNTIME_DIR", "PWD", "TZ"):
            self.assertEqual(variables[name], expected[name])


class Ruby(Case):
    runtime = "ruby3.4"

    def test_gems_are_installed_for_dev_invoke_and_a_node(self) -> None:
        source = "require 'bundler/setup'\nrequire 'word'\ndef handler(**) = { statusCode: 200, body: WORD%s }"
        folder = self.enterContext(Project({
            "template.yaml": template(Hello=function(Runtime=self.runtime)), "src/index.rb": source % "",
            "gems/lib/word.rb": "WORD = 'one'",
            "gems/word.gemspec": "Gem::Specification.new('word', '1') { |s| s.files = ['lib/word.rb']; s.summary = s.author = 'a' }"}))
        for arguments in (["build", "-C", "gems", "word.gemspec"], ["generate_index", "-d", "."]):
            subprocess.run(["gem", *arguments], cwd=folder, check=True, capture_output=True)
        write(folder, {"src/Gemfile": f"source 'file://{folder}'\r\nruby '~> 3.4.0'\r\ngem 'word'\r\n"})
        self.assertIn('"one"', command("invoke", "Hello", folder=folder, environment=self.environment).stdout)
        with Dev(folder, environment=self.environment) as dev:
            self.assertEqual(dev.get("/hello").body.decode(), "one", dev.process.output)
            write(folder, {"src/index.rb": source % ".upcase"})
            wait_until(lambda: dev.get("/hello").body.decode() == "ONE", "the edit is served", 60)
        self.assertEqual(self.serve(folder), "ONE")
        self.assertEqual(sorted(os.listdir(folder / "src")), ["Gemfile", "index.rb"])
        write(folder, {"src/Gemfile.lock": "GEM\n  specs:\n\nPLATFORMS\n  ruby\n\nDEPENDENCIES\n"})
        self.assertIn("--allow-unlocked", command("build", folder=folder, environment=self.environment).stderr)

    def test_lambdas_libraries_are_loaded_in_their_locked_versions(self) -> None:
        gems = "vendor/bundle/ruby/3.4.0"
        self.upload({
            "time.rb": "LIST = [1].to_json\ndef h(**) = Timeout.timeout(60) { [LIST, URI('a:/b').path, Time.at(0).iso8601, Logger::OLD] }",
            "Gemfile": "", "Gemfile.lock": "GEM\n  specs:\n    absent (1)\n    logger (0.1)\n",
            f"{gems}/specifications/logger-0.1.gemspec": "Gem::Specification.new('logger', '0.1')",
            f"{gems}/gems/logger-0.1/lib/logger.rb": "class Logger; OLD = true; end"})
        self.assertEqual(self.call("time.h"), ["[1]", "/b", "1970-01-01T00:00:00+00:00", True])

    def test_a_missing_toolchain_gets_its_command(self) -> None:
        self.environment |= dict.fromkeys(("PATH", "JAVA_HOME", "DOTNET_ROOT"), "/none")
        for runtime, file, package in (("ruby", "Gemfile", "ruby"), ("java21", "pom.xml", "default"), ("dotnet8", "a.csproj", "dotnet")):
            with Project({"template.yaml": template(Hello=function(Runtime=runtime)), f"src/{file}": ""}) as folder:
                done = command("build", folder=folder, environment=self.environment)
                self.assertEqual(done.returncode, 1)
                self.assertIn(f"apt-get install {package}", done.stderr)

    @full_only
    def test_handlers_errors_logs_and_limits(self) -> None:
        self.upload({"lib/app.rb": RUBY})
        self.assertEqual(self.call("lib/app.Shop::App.context"), ["f1", "128", True])
        self.assertEqual(self.call("lib/app.echo", "é" * 100_000), "é" * 100_000)
        self.await_log(r"W, \[\S+ #\d+\]  WARN [-0-9a-f]{36} -- : careful\n")
        self.call("lib/app.echo", LoggingConfig={"LogFormat": "JSON"})
        self.await_log('"level":"WARN".*"message":"careful"')
        self.assertEqual(self.call("lib/app.Shop::App.stream"), [1])
        layer = self.aws.publish_layer_version(LayerName="words", Content={"ZipFile": zipped({"ruby/lib/word.rb": "WORD = 7"})})
        self.assertEqual(self.call("lib/app.Shop::App.layer", Layers=[layer["LayerVersionArn"]]), 7)
        for handler, kind in (("none.echo", "Init<LoadError>"), ("app", "Init<ArgumentError>"), ("lib/app.none", "Function<NoMethodError>"),
                              ("lib/app.Shop::App.grow", "Runtime.OutOfMemory")):
            self.assertEqual(self.call(handler)["errorType"], kind)
        self.assertEqual(self.call("lib/app.Shop::App.wait", Timeout=1)["errorType"], "Sandbox.Timedout")
        self.check_recordings(self.call("lib/app.Shop::App.fail"), self.call("lib/app.Shop::App.variables"))

    @full_only
    def test_a_debugger_can_attach(self) -> None:
        files = {"template.yaml": template(Hello=function(Runtime=self.runtime)), "src/index.rb": "def handler(**) = 1"}
        port = free_port()
        with Project(files) as folder, Dev(folder, "--debug", "Hello", "--debug-port", str(port), environment=self.environment) as dev:
            self.assertEqual(dev.get("/hello").body.decode(), "1", dev.process.output)
            dev.wait_for("Debugger can attach")
            socket.create_connection(("127.0.0.1", port), 30).close()


@unittest.skipUnless(DOTNET.exists(), "ops/setup installs .NET only with micromamba")
class Dotnet(Case):
    runtime = "dotnet8"

    def project(self) -> pathlib.Path:
        return self.enterContext(Project({
            "template.yaml": template(Hello=function(Runtime=self.runtime, Handler="Shop::App::Http")),
            "nuget.config": "<configuration><packageSources><clear/></packageSources></configuration>",
            "core/Amazon.Lambda.Core.csproj": PROJECT % "", "core/Core.cs": (ROOT / "Tests/Vectors/runtimes/LambdaCore.cs").read_text(),
            "src/Shop.csproj": PROJECT % r'<ItemGroup><ProjectReference Include="..\core\Amazon.Lambda.Core.csproj"/></ItemGroup>',
            "src/App.cs": CSHARP}))

    def test_a_class_library_is_built_for_a_node(self) -> None:
        self.assertEqual(self.serve(self.project()), "one")

    @full_only
    def test_projects_for_an_older_sdk_are_built_with_the_installed_one(self) -> None:
        folder = self.project()
        for file in (*folder.glob("*/*.csproj"), folder / "template.yaml"):
            file.write_text(file.read_text().replace("net8", "net6"))
        write(folder, {"global.json": '{"sdk": {"version": "6.0.412"}}'})
        done = command("invoke", "Hello", folder=folder, environment=self.environment, seconds=300)
        self.assertIn('"one"', done.stdout, done.stderr)
        self.assertIn("global.json names is not installed", done.stderr)

    @full_only
    def test_dev_builds_again_when_shared_settings_are_repaired(self) -> None:
        folder = self.enterContext(Project({
            "template.yaml": template(Hello=function(Runtime=self.runtime, Handler="Shop::App::Get")), "src/Shop.csproj": PROJECT % "",
            "src/App.cs": 'class App { static Stream Get() => new MemoryStream("7"u8.ToArray()); }', "Directory.Build.props": "<Project>",
            "nuget.config": "<configuration><packageSources><clear/></packageSources></configuration>"}))
        with Dev(folder, environment=self.environment) as dev:
            dev.wait_for("cannot build Hello")
            write(folder, {"Directory.Build.props": "<Project/>"})
            wait_until(lambda: dev.get("/hello").body == b"7", "the repaired project is served", 240)

    @full_only
    def test_dev_follows_an_edit_to_a_referenced_project(self) -> None:
        folder = self.project()
        with Dev(folder, environment=self.environment) as dev:
            self.assertEqual(dev.get("/hello").body.decode(), "one", dev.process.output)
            write(folder, {"core/Core.cs": (folder / "core/Core.cs").read_text().replace("(output, value)", "(output, 2)")})
            wait_until(lambda: dev.get("/hello").body.decode() == "2", "the edit is served", 240)

    @full_only
    def test_handlers_errors_logs_and_limits(self) -> None:
        code = next(pathlib.Path(self.build(self.project())["build"]).glob("*/Shop.dll")).parent
        self.upload({file.name: file.read_bytes() for file in code.iterdir()})
        self.assertEqual(self.call("Shop::App::Context"), ["f1", 128, True])
        self.assertEqual(self.call("Shop::App::Echo", "é" * 100_000), "é" * 100_000)
        self.await_log(r"Z\t[-0-9a-f]{36}\twarn\tcareful 3\n")
        self.call("Shop::App::Echo", LoggingConfig={"LogFormat": "JSON"})
        self.await_log('"message":"careful 3","count":3')
        self.assertEqual(self.call("Shop::App::Raw", [1]), [1])
        self.assertEqual(self.call("Shop::App::None")["errorType"], "LambdaValidationException")
        self.assertEqual(self.call("Shop::App::Grow")["errorType"], "OutOfMemoryException")
        self.assertEqual(self.call("Shop::App::Wait", Timeout=1)["errorType"], "Sandbox.Timedout")
        self.assertRaisesRegex(deployers.ClientError, "no file Other.dll", self.call, "Other::App::Raw")
        self.check_recordings(self.call("Shop::App::Fail"), self.call("Shop::App::Variables"))


if __name__ == "__main__":
    unittest.main()
