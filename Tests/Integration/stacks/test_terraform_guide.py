"""docs/guides/terraform.md with OpenTofu and the unmodified AWS provider, against three nodes in turn."""
import json
import re
import shutil
import unittest

from support.guides import GuideTestCase, follows
from support.harness import ROOT, full_only
from support.isolated_cluster import handler, zipped

TOFU = ROOT / "var/tofu"
TRUST = {"Statement": {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "000000000000"},
                       "Condition": {"StringEquals": {"sts:ExternalId": "pipeline"}}}}


@full_only
@unittest.skipUnless((TOFU / "bin/tofu").exists(), "OpenTofu is not installed; `make test-full` installs it if micromamba is there")
class Terraform(GuideTestCase):
    @follows("terraform", "Apply a configuration")
    def test_a_function_from_a_bucket_applies_serves_plans_nothing_and_is_destroyed(self):
        self.cluster(3, {"prefixes": ["shop"]})
        self.project({"hosts": "127.0.0.1 localhost nodes.test 000000000000.nodes.test\n"})
        shutil.copytree(ROOT / "Tests/Vectors/terraform-guide", self.folder, dirs_exist_ok=True)
        self.client("iam").create_role(RoleName="shop-pipeline", AssumeRolePolicyDocument=json.dumps(TRUST))
        self.step("tofu init", f"-plugin-dir={TOFU / 'plugins'}")

        def apply(greeting):
            (self.folder / "function.zip").write_bytes(zipped({"index.js": handler(f"process.env.GREETING + ' {greeting}'")}))
            printed = self.step("tofu apply", f"-no-color -auto-approve -var greeting={greeting}")
            api = re.search(r'address = "http://(\w+)\.execute-api\.localhost:8080"', printed)[1]
            self.assertEqual(self.responses(api, "/live/greeting"), {(200, f"{greeting} {greeting}")})
        apply("hello")
        self.assertIn("No changes.", self.step("tofu plan", "-no-color -detailed-exitcode -var greeting=hello"))
        apply("again")
        self.machine.run(f"mount --bind {self.folder}/hosts /etc/hosts")
        by_name = "AWS_ENDPOINT_URL=http://nodes.test:9901 tofu plan -no-color -detailed-exitcode -var greeting=again -var path_style=true"
        self.assertIn("No changes.", self.shell(by_name))
        self.step("tofu destroy", "-no-color -auto-approve -var greeting=again")
        left = [self.client("s3").list_buckets()["Buckets"], self.client("iam").list_policies(Scope="Local")["Policies"],
                self.client("ssm").describe_parameters()["Parameters"], self.client("lambda").list_functions()["Functions"],
                self.client("apigatewayv2").get_apis()["Items"]]
        self.assertEqual(left, [[]] * 5)
