"""Runs MiniStack in this process. It replaces some of MiniStack's private functions, so it fits only the pinned version."""
import asyncio
import contextlib
import contextvars
import json
import os
import re
import shlex
import sys
import time
import types
import urllib.parse
from collections.abc import Callable
from typing import Any

from settings import SETTINGS, fetch, warn

os.environ.update(
    GATEWAY_PORT=str(SETTINGS["port"]), MINISTACK_HOST="127.0.0.1", BIND_HOST="127.0.0.1", MINISTACK_REGION=SETTINGS["region"],
    MINISTACK_ACCOUNT_ID=SETTINGS["account"], PERSIST_STATE="1", S3_PERSIST="1", STATE_DIR=SETTINGS["data"] + "/state",
    S3_DATA_DIR=SETTINGS["data"] + "/s3", LOG_LEVEL="ERROR", SFTP_ENABLED="0", IOT_MTLS_ENABLED="0", SMTP_HOST="")
# With this package, MiniStack would start and remove containers.
sys.modules["docker"] = None  # type: ignore[assignment]

import corrections  # noqa: E402, F401
import schedules  # noqa: E402
import storage  # noqa: E402
import tables  # noqa: E402
import workflows  # noqa: E402, F401
from ministack import app  # noqa: E402
from ministack.services import cognito, dynamodb, lambda_svc, s3, secretsmanager, ses, sqs  # noqa: E402

SAVE_SECONDS: int = 5
CREATION_SECONDS: int = 2
# What a response says if a resource does not exist, the resource's kind, and the request's member that names it.
ABSENCES: list[tuple[bytes, str, str]] = [
    (b"ResourceNotFound", "table", "TableName|RequestItems"), (b"NonExistentQueue|QueueDoesNotExist", "queue", "QueueUrl|QueueName"),
    (b"NotFound", "topic", "TopicArn"), (b"ParameterNotFound", "parameter", "Name"), (b"ResourceNotFound", "secret", "SecretId")]
# The arguments of the AWS CLI that create each kind.
CREATIONS: dict[str, str] = {
    "bucket": "s3 mb s3://{}", "queue": "sqs create-queue --queue-name {}", "topic": "sns create-topic --name {}",
    "parameter": "ssm put-parameter --name {} --type String --value VALUE --overwrite",
    "secret": "secretsmanager create-secret --name {} --secret-string VALUE",
    "table": "dynamodb create-table --table-name {} --billing-mode PAY_PER_REQUEST {}"}
UNKNOWN_OPERATION: bytes = (
    rb"InvalidAction|UnknownOperation|Unsupported service|not implemented|No route for |Un(known|supported) [\w -]{0,20}(path|route): ")
# MiniStack accepts calls of these services, but has no models, machines or databases behind them here.
IMITATED: bytes = rb"/(bedrock[\w-]*|translate|transcribe|athena|glue|batch|codebuild|ec2|ecs|rds|rds-data|elasticmapreduce)/aws4_request"
POLLS: tuple[bytes, ...] = (
    b".ReceiveMessage", b".GetQueueAttributes", b".GetRecords", b".ListShards", b".DescribeStream",
    b".ListTables", b".DescribeTable", b".Scan", b".ListQueues", b".GetQueueUrl")
# The triggers that MiniStack lacks, each with the functions that it follows.
POOL_TRIGGERS: dict[str, list[str]] = {
    "PostConfirmation_ConfirmSignUp": ["_sign_up", "_confirm_sign_up", "_admin_confirm_sign_up"],
    "PostConfirmation_ConfirmForgotPassword": ["_confirm_forgot_password"],
    "PostAuthentication_Authentication": [
        "_initiate_auth", "_admin_initiate_auth", "_respond_to_auth_challenge", "_admin_respond_to_auth_challenge"]}
TRACE: contextvars.ContextVar[str] = contextvars.ContextVar("trace", default="")
is_changed: bool = False


def invoke(function: dict[str, Any], event: object) -> dict[str, Any]:
    """Triggers and state machines call Tidegate's functions."""
    if not SETTINGS["lambda"]:
        return {"error": True, "body": "triggers run only while `tidegate dev` runs"}
    path = f"/2015-03-31/functions/{urllib.parse.quote(function['config']['FunctionName'], '')}/invocations"
    status, body, headers = fetch("POST", SETTINGS["lambda"], path, json.dumps(event).encode(), {})
    failed = status != 200 or any(name.lower() == "x-amz-function-error" for name, _ in headers)
    return {"error": failed, "body": json.loads(body or "null")}


def find_function(reference: str) -> tuple[dict[str, Any], dict[str, str], str]:
    name = reference.split(":function:")[-1].split(":")[0]
    config = {"FunctionName": name, "FunctionArn": f"arn:aws:lambda:{SETTINGS['region']}:{SETTINGS['account']}:function:{name}"}
    return {"config": config}, config, name


def run_trigger(source: str, request: dict[str, Any], name: str | None) -> Any:
    """Calls the pool's function for a user who exists. Returns the error response if it fails."""
    trigger = source.split("_")[0]
    for pool_id, pool in list(cognito._user_pools.items()):
        function = (pool.get("LambdaConfig") or {}).get(trigger)
        is_meant = pool_id == request.get("UserPoolId") or request.get("ClientId") in pool["_clients"]
        if not function or not is_meant or not (user := cognito._resolve_user(pool, name)[0]):
            continue
        attributes = {item["Name"]: item["Value"] for item in user["Attributes"]} | {"cognito:user_status": user["UserStatus"]}
        metadata = {"validationData" if trigger == "PreAuthentication" else "clientMetadata": request.get("ClientMetadata")}
        result = invoke(find_function(function)[0], {
            "version": "1", "triggerSource": source, "region": SETTINGS["region"], "userPoolId": pool_id, "userName": user["Username"],
            "callerContext": {"awsSdkVersion": "unknown", "clientId": request.get("ClientId")},
            "request": {"userAttributes": attributes, **metadata}, "response": {}})
        if result["error"]:
            return cognito.error_response_json("UserLambdaValidationException", f"{trigger} failed: {result['body']}", 400)
    return None


def with_triggers(action: Callable[[dict[str, Any]], Any], source: str) -> Callable[[dict[str, Any]], Any]:
    """`source` names the trigger that follows the action. The start of a sign-in also has one before it."""
    def serve(request: dict[str, Any]) -> Any:
        if "REFRESH" in request.get("AuthFlow", ""):
            return action(request)
        name = request.get("Username") or (request.get("AuthParameters") or request.get("ChallengeResponses") or {}).get("USERNAME")
        response = "AuthFlow" in request and run_trigger("PreAuthentication_Authentication", request, name) or action(request)
        result = json.loads(response[2])
        is_complete = response[0] == 200 and result.get("UserConfirmed") is not False and not result.get("ChallengeName")
        return is_complete and run_trigger(source, request, name) or response
    return serve


def pass_trace_ids() -> None:
    """As at AWS, a message has the trace id of the request that caused it."""
    sent, delivered = sqs._build_send_sys_attrs, sqs._ensure_msg_fields

    def deliver(message: dict[str, Any]) -> None:
        is_new = "sys" not in message
        delivered(message)
        if is_new:
            message["sys"]["AWSTraceHeader"] = TRACE.get()

    sqs._build_send_sys_attrs = lambda *arguments: {"AWSTraceHeader": TRACE.get(), **sent(*arguments)}
    sqs._ensure_msg_fields = deliver


def find_queues_in_any_account() -> None:
    """Templates and code often name a queue with its author's account number."""
    parse = sqs._queue_ref_from_urlish

    def locate(url: str) -> tuple[str | None, str]:
        account, name = parse(url)
        return account if sqs._queue_name_to_url.get_scoped(account, SETTINGS["region"], name) else None, name

    sqs._queue_ref_from_urlish = locate
    # An integration may leave out the account: `sqs:path/NAME`.
    from_path = sqs._url_from_path
    sqs._url_from_path = lambda path: from_path(path) or path.strip("/")


def find_secrets_in_any_account() -> None:
    """Code often has the ARN of its author's secret, which no local secret can get."""
    resolve = secretsmanager._resolve

    def locate(address: str | None, **options: bool) -> Any:
        found = resolve(address, **options)
        arn = re.fullmatch(r"arn:[\w-]+:secretsmanager:[\w-]+:(\d+):secret:([^:]+)", address or "")
        if found[1] or not arn:
            return found
        found = resolve(arn[2])
        # AWS appends six random characters. A word such as `-config` is more probably the end of another name.
        return found if found[1] or arn[1] == SETTINGS["account"] else resolve(re.sub(r"-(?!.[a-z]{5})[A-Za-z0-9]{6}$", "", arn[2]))

    secretsmanager._resolve = locate


def accept_any_sender() -> None:
    """People verify their address by hand, outside the template."""
    def is_verified(*_: object, **__: object) -> bool:
        warn("the local AWS server accepts mail from any sender, and delivers none; at AWS, verify the sender in SES")
        return True

    ses._identity_verified = is_verified


def create_buckets_at_first_write() -> None:
    dispatch = s3._dispatch

    def serve(method: str, bucket: str, key: str, headers: dict[str, str], *others: object) -> Any:
        # The calls of unknown services arrive here too. Beside declared buckets, an absent one is probably misspelled.
        is_write = method in ("PUT", "POST") and key and "/s3/" in headers.get("authorization", "/s3/")
        if is_write and bucket not in s3._buckets and not SETTINGS.get("declares_buckets") and s3._create_bucket(bucket, b"")[0] == 200:
            warn(f"no template creates the bucket {bucket}, so it is created")
        return dispatch(method, bucket, key, headers, *others)

    s3._dispatch = serve


async def fire_schedules() -> None:
    global is_changed
    while True:
        await asyncio.sleep(1)
        if await schedules.fire_due():
            is_changed = True


def start(loop: asyncio.AbstractEventLoop) -> None:
    app._MAIN_LOOP = loop
    # Code often names the region that its author deployed to, and must find the resources all the same.
    app.extract_region = lambda *_: SETTINGS["region"]
    lambda_svc._get_func_record_for_ref = find_function
    lambda_svc._get_func_record_for_qualifier = lambda name, _: find_function(name)[:2]
    lambda_svc._execute_function = invoke
    # Functions presign URLs with their roles' keys, which MiniStack does not know.
    s3.resolve_credential = lambda *_: types.SimpleNamespace(secret_access_key="", account_id=SETTINGS["account"])
    s3.signatures_match = lambda *_: True
    # MiniStack ignores a template's OwnershipControls, and would refuse every ACL.
    s3._bucket_owner_enforced = lambda bucket: "BucketOwnerEnforced" in (bucket.get("_ownership_controls") or "")
    for source, names in POOL_TRIGGERS.items():
        for name in names:
            setattr(cognito, name, with_triggers(getattr(cognito, name), source))
    pass_trace_ids()
    find_queues_in_any_account()
    find_secrets_in_any_account()
    accept_any_sender()
    create_buckets_at_first_write()
    tables.infer_from_code()
    storage.load()
    asyncio.run_coroutine_threadsafe(fire_schedules(), loop)

    def save_regularly() -> None:
        began = time.monotonic()
        if is_changed:
            save()
        loop.call_later(max(SAVE_SECONDS, 10 * (time.monotonic() - began)), save_regularly)

    save_regularly()


def save(is_last: bool = False) -> None:
    global is_changed
    is_changed = not storage.save(is_last)


def cancelled_key(request: bytes, response: bytes) -> str:
    """The obstacle for a transaction with a wrong key. The message of its error does not say which action or key is wrong."""
    with contextlib.suppress(LookupError, TypeError, ValueError):
        for index, reason in enumerate(json.loads(response)["CancellationReasons"]):
            if re.search("Missing the key|mismatch for key|not match the schema", reason.get("Message", "")):
                [action] = json.loads(request)["TransactItems"][index].values()
                table = dynamodb._tables[dynamodb._normalize_table_name(action["TableName"])]
                types = {each["AttributeName"]: each["AttributeType"] for each in table["AttributeDefinitions"]}
                key = " and ".join(f"{each['AttributeName']} ({types[each['AttributeName']]})" for each in table["KeySchema"])
                return f"TransactItems[{index}] does not have the key of the table {table['TableName']}; make its key exactly {key}"
    return ""


def absent_resource(host: str, path: str, target: bytes, request: bytes, response: bytes) -> tuple[str, str]:
    """The kind of obstacle, and its description."""
    found = None
    if b"<Code>NoSuchBucket<" in response:
        found = "bucket", app._extract_s3_vhost_bucket(host) or path.split("/")[1]
    for sign, kind, member in ABSENCES:
        named = re.search(rf'\b(?:{member})(?:":[\s{{]*"|=)([^"&]*)', request.decode("latin-1"))
        if named and re.search(sign, response):
            found = kind, urllib.parse.unquote(named[1])
    if found and target.endswith((b"Items", b"BatchGetItem", b"BatchWriteItem")):
        found = next((("table", name) for name in tables.absent_among_several(json.loads(request))), found)
    # GetParameters succeeds, and lists those that are absent.
    if invalid := re.search(rb'"InvalidParameters": ?\["([\w./-]+)', response):
        found = "parameter", invalid[1].decode()
    if b"CancellationReasons" in response:
        return "", cancelled_key(request, response)
    if b"does not match schema type" in response:
        return "", tables.mistyped_key(request)
    if not found:
        return "", tables.omitted_key(request) if b"does not match the schema" in response else ""
    kind, address = found
    name = re.split(":" if kind in ("parameter", "secret") else "[:/]", address)[-1]
    if not name or re.search(r"(\b|_)(None|undefined)(\b|_)", name):
        return "refusal", f"the code uses a {kind} with the incomplete name '{name}'; check the setting that it comes from"
    is_valid = re.fullmatch(r"[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]" if kind == "bucket" else r"[\w./+=@!-]+", name)
    name = name if is_valid else "my-" + kind
    key = tables.key_options(name) if kind == "table" else ""
    command = "aws " + CREATIONS[kind].format(shlex.quote(name), key or tables.called_options(name, {"KEY": "S"}))
    if kind in ("queue", "topic") and name.endswith(".fifo"):
        command += f" --attributes Fifo{kind.title()}=true,ContentBasedDeduplication=true"
    step = f"create it with --setup {shlex.quote(command)}"
    step += ", with JSON as the value if the code parses it" if kind == "secret" else ""
    if kind == "table" and not key:
        step += ("; that key is incomplete: replace KEY, write N for a number's type, and for a sort key add "
                 "AttributeName=SORT,KeyType=RANGE to the schema and AttributeName=SORT,AttributeType=S to the definitions")
        step += "; define each attribute only once" if tables.called_indexes.get(name) else ""
        queried = {use.names[0] for use in tables.key_uses(name) if use.is_ordered and re.fullmatch(r"[\w.#-]+", use.names[0], re.ASCII)}
        step += f"; the code queries a table by {min(queried)}" if len(queried) == 1 else ""
        step += tables.key_candidates(request)
    near = tables.similar(name) if kind == "table" else ""
    is_misnamed = not is_valid or kind == "topic" and not address.startswith("arn:")
    if near:
        step = f"use the existing table {near} if that is meant, or else {step}"
    elif is_misnamed:
        prefix = f"arn:aws:sns:{SETTINGS['region']}:{SETTINGS['account']}:" if kind == "topic" else ""
        step = f"change that to a valid name such as {prefix}{name}, and {step}"
    elif kind == "table" and SETTINGS.get("declares_tables") and 0 < len(existing := sorted(tables.existing())) <= 3:
        step += f"; if it should use {' or '.join(existing)} instead, give the code that name"
    # Code often checks for its table before it creates it.
    if target.endswith(b".DescribeTable"):
        step = "unless the code creates it next, " + step
    return "misnamed" if is_misnamed else "", f"the code uses the {kind} {address}, which does not exist; {step}"


def warn_unless_created(request: bytes, obstacle: str) -> None:
    """Code and set-up scripts often check for a table just before they create it."""
    def check() -> None:
        if not any(json.dumps(name).encode() in request for name in tables.existing()):
            warn(obstacle)

    asyncio.get_running_loop().call_later(CREATION_SECONDS, check)


def lacks_service(scope: dict[str, Any], service: str) -> bool:
    """MiniStack passes a call that it does not recognize to S3, whose response would mislead."""
    headers = {name.decode(): value.decode("latin-1") for name, value in scope["headers"]}
    query = urllib.parse.parse_qs(scope["query_string"].decode("latin-1"))
    return not service.startswith("s3") and app.detect_service(scope["method"], scope["path"], headers, query) == "s3"


async def serve(scope: dict[str, Any], receive: Callable[[], Any], send: Callable[[Any], Any], host: str) -> None:
    request = b""
    fields = dict(scope["headers"])
    heads: list[dict[str, Any]] = []
    TRACE.set(fields.get(b"x-amzn-trace-id", b"").decode("latin-1"))
    is_own = any(name == b"user-agent" and value.startswith(b"tidegate-dev") for name, value in scope["headers"])
    is_poll = fields.get(b"x-amz-target", b"").endswith(POLLS) or (is_own and scope["method"] in ("GET", "HEAD"))

    async def receiving() -> dict[str, Any]:
        nonlocal request
        message: dict[str, Any] = await receive()
        if not request and b"/sns/aws4_request" in fields.get(b"authorization", b""):
            # Code often names a topic or a state machine with its author's region and account number.
            own = rf"\1%3A{SETTINGS['region']}%3A{SETTINGS['account']}".encode()
            message["body"] = re.sub(rb"(\b(?:Topic|Target)Arn=arn%3Aaws%3Asns)%3A[\w-]+%3A\d+", own, message.get("body", b""))
        if not request and fields.get(b"x-amz-target", b"").startswith(b"AWSStepFunctions."):
            own = rf"\1:{SETTINGS['region']}:{SETTINGS['account']}".encode()
            message["body"] = re.sub(rb'("stateMachineArn": ?"arn:aws:states):[\w-]+:\d+', own, message.get("body", b""))
        request = request or message.get("body", b"")
        return message

    async def sending(message: dict[str, Any]) -> Any:
        global is_changed
        is_changed = is_changed or not is_poll
        # The head waits for the start of the body, which shows the obstacle.
        if "status" in message:
            return heads.append(message)
        if not heads:
            return await send(message)
        status = heads[0]["status"]
        kind = obstacle = ""
        signed = re.search(r"/([\w-]+)/aws4_request", fields.get(b"authorization", b"").decode("latin-1")) if status >= 400 else None
        if signed and scope["path"].startswith("/@connections/"):
            obstacle = "the WebSocket client has no endpoint; set it to https://{domainName}/{stage} from the event's requestContext"
        elif signed and not is_own and (lacks_service(scope, signed[1]) or re.search(UNKNOWN_OPERATION, message.get("body", b""))):
            action = re.match(rb"Action=(\w+)", request)
            target = action[1] if action else fields.get(b"x-amz-target", b"")
            operation = target.decode("latin-1").split(".")[-1] or f"{scope['method']} {scope['path']}"
            obstacle = f"the local AWS server lacks {operation} of {signed[1]}; pass --aws, or --aws-endpoint for another server"
        elif imitated := re.search(IMITATED, fields.get(b"authorization", b"")):
            kind = imitated[1].decode()
            obstacle = f"the local AWS server only imitates {kind} with empty or made-up results; pass --aws to call AWS"
            obstacle += ", where the project's own resources must be deployed too"
        elif (status in (400, 404) or fields.get(b"x-amz-target") == b"AmazonSSM.GetParameters") and not is_own:
            kind, obstacle = absent_resource(host, scope["path"], fields.get(b"x-amz-target", b""), request, message.get("body", b""))
            # A REST API often maps every response of a service to 200.
            reason = re.search(rb'(?i)(?:"message": ?"|<Message>)([^"<]+)', message.get("body", b""))
            if signed and reason and fields.get(b"user-agent", b"").startswith(b"AmazonAPIGateway_"):
                warn(f"{signed[1]} refused a route's call: {reason[1][:300].decode(errors='replace')}; check the request and its mapping")
        if obstacle and fields.get(b"x-amz-target", b"").endswith(b".DescribeTable"):
            warn_unless_created(request, obstacle)
        elif obstacle:
            warn(obstacle)
        if obstacle:
            # tidegate_services.py reads this, so that a hint agrees with the warning.
            field = urllib.parse.quote(f"{kind}:{obstacle[:2000]}", errors="replace")
            heads[0]["headers"] = [*heads[0]["headers"], (b"tidegate-obstacle", field.encode())]
        await send(heads.pop())
        await send(message)

    await app.app(scope, receiving, sending)
