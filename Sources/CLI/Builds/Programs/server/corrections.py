"""Makes MiniStack follow AWS where correct applications would notice the difference. Importing this module applies the changes."""
import contextlib
import functools
import html
import json
import re
from collections.abc import Callable
from contextvars import ContextVar
from typing import Any

from ministack.services import cloudwatch_logs, cognito, dynamodb, s3, secretsmanager, ses, sns
from ministack.services.cloudformation import handlers, helpers, provisioners
from settings import SETTINGS, current, warn

Document = dict[str, Any]
Function = Callable[..., Any]

current_read: ContextVar[Document | None] = ContextVar("current_read", default=None)


def replaces(module: object, *names: str) -> Callable[[Function], None]:
    """The decorated function gets the one that it replaces as its first argument."""
    def install(replacement: Function) -> None:
        for name in names:
            setattr(module, name, functools.partial(replacement, getattr(module, name)))
    return install


@replaces(s3, "_reject_response_overrides_if_unsigned")
def accept_signature_version_2(original: Function, headers: Document, query: Document, *others: str) -> Any:
    """boto3 presigns URLs with it by default."""
    return None if "Signature" in query else original(headers, query, *others)


@replaces(s3, "_resolve_sse_write_headers")
def encrypt_with_default_key(original: Function, headers: Document, bucket: str) -> Any:
    key = f"arn:aws:kms:{SETTINGS['region']}:{SETTINGS['account']}:alias/aws/s3"
    return original({"x-amz-server-side-encryption-aws-kms-key-id": key, **headers}, bucket)


@replaces(dynamodb, "_apply_remove")
def remove_last_element_first(original: Function, item: Document, tokens: list[Any], names: Document, updated: object) -> None:
    """The indexes in `REMOVE a[0], a[1]` refer to the list before the update."""
    def indexes(path: list[Any]) -> list[int]:
        return [step for step in dynamodb._parse_path_from_tokens(path, names) if isinstance(step, int)]

    for path in sorted(dynamodb._split_by_comma(tokens), key=indexes, reverse=True):
        original(item, path, names, updated)


@replaces(dynamodb, "_create_table")
def refuse_null_capacity(original: Function, request: Document) -> Any:
    """PynamoDB sends null for capacity units that a model does not set."""
    capacity = request.get("ProvisionedThroughput")
    if isinstance(capacity, dict):
        request = {**request, "ProvisionedThroughput": {name: units or 0 for name, units in capacity.items()}}
    return original(request)


def key_problem(action: Document) -> str:
    """For one action of a transaction. Empty also if the action is malformed or its table is absent, which MiniStack reports."""
    with contextlib.suppress(LookupError, TypeError, AttributeError, ValueError):
        [(kind, given)] = action.items()
        table = dynamodb._tables[dynamodb._normalize_table_name(given["TableName"])]
        names = [each["AttributeName"] for each in table["KeySchema"]]
        if kind != "Put":
            return "" if set(given["Key"]) == set(names) else "The provided key element does not match the schema"
        if absent := [name for name in names if name not in given["Item"]]:
            return f"One or more parameter values were invalid: Missing the key {absent[0]} in the item"
    return ""


@replaces(dynamodb, "_transact_write_items", "_transact_get_items")
def require_whole_keys(original: Function, request: Document) -> Any:
    """MiniStack takes an absent key attribute for an empty one, so such items would overwrite each other."""
    problems = [key_problem(action) for action in request.get("TransactItems") or []]
    reasons = {index: problem for index, problem in enumerate(problems) if problem}
    return dynamodb._transact_validation_cancel_response(len(problems), reasons) if reasons else original(request)


@replaces(dynamodb, "_query", "_scan")
def remember_read(original: Function, request: Document) -> Any:
    previous = current_read.set(request)
    try:
        return original(request)
    finally:
        current_read.reset(previous)


@replaces(dynamodb, "_apply_index_projection")
def fetch_unprojected_attributes(original: Function, item: Document, table: Document, index: str | None) -> Any:
    """A local index, unlike a global one, fetches the attributes that a read asks for from its table."""
    request = current_read.get() or {}
    asks_for_attributes = request.get("Select") == "ALL_ATTRIBUTES" or request.keys() & {"ProjectionExpression", "AttributesToGet"}
    is_local = any(each["IndexName"] == index for each in table.get("LocalSecondaryIndexes") or [])
    return item if is_local and asks_for_attributes else original(item, table, index)


@replaces(cognito, "_run_idp_handler")
def check_access_token(original: Function, handler: Function, action: str, request: Document) -> Any:
    """MiniStack refuses an expired, revoked or wrong token only in a mode that also checks signatures and confirmation codes."""
    return original(lambda data: cognito._access_token_error(data) or handler(data), action, request)


@replaces(cognito, "_apply_pretoken_trigger")
def add_event_id(original: Function, claims: Document, **others: object) -> Any:
    """The ID token and the access token of one sign-in share it."""
    return original(claims={"event_id": claims.get("origin_jti") or claims["jti"], **claims}, **others)


@replaces(cognito, "_resolve_user")
def find_user_in_any_case(original: Function, pool: Document, name: str | None) -> Any:
    found = original(pool, name)
    if found[0] or not name or (pool.get("UsernameConfiguration") or {}).get("CaseSensitive", True):
        return found
    addresses = [cognito._attr_list_to_dict(user["Attributes"]).get("email", "") for user in pool["_users"].values()]
    return original(pool, next((known for known in [*pool["_users"], *addresses] if known.lower() == name.lower()), name))


@replaces(cognito, "_confirm_sign_up")
def verify_confirmed_address(original: Function, request: Document) -> Any:
    """The code verifies the address that it was sent to, which then works as an alias. Cognito prefers the phone."""
    response = original(request)
    if response[0] == 200:
        pool = next(each for each in cognito._user_pools.values() if request["ClientId"] in each["_clients"])
        user = cognito._resolve_user(pool, request["Username"])[0]
        known = cognito._attr_list_to_dict(user["Attributes"]).keys() & (pool.get("AutoVerifiedAttributes") or [])
        flags = [{"Name": name + "_verified", "Value": "true"} for name in ("phone_number", "email") if name in known]
        user["Attributes"] = cognito._merge_attributes(user["Attributes"], flags[:1])
    return response


@replaces(cognito, "_apply_user_filter")
def filter_users(original: Function, users: list[Document], text: str) -> Any:
    """MiniStack returns all users for a filter that it cannot read."""
    text = re.sub(r"=\s*'(.*)'\s*$", r'= "\1"', text)
    if status := re.match(r'\s*"?cognito:user_status"?\s*\^?=\s*"(.*)"', text):
        return [user for user in users if user["UserStatus"].startswith(status[1].upper())]
    return original(users, text)


@replaces(cognito, "_generate_temp_password")
def meet_any_minimum_length(original: Function) -> str:
    return "".join(original() for _ in range(9))[:99]


@replaces(cloudwatch_logs, "_create_log_stream", "_put_log_events")
def create_log_at_first_write(original: Function, request: Document) -> Any:
    """Most templates declare log groups that no code calls, so creating them earlier would start this server in vain."""
    if cloudwatch_logs._create_log_group(request)[0] == 200:
        warn(f"the log group {request['logGroupName']} and its streams are created at their first use; at AWS, they must exist")
    if "logEvents" in request:
        cloudwatch_logs._create_log_stream({name: request.get(name) for name in ("logGroupName", "logStreamName")})
    return original(request)


@replaces(provisioners, "_sm_secret_string")
def generate_secret(original: Function, properties: Document) -> Any:
    """MiniStack ignores rules such as ExcludePunctuation."""
    if (rules := properties.get("GenerateSecretString")) is None:
        return original(properties)
    password = json.loads(checked(secretsmanager._get_random_password(rules)))["RandomPassword"]
    template = rules.get("SecretStringTemplate")
    return json.dumps(json.loads(template) | {rules["GenerateStringKey"]: password}) if template else password


@replaces(secretsmanager, "_resolve")
def find_secret_by_cdk_name(original: Function, address: str | None, **options: bool) -> Any:
    """CloudFormation names a secret ID-RANDOM, so the CDK's `secretName` keeps two parts of the ARN's end. Local names can have more."""
    found = original(address, **options)
    if found[1] or not address or address.count("-") != 1:
        return found
    # A generated name ends with the hash of the CDK's logical id, or was shortened with a hash of its own.
    names = [name for name, secret in secretsmanager._secrets.items()
             if re.fullmatch(r".*[0-9A-F]{8}|.{43}[0-9a-z]{10,13}", name) and f":secret:{address}-" in secret["ARN"] + "-"]
    if len(names) > 1:
        warn(f"if {address} is the CDK's `secretName`, it can mean {' or '.join(sorted(names))}; "
             "give the code `secretArn` instead, or pass the whole name with --env")
    return original(names[0], **options) if len(names) == 1 else found


def checked(response: tuple[int, object, bytes]) -> bytes:
    if response[0] != 200:
        raise ValueError(response[2].decode())
    return response[2]


@replaces(dynamodb, "_key_condition_operand_error")
def check_key_operands(check: Function, condition: str, values: Document) -> Any:
    """boto3 puts both clauses into parentheses. MiniStack would then take a numeric partition key for an operand of begins_with."""
    return check(re.sub("[()]", " ", condition), values)


def create_topic(logical_id: str, properties: Document, stack: str) -> Any:
    arn, attributes = provisioners._sns_create(logical_id, properties, stack)
    for name in properties.keys() & {"FifoTopic", "ContentBasedDeduplication"}:
        sns._topics[arn]["attributes"][name] = str(properties[name]).lower()
    return arn, attributes


def create_table(logical_id: str, properties: Document, stack: str) -> Any:
    name, attributes = provisioners._ddb_create(logical_id, properties, stack)
    if stream := properties.get("KinesisStreamSpecification"):
        dynamodb._enable_kinesis_streaming_destination({"TableName": name, **stream})
    return name, attributes


def create_mail_template(_: str, properties: Document, stack: str) -> Any:
    template = {"TemplateName": stack, **properties["Template"]}
    ses._templates.pop(template["TemplateName"], None)
    checked(ses._create_template({"Template." + name: [value] for name, value in template.items()}))
    return template["TemplateName"], {}


def describe_served_stack(request: Document) -> Any:
    """Scripts look up their tables in a stack's outputs. MiniStack knows only the stack that `dev` creates for each resource."""
    response = handlers._describe_stacks(request)
    name = helpers._p(request, "StackName")
    if response[0] == 200 or not name or not (stacks := current().get("outputs")):
        return response
    if name not in stacks:
        return helpers._error("ValidationError", f"Stack with id {name} does not exist; `dev` serves {', '.join(stacks)}")
    outputs = "".join(f"<member><OutputKey>{html.escape(key)}</OutputKey><OutputValue>{html.escape(value)}</OutputValue></member>"
                      for key, value in stacks[name].items())
    stack = f"<StackName>{html.escape(name)}</StackName><StackStatus>CREATE_COMPLETE</StackStatus><Outputs>{outputs}</Outputs>"
    result = f"<DescribeStacksResult><Stacks><member>{stack}</member></Stacks></DescribeStacksResult>"
    return helpers._xml(200, "DescribeStacksResponse", result)


handlers._ACTION_HANDLERS["DescribeStacks"] = describe_served_stack
for kind, create in (("SNS::Topic", create_topic), ("DynamoDB::Table", create_table), ("SES::Template", create_mail_template)):
    provisioners._RESOURCE_HANDLERS.setdefault("AWS::" + kind, {})["create"] = create
