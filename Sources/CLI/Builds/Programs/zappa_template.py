"""Writes the template and the settings of a Zappa application. ZappaGenerator.swift runs it."""
import contextlib
import functools
import io
import json
import os
import re
import shutil
import sys
import sysconfig
import zipfile
from typing import Any

import boto3
from zappa.cli import ZappaCLI

# Zappa tells every application that it is served with HTTPS, so its redirects would lead nowhere and Django would refuse its forms.
LOCAL_REDIRECTS: str = """
import sys as _sys
from zappa.middleware import ZappaWSGIMiddleware as _Middleware

def _admit(environ):
    from django.conf import settings
    host = environ.get("HTTP_HOST", "")
    # The check for forged requests compares these with the scheme that Django sees.
    if settings.configured and not settings.SECURE_PROXY_SSL_HEADER:
        for field in ("HTTP_ORIGIN", "HTTP_REFERER"):
            if (environ.get(field, "") + "/").startswith("http://%s/" % host):
                environ[field] = "https" + environ[field][4:]

def _call(self, environ, start_response, call=_Middleware.__call__):
    own = "https://%s/" % environ.get("HTTP_HOST")
    is_plain = environ.get("HTTP_X_FORWARDED_PROTO") == "http"
    if hasattr(_sys.modules.get("sitecustomize"), "add_stage"):
        _sys.modules["sitecustomize"].add_stage(environ, environ.get("lambda.event", {}))
    if is_plain and "django.conf" in _sys.modules:
        _admit(environ)

    def local(name, value):
        return "http" + value[5:] if is_plain and name.lower() == "location" and value.startswith(own) else value

    def start(status, headers, *rest):
        return start_response(status, [(name, local(name, value)) for name, value in headers], *rest)

    return call(self, environ, start)

_Middleware.__call__ = _call
"""
# The handler copies ENVIRONMENT_VARIABLES over the function's own, which would undo --env.
GIVEN_VARIABLES: str = """
import os as _os
for _name in set(%r) & set(_os.environ):
    ENVIRONMENT_VARIABLES[_name] = _os.environ[_name]
"""

file, stage, output, account, packages, major = sys.argv[1:]
cli = ZappaCLI()
cli.load_settings_file(file)
# The first stage may hold only what the others share.
signs = {"app_function", "django_settings", "lambda_handler", "extends"}
complete = [name for name, settings in cli.zappa_settings.items() if isinstance(settings, dict) and signs & set(settings)]
cli.api_stage = stage = stage or ("dev" if "dev" in cli.zappa_settings else next(iter(complete or cli.zappa_settings)))
if stage not in cli.zappa_settings:
    sys.exit("there is no stage %s; the stages are %s" % (stage, ", ".join(cli.zappa_settings)))
if not isinstance(cli.zappa_settings[stage], dict):
    sys.exit('%s is not a stage; correct the file so that its settings are inside one, as in {"dev": {...}}' % stage)
region = cli.stage_config.get("aws_region") or os.environ["AWS_REGION"]
notices = []
if cli.stage_config.get("slim_handler"):
    notices.append("warning: slim_handler is ignored, so the code runs from its own folder instead of a writable copy in /tmp")
if not sys.argv[2] and stage != "dev" and len(complete) > 1:
    notices.append("warning: the stage %s is served; choose among %s with --value zappa:stage=NAME" % (stage, ", ".join(complete)))
written = cli.stage_config.get("project_name", "app")
usable = re.sub(r"[^\w-]+", "-", str(written or "app"), flags=re.ASCII)
if usable != written or len(usable) > 80:
    usable = usable[:40].strip("-") or "app"
    cli.override_stage_config_setting("project_name", usable)
    notices.append("warning: project_name %r is not a valid name, so it is %r; correct it before you deploy" % (written, usable))
try:
    cli.load_settings(file, session=boto3.Session("unused", "unused", region_name=region))
except Exception as error:
    if not type(error).__module__.startswith(("zappa", "click", "botocore")):
        raise
    sys.exit("%s; correct the settings of the stage %s" % (error, stage))
if getattr(cli, "use_apigateway", True) and not (cli.app_function or cli.django_settings or cli.stage_config.get("lambda_handler")):
    notices.append("warning: the stage %s has no application for requests; set app_function (MODULE.NAME) or django_settings" % stage)
if cli.app_function and not re.fullmatch(r"[\w-]+(\.[\w-]+)+", str(cli.app_function)):
    meant = ".".join(re.findall(r"[\w-]+", re.sub(r"\.py\b", "", str(cli.app_function))))
    example = meant if "." in meant else meant + ".app"
    mistake = "the app_function of the stage %s is %r; write MODULE.NAME, such as %s" % (stage, cli.app_function, example)
    # Without a dot, Zappa cannot write its settings.
    if "." not in str(cli.app_function):
        sys.exit(mistake.replace("; write ", "; correct it to "))
    notices.append("warning: " + mistake)


def settings_module() -> str:
    if hasattr(cli, "get_zappa_settings_string"):
        return str(cli.get_zappa_settings_string())
    # Older releases write the module only into their package.
    zipfile.ZipFile(output + "/settings.zip", "w").close()
    cli.zappa.create_lambda_zip = lambda *arguments, **named: output + "/settings.zip"
    cli.create_package()
    with zipfile.ZipFile(output + "/settings.zip") as package:
        package.extractall(output + "/settings")
        return package.read("zappa_settings.py").decode()


def triggers(event: Any, number: int) -> "list[tuple[str, object]]":
    """The types and properties of the resources for an entry of `events`. Its ARN becomes the local one, which the handler looks up."""
    target = {"Fn::GetAtt": ["Function", "Arn"]}
    source = event.get("event_source", {})
    parts = source.get("arn", "").split(":", 5)
    service = parts[2] if len(parts) == 6 else ""
    if service == "s3":
        rules = [{"Name": each["type"], "Value": each["value"]} for each in source.get("key_filters", [])]
        entry = {"Events": source.get("events", []), "Filter": {"Key": {"FilterRules": rules}}, "LambdaFunctionArn": target}
        notifications = {"LambdaFunctionConfigurations": [entry]}
        return [("Custom::S3BucketNotifications", {"BucketName": parts[5], "NotificationConfiguration": notifications})]
    if service in ("sns", "sqs", "kinesis"):
        source["arn"] = ":".join([*parts[:3], region, account, parts[5]])
        if service == "sns":
            topic = {"TopicArn": source["arn"], "FilterPolicy": source.get("filters")}
            return [("AWS::SNS::Subscription", {**topic, "Protocol": "lambda", "Endpoint": target})]
        position = {"StartingPosition": source.get("starting_position", "LATEST")} if service == "kinesis" else {}
        mapping = {"EventSourceArn": source["arn"], "BatchSize": source.get("batch_size", 10), "Enabled": source.get("enabled", True)}
        return [("AWS::Lambda::EventSourceMapping", {**mapping, **position, "FunctionName": target})]
    # The handler takes the function from the end of the rule's name.
    names = {"%d-%d-%s" % (number, index, event.get("function")): expression
             for index, expression in enumerate(event.get("expressions") or [event.get("expression")])}
    return [("AWS::Events::Rule", {"Name": name, "ScheduleExpression": expression, "Targets": [{"Id": "zappa", "Arn": target}]})
            for name, expression in names.items() if expression and len(name) <= 64 and "kwargs" not in event]


# `zappa deploy` creates these outside its template.
added = {}
for number, event in enumerate(cli.stage_config.get("events") or []):
    found = triggers(event, number)
    added.update({"Event%dPart%d" % (number, index): each for index, each in enumerate(found)})
    if not found:
        notices.append("warning: the event of %r is not connected; send it with `tidegate invoke Function`" % event.get("function"))
if cli.stage_config.get("async_response_table"):
    added["Responses"] = ("AWS::DynamoDB::Table", {
        "TableName": cli.stage_config["async_response_table"], "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}], "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]})
if getattr(cli, "use_websocket", False):
    cli.zappa.create_stack_template = functools.partial(cli.zappa.create_stack_template, websocket=True)
given = os.environ["TIDEGATE_GIVEN_VARIABLES"].split()
module = settings_module() + GIVEN_VARIABLES % given
os.makedirs(output + "/settings", exist_ok=True)
with open(output + "/settings/zappa_settings.py", "w") as stream:
    # With slim_handler, the handler would download the project from S3.
    stream.write(module + "\nARCHIVE_PATH = None\nSLIM_HANDLER = False\n" + LOCAL_REDIRECTS)
# The handler sets these, so a script would lack them. SetupPython.swift reads this file.
variables = {"SERVERTYPE": "AWS Lambda", "FRAMEWORK": "Zappa", "PROJECT": cli.project_name, "STAGE": stage,
             "DJANGO_SETTINGS_MODULE": cli.django_settings, **dict(cli.environment_variables)}
with open(output + "/settings/.handler-variables", "w", encoding="utf-8") as stream:
    # The handler sets them too late to affect how Python starts.
    names = [name for name in variables if re.fullmatch(r"(?!PATH$|PYTHON|LD_)[A-Za-z_]\w*", str(name), re.ASCII) and name not in given]
    json.dump({name: str(variables[name]) for name in names if variables[name] is not None}, stream)
if not hasattr(cli, "apigateway_policy"):
    # In Zappa 0.48, `template` passes on a setting that does not exist.
    cli.apigateway_policy = None
    create = cli.zappa.create_stack_template
    cli.zappa.create_stack_template = lambda *arguments, policy=None, **named: create(*arguments, **named)
name = cli.lambda_name + ".template.json"
with contextlib.redirect_stdout(io.StringIO()):
    function = "arn:aws:lambda:%s:%s:function:%s" % (region, account, cli.lambda_name)
    cli.template(function, "arn:aws:iam::%s:role/zappa" % account, output=output + "/" + name)
with open(output + "/" + name) as stream:
    resources = json.load(stream)["Resources"]

if resources.get("Api", {}).get("Type") == "AWS::ApiGateway::RestApi":
    resources["Api"]["Properties"]["BinaryMediaTypes"] = ["*/*"] if cli.binary_support else []
    resources["Deployment"] = {"Type": "AWS::ApiGateway::Deployment", "Properties": {"RestApiId": {"Ref": "Api"}, "StageName": stage}}
    if cli.api_key_required:
        stages = [{"ApiId": {"Ref": "Api"}, "Stage": stage}]
        resources["Plan"] = {"Type": "AWS::ApiGateway::UsagePlan", "Properties": {"ApiStages": stages}}
environment = sysconfig.get_path("purelib")
runtime = "python3.%d" % sys.version_info[1]
build = {"PackageFolders": [output + "/settings", environment], "SkipManifest": True}
if packages == "manifest":
    # This Zappa hides the project's, but the project's other packages hide those that came with it.
    shutil.copytree(environment + "/zappa", output + "/settings/zappa")
    with open(output + "/settings/zappa/__init__.py", "a") as stream:
        stream.write("\nimport sys\nsys.path.append(%r)\n" % environment)
    # The old Zappa's own dependencies no longer compile.
    replaced = "zappa cfn-flip durationpy futures hjson kappa lambda-packages placebo toml troposphere wsgi-request-logger"
    build = {"PackageFolders": [output + "/settings"], "SkippedPackages": replaced.split(), "Application": cli.app_function}
    if runtime == "python3.7":
        runtime = cli.stage_config.get("runtime", "python3.6")
if cli.stage_config.get("runtime", "python" + major).startswith("python2"):
    # That runtime stands for Python 3.7, which cannot load the packages of a newer environment.
    if packages == "environment" and major == "3" and runtime != "python3.7":
        notices.append("warning: Lambda has retired python2.7, so the function runs on %s; change the stage's runtime" % runtime)
    else:
        runtime = "python2.7"
resources["Function"] = {
    "Type": "AWS::Lambda::Function",
    "Metadata": {"BuildProperties": build},
    "Properties": {
        "FunctionName": cli.lambda_name, "Code": os.getcwd(), "Runtime": runtime,
        "Handler": ("zappa." if cli.lambda_handler == "handler.lambda_handler" else "") + cli.lambda_handler,
        "Timeout": cli.timeout_seconds, "MemorySize": cli.memory_size, "Layers": cli.stage_config.get("layers", []),
        "Environment": {"Variables": cli.aws_environment_variables}}}
resources.update({key: {"Type": kind, "Properties": properties} for key, (kind, properties) in added.items()})
inputs = [os.path.abspath(path) for path in [cli.stage_config.get("apigateway_policy")] if path]
project = {"templates": [name], "region": region, "notices": notices, "inputs": inputs}
for path, content in [(name, {"Resources": resources}), ("project.json", project)]:
    with open(output + "/" + path, "w") as stream:
        json.dump(content, stream, indent=1)
