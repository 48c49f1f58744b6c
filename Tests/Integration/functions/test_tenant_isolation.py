"""A process of a function with tenant isolation serves one tenant, however the function is defined and called."""
import json
import pathlib
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from support.deployers import ClientError, client, settings, text
from support.harness import wait_until
from support.isolated_cluster import ROLE, zipped
from support.serverless import Project, command, function, node_settings, node_with, template

TENANCY = {"TenantIsolationMode": "PER_TENANT"}
# The body has every tenant that the process has seen.
SOURCE = """const seen = new Set();
exports.handler = async (event, context) => {
  const body = [...seen.add(context.tenantId)].join();
  if (event.file) require('fs').writeFileSync(event.file, body);
  return event.pid ? process.pid : { statusCode: 200, body };
}"""
CONFIGURED = {"runtime": "nodejs20.x", "handler": "index.handler", "inline": SOURCE, "timeout": "60s", "tenant_isolation": True}


def stack(name: str) -> dict[str, Any]:
    return template(F=function(FunctionName=name, Events={}, InlineCode=SOURCE, TenancyConfig=TENANCY))


class TenantIsolation(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        functions = {"yaml": CONFIGURED, "single": {**CONFIGURED, "concurrency": {"max": 1}},
                     "shared": {**CONFIGURED, "concurrency": {"min": 1, "max": 2, "per_process": 4}}}
        node = settings(permissions={"functions": ["*"], "roles": ["*"]}, stacks=[{"template": "app.json"}], functions=functions,
                        function_host={"isolation": "none"})
        cls.node = cls.enterClassContext(node_with(node, {"app.json": stack("file")}))
        cls.aws = client(cls.node, "lambda")
        cls.arn = cls.create("api", TenancyConfig=TENANCY, Publish=True)["FunctionArn"]

    @classmethod
    def create(cls, name: str, **options: Any) -> Any:
        return cls.aws.create_function(FunctionName=name, Runtime="nodejs20.x", Handler="index.handler", Role=ROLE, Timeout=60,
                                       Code={"ZipFile": zipped({"index.js": SOURCE})}, **options)

    def invoke(self, name: str, tenant: str, **event: Any) -> Any:
        return json.load(self.aws.invoke(FunctionName=name, TenantId=tenant, Payload=json.dumps(event))["Payload"])

    def test_each_tenant_keeps_its_own_process(self) -> None:
        stacks = client(self.node, "cloudformation")
        stacks.create_stack(StackName="s", TemplateBody=json.dumps(stack("deployed")))
        stacks.get_waiter("stack_create_complete").wait(StackName="s", WaiterConfig={"Delay": 1})
        for name in ("yaml", "file", "deployed", "api:1"):
            self.assertEqual(self.aws.get_function_configuration(FunctionName=name)["TenancyConfig"], TENANCY)
            first, other, again = (self.invoke(name, tenant, pid=True) for tenant in "aba")
            self.assertTrue(first == again != other, (name, first, other, again))

    def test_more_tenants_than_processes_take_turns(self) -> None:
        tenants = list("aabcabca")
        for name in ("single", "shared"):
            with ThreadPoolExecutor(8) as pool:
                self.assertEqual([result["body"] for result in pool.map(self.invoke, [name] * 8, tenants)], tenants)

    def test_an_asynchronous_call_keeps_its_tenant(self) -> None:
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "tenant"
        file.parent.chmod(0o777)
        self.aws.invoke(FunctionName="api", TenantId="b", InvocationType="Event", Payload=json.dumps({"file": str(file)}))
        self.assertEqual(wait_until(lambda: file.exists() and file.read_text(), "the event has run", 60), "b")

    def test_a_rest_api_maps_the_tenant(self) -> None:
        integration = {"type": "aws_proxy", "httpMethod": "POST",
                       "uri": f"arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/{self.arn}/invocations",
                       "requestParameters": {"integration.request.header.X-Amz-Tenant-Id": "method.request.querystring.t"}}
        operation = {"parameters": [{"name": "t", "in": "query"}], "x-amazon-apigateway-integration": integration}
        gateway = client(self.node)
        document = {"openapi": "3.0.1", "info": {"title": "t", "version": "1"}, "paths": {"/x": {"get": operation}}}
        api = gateway.import_rest_api(body=json.dumps(document))["id"]
        gateway.create_deployment(restApiId=api, stageName="live")
        self.assertEqual([text(self.node, api, f"/live/x{query}") for query in ("?t=a", "?t=b", "?t=%3C", "")], ["a", "b", 400, 400])

    def test_what_cannot_be_honoured_is_refused(self) -> None:
        self.create("plain")
        for reason, call in [
            ("valid tenant ID", lambda: self.aws.invoke(FunctionName="api")),
            ("valid tenant ID", lambda: self.aws.invoke(FunctionName="api", InvocationType="Event")),
            ("no TenancyConfig", lambda: self.invoke("plain", "a")),
            ("Function URL is not supported", lambda: self.aws.create_function_url_config(FunctionName="api", AuthType="NONE")),
            ("must be PER_TENANT", lambda: self.create("x", TenancyConfig={"TenantIsolationMode": "SHARED"})),
            ("Durable functions", lambda: self.create("x", DurableConfig={"ExecutionTimeout": 60})),
        ]:
            self.assertRaisesRegex(ClientError, f"InvalidParameterValueException.*{reason}", call)
        public = {**CONFIGURED, "url": {"auth": "none"}}
        with Project({"tidegate.yaml": node_settings(functions={"f": public})}) as folder:
            self.assertIn("cannot pass the tenant id", command("validate", folder=folder).stderr)

    def test_the_command_line_passes_a_tenant(self) -> None:
        with Project({"tidegate.yaml": node_settings(functions={"f": CONFIGURED})}) as folder:
            self.assertEqual(json.loads(command("invoke", "f", "--tenant-id", "a", folder=folder).stdout)["body"], "a")
