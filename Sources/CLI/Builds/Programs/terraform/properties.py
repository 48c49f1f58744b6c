"""Which CloudFormation type and properties each resource of the AWS provider corresponds to."""
import difflib
import json
import re
from dataclasses import dataclass, field, replace
from typing import Any

from hcl import ProjectError

Values = dict[str, Any]


@dataclass
class Resource:
    """One instance, as Terraform has evaluated it."""
    kind: str
    address: str
    place: str
    has_provisioner: bool
    # The arguments that the project sets, and those together with the computed attributes.
    arguments: Values
    attributes: Values

    def __getitem__(self, name: str) -> Any:
        if self.attributes.get(name) is None:
            raise ProjectError(f"{self.place}: {self.address} needs `{name}`")
        return self.attributes[name]


@dataclass
class Mapping:
    # Without `AWS::`. Empty for a resource that is a part of another one in CloudFormation.
    type: str
    # Each is `argument` if the property has the same words, `argument:Property`, or `argument:` if template.py handles it.
    arguments: str
    # The attributes whose real values exist only later, with their names for Fn::GetAtt.
    links: dict[str, str] = field(default_factory=dict)
    defaults: Values = field(default_factory=dict)

    @property
    def names(self) -> dict[str, str]:
        return {word.split(":")[0]: word.split(":")[1] if ":" in word else pascal(word) for word in self.arguments.split()}


ID: dict[str, str] = {"id": "Ref"}
ARN: dict[str, str] = {"arn": "Arn"}
CODE: str = "filename: s3_bucket: s3_key: "
METHOD: str = "rest_api_id: resource_id: http_method: "
INTEGRATION: str = (
    "connection_type connection_id passthrough_behavior request_parameters request_templates timeout_milliseconds:TimeoutInMillis ")
MAPPINGS: dict[str, Mapping] = {
    "aws_lambda_function": Mapping(
        "Lambda::Function", CODE + "function_name role handler runtime timeout memory_size environment layers architectures package_type "
        "ephemeral_storage reserved_concurrent_executions logging_config dead_letter_config image_config image_uri:"),
    "aws_lambda_layer_version": Mapping("Lambda::LayerVersion", CODE + "layer_name compatible_runtimes", {"arn": "Ref"}),
    "aws_lambda_alias": Mapping("Lambda::Alias", "name function_name function_version"),
    "aws_lambda_permission": Mapping(
        "Lambda::Permission", "action function_name principal source_arn source_account function_url_auth_type qualifier:"),
    "aws_lambda_function_url": Mapping(
        "Lambda::Url", "function_name:TargetFunctionArn authorization_type:AuthType cors invoke_mode qualifier",
        {"function_url": "FunctionUrl"}),
    "aws_lambda_event_source_mapping": Mapping(
        "Lambda::EventSourceMapping", "event_source_arn function_name enabled batch_size starting_position filter_criteria scaling_config "
        "maximum_batching_window_in_seconds function_response_types maximum_retry_attempts maximum_record_age_in_seconds "
        "bisect_batch_on_function_error parallelization_factor destination_config tumbling_window_in_seconds"),
    "aws_lambda_function_event_invoke_config": Mapping(
        "Lambda::EventInvokeConfig", "function_name qualifier maximum_retry_attempts maximum_event_age_in_seconds destination_config",
        defaults={"Qualifier": "$LATEST"}),
    "aws_api_gateway_rest_api": Mapping(
        "ApiGateway::RestApi", "name body policy: binary_media_types minimum_compression_size api_key_source:ApiKeySourceType parameters "
        "endpoint_configuration", ID | {"root_resource_id": "RootResourceId"}),
    "aws_api_gateway_rest_api_policy": Mapping("", "rest_api_id: policy:"),
    "aws_api_gateway_resource": Mapping("ApiGateway::Resource", "rest_api_id parent_id path_part", ID),
    "aws_api_gateway_method": Mapping(
        "ApiGateway::Method", "rest_api_id resource_id http_method authorization:AuthorizationType authorizer_id authorization_scopes "
        "api_key_required operation_name request_models request_parameters request_validator_id"),
    "aws_api_gateway_integration": Mapping(
        "", METHOD + INTEGRATION + "type uri integration_http_method credentials content_handling cache_key_parameters cache_namespace "
        "response_transfer_mode"),
    "aws_api_gateway_method_response": Mapping("", METHOD + "status_code response_models response_parameters"),
    "aws_api_gateway_integration_response": Mapping(
        "", METHOD + "status_code selection_pattern response_parameters response_templates content_handling"),
    "aws_api_gateway_deployment": Mapping("ApiGateway::Deployment", "rest_api_id stage_name variables:", ID),
    "aws_api_gateway_stage": Mapping(
        "ApiGateway::Stage", "rest_api_id stage_name deployment_id variables cache_cluster_enabled cache_cluster_size"),
    "aws_api_gateway_method_settings": Mapping("", "rest_api_id: stage_name: method_path: settings"),
    "aws_api_gateway_authorizer": Mapping(
        "ApiGateway::Authorizer", "rest_api_id name type authorizer_uri authorizer_credentials authorizer_result_ttl_in_seconds "
        "identity_source identity_validation_expression provider_arns:ProviderARNs", ID,
        {"Type": "TOKEN", "IdentitySource": "method.request.header.Authorization"}),
    "aws_api_gateway_model": Mapping("ApiGateway::Model", "rest_api_id name content_type schema"),
    "aws_api_gateway_request_validator": Mapping(
        "ApiGateway::RequestValidator", "rest_api_id name validate_request_body validate_request_parameters", ID),
    "aws_api_gateway_gateway_response": Mapping(
        "ApiGateway::GatewayResponse", "rest_api_id response_type status_code response_parameters response_templates"),
    "aws_api_gateway_api_key": Mapping("ApiGateway::ApiKey", "name enabled value", ID, {"Enabled": True}),
    "aws_api_gateway_usage_plan": Mapping(
        "ApiGateway::UsagePlan", "name:UsagePlanName api_stages: quota_settings:Quota throttle_settings:Throttle", ID),
    "aws_api_gateway_usage_plan_key": Mapping("ApiGateway::UsagePlanKey", "key_id key_type usage_plan_id"),
    "aws_apigatewayv2_api": Mapping(
        "ApiGatewayV2::Api", "name protocol_type body cors_configuration route_selection_expression api_key_selection_expression target "
        "route_key credentials_arn version", ID),
    "aws_apigatewayv2_stage": Mapping(
        "ApiGatewayV2::Stage", "api_id name:StageName auto_deploy deployment_id stage_variables default_route_settings route_settings:"),
    "aws_apigatewayv2_deployment": Mapping("ApiGatewayV2::Deployment", "api_id", ID),
    "aws_apigatewayv2_route": Mapping(
        "ApiGatewayV2::Route", "api_id route_key target authorization_type authorizer_id authorization_scopes api_key_required "
        "operation_name request_models model_selection_expression route_response_selection_expression", ID),
    "aws_apigatewayv2_integration": Mapping(
        "ApiGatewayV2::Integration", INTEGRATION + "api_id integration_type integration_subtype integration_uri integration_method "
        "payload_format_version credentials_arn content_handling_strategy template_selection_expression response_parameters:", ID,
        {"PayloadFormatVersion": "1.0"}),
    "aws_apigatewayv2_authorizer": Mapping(
        "ApiGatewayV2::Authorizer", "api_id name authorizer_type authorizer_uri authorizer_credentials_arn identity_sources:IdentitySource "
        "authorizer_payload_format_version authorizer_result_ttl_in_seconds enable_simple_responses jwt_configuration", ID),
    "aws_apigatewayv2_route_response": Mapping("ApiGatewayV2::RouteResponse", "api_id route_id route_response_key"),
    "aws_apigatewayv2_integration_response": Mapping(
        "ApiGatewayV2::IntegrationResponse", "api_id integration_id integration_response_key response_templates "
        "template_selection_expression content_handling_strategy"),
    "aws_apigatewayv2_model": Mapping("ApiGatewayV2::Model", "api_id name content_type schema"),
    "aws_wafv2_web_acl_association": Mapping("WAFv2::WebACLAssociation", "resource_arn web_acl_arn:WebACLArn"),
    "aws_wafregional_web_acl_association": Mapping("WAFRegional::WebACLAssociation", "resource_arn web_acl_id:WebACLId"),
    "aws_iam_role": Mapping(
        "IAM::Role", "name:RoleName assume_role_policy:AssumeRolePolicyDocument managed_policy_arns: inline_policy:", ARN),
    "aws_iam_policy": Mapping("", "name policy"),
    "aws_iam_role_policy": Mapping("", "name role policy"),
    "aws_iam_role_policy_attachment": Mapping("", "role policy_arn"),
    "aws_iam_policy_attachment": Mapping("", "name roles policy_arn"),
    "aws_dynamodb_table": Mapping(
        "DynamoDB::Table", "name:TableName hash_key: range_key: attribute: global_secondary_index: local_secondary_index: stream_enabled: "
        "stream_view_type: ttl:TimeToLiveSpecification", ARN | {"stream_arn": "StreamArn"}, {"BillingMode": "PAY_PER_REQUEST"}),
    "aws_s3_bucket": Mapping("S3::Bucket", "bucket:BucketName object_lock_enabled"),
    "aws_s3_bucket_versioning": Mapping("", "bucket: versioning_configuration"),
    "aws_s3_bucket_notification": Mapping("", "bucket: lambda_function: queue: topic: eventbridge:"),
    "aws_sqs_queue": Mapping(
        "SQS::Queue", "name:QueueName fifo_queue content_based_deduplication delay_seconds visibility_timeout_seconds:VisibilityTimeout "
        "message_retention_seconds:MessageRetentionPeriod receive_wait_time_seconds:ReceiveMessageWaitTimeSeconds redrive_policy "
        "max_message_size:MaximumMessageSize policy:", ID | ARN),
    "aws_sqs_queue_policy": Mapping("SQS::QueuePolicy", "queue_url: policy:PolicyDocument"),
    "aws_sqs_queue_redrive_policy": Mapping("", "queue_url: redrive_policy"),
    "aws_sns_topic": Mapping("SNS::Topic", "name:TopicName display_name fifo_topic content_based_deduplication", ID),
    "aws_sns_topic_subscription": Mapping(
        "SNS::Subscription", "topic_arn protocol endpoint raw_message_delivery filter_policy filter_policy_scope"),
    "aws_kinesis_stream": Mapping("Kinesis::Stream", "name shard_count stream_mode_details retention_period:RetentionPeriodHours", ARN),
    "aws_cloudwatch_event_bus": Mapping("Events::EventBus", "name", ARN),
    "aws_cloudwatch_event_rule": Mapping("Events::Rule", "name event_bus_name event_pattern schedule_expression state is_enabled:"),
    "aws_cloudwatch_event_target": Mapping("", "rule: event_bus_name: target_id:Id arn role_arn input input_path input_transformer"),
    "aws_scheduler_schedule": Mapping(
        "Scheduler::Schedule", "name schedule_expression schedule_expression_timezone flexible_time_window state target"),
    "aws_sfn_state_machine": Mapping(
        "StepFunctions::StateMachine", "name:StateMachineName definition:DefinitionString role_arn type:StateMachineType"),
    "aws_ssm_parameter": Mapping("SSM::Parameter", "name type value insecure_value:"),
    "aws_secretsmanager_secret": Mapping("SecretsManager::Secret", "name", ID),
    "aws_secretsmanager_secret_version": Mapping("", "secret_id: secret_string"),
    "aws_kms_key": Mapping("KMS::Key", "key_usage customer_master_key_spec:KeySpec", ID),
    "aws_kms_alias": Mapping("KMS::Alias", "name:AliasName target_key_id"),
    "aws_cognito_user_pool": Mapping(
        "Cognito::UserPool", "name:UserPoolName username_attributes alias_attributes auto_verified_attributes lambda_config schema: "
        "password_policy:", ID | ARN),
    "aws_cognito_user_pool_client": Mapping(
        "Cognito::UserPoolClient", "name:ClientName user_pool_id generate_secret explicit_auth_flows callback_urls:CallbackURLs "
        "logout_urls:LogoutURLs allowed_oauth_flows:AllowedOAuthFlows allowed_oauth_scopes:AllowedOAuthScopes supported_identity_providers "
        "allowed_oauth_flows_user_pool_client:AllowedOAuthFlowsUserPoolClient", ID | {"client_secret": "ClientSecret"}),
    "aws_cognito_user_group": Mapping("Cognito::UserPoolGroup", "name:GroupName user_pool_id precedence"),
}
# Arguments that change nothing that a request or a function can observe locally.
HARMLESS: re.Pattern[str] = re.compile(
    r"tags|(stage_)?description|region|timeouts|triggers|publish|source_code_hash|s3_object_version|statement_id.*|(name|bucket)_prefix|"
    r"force_.*|skip_destroy|billing_mode|(read|write)_capacity|point_in_time_recovery|deletion_.*|server_side_encryption.*|path|"
    r"max_session_duration|recovery_window_in_days|compatible_architectures")
# These decide who may call a route. MAPPINGS and HARMLESS have all their arguments, except a route's `request_parameter`.
ACCESS_KINDS: re.Pattern[str] = re.compile(r"aws_(api_gateway_(method|authorizer)|apigatewayv2_(route|authorizer)|lambda_function_url)")
# The optional arguments of other resources that restrict access.
PROTECTIONS: set[str] = {"policy", "endpoint_configuration", "quota_settings", "throttle_settings", "source_arn", "source_account"}
OBJECT_BODIES: tuple[str, ...] = ("content", "content_base64", "source")
# By kind of declared data: the arguments that `write_item` in server/custom_resources.py applies, or that need nothing.
DATA_ARGUMENTS: dict[str, set[str]] = {
    **dict.fromkeys(("aws_s3_object", "aws_s3_bucket_object"), {
        *OBJECT_BODIES, "bucket", "key", "content_type", "content_encoding", "content_disposition", "content_language", "cache_control",
        "metadata", "etag", "source_hash"}),
    "aws_cognito_user": {"user_pool_id", "username", "attributes", "password", "temporary_password", "enabled", "message_action"}}
# The provider's remaining arguments of an object.
OBJECT_OPTIONS: re.Pattern[str] = re.compile(
    r"acl|bucket_key_enabled|checksum_algorithm|kms_key_id|object_lock_.*|override_provider|storage_class|tags_all|website_redirect")
# The keys of these maps are the user's.
MAPS: set[str] = {"variables", "stage_variables", "parameters", "input_paths"} | {
    f"{side}_{part}" for side in ("request", "response") for part in ("parameters", "templates", "models")}
JSON_TEXTS: set[str] = {"body", "policy", "assume_role_policy", "redrive_policy", "filter_policy", "event_pattern"}
NESTED_NAMES: dict[str, str] = {"filter": "Filters", "destination_arn": "Destination", "input_paths": "InputPathsMap"}


def is_needed(kind: str, argument: str | None = None) -> bool:
    """Whether what is served depends on it, so that a failure to evaluate it is an error."""
    if kind in MAPPINGS:
        return argument is None or argument in MAPPINGS[kind].names
    return kind in ("archive_file", "data.archive_file", "data.aws_iam_policy_document", "data.template_file")


def ignored_arguments(resource: Resource) -> list[str]:
    known = MAPPINGS[resource.kind].names if resource.kind in MAPPINGS else DATA_ARGUMENTS.get(resource.kind, resource.arguments)
    return sorted(name for name in resource.arguments if name not in known and not HARMLESS.fullmatch(name))


def check_empty_object(resource: Resource) -> None:
    """An object may be empty on purpose, but an unknown argument was probably meant as its content."""
    unevaluated = {name: None for name, value in resource.attributes.items() if value is None}
    for name in ignored_arguments(replace(resource, arguments=resource.arguments | unevaluated)):
        if not OBJECT_OPTIONS.fullmatch(name):
            raise ProjectError(f"{resource.place}: {resource.address} has no argument `{name}`; "
                               "correct its name (the body is `content`, `content_base64` or `source`)")


def check_access(resource: Resource) -> None:
    """Refuses what the provider would refuse, where ignoring it could leave a route open."""
    given = resource.arguments
    known = MAPPINGS[resource.kind].names.keys()
    subject = f"{resource.place}: {resource.address}"
    for name in sorted(given.keys() - known - {"request_parameter"}):
        meant = difflib.get_close_matches(name, known, n=1, cutoff=0.8)
        if not HARMLESS.fullmatch(name) and (ACCESS_KINDS.fullmatch(resource.kind) or PROTECTIONS.intersection(meant)):
            raise ProjectError(f"{subject} has no argument `{name}`; " + (f"did you mean `{meant[0]}`?" if meant else "correct its name"))
    kind = given.get("authorization_type", given.get("authorization"))
    if "authorizer_id" in known - given.keys() and kind in ("JWT", "CUSTOM", "COGNITO_USER_POOLS"):
        raise ProjectError(f"{subject} needs `authorizer_id` for {kind}")


def pascal(name: str) -> str:
    return "".join(word[0].upper() + word[1:] for word in re.findall("[A-Za-z0-9]+", name))


def is_set(value: object) -> bool:
    return value not in (None, "", [], {})


def converted(name: str, value: Any) -> Any:
    if name in JSON_TEXTS:
        return json.loads(value)
    if isinstance(value, list) and value and isinstance(value[0], dict):
        return [converted("", item) for item in value] if name == "filter" else converted(name, value[0])
    if isinstance(value, dict) and name not in MAPS:
        return {NESTED_NAMES.get(key, pascal(key)): converted(key, item) for key, item in value.items() if is_set(item)}
    return value


def properties(resource: Resource) -> Values:
    mapping = MAPPINGS[resource.kind]
    values = resource.arguments | {name: resource.attributes.get(name) for name in ("name", "bucket", "value")}
    return mapping.defaults | {
        target: converted(name, values[name]) for name, target in mapping.names.items() if target and is_set(values.get(name))}
