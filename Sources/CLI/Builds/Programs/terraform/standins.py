"""The attributes that providers would compute, as expressions for Terraform.

They can use `given` (the block's arguments), `name`, `id` (unique for each instance), `random` (64 hex digits), `region` and `account`."""


def arn(service: str, resource: str) -> str:
    region = "" if service == "iam" else "${region}"
    return f'"arn:aws:{service}:{region}:${{account}}:{resource}"'


def named(service: str, prefix: str, **others: str) -> dict[str, str]:
    return {"id": "name", "arn": arn(service, prefix + "${name}"), **others}


def identified_by_arn(service: str, resource: str, **others: str) -> dict[str, str]:
    return {"id": arn(service, resource), "arn": arn(service, resource), **others}


def invoke_arn(function: str) -> str:
    return '"arn:aws:apigateway:${region}:lambda:path/2015-03-31/functions/${' + function + '}/invocations"'


def stage(api: str, stage_name: str) -> dict[str, str]:
    api, path = "${given." + api + "}", '${try(coalesce(given.' + stage_name + '), "")}'
    return {"invoke_url": f'trimsuffix("https://{api}.execute-api.${{region}}.amazonaws.com/{path}", "$default")',
            "execution_arn": arn("execute-api", f"{api}/{path}"),
            "arn": f'"arn:aws:apigateway:${{region}}::/restapis/{api}/stages/{path}"'}


def principals(block: str) -> str:
    grouped = f"{{for item in s.{block} : item.type => item.identifiers...}}"
    return f'try(length(s.{block}) == 0 ? null : {{for kind, all in {grouped} : replace(kind, "*", "AWS") => flatten(all)}}, null)'


STATEMENT: str = f"""{{
  Sid = try(s.sid, null), Effect = try(coalesce(s.effect), "Allow")
  Action = try(s.actions, null), NotAction = try(s.not_actions, null)
  Resource = try(s.resources, null), NotResource = try(s.not_resources, null)
  Principal = {principals("principals")}, NotPrincipal = {principals("not_principals")}
  Condition = {{for test, all in {{for c in try(s.condition, []) : c.test => c...}} : test =>
    {{for key, values in {{for c in all : c.variable => c.values...}} : key => flatten(values)}}}}
}}"""
# Of the statements with one Sid, the last counts.
POLICY: str = f"""replace(jsonencode({{Version = "2012-10-17", Statement = [for same in {{for index, s in flatten([
  try([for text in compact(given.source_policy_documents) : jsondecode(text).Statement], []),
  [for s in try(given.statement, []) : {{for key, value in {STATEMENT} : key => value if try(length(value), 0) > 0}}],
  try([for text in compact(given.override_policy_documents) : jsondecode(text).Statement], [])
]) : try(coalesce(s.Sid), "#${{index}}") => s...}} : reverse(same)[0]]}}), "\\\\u0026{{", "$${{")"""
FUNCTION: str = arn("lambda", "function:${name}")
VERSION: str = arn("lambda", "function:${name}:1")
ALIAS: str = arn("lambda", 'function:${reverse(split(":function:", given.function_name))[0]}:${name}')
QUEUE_URL: str = '"https://sqs.${region}.amazonaws.com/${account}/${name}"'
RANDOM_TEXT: str = 'substr(join("", [for part in range(16) : sha256("${random}${part}")]), 0, given.length)'
RANDOM_ID: str = '"${try(coalesce(given.prefix), "")}${substr(random, 0, 2 * given.byte_length)}"'
RANDOM_NUMBER: str = "parseint(substr(random, 0, 8), 16)"
OBJECT: dict[str, str] = {"id": "given.key", "version_id": "id", "etag": "id"}

# A data source has the attributes of the resource of its type, unless it has an entry of its own.
COMPUTED: dict[str, dict[str, str]] = {
    "aws_lambda_function": named(
        "lambda", "function:", invoke_arn=invoke_arn(FUNCTION), qualified_arn=VERSION, qualified_invoke_arn=invoke_arn(VERSION),
        version='"1"', timeout="3", memory_size="128", response_streaming_invoke_arn=invoke_arn(FUNCTION).replace(
            "2015-03-31", "2021-11-15").replace("/invocations", "/response-streaming-invocations")),
    "aws_lambda_alias": {"id": ALIAS, "arn": ALIAS, "invoke_arn": invoke_arn(ALIAS)},
    "aws_lambda_layer_version": identified_by_arn("lambda", "layer:${name}:1", layer_arn=arn("lambda", "layer:${name}"), version='"1"'),
    "aws_lambda_function_url": {"function_url": '"https://${id}.lambda-url.${region}.on.aws/"'},
    "aws_api_gateway_rest_api": {"root_resource_id": '"${id}root"', "execution_arn": arn("execute-api", "${id}")},
    "aws_api_gateway_resource": {"path": '"/${id}path"'},
    "aws_api_gateway_deployment": stage("rest_api_id", "stage_name"),
    "aws_api_gateway_stage": stage("rest_api_id", "stage_name"),
    "aws_api_gateway_api_key": {"value": "substr(random, 0, 40)"},
    "aws_apigatewayv2_api": {
        "execution_arn": arn("execute-api", "${id}"),
        "api_endpoint": '"${try(given.protocol_type, "") == "WEBSOCKET" ? "wss" : "https"}://${id}.execute-api.${region}.amazonaws.com"'},
    "aws_apigatewayv2_stage": {**stage("api_id", "name"), "id": "name"},
    "aws_iam_role": named("iam", "role/"),
    "aws_iam_policy": identified_by_arn("iam", "policy/${name}"),
    "data.aws_iam_policy": {"arn": '"arn:aws:iam::aws:policy/${name}"', "policy": "jsonencode({Statement = []})"},
    "data.aws_iam_policy_document": {"json": POLICY, "minified_json": POLICY},
    "aws_cloudwatch_log_group": named("logs", "log-group:"),
    "aws_dynamodb_table": named("dynamodb", "table/", stream_arn=arn("dynamodb", "table/${name}/stream/${id}")),
    "aws_s3_bucket": {
        "id": "name", "bucket": "name", "arn": '"arn:aws:s3:::${name}"', "bucket_domain_name": '"${name}.s3.amazonaws.com"',
        "bucket_regional_domain_name": '"${name}.s3.${region}.amazonaws.com"', "region": "region"},
    "aws_s3_object": OBJECT,
    "aws_s3_bucket_object": OBJECT,
    "aws_sqs_queue": named("sqs", "", id=QUEUE_URL, url=QUEUE_URL),
    "aws_sns_topic": identified_by_arn("sns", "${name}"),
    "aws_kinesis_stream": identified_by_arn("kinesis", "stream/${name}"),
    "aws_cloudwatch_event_bus": named("events", "event-bus/"),
    "aws_cloudwatch_event_rule": named("events", "rule/", event_bus_name='"default"'),
    "aws_sfn_state_machine": identified_by_arn("states", "stateMachine:${name}"),
    "aws_ssm_parameter": {
        "id": "name", "arn": arn("ssm", 'parameter/${trimprefix(name, "/")}'),
        **dict.fromkeys(("value", "insecure_value"), 'try(coalesce(given.insecure_value), "{{resolve:ssm:${name}}}")')},
    "aws_secretsmanager_secret": identified_by_arn("secretsmanager", "secret:${name}"),
    "aws_kms_key": {"key_id": "id", "arn": arn("kms", "key/${id}")},
    "aws_cognito_user_pool": {"arn": arn("cognito-idp", "userpool/${id}"), "endpoint": '"cognito-idp.${region}.amazonaws.com/${id}"'},
    "aws_cognito_user_pool_client": {"client_secret": 'try(given.generate_secret ? "${id}secret" : "", "")'},
    "aws_cognito_resource_server": {"scope_identifiers": '[for s in try(given.scope, []) : "${given.identifier}/${s.scope_name}"]'},
    "aws_wafv2_web_acl": {"arn": arn("wafv2", "regional/webacl/${name}/${id}")},
    "aws_acm_certificate": {"domain_validation_options": """[{domain_name = try(given.domain_name, name), resource_record_name = id,
        resource_record_type = "CNAME", resource_record_value = id}]"""},
    "data.aws_caller_identity": {"account_id": "account", "id": "account", "arn": arn("iam", "user/dev")},
    "data.aws_region": dict.fromkeys(("name", "id", "region"), "coalesce(var.tidegate_replica_region, region)"),
    "data.aws_partition": {"partition": '"aws"', "id": '"aws"', "dns_suffix": '"amazonaws.com"'},
    "data.aws_service_principal": {"name": '"${given.service_name}.amazonaws.com"'},
    "data.aws_availability_zones": {"names": '[for zone in ["a", "b", "c"] : "${region}${zone}"]'},
    "data.aws_default_tags": {"tags": "{}"},
    "archive_file": dict.fromkeys(("output_base64sha256", "output_md5", "output_sha", "output_sha256"), "md5(id)"),
    "random_id": {**dict.fromkeys(("id", "hex", "b64_url", "b64_std"), RANDOM_ID), "dec": f"tostring({RANDOM_NUMBER})"},
    "random_string": {"id": RANDOM_TEXT, "result": RANDOM_TEXT},
    "random_password": {"result": RANDOM_TEXT},
    "random_pet": {"id": 'join(try(given.separator, "-"), compact([try(given.prefix, ""), id]))'},
    "random_uuid": dict.fromkeys(("id", "result"), 'uuidv5("oid", random)'),
    "random_integer": dict.fromkeys(("id", "result"), f"given.min + {RANDOM_NUMBER} % (given.max - given.min + 1)"),
    "terraform_data": {"output": "try(given.input, null)"},
    "data.template_file": {"rendered": "templatestring(given.template, try(given.vars, {}))"},
    # The packaging step of terraform-aws-modules/lambda.
    "data.external.archive_prepare": {
        "result": '{filename = "${id}.zip", was_missing = false, timestamp = "0", build_plan = "", build_plan_filename = ""}'},
}
# The arguments that name a resource, and the name that it gets without them.
NAME: str = """try(coalesce(given.name), coalesce(given.function_name), coalesce(given.layer_name), coalesce(given.bucket),
  "${try(coalesce(given.name_prefix), coalesce(given.bucket_prefix), "terraform-")}${substr(id, 2, 8)}${
  try(given.fifo_queue, given.fifo_topic, false) == true ? ".fifo" : ""}")"""


def computed(address: str) -> dict[str, str]:
    """`address` is `TYPE.NAME` or `data.TYPE.NAME`."""
    kind = address.rpartition(".")[0]
    return COMPUTED.get(address) or COMPUTED.get(kind) or COMPUTED.get(kind.removeprefix("data."), {})
