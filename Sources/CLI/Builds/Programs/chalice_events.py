"""Runs `chalice package` with the bucket events and function names that only `chalice deploy` has. ChaliceGenerator.swift starts it."""
import importlib
import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

# The project's modules must not hide those that Chalice imports.
sys.path[:] = filter(None, sys.path)
# `python -c` does not set this, and setuptools 60 reads it in every frame when Chalice imports pip.
__file__ = os.devnull
package: "Any" = importlib.import_module("chalice.package")
cli: "Any" = importlib.import_module("chalice.cli")
# A release without these internals still packages the application.
policy: "Any" = sys.modules.get("chalice.policy")
derive_policy: "Any" = getattr(policy, "policy_from_source_code", None)
policy_generator: "Any" = getattr(sys.modules.get("chalice.deploy.deployer"), "PolicyGenerator", None)
read_policy: "Any" = getattr(policy_generator, "handle_filebasediampolicy", None)
generate_function: "Any" = getattr(package.SAMTemplateGenerator, "_generate_lambdafunction", None)
load_application: "Any" = cli.CLIFactory.load_chalice_app


def warn(text: str) -> None:
    """FrameworkTools.swift stores a line with this label, and prints it at each start."""
    print("tidegate warning:", text, file=sys.stderr)


def add_notification(_: object, event: "Any", template: "Any") -> None:
    function = package.to_cfn_resource_name(event.lambda_function.resource_name)
    rules = [{"Name": name, "Value": getattr(event, name)} for name in ("prefix", "suffix") if getattr(event, name)]
    target = {"Events": event.events, "Filter": {"Key": {"FilterRules": rules}}, "LambdaFunctionArn": {"Fn::GetAtt": [function, "Arn"]}}
    properties = {"BucketName": event.bucket, "NotificationConfiguration": {"LambdaFunctionConfigurations": [target]}}
    template["Resources"][function + "Notification"] = {"Type": "Custom::S3BucketNotifications", "Properties": properties}


def add_function(generator: object, function: "Any", template: "Any") -> None:
    """Code invokes a function by its deployed name."""
    generate_function(generator, function, template)
    if function.resource_name != "api_handler" and len(function.function_name) <= 64:
        template["Resources"][package.to_cfn_resource_name(function.resource_name)]["Properties"]["FunctionName"] = function.function_name


def without_given(argument: object) -> object:
    """The loader's only dictionary has the configured variables, which must not replace those of --env."""
    given = os.environ["TIDEGATE_GIVEN_VARIABLES"].split()
    return {name: value for name, value in argument.items() if name not in given} if isinstance(argument, dict) else argument


def warn_of_unpackaged_modules() -> None:
    """Under `dev`, functions run in the whole project, so these imports would first fail at AWS."""
    root = os.getcwd() + "/"
    files = [str(vars(each).get("__file__")) for each in list(sys.modules.values()) if type(each) is type(sys)]
    names = {file[len(root):].split("/")[0] for file in files if file.startswith(root) and "/site-packages/" not in file}
    unpackaged = sorted(names - {"app", "app.py", "chalicelib", "vendor"})
    if unpackaged:
        warn(f"Chalice does not deploy {', '.join(unpackaged[:10])}; move that code into chalicelib before you deploy")


def load_explaining(*arguments: object, **named: object) -> object:
    """Chalice would catch the error, and so keep it from the hook that adds a next step."""
    folder = os.getcwd()
    try:
        application = load_application(*map(without_given, arguments), **named)
    except Exception as error:
        sys.excepthook(type(error), error, error.__traceback__)
        sys.exit(2)
    # The application may have changed to a folder such as /tmp, and the output's path is relative.
    os.chdir(folder)
    warn_of_unpackaged_modules()
    return application


def derive_policy_or_warn(source: str) -> object:
    """Chalice's analyzer fails on some valid code. The local AWS server checks no permissions, so the application can still run."""
    try:
        return derive_policy(source)
    except Exception as error:
        warn(f"Chalice cannot derive an IAM policy from app.py ({error!r}), so the role allows no calls of the code; before you "
             'deploy, set "autogen_policy": false in .chalice/config.json, and write .chalice/policy-STAGE.json')
        return derive_policy("")


def read_policy_or_warn(generator: object, settings: object, role_policy: "Any") -> None:
    """Only for a role's policy. Chalice reads the resource policy that protects an API in another step."""
    if os.path.exists(role_policy.filename):
        read_policy(generator, settings, role_policy)
        return
    warn(f"{os.path.relpath(role_policy.filename)} is absent, so the role allows no calls of the code; before you deploy, "
         'create it, or name yours as "iam_policy_file" in .chalice/config.json')
    role_policy.document = derive_policy("")


if derive_policy:
    policy.policy_from_source_code = derive_policy_or_warn
    if read_policy:
        policy_generator.handle_filebasediampolicy = read_policy_or_warn
package.SAMTemplateGenerator._generate_s3bucketnotification = add_notification
package.SAMTemplateGenerator._generate_lambdafunction = add_function
cli.CLIFactory.load_chalice_app = load_explaining
sys.exit(cli.main())
