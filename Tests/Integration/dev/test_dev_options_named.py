"""The steps that `tidegate dev` prints name its own options, and the choices that the project has."""
from support.registries import BuildCase
from support.serverless import template
from test_build import python
from test_dev_obstacles import HANDLER, service


class OptionsNamed(BuildCase):
    def test_a_service_with_a_sample_name_runs_and_its_gaps_have_steps(self) -> None:
        def function(path: str, **more: object) -> dict[str, object]:
            return {"handler": "index.handler", "events": [{"http": {"method": "get", "path": path, **more}}]}

        functions = {"hello": function("hello"), "slow": function("slow", throttle={"rate": 1}),
                     "staged": function("staged") | {"environment": {"B": "${self:custom.sizes.${sls:stage}}"}},
                     "idle": {"handler": "index.handler", "timeout": "${self:custom.absent}"}}
        settings = {"service": "your-shop", "functions": functions, "custom": {"sizes": {"live": "9"}},
                    "plugins": ["serverless-unknown"], "stepFunctions": {"stateMachines": {}}}
        dev = self.serve({"serverless.yml": service(A="served") | settings, "index.py": HANDLER}, "--setup", "PATH=/absent; aws s3 ls")
        self.assert_body(dev, "served", "/dev/hello")
        for step in ("/dev/slow +501: .*`--value throttle=ignore`", "--parameter stage=.*such as live", "install the AWS CLI",
                     "the rest is served without it", "needs serverless-step-functions"):
            self.assertRegex(dev.process.output, step)
        self.assertNotIn("`values", dev.process.output)

    def test_a_denied_address_is_blamed_on_the_resource_policy(self) -> None:
        events = {"Get": {"Type": "Api", "Properties": {"Path": "/hello", "Method": "get"}}}
        stack = template(Hello=python(Events=events))
        other = {"Effect": "Allow", "Principal": "*", "Action": "execute-api:Invoke", "Resource": "arn:aws:execute-api:*:111122223333:*"}
        stack["Globals"] = {"Api": {"Auth": {"ResourcePolicy": {"IpRangeWhitelist": ["192.0.2.0/24"], "CustomStatements": [other]}}}}
        dev = self.serve({"template.yaml": stack, "src/index.py": HANDLER})
        self.assertEqual(dev.get("/Prod/hello").status, 403)
        dev.wait_for("resource policy allows this caller and its address")
        for line in ("warning: ", "resource policy allows this caller"):
            self.assertRegex(dev.process.output, line + ".*111122223333:., which matches no route, because .* API are .*:000000000000:")

    def test_a_mapping_without_the_stage_lists_its_keys(self) -> None:
        stack = template(Hello=python(Environment={"Variables": {"A": {"Fn::FindInMap": ["Sizes", {"Ref": "Stage"}, "a"]}}}))
        stack |= {"Parameters": {"Stage": {"Type": "String"}}, "Mappings": {"Sizes": {"qa": {"a": "1"}, "live": {"a": "2"}}}}
        self.assertIn("choose qa or live", self.serve({"template.yaml": stack, "src/index.py": HANDLER}).process.output)
