"""`tidegate dev` assembles an application as its deployment script would."""
import json
import urllib.request

from support.harness import full_only
from support.registries import PYTHON, BuildCase, wheel
from support.serverless import proxy_document, template, write
from test_build import python, versions
from test_dev_obstacles import HANDLER, service

TEXT: dict[str, str] = {"Type": "String"}


def answering(word: str) -> str:
    return f"def handler(event, context):\n    return {{'statusCode': 200, 'body': '{word}'}}\n"


def plain(code: object, **more: object) -> dict[str, object]:
    properties = {"Runtime": PYTHON, "Handler": "index.handler", "Timeout": 60, "Code": code}
    return {"Type": "AWS::Lambda::Function", "Properties": properties | more}


def api(**targets: object) -> dict[str, object]:
    integration = {"type": "aws_proxy", "httpMethod": "POST", "payloadFormatVersion": "2.0"}
    paths = {"/" + path: {"get": {"x-amazon-apigateway-integration": integration | {"uri": uri}}} for path, uri in targets.items()}
    body = {"openapi": "3.0.1", "info": {"title": "shop", "version": "1"}, "paths": paths}
    return {"Type": "AWS::ApiGatewayV2::Api", "Properties": {"Body": body}}


def arn(name: str) -> object:
    return {"Fn::GetAtt": [name, "Arn"]}


class Templates(BuildCase):
    def test_variants_backups_and_a_harmless_resource_without_a_type_are_skipped(self) -> None:
        other = template(Hello=python(CodeUri="other"))
        dev = self.serve({"api/template.yaml": template(Hello=python(Timeout=60), Note={"Description": "a"}), "api/simple.yaml": other,
                          "tests/stack.yaml": other, "infra/prod.yaml": template(Copy=python(CodeUri="../api/src")),
                          "api/src/index.py": answering("main"),
                          "openapi.json": {"x-amazon-apigateway-integration": {"uri": {"Fn::Sub": "${Hello.Arn}"}}}}, "--value", "Other=a")
        self.assert_body(dev, "main")
        dev.wait_for("api/simple.yaml looks like a variant")

    def test_a_stage_variable_selects_the_document_that_refers_to_it(self) -> None:
        document = json.dumps(proxy_document("hello")).replace("functions/hello", "functions/${stageVariables.target}")
        files = {"openapi.json": document.replace('"functions"', '"${Other.Arn}"'), "api/template.yaml": template(Hello=python()),
                 "api/src/index.py": answering("template"), "own/index.py": answering("document")}
        dev = self.serve(files, "--function", "orders=own/index.handler", "--variable", "target=orders")
        self.assert_body(dev, "document", "/dev/hello")

    def test_the_document_of_a_cdk_api_is_read_from_its_asset(self) -> None:
        mock = {"type": "mock", "requestTemplates": {"application/json": '{"statusCode": 200}'},
                "responses": {"default": {"statusCode": "200", "responseTemplates": {"application/json": "asset"}}}}
        operation = {"responses": {"200": {"description": ""}}, "x-amazon-apigateway-integration": mock}
        rest = {"Type": "AWS::ApiGateway::RestApi", "Properties": {"BodyS3Location": {"Bucket": "assets", "Key": "db37.json"}},
                "Metadata": {"aws:asset:path": "asset.db37.json", "aws:asset:property": "BodyS3Location"}}
        stage = {"Type": "AWS::ApiGateway::Deployment", "Properties": {"RestApiId": {"Ref": "Api"}, "StageName": "prod"}}
        document = {"openapi": "3.0.1", "info": {"title": "a", "version": "1"}, "paths": {"/a": {"get": operation}}}
        dev = self.serve({"template.json": {"Resources": {"Api": rest, "Stage": stage}}, "asset.db37.json": document})
        self.assert_body(dev, "asset", "/prod/a")
        # The template is generated in the cache, but the path in --value starts in the current folder.
        del rest["Metadata"]
        output = {"manifest.json": {"artifacts": {"A": {"properties": {"templateFile": "A.template.json"}}}},
                  "A.template.json": {"Resources": {"Api": rest, "Stage": stage}}}
        source = f"for (const [name, value] of Object.entries({json.dumps(output)}))"
        source += " require('fs').writeFileSync(`${process.env.CDK_OUTDIR}/${name}`, JSON.stringify(value));"
        files = {"cdk.json": {"app": "node app.js"}, "app.js": source, "docs/api.json": document}
        self.assert_body(self.serve(files, "--value", "s3://assets/db37.json=docs/api.json"), "asset", "/prod/a")

    @full_only
    def test_outputs_and_the_names_of_functions_and_tables_join_templates(self) -> None:
        named = {"Fn::Sub": "arn:aws:lambda:${AWS::Region}:${AWS::AccountId}:function:named"}
        dev = self.serve({
            "api.yaml": template(Api=api(a={"Ref": "Target"}, b=named)) | {"Parameters": {"Target": TEXT}},
            "a.yaml": template(A=plain({"ZipFile": answering("a")})) | {"Outputs": {"Target": {"Value": arn("A")}}},
            "b.yaml": template(B=plain({"ZipFile": answering("orders")}, FunctionName="named")),
            "data.yaml": template(Orders={"Type": "AWS::Serverless::SimpleTable", "Properties": {"TableName": "orders"}})})
        self.assertEqual([dev.get(path).body for path in ("/a", "/b")], [b"a", b"orders"])
        dev.wait_for("table Orders")
        whole = "arn%3Aaws%3Alambda%3Aus-east-1%3A000000000000%3Afunction%3Anamed"
        for name in ("named", "named%3Alive", whole, whole + "%3Alive"):
            url = f"http://127.0.0.1:{dev.port}/.tidegate/lambda/2015-03-31/functions/{name}/invocations?Qualifier=live"
            with urllib.request.urlopen(url, b"{}", timeout=60) as response:
                self.assertIn(b"orders", response.read())

    def test_a_variable_joins_the_template_of_one_more_table(self) -> None:
        def tables(*names: str) -> dict[str, object]:
            return {name.title(): {"Type": "AWS::Serverless::SimpleTable", "Properties": {"TableName": name}} for name in names}
        hello = python(Environment={"Variables": {"AUDIT_TABLE": "audit", "OLD_TABLE": "old"}})
        dev = self.serve({"template.yaml": template(Hello=hello, **tables("orders")), "src/index.py": answering("a"),
                          "audit.yaml": template(**tables("audit")), "earlier.yaml": template(**tables("orders", "old"))})
        self.assertEqual([f"table {name} " in dev.process.output for name in ("Orders", "Audit", "Old")], [True, True, False])

    def test_a_nested_template_its_uploaded_code_and_a_placeholder_come_from_the_project(self) -> None:
        nested = {"TemplateURL": {"Fn::Sub": "https://${Uploads}.s3.amazonaws.com/child.yaml"},
                  "Parameters": {"Uploads": {"Ref": "Uploads"}}}
        child = template(Api=api(a=arn("A"), b=arn("GetOrderFunction"), c=arn("Health")),
                         A=plain({"S3Bucket": {"Ref": "Uploads"}, "S3Key": "shop-list-orders.zip"}),
                         GetOrderFunction=plain({"ZipFile": answering("Placeholder")}), Health=plain({"ZipFile": answering("inline")}))
        child["Resources"]["Health"]["Properties"]["FunctionName"] = "ping"
        parameters = {"Parameters": {"Uploads": TEXT}}
        dev = self.serve({"main.yaml": template(Child={"Type": "AWS::CloudFormation::Stack", "Properties": nested}) | parameters,
                          "child.yaml": child | parameters, "deploy.sh": "aws lambda update-function-code --function-name ping",
                          **{f"code/{name}.py": answering(name) for name in ("list_orders", "orders", "get-order", "health")}})
        self.assertEqual([dev.get(path).body for path in ("/a", "/b", "/c")], [b"list_orders", b"get-order", b"inline"])
        dev.wait_for("child.yaml is taken from")
        self.assertIn("Child.Health runs its inline code, which deploy.sh replaces; for that code, pass --code", dev.process.output)


class Code(BuildCase):
    def test_shared_modules_and_their_packages_replace_the_layer_of_an_absent_stack(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "top", "1.0")
        dev = self.serve({"template.yaml": template(Hello=python(Timeout=60, Layers=[{"Fn::ImportValue": "common"}])),
                          "src/index.py": "import shared\n" + versions("shared"), "lib/shared/__init__.py": "from helper import VERSION",
                          "lib/helper.py": "from top import VERSION", "lib/requirements.txt": "top"})
        self.assert_body(dev, "1.0")
        dev.wait_for("code imports lib/shared from outside")
        write(self.folder, {"lib/helper.py": "VERSION = 'edited'"})
        self.assert_body(dev, "edited")

    def test_the_layers_of_another_service_are_found_by_name_and_by_their_implicit_output(self) -> None:
        self.use_any_installer()
        stack = service() | {"custom": {"pythonRequirements": {"zip": True, "fileName": "build/requirements.txt"}}}
        stack["provider"]["layers"] = ["arn:aws:lambda:eu-west-1:123456789012:layer:a:7", "${cf:base-dev.BLambdaLayerQualifiedArn}"]
        layers = {"service": "base", "provider": {"name": "aws"}, "layers": {"a": {"path": "a"}, "b": {"path": "b"}}}
        wheel(self.wheels, "top", "1.0")
        dev = self.serve({"api/serverless.yml": stack, "api/index.py": "import unzip_requirements\n" + versions("one", "two", "top"),
                          "api/requirements.txt": "top", "base/serverless.yml": layers,
                          "base/a/python/one.py": "VERSION = 'a'", "base/b/python/two.py": "VERSION = 'b'"})
        self.assert_body(dev, "a b 1.0")
        self.assertNotIn("from outside its folder", dev.process.output)

    def test_a_script_with_a_fallback_is_run_and_reads_the_service_and_its_variables(self) -> None:
        script = "exports.a = async ({resolveVariable: get}) => [process.env.WORD, await get('sls:stage'), await get(`opt:x, 'y'`)].join()"
        script += ";exports.old = (sls) => sls.variables.options.stage ?? sls.variables.serverless.service.provider.name"
        dev = self.serve({"serverless.yml": service(A="${file(a.js):a, 'fallback'} ${file(a.js):old}"), "a.js": script, ".env": "WORD=ada",
                          "index.py": HANDLER})
        self.assert_body(dev, "ada,dev,y aws")

    def test_a_urllib3_that_is_too_old_for_boto3_is_replaced(self) -> None:
        self.use_any_installer()
        for version in ("1.22", "1.26"):
            wheel(self.wheels, "urllib3", version)
        dev = self.serve({"infra/api.yaml": template(Hello=python(Timeout=60, CodeUri="s3://uploads/api.zip")),
                          "src/index.py": versions("urllib3"), "src/requirements.txt": "urllib3==1.22"})
        self.assert_body(dev, "1.26")


class Settings(BuildCase):
    def test_samples_and_placeholders_fill_the_variables_of_a_service_that_follows_one_without_functions(self) -> None:
        text = "${file(config.yml):a} ${file(stages/dev.yml):b} ${env:LIMIT} ${env:WORD} ${file(secrets.json):KEY} ${cf:other.Name}"
        layers = {"service": "layers", "provider": {"name": "aws"}, "layers": {"common": {"path": "."}}}
        dev = self.serve({"serverless-compose.yml": {"services": {"a": {"path": "a"}, "b": {"path": "b"}}}, "a/serverless.yml": layers,
                          "b/serverless.yml": service(A=text), "b/index.py": HANDLER, "b/config.example.yml": "a: one",
                          "b/stages-sample/dev.yml": "b: two", "b/.env.example": "LIMIT=5\nWORD=<your word>"})
        self.assert_body(dev, "one two 5 word key other-name")
        write(self.folder, {"b/config.yml": "a: own"})
        self.assert_body(dev, "own two 5 word key other-name")

    def test_a_development_stage_is_chosen_and_an_import_gets_a_placeholder(self) -> None:
        text = {"Fn::Join": [" ", [{"Ref": "EnvType"}, {"Fn::ImportValue": "Site"}]]}
        stack = template(Hello=python(Timeout=60, Environment={"Variables": {"A": text}}))
        stack["Parameters"] = {"EnvType": TEXT | {"AllowedValues": ["prod", "Test"]}}
        dev = self.serve({"template.yaml": stack, "src/index.py": HANDLER})
        self.assert_body(dev, "Test site")
