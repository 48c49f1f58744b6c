"""Repositories with leftovers of other tools: packages, exported templates and the paths of web frameworks."""
import json
import re
import zipfile

from support.registries import BuildCase
from support.serverless import command, template
from test_build import python
from test_dev_obstacles import HANDLER, service

PACKAGE: str = ".serverless/cloudformation-template-update-stack.json"


def routes(*paths: str, kind: str = "Api") -> dict[str, object]:
    return {f"E{index}": {"Type": kind, "Properties": {"Path": path, "Method": "get"}} for index, path in enumerate(paths)}


def packaged() -> str:
    properties = {"Code": {"S3Bucket": "b", "S3Key": "serverless/shop/1/shop.zip"}, "Handler": "index.handler",
                  "Runtime": "python3.11", "Timeout": 60}
    return json.dumps({"Resources": {"HelloLambdaFunction": {"Type": "AWS::Lambda::Function", "Properties": properties}}})


class Leftovers(BuildCase):
    def run_command(self, *arguments: str) -> str:
        result = command(*arguments, folder=self.folder, stdin="", environment=self.environment)
        return result.stdout + result.stderr

    def test_a_package_beside_its_source_is_used_with_a_warning(self) -> None:
        self.project({PACKAGE: packaged(), "serverless.yml": service(), "index.py": HANDLER})
        with zipfile.ZipFile(self.folder / ".serverless/shop.zip", "w") as archive:
            archive.writestr("index.py", HANDLER.replace("source", "zipped"))
        invoke = ("invoke", "HelloLambdaFunction", "--payload", "{}")
        output = self.run_command(*invoke)
        self.assertIn('"zipped"', output)
        step = re.search(r"lacks any edit.*`.*?(\S+) (serverless.yml)`", output)
        self.assertIn('"source"', self.run_command(*invoke, *step.groups()))
        for malformed in ("<<<<<<< HEAD\n" + packaged(), "{}", "[]"):
            (self.folder / PACKAGE).write_text(malformed)
            self.assertIn('"source"', self.run_command(*invoke), malformed)
        (self.folder / PACKAGE).write_text(packaged())
        (self.folder / "serverless.yml").unlink()
        self.assertIn("lacks any edit since it was packaged; to use the source, name its service file", self.run_command(*invoke))

    def test_a_console_export_is_skipped_if_a_fuller_template_has_its_function(self) -> None:
        exported = {"Description": "An AWS Serverless Application Model template describing your function."}
        copy = python(Events=routes("/old"), CodeUri=".")
        stack = template(Hello=python(Events=routes("/hello"), FunctionName="say-hello"), Other=python()) | exported
        dev = self.serve({"stack.yaml": stack, "saved/template.yml": template(sayhello=copy) | exported, "src/index.py": HANDLER})
        self.assert_body(dev, "source", "/Prod/hello")
        self.assertIn("saved/template.yml looks like a variant", dev.process.output)
        self.project({"stack.yaml": stack, "saved/template.yml": template(unrelated=copy) | exported, "src/index.py": HANDLER})
        self.assertIn("found these applications", self.run_command("dev"))

    def test_a_rest_path_may_have_a_dollar_sign(self) -> None:
        events = routes("/$export", "/$closed", "/{rest+}")
        events["E1"]["Properties"]["Auth"] = {"ApiKeyRequired": True}
        dev = self.serve({"template.yaml": template(Hello=python(Events=events)), "src/index.py": HANDLER})
        self.assertEqual([dev.get("/Prod/" + path).status for path in ("$export", "$closed", "%24closed")], [200, 403, 403])

    def test_an_invalid_path_gets_its_place_and_a_step(self) -> None:
        steps = {"/a/<id>": "as {name}", "/b/*": "end it with /{proxy", "/c?x=1": "remove the query", "/d/{id?}": "one without"}
        siblings = {"/e/{name}/f": "write {id} here too", "/e/{key}/{id}": "put a fixed part"}
        for kind, cases in {"HttpApi": steps, "Api": steps | siblings}.items():
            self.project({"template.yaml": template(Hello=python(Events=routes("/e/{id}", *cases, kind=kind))), "src/index.py": HANDLER})
            output = self.run_command("dev")
            for step in cases.values():
                self.assertRegex(output, r"template.yaml:\d+:\d+: .*" + step)

    def test_an_invalid_path_of_an_included_file_is_reported_where_that_is_included(self) -> None:
        self.project({"serverless.yml": "service: shop\nprovider: {name: aws, runtime: python3.11}\nfunctions:\n  - ${file(a.yml)}\n",
                      "a.yml": {"hello": {"handler": "index.handler", "events": [{"httpApi": "GET /{id}.json"}]}}, "index.py": HANDLER})
        self.assertRegex(self.run_command("dev"), "serverless.yml:4:5: .*keep only one {name}")

    def test_a_placeholder_stays_within_the_maximum_of_its_parameter(self) -> None:
        limits = {"ShortTimeout": 10, "LongTimeout": 900, "Memory": "256"}
        variables = {"A": {"Fn::Sub": "${ShortTimeout} ${LongTimeout} ${Memory}"}}
        stack = template(Hello=python(Events=routes("/hello"), Environment={"Variables": variables}))
        stack["Parameters"] = {name: {"Type": "Number", "MaxValue": limit} for name, limit in limits.items()}
        self.assert_body(self.serve({"template.yaml": stack, "src/index.py": HANDLER}), "10 30 256", "/Prod/hello")

    def test_the_start_names_a_second_template_an_absent_transform_and_a_whole_import(self) -> None:
        name = "shared-" * 12 + "OrdersTableName"
        stack = template(Hello=python(Events=routes("/hello"), Environment={"Variables": {"A": {"Fn::ImportValue": name}}}))
        dev = self.serve({"template.yaml": {"Resources": stack["Resources"]}, "template.yml": stack, "src/index.py": HANDLER})
        for line in ("run `tidegate dev template.yml`", "add `Transform: AWS::Serverless-2016-10-31`", name + " has no value"):
            self.assertIn(line, dev.process.output)
        dev = self.serve({"app/template.yaml": stack | {"Transform": "AWS::Serverless-2016-10-13"}, "app/template.yml": stack,
                          "app/src/index.py": HANDLER})
        self.assertIn("app/template.yaml has SAM's resource types", dev.process.output)

    def test_a_git_conflict_is_named(self) -> None:
        self.project({"template.yaml": "Resources:\n<<<<<<< HEAD\n  A: {}\n=======\n  B: {}\n>>>>>>> other\n"})
        self.assertRegex(self.run_command("dev"), r"template.yaml:2:1: .*marks a Git conflict")
