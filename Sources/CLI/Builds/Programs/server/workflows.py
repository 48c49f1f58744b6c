"""Runs the tasks of state machines that MiniStack lacks, and reports failed executions. Importing this module applies the changes."""
import json
import re
import urllib.parse
from contextvars import ContextVar
from typing import Any

from corrections import Document, Function, replaces
from ministack.services import stepfunctions
from settings import SETTINGS, fetch, warn

LAMBDA_TASK: str = "arn:aws:states:::lambda:invoke"
CALLBACK_TASK: str = "arn:aws:states:::tidegate:callback"
# By a pattern in the cause of a failed execution. Other causes, such as that of a Fail state, get no step.
FAILURE_STEPS: dict[str, str] = {
    "MiniStack": "the local AWS server lacks this task, so deploy it and pass --aws",
    '"errorMessage"': "see that function's log above",
    r"^(StartAt s|S)tate '[^']*' not found": "correct that name in its definition",
    r"\$[.\[]": "give the state an input that has this path, or correct the path in the definition",
}

# The context object, `$$`, of the current state.
state_context: ContextVar[Document | None] = ContextVar("state_context", default=None)


def text(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value, separators=(",", ":"))


def call_service(resource: str, arguments: Document) -> Any:
    import botocore
    import resources
    service, action = resource.split(":")[-2:]
    if service in ("s3", "sns"):
        arguments = {name: text(value) if name in ("Body", "Message") else value for name, value in arguments.items()}
    try:
        result = getattr(resources.client(service), botocore.xform_name(action))(**arguments)
    except botocore.exceptions.ClientError as error:
        code = error.response["Error"]["Code"].removesuffix("Exception") + "Exception"
        name = stepfunctions._prefix_sdk_error(service, code) if ":aws-sdk:" in resource else f"{service.upper()}.{code}"
        raise stepfunctions._ExecutionError(name, str(error)) from error
    del result["ResponseMetadata"]
    if "Body" in result:
        result["Body"] = result["Body"].read().decode(errors="replace")
    return json.loads(json.dumps(result, default=lambda time: time.isoformat()))


def call_api(_: str, arguments: Document) -> Document:
    """The call goes through this server, which refuses an API that is not served here."""
    from botocore import auth, awsrequest, credentials
    parts = [arguments.get("Stage", "").removeprefix("$default"), arguments.get("Path", "").lstrip("/")]
    query = urllib.parse.urlencode(arguments.get("QueryParameters", {}), doseq=True, quote_via=urllib.parse.quote)
    target = "/" + urllib.parse.quote("/".join(filter(None, parts))) + (query and "?" + query)
    headers = {name.lower(): value if isinstance(value, str) else ",".join(value) for name, value in arguments.get("Headers", {}).items()}
    headers = {"content-type": "application/json", **headers, "host": arguments["ApiEndpoint"]}
    sent = text(arguments.get("RequestBody", "")).encode()
    request = awsrequest.AWSRequest(arguments["Method"], f"https://{headers['host']}{target}", headers, sent)
    if arguments.get("AuthType", "NO_AUTH") != "NO_AUTH":
        auth.SigV4Auth(credentials.Credentials("test", "test"), "execute-api", SETTINGS["region"]).add_auth(request)
    status, body, fields = fetch(request.method, f"http://127.0.0.1:{SETTINGS['port']}", target, sent, dict(request.headers))
    if status >= 300:
        raise stepfunctions._ExecutionError(f"ApiGateway.{status}", body.decode(errors="replace"))
    try:
        content = json.loads(body)
    except ValueError:
        content = body.decode(errors="replace")
    return {"StatusCode": status, "Headers": {name: [value] for name, value in fields}, "ResponseBody": content}


def attribute_value(value: Any) -> Any:
    """Step Functions accepts a plain string for DynamoDB's `{"S": ...}`, and type names such as `Bool`."""
    if not isinstance(value, dict) or len(value) != 1:
        return {"S": value} if isinstance(value, str) else value
    [(kind, content)] = value.items()
    if kind == "M" and isinstance(content, dict):
        content = {name: attribute_value(each) for name, each in content.items()}
    if kind == "L" and isinstance(content, list):
        content = [attribute_value(each) for each in content]
    return {kind.upper(): content}


@replaces(stepfunctions, "_invoke_resource")
def run_task(original: Function, resource: str, arguments: Any) -> Any:
    if ":dynamodb:" in resource:
        maps = arguments.keys() & {"Item", "Key", "ExpressionAttributeValues"}
        arguments = arguments | {name: attribute_value({"M": arguments[name]})["M"] for name in maps}
    try:
        return original(resource, arguments)
    except stepfunctions._ExecutionError as error:
        # The state may catch the error, so that the execution succeeds.
        if "MiniStack" in str(error.cause):
            warn(f"a state machine called {resource}; {FAILURE_STEPS['MiniStack']}")
        raise


@replaces(stepfunctions, "_call_lambda")
def call_function(_: Function, reference: str, event: object) -> Any:
    """MiniStack decodes a result twice, which turns a string into an object or a number."""
    import emulator
    result = emulator.invoke(emulator.find_function(reference)[0], event)
    if result["error"]:
        kind = result["body"].get("errorType") if isinstance(result["body"], dict) else None
        raise stepfunctions._ExecutionError(kind or "Lambda.Unknown", text(result["body"]))
    return result["body"]


@replaces(stepfunctions, "_invoke_with_callback")
def fail_with_callback_function(original: Function, resource: str, arguments: Document, token: str, state: Document) -> Any:
    """MiniStack waits for the token even after the function has failed. It does fail with a task of `_SERVICE_DISPATCH`."""
    return original(CALLBACK_TASK if resource.startswith(LAMBDA_TASK) else resource, arguments, token, state)


def call_with_token(_: str, arguments: Document) -> Any:
    return stepfunctions._invoke_resource(LAMBDA_TASK, arguments)


@replaces(stepfunctions, "_execute_task", "_execute_parallel", "_execute_map")
def remember_context(original: Function, state: Document, data: object, execution: Document, context: Document) -> Any:
    # The states inside a Parallel or Map state change the original.
    previous = state_context.set(dict(context))
    try:
        return original(state, data, execution, context)
    finally:
        state_context.reset(previous)


@replaces(stepfunctions, "_apply_result_selector")
def select_result_with_context(_: Function, state: Document, result: object) -> Any:
    selector = state.get("ResultSelector")
    return stepfunctions._resolve_params_obj(selector, result, state_context.get()) if selector else result


@replaces(stepfunctions, "_parse_jsonpath_tokens")
def report_unknown_path(original: Function, path: str) -> Any:
    if (tokens := original(path)) is None:
        warn(f"local state machines read {path} as null; for variables, filters and slices, use JSONata")
    return tokens


@replaces(stepfunctions, "_fail_execution")
def report_failure(original: Function, execution: Document, error: str, cause: object) -> None:
    step = next((step for sign, step in FAILURE_STEPS.items() if re.search(sign, text(cause))), "")
    detail = f": {text(cause)[:300]}" if cause else ""
    warn(f"the state machine {execution['stateMachineArn'].split(':')[6]} failed with {error}{detail}{step and '; ' + step}")
    original(execution, error, cause)


stepfunctions._SERVICE_DISPATCH[CALLBACK_TASK] = call_with_token
stepfunctions._SERVICE_DISPATCH["arn:aws:states:::apigateway:invoke"] = call_api
for task in ("sns:publish", "aws-sdk:s3:getObject", "aws-sdk:s3:putObject", "aws-sdk:ses:", "aws-sdk:sesv2:"):
    stepfunctions._SERVICE_DISPATCH["arn:aws:states:::" + task] = call_service
