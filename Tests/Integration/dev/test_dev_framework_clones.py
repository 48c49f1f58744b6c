"""`tidegate dev` finds the parts of CDK, Chalice and Zappa projects where their authors keep them."""
import json
import unittest

from support.harness import free_port, full_only
from support.registries import PYTHON, BuildCase, wheel
from support.serverless import FRAMEWORKS, WITH_CHALICE, Dev, command, get, returning, template, write
from test_build import python
from test_dev_projects import application

# Has the parts of the CDK's class that Tidegate wraps.
ASSET: str = "exports.Asset = class { addResourceMetadata() {} };"
NESTED: str = """exports.NestedStack = class {
  templateFile = 'inner.json'; nestedStackResource = {cfnOptions: {}};
  _prepareTemplateAsset() { return this.nestedStackResource.cfnOptions.metadata; } };"""
SYNTHESIZER: str = """
const fs = require('fs'), { Asset } = require('./aws-s3-assets/lib/asset.js'), output = process.env.CDK_OUTDIR;
const kernel = output + '/jsii-kernel-a1', path = kernel + '/node_modules/viewer/lambda';
const resource = {cfnResourceType: 'AWS::Lambda::Function', cfnOptions: {}};
fs.mkdirSync(path, {recursive: true});
fs.writeFileSync(path + '/view.js', 'exports.handler = async () => "library";');
new Asset(null, 'Code', {path}).addResourceMetadata(resource, 'Code');
const layer = {cfnResourceType: 'AWS::Lambda::LayerVersion', cfnOptions: {}}, Layers = [{Ref: 'Layer'}];
new Asset(null, 'Code', {path}).addResourceMetadata(layer, 'Content');
const Layer = {Type: layer.cfnResourceType, Metadata: layer.cfnOptions.metadata, Properties: {Content: {S3Bucket: 'code', S3Key: 'b.zip'}}};
fs.rmSync(kernel, {recursive: true});
const declare = (Handler, Metadata) => ({Type: 'AWS::Lambda::Function', Metadata, Properties: {
  Code: {S3Bucket: 'code', S3Key: 'a.zip'}, Runtime: 'nodejs20.x', Handler, Timeout: 60}});
const nested = new (require('./@aws-cdk/core/lib/nested-stack.js').NestedStack)(), Metadata = nested._prepareTemplateAsset();
fs.writeFileSync(output + '/inner.json', JSON.stringify({Resources: {Viewer: declare('view.handler', resource.cfnOptions.metadata)}}));
const Inner = {Type: 'AWS::CloudFormation::Stack', Metadata, Properties: {TemplateURL: 's3://code/hash'}};
const Resources = {Inner, Layer, Uploaded: declare('main.handler')};
Object.assign(Resources.Uploaded.Properties, {Layers});
fs.writeFileSync(output + '/A.template.json', JSON.stringify({Resources}));
fs.writeFileSync(output + '/manifest.json', JSON.stringify({artifacts: {A: {properties: {templateFile: 'A.template.json'}}}}));
"""
BUNDLES: str = """
const fs = require('fs'), { Asset } = require('./aws-s3-assets/lib/asset.js'), output = process.env.CDK_OUTDIR;
function bundled(Type, path, script, Properties) {
  const resource = {cfnResourceType: Type, cfnOptions: {}, runtime: Properties.Runtime, handler: Properties.Handler};
  const volumes = [{hostPath: __dirname + '/far', containerPath: '/mounted'}];
  new Asset(null, 'Code', {path, bundling: {command: ['sh', '-c', script], volumes}}).addResourceMetadata(resource, 'Code');
  return {Type, Properties, Metadata: resource.cfnOptions.metadata};
}
const install = `pip install ${['"top<2"']} --progress-bar off -t /asset-output/python`;
fs.writeFileSync(output + '/A.template.json', JSON.stringify({Resources: {
  Api: {Type: 'AWS::ApiGatewayV2::Api', Properties: {ProtocolType: 'HTTP', Target: {'Fn::GetAtt': ['Hello', 'Arn']}}},
  Shared: bundled('AWS::Lambda::LayerVersion', 'shared', install + ' && cp -r . /asset-output/python/shared', {Content: {S3Key: 'a'}}),
  Hello: bundled('AWS::Lambda::Function', 'src', 'cp -r . /asset-output/shop; cp /mounted/one.py /asset-output/two.py', {
    Code: {S3Key: 'b'}, Runtime: 'RUNTIME', Handler: 'shop.main.handler', Timeout: 60, Layers: [{Ref: 'Shared'}]})}}));
fs.writeFileSync(output + '/manifest.json', JSON.stringify({artifacts: {A: {properties: {templateFile: 'A.template.json'}}}}));
""".replace("RUNTIME", PYTHON)
STACKS: str = """
const fs = require('fs'), { env } = process, artifacts = {}, Target = {'Fn::GetAtt': ['Hello', 'Arn']};
const WORD = `${env.GIVEN} ${JSON.parse(env.CDK_CONTEXT_JSON)['@aws-cdk/core:defaultCrossStackReferences']} dummy-value-for-/word`;
const part = (type, Properties) => ({Type: 'AWS::ApiGatewayV2::' + type, Properties}), ApiId = {'Fn::ImportValue': 'api'};
const code = (folder) => ({Type: 'AWS::Lambda::Function', Metadata: {'aws:asset:path': `${__dirname}/${folder}`}, Properties: {
  Code: {S3Key: 'a'}, Runtime: 'nodejs20.x', Handler: 'index.handler', Timeout: 60, Environment: {Variables: {WORD}}}});
const stacks = {
  Main: {Outputs: {Id: {Value: {Ref: 'Api'}, Export: {Name: 'api'}}}, Resources: {
    Api: part('Api', {ProtocolType: 'HTTP'}), Stage: part('Stage', {ApiId: {Ref: 'Api'}, StageName: 'live', AutoDeploy: true}),
    Word: {Type: 'AWS::SSM::Parameter', Properties: {Name: '/word', Type: 'String', Value: 'stored'}}}},
  Users: {Resources: {
    Hello: code('users'), Route: part('Route', {ApiId, RouteKey: 'GET /users', Target: {'Fn::Sub': 'integrations/${Call}'}}),
    Call: part('Integration', {ApiId, IntegrationType: 'AWS_PROXY', IntegrationUri: Target, PayloadFormatVersion: '2.0'})}},
  Orders: {Resources: {Hello: code('orders'), Api: part('Api', {ProtocolType: 'HTTP', Target})}}};
for (const [name, template] of Object.entries(stacks)) {
  artifacts[name] = {properties: {templateFile: name + '.template.json'}};
  fs.writeFileSync(`${env.CDK_OUTDIR}/${name}.template.json`, JSON.stringify(template));
}
fs.writeFileSync(env.CDK_OUTDIR + '/manifest.json', JSON.stringify({artifacts, missing: [{props: {parameterName: '/word'}}]}));
"""
# The parts of Django that Tidegate uses.
DJANGO: dict[str, object] = {
    "django/conf.py": "class settings: configured = True; SECURE_PROXY_SSL_HEADER = None",
    "django/http/request.py": "def validate_host(name, all): return name in all\ndef get_host(*given): return validate_host(*given)",
    "django/middleware/security.py": "class SecurityMiddleware:\n def __init__(self): self.redirect = True",
    "shop.py": """
import django.conf
from django.http.request import get_host, validate_host
from django.middleware.security import SecurityMiddleware
def app(environ, start):
    start("200 OK", [("content-type", "text/plain")])
    hosts = [host for host in ("shop.test", "localhost", "other.test") if get_host(host, ["shop.test"]) and not validate_host(host, [])]
    return [" ".join([*hosts, str(SecurityMiddleware().redirect), environ["SCRIPT_NAME"]]).encode()]
"""}
VARIABLES: dict[str, object] = {"environment_variables": {"FIRST": "written", "SECOND": "kept"}}
WORDS: str = "import os\nWORDS = os.environ['FIRST'] + '-' + os.environ['SECOND']\n"
ADAPTER: str = """
TEXT_MIME_TYPES = []
def handle_request(app, event, context): return {"statusCode": 200, "body": app({"SCRIPT_NAME": ""}, print)[0].decode()}
"""


class Clones(BuildCase):
    def failure(self, files: dict[str, object]) -> str:
        return command("dev", folder=self.project(files), environment=self.environment).stderr

    def test_the_code_of_a_cdk_function_may_be_in_a_library_or_a_bucket(self) -> None:
        folder = self.project({"infra/cdk.json": {"app": "node app.js"}, "infra/app.js": SYNTHESIZER,
                               "infra/@aws-cdk/core/lib/nested-stack.js": NESTED,
                               "infra/aws-s3-assets/lib/asset.js": ASSET, "main.js": returning("source")})
        for name, text in {"Inner.Viewer": "library", "Uploaded": "source"}.items():
            done = command("invoke", name, folder=folder, environment=self.environment)
            self.assertIn(text, done.stdout, done.stderr)

    @full_only
    def test_the_outdir_of_a_cdk_application_is_replaced(self) -> None:
        program = "const { outdir } = new (require('./core/lib/app.js').App)({outdir: 'cdk.out'});"
        program += STACKS.replace("env.CDK_OUTDIR", "outdir")
        files = {"cdk.json": {"app": "node app.js"}, "app.js": program, "orders/index.js": returning("orders"), "users/index.js": "",
                 "core/lib/app.js": "exports.App = class { constructor(props) { this.outdir = props.outdir; } };"}
        with Dev(self.project(files), environment=self.environment, port=free_port(2)) as dev:
            self.assertEqual(get(dev.port + 1, "/", host="localhost").body, b"orders")
            self.assert_only_files(files)

    def test_bundling_gives_modules_their_names_and_packages(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "top", "1.0")
        code = "import shared.own, top, two\ndef handler(*_): return {'statusCode': 200, 'body': shared.own.WORD + two.WORD + top.VERSION}"
        dev = self.serve({"cdk.json": {"app": "node app.js"}, "app.js": BUNDLES, "aws-s3-assets/lib/asset.js": ASSET,
                          "src/main.py": code, "shared/own.py": "WORD = 'a'", "far/one.py": "WORD = 'b'"})
        self.assert_body(dev, "ab1.0")
        write(self.folder, {"far/one.py": "WORD = 'edited'"})
        self.assert_body(dev, "aedited1.0")

    @full_only
    def test_stacks_share_an_api_and_parameters_and_may_name_their_functions_alike(self) -> None:
        folder = self.project({"cdk.json": {"app": "node app.js"}, "app.js": STACKS, "orders/index.js": returning("orders"),
                               "users/index.js": "exports.handler = async () => ({statusCode: 200, body: process.env.WORD});"})
        with Dev(folder, "--env", "GIVEN=given", environment=self.environment, port=free_port(2)) as dev:
            self.assert_body(dev, "given strong stored", "/live/users")
            self.assertEqual(get(dev.port + 1, "/", host="localhost").body, b"orders")

    def test_the_cdk_finds_the_name_of_a_secret_in_its_arn(self) -> None:
        parts = {"Fn::Split": ["-", {"Fn::Select": [6, {"Fn::Split": [":", {"Ref": "Login0D193C99"}]}]}]}
        name = {"Fn::Join": ["-", [{"Fn::Select": [index, parts]} for index in (0, 1)]]}
        secret = {"Type": "AWS::SecretsManager::Secret", "Properties": {"SecretString": "sesame"}}
        code = ("import boto3, os\ndef handler(*_): return {'statusCode': 200, "
                "'body': boto3.client('secretsmanager').get_secret_value(SecretId=os.environ['NAME'])['SecretString']}")
        stack = template(Login0D193C99=secret, Other=secret, Hello=python(Timeout=60, Environment={"Variables": {"NAME": name}}))
        dev = self.serve({"my-shop.json": stack, "src/index.py": code})
        self.assert_body(dev, "sesame")
        self.assertIn("my-shop-Login0D193C99", dev.process.output)
        stack["Resources"]["Second1A2B3C4D"] = secret
        dev = self.serve({"my-shop.json": stack, "src/index.py": code})
        self.assertEqual(dev.get("/hello").status, 500)
        dev.wait_for("can mean my-shop-Login0D193C99 or my-shop-Second1A2B3C4D")

    @full_only
    def test_a_failure_of_the_tool_is_traced_to_a_response_of_the_local_aws_server(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "aws_cdk", "2.0")
        keys = "https://cognito-idp.us-east-1.amazonaws.com/us-east-1_absent/.well-known/jwks.json"
        error = self.failure({"cdk.json": {"app": "python app.py"}, "requirements.txt": "aws-cdk==2.0",
                              "app.py": f"import os, urllib.request\nos.environ['TIDEGATE_AWS_REDIRECT']\n"
                                        f"urllib.request.urlopen({keys!r})"})
        self.assertIn("fetch its keys during a request", error.splitlines()[-1])

    def test_the_banner_of_jsii_is_left_out(self) -> None:
        error = self.failure({"cdk.json": {"app": "node jsii-runtime.js"},
                              "jsii-runtime.js": "console.error('!! old Node !!'); console.error('the cause'); process.exit(1);"})
        self.assertIn("exit code 1: the cause", error)

    @full_only
    def test_django_accepts_the_local_address(self) -> None:
        self.environment["VIRTUAL_ENV"] = str(FRAMEWORKS)
        dev = self.serve({"zappa_settings.json": {"dev": {"app_function": "shop.app", "project_name": "shop"}}, **DJANGO})
        self.assertEqual(dev.get("/dev/", host="localhost").body, b"shop.test localhost False /dev")

    @full_only
    def test_a_zappa_stage_without_an_application_is_named(self) -> None:
        self.environment["VIRTUAL_ENV"] = str(FRAMEWORKS)
        dev = self.serve({"zappa_settings.json": {"base": {"app_function": "", "project_name": "shop"}, "live": {"extends": "base"}}})
        self.assertIn("the stage base has no application for requests", dev.process.output)
        self.assertIn("choose among base, live with", dev.process.output)
        dev.get("/base/")
        dev.wait_for("the stage has no application; set app_function")
        folder = self.project({"zappa_settings.json": {"dev": {"app_function": "shop:app", "project_name": "shop"}}})
        self.assertIn("correct it to MODULE.NAME, such as shop.app", command("dev", folder=folder, environment=self.environment).stderr)

    @full_only
    def test_a_zappa_stage_for_python_2_runs_on_the_python_of_the_active_environment(self) -> None:
        self.environment["VIRTUAL_ENV"] = str(FRAMEWORKS)
        stage = {"app_function": "shop.app", "project_name": "shop", "runtime": "python2.7"}
        dev = self.serve({"zappa_settings.json": {"dev": stage}, **DJANGO})
        self.assertEqual(dev.get("/dev/", host="localhost").status, 200)
        self.assertIn("the function runs on " + PYTHON, dev.process.output)

    def test_the_env_option_overrides_the_settings_of_zappa(self) -> None:
        self.environment["VIRTUAL_ENV"] = str(FRAMEWORKS)
        files = {"zappa_settings.json": {"api": {"app_function": "shop.app", "project_name": "shop", **VARIABLES}},
                 "shop.py": WORDS + "def app(_, start):\n start('200 OK', [('content-type', 'text/plain')])\n"
                                    " return [(WORDS + '-' + os.environ['STAGE']).encode()]"}
        # Zappa's handler sets STAGE by itself.
        options = ["--env", "FIRST=given", "--env", "STAGE=own", "--setup", "lambda-python -c 'import shop; print(shop.WORDS)'",
                   "--setup", "SECOND=inline lambda-python -c 'import shop; print(shop.WORDS)'"]
        with Dev(self.project(files), *options, environment=self.environment) as dev:
            dev.wait_for("given-kept")
            dev.wait_for("given-inline")
            self.assert_body(dev, "given-kept-own", "/api/")

    @full_only
    def test_the_env_option_overrides_the_settings_while_chalice_imports_the_application(self) -> None:
        files = {".chalice/config.json": {"version": "2.0", "app_name": "shop", **VARIABLES},
                 "app.py": WORDS + "import chalice\napp = chalice.Chalice('shop')\n@app.route('/' + WORDS)\ndef show(): return WORDS"}
        self.environment |= WITH_CHALICE
        with Dev(self.project(files), "--env", "FIRST=given", environment=self.environment) as dev:
            self.assert_body(dev, "given-kept", "/api/given-kept")

    @full_only
    def test_a_chalice_application_runs_from_a_package_with_a_warning(self) -> None:
        self.environment |= WITH_CHALICE
        code = "import chalice\napp = chalice.Chalice('shop')\n@app.route('/a')\ndef show(): return '1'\n"
        # As setuptools 60 does.
        code += "import __main__\n__main__.__file__\n"
        code += "import os\nos.chdir('/tmp')\n"
        dev = self.serve({"a/.chalice/config.json": {"version": "2.0", "app_name": "shop"}, "a/app/__init__.py": code, "a/pyvenv.cfg": ""})
        self.assert_body(dev, "1", "/api/a")
        self.assertIn("Chalice does not deploy the package app", dev.process.output)

    def test_an_application_runs_although_chalice_cannot_derive_its_policy(self) -> None:
        code = "import chalice\napp = chalice.Chalice('shop')\n@app.route('/a')\ndef show(): return '1'\n"
        code += "try:\n import chalice.analyzer\n chalice.analyzer.SymbolTableTypeInfer.visit_Return = None\nexcept ImportError: pass"
        self.environment |= WITH_CHALICE
        dev = self.serve({".chalice/config.json": {"version": "2.0", "app_name": "shop"}, "app.py": code})
        self.assert_body(dev, "1", "/api/a")
        self.assertIn("cannot derive an IAM policy", dev.process.output)

    def test_chalice_runs_without_the_policy_of_a_role_but_not_without_that_of_its_api(self) -> None:
        self.environment |= WITH_CHALICE
        settings = {"version": "2.0", "app_name": "shop", "autogen_policy": False}
        code = {"app.py": "import chalice, chalicelib, loose\napp = chalice.Chalice('shop')\n@app.route('/a')\ndef show(): return '1'\n",
                "chalicelib/__init__.py": "", "loose.py": ""}
        dev = self.serve(code | {".chalice/config.json": settings})
        self.assert_body(dev, "1", "/api/a")
        self.assertIn(".chalice/policy-dev.json is absent", dev.process.output)
        with Dev(self.folder, environment=self.environment) as again:
            self.assertIn("Chalice does not deploy loose.py; move", again.process.output)
        protected = settings | {"api_gateway_policy_file": "callers.json"}
        self.assertIn("callers.json", self.failure(code | {".chalice/config.json": protected}).splitlines()[-1])

    @full_only
    def test_a_cdk_script_is_told_to_import_without_the_names_of_its_folders(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "aws_cdk", "2.0")
        files = {"cdk/cdk.json": {"app": "python app.py"}, "cdk/requirements.txt": "aws-cdk==2.0",
                 "cdk/app.py": "from repository.cdk.stacks.data import Data", "cdk/stacks/data.py": "class Data: pass"}
        self.assertIn("write `from stacks.data import Data`", self.failure(files).splitlines()[-1])
        files["cdk/app.py"] = "def stack(name): pass\nstack(title=1)"
        self.assertIn("agree with `def stack(name)", self.failure(files).splitlines()[-1])

    @full_only
    def test_a_cdk_script_in_a_subfolder_imports_from_the_project(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "aws_cdk", "2.0")
        files = {"cdk.json": {"app": "python infra/app.py"}, "requirements.txt": "aws-cdk==2.0", "infra/app.py": "import infra.stack",
                 "infra/stack.py": "raise ValueError('it was imported')"}
        self.assertIn("pass --env PYTHONPATH=.", self.failure(files))
        followed = command("dev", "--env", "PYTHONPATH=.", folder=self.project(files), environment=self.environment, seconds=60)
        self.assertIn("failed: ValueError: it was imported", followed.stderr)
        self.assertIn("failed: ValueError: it was imported", self.failure(files | {"pyproject.toml": "[build-system]"}))
        files |= {"infra/app.py": "import stack", "infra/stack.py": "import json, queue, beside", "lib/queue.py": "1 / 0",
                  "lib/beside.py": "raise ValueError('it was imported')", "setup.py": "setup(package_dir={'a': 'b',\n'': 'lib'})"}
        self.assertIn("failed: ValueError: it was imported", self.failure(files))
        files["infra/app.py"] = "import os\nif not os.path.isdir(os.getcwd() + '/out'):\n    raise ValueError('run `make bundle` first')"
        self.assertIn("infra/app.py:3: run the command in that message", self.failure(files))
        files["infra/app.py"] = files["infra/app.py"].replace("make bundle", "cdk deploy")
        self.assertIn("infra/app.py:3: change the settings", self.failure(files))

    @full_only
    def test_an_application_behind_serverless_wsgi_gets_the_stage_that_its_address_has(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "serverless_wsgi", "3.0", code=ADAPTER)
        service = {"service": "shop", "provider": {"name": "aws", "runtime": PYTHON, "timeout": 29}, "plugins": ["serverless-wsgi"],
                   "custom": {"wsgi": {"app": "shop.app"}},
                   "functions": {"api": {"handler": "wsgi_handler.handler", "events": [{"http": "ANY /{proxy+}"}]},
                                 "own": {"handler": "own.handler", "events": [{"http": "GET /own"}]}}}
        own = "import shop\nfrom serverless_wsgi import handle_request\ndef handler(*call): return handle_request(shop.app, *call)"
        folder = self.project({"serverless.yml": json.dumps(service), "own.py": own, **DJANGO})
        for arguments, stage in (((), "/dev"), (("--stage", "dev"), "")):
            with Dev(folder, *arguments, environment=self.environment) as dev:
                for path in ("/cart", "/own"):
                    self.assert_body(dev, "shop.test localhost False " + stage, stage + path)

    def test_a_framework_from_the_readme_keeps_its_dependency_beside_serverless_wsgi(self) -> None:
        self.use_any_installer()
        wheel(self.wheels, "serverless_wsgi", "3.0", requires="toolkit", code=ADAPTER)
        wheel(self.wheels, "framework", "1.0", requires="toolkit<2", code="import toolkit")
        for version in ("1.0", "2.0"):
            wheel(self.wheels, "toolkit", version)
        service = {"service": "shop", "provider": {"name": "aws", "runtime": PYTHON, "timeout": 29}, "plugins": ["serverless-wsgi"],
                   "custom": {"wsgi": {"app": "shop.app"}},
                   "functions": {"api": {"handler": "wsgi_handler.handler", "events": [{"httpApi": "GET /hello"}]}}}
        code = "import framework\ndef app(*_): return [framework.toolkit.VERSION.encode()]"
        self.assert_body(self.serve({"serverless.yml": service, "shop.py": code, "README.md": "```\npip install framework\n```"}), "1.0")

    def test_the_saved_template_of_chalice_is_not_a_second_application(self) -> None:
        # The error in its configuration shows that Chalice was chosen.
        error = self.failure({"api/.chalice/config.json": "{", "api/sam.json": json.dumps(application(TAG="aws-chalice"))})
        self.assertRegex(error, r"tidegate: \S*api/.chalice/config.json")

    @full_only
    def test_a_cdk_application_may_import_from_a_dependency_group(self) -> None:
        wheel(self.wheels, "aws_cdk_lib", "1.0")
        wheel(self.wheels, "top", "1.0", code="raise ValueError('it was imported')")
        manifest = '[project]\nname = "shop"\ndependencies = ["aws-cdk-lib"]\n[dependency-groups]\napi = ["top"]'
        files = {"cdk.json": {"app": "python app.py"}, "app.py": "import top", "pyproject.toml": manifest}
        self.assertIn("failed: ValueError: it was imported", self.failure(files))

    @full_only
    def test_a_cdk_application_gets_the_boto3_that_its_handlers_import(self) -> None:
        wheel(self.wheels, "aws_cdk_lib", "1.0")
        wheel(self.wheels, "boto3", "1.0", code="raise ValueError('it was imported')")
        files = {"cdk.json": {"app": "python app.py"}, "app.py": "import boto3", "requirements.txt": "aws-cdk-lib"}
        self.assertIn("failed: ValueError: it was imported", self.failure(files))

    @full_only
    def test_the_cdk_may_be_a_development_package_beside_the_functions_list(self) -> None:
        wheel(self.wheels, "aws_cdk_core", "1.0", code="raise ValueError('it was imported')")
        files = {"cdk.json": {"app": "python app.py"}, "app.py": "import aws_cdk_core", "requirements.txt": "absent",
                 "Pipfile": '[dev-packages]\naws-cdk-core = "*"'}
        self.assertIn("failed: ValueError: it was imported", self.failure(files))

    @full_only
    def test_zappa_gets_the_requirements_beside_the_application(self) -> None:
        for name in ("zappa", "setuptools", "boto3"):
            wheel(self.wheels, name, "1.0", code="raise ValueError('it was imported')" if name == "boto3" else "")
        files = {"zappa_settings.json": {"dev": {"app_function": "api.shop.app"}}, "api/requirements.txt": "zappa\nboto3"}
        self.assertIn("it was imported", self.failure(files))

    @full_only
    def test_chalice_looks_for_the_python_of_its_vendored_libraries(self) -> None:
        launcher = self.cache / "python3.9"
        launcher.write_text(f'#!/bin/sh\n: >"$0.used"\nexec {PYTHON} "$@"')
        launcher.chmod(0o755)
        self.environment["PATH"] = f"{self.cache}:{self.environment['PATH']}"
        self.failure({".chalice/config.json": {}, "app.py": "", "vendor/top/_fast.cpython-39-x86_64-linux-gnu.so": ""})
        self.assertTrue((self.cache / "python3.9.used").exists())


if __name__ == "__main__":
    unittest.main()
