"""What `cdk bootstrap`, `cdk deploy` and `cdk destroy` do, against three nodes in turn."""
import os
import pathlib

from cdk_cli import CDK
from support.guides import ENDPOINT, GuideTestCase
from support.harness import ROOT, full_only
from support.isolated_cluster import handler

BOOTSTRAP = pathlib.Path(os.environ.get("TIDEGATE_CDK_BOOTSTRAP", ROOT / "Tests/Vectors/cdk/bootstrap.yaml"))
APP = """
import aws_cdk as cdk
from aws_cdk import aws_apigateway, aws_apigatewayv2, aws_apigatewayv2_integrations, aws_lambda, aws_logs, aws_ssm

for release, days in (("first", aws_logs.RetentionDays.ONE_WEEK), ("second", aws_logs.RetentionDays.INFINITE)):
    app = cdk.App(outdir=release + ".out", analytics_reporting=True)
    stack = cdk.Stack(app, "shop")
    colour = aws_ssm.StringParameter.value_for_string_parameter(stack, "/shop/colour")
    function = aws_lambda.Function(
        stack, "Hello", runtime=aws_lambda.Runtime.NODEJS_20_X, handler="index.handler", code=aws_lambda.Code.from_asset(release),
        timeout=cdk.Duration.seconds(30), log_retention=days, environment={"COLOUR": colour})
    rest = aws_apigateway.LambdaRestApi(stack, "shop-rest", handler=function)
    nested = cdk.NestedStack(stack, "Inner")
    http = aws_apigatewayv2.HttpApi(
        nested, "shop-http", default_integration=aws_apigatewayv2_integrations.HttpLambdaIntegration("All", function))
    aws_logs.LogRetention(nested, "Short", log_group_name="/shop/short", retention=days, removal_policy=cdk.RemovalPolicy.DESTROY)
    aws_ssm.StringParameter(stack, "Published", parameter_name="/shop/api", string_value=rest.rest_api_id)
    for name, value in {"Rest": rest.rest_api_id, "Http": http.api_id, "Logs": function.log_group.log_group_name}.items():
        cdk.CfnOutput(stack, name, value=value)
    app.synth()
"""


class Deploy(GuideTestCase):
    def setUp(self):
        self.cluster(3, {"prefixes": ["shop", "cdk-", "CDKToolkit", "CdkBootstrap-"]})
        self.cdk = CDK(self, ENDPOINT)
        self.toolkit = self.cdk.bootstrap(BOOTSTRAP.read_text(), FileAssetsBucketKmsKeyId="AWS_MANAGED_KEY")

    def test_bootstrap_creates_the_bucket_roles_and_version_and_warns_of_the_rest(self):
        role = "arn:aws:iam::000000000000:role/cdk-hnb659fds-deploy-role-000000000000-us-east-1"
        version = self.cdk.client("ssm", role).get_parameter(Name="/cdk-bootstrap/hnb659fds/version")["Parameter"]["Value"]
        self.assertEqual(version, self.toolkit["BootstrapVersion"])
        self.assertEqual([bucket["Name"] for bucket in self.client("s3").list_buckets()["Buckets"]], [self.toolkit["BucketName"]])
        for warning in ("container images cannot be published", "VersioningConfiguration", "control access to the bucket"):
            self.assertIn(warning, str(self.cdk.events))
        self.assertIsNone(self.cdk.bootstrap(BOOTSTRAP.read_text(), FileAssetsBucketKmsKeyId="AWS_MANAGED_KEY"))
        self.assertRegex(self.cdk.bootstrap(BOOTSTRAP.read_text())["FileAssetKeyArn"], "^arn:aws:kms:")

    def retentions(self):
        groups = self.client("logs").describe_log_groups()["logGroups"]
        return {group["logGroupName"]: group.get("retentionInDays") for group in groups if "shop" in group["logGroupName"]}

    @full_only
    def test_an_application_is_deployed_updated_and_destroyed(self):
        self.project({"app.py": APP, **{f"{name}/index.js": handler(f"'{name} ' + process.env.COLOUR") for name in ("first", "second")}})
        self.tool(ROOT / "var/test/cdk/venv/bin/python", "app.py")
        ssm = self.client("ssm")
        for release, colour, days in (("first", "red", 7), ("first", "blue", 7), ("second", "blue", None)):
            ssm.put_parameter(Name="/shop/colour", Value=colour, Type="String", Overwrite=True)
            outputs = self.cdk.deploy(self.folder / f"{release}.out", "shop")
            served = self.responses(outputs["Rest"], "/prod/a") | self.responses(outputs["Http"], "/a")
            self.assertEqual(served, {(200, f"{release} {colour}")})
            self.assertEqual(self.retentions(), {outputs["Logs"]: days, "/shop/short": days})
        self.assertEqual(ssm.get_parameter(Name="/shop/api")["Parameter"]["Value"], outputs["Rest"])
        self.assertEqual(len(self.client("lambda").list_functions()["Functions"]), 1)
        uploads = self.cdk.uploads
        self.assertIsNone(self.cdk.deploy(self.folder / "second.out", "shop"))
        self.assertEqual(self.cdk.uploads, uploads)
        self.cdk.destroy(self.folder / "second.out", "shop")
        self.assertEqual(self.client("lambda").list_functions()["Functions"], [])
        self.assertEqual(ssm.get_parameters(Names=["/shop/api"])["Parameters"], [])
        self.assertEqual(list(self.retentions()), [outputs["Logs"]])
