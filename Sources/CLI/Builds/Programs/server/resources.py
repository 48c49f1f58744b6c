"""Creates resources through CloudFormation's API. Each has a stack of its own, so that a failure affects no other."""
import contextlib
import functools
import json
import threading
import time
from typing import Any

import botocore.session
from botocore.config import Config
from botocore.exceptions import ClientError
from settings import SETTINGS, warn

SESSION: botocore.session.Session = botocore.session.Session()
LOCK: threading.Lock = threading.Lock()
REGION: str = SETTINGS["region"]
STACK_SECONDS: int = 60


@functools.cache
def client(service: str) -> Any:
    config = Config(retries={"max_attempts": 0}, proxies={}, connect_timeout=5, user_agent="tidegate-dev")
    with LOCK:
        return SESSION.create_client(
            service, REGION, endpoint_url=SETTINGS["upstream"] or f"http://127.0.0.1:{SETTINGS['port']}", config=config)


def settled_status(stack: str) -> str | None:
    deadline = time.monotonic() + STACK_SECONDS
    while time.monotonic() < deadline:
        try:
            status: str = client("cloudformation").describe_stacks(StackName=stack)["Stacks"][0]["StackStatus"]
        except ClientError:
            return None
        if not status.endswith("IN_PROGRESS"):
            return None if status == "DELETE_COMPLETE" else status
        time.sleep(0.02)
    raise RuntimeError(f"the server did not finish within {STACK_SECONDS} seconds")


def deploy(stack: str, resource: dict[str, Any], is_lost: bool) -> None:
    formation = client("cloudformation")
    # An old subscription would go on delivering. Another server may give two stacks the same one, so it stays there.
    policy = "Delete" if resource["Type"] == "AWS::SNS::Subscription" and not SETTINGS["upstream"] else "Retain"
    template = {"Resources": {"Resource": {**resource, "UpdateReplacePolicy": policy, "DeletionPolicy": policy}}}
    status = settled_status(stack)
    if status and (is_lost or status in ("ROLLBACK_COMPLETE", "CREATE_FAILED")):
        formation.delete_stack(StackName=stack)
        status = settled_status(stack)
    if status and json.dumps(formation.get_template(StackName=stack)["TemplateBody"]) == json.dumps(template):
        return
    (formation.update_stack if status else formation.create_stack)(StackName=stack, TemplateBody=json.dumps(template))
    if (status := settled_status(stack)) not in ("CREATE_COMPLETE", "UPDATE_COMPLETE"):
        events = formation.describe_stack_events(StackName=stack)["StackEvents"]
        reasons = (item.get("ResourceStatusReason") for item in events if item["ResourceStatus"].endswith("FAILED"))
        raise RuntimeError(next(reasons, status))


def typed(value: Any, shape: Any) -> Any:
    """CloudFormation accepts text for a number or a flag, and every parameter is text. MiniStack needs the types of the service's API."""
    if shape.type_name == "structure" and isinstance(value, dict):
        return {name: typed(each, shape.members[name]) if name in shape.members else each for name, each in value.items()}
    if shape.type_name == "list" and isinstance(value, list):
        return [typed(each, shape.member) for each in value]
    if shape.type_name == "boolean" and isinstance(value, str):
        return value.lower() == "true"
    return int(value) if shape.type_name in ("integer", "long") and isinstance(value, str) and value.isdecimal() else value


def typed_properties(kind: str, properties: dict[str, Any]) -> Any:
    def shape(service: str, operation: str) -> Any:
        return client(service).meta.service_model.operation_model(operation).input_shape

    if kind == "AWS::Cognito::UserPool" and (policy := (properties.get("Policies") or {}).get("PasswordPolicy")):
        # A rule that the policy leaves out is off at AWS, and on in MiniStack.
        policy = {"Require" + each: False for each in ("Uppercase", "Lowercase", "Numbers", "Symbols")} | policy
        properties = properties | {"Policies": properties["Policies"] | {"PasswordPolicy": policy}}
    if kind in ("AWS::Cognito::UserPool", "AWS::Cognito::UserPoolClient"):
        return typed(properties, shape("cognito-idp", "Create" + kind.split("::")[2]))
    if kind == "AWS::SSM::Parameter" and isinstance(properties.get("Value"), int | float):
        return properties | {"Value": json.dumps(properties["Value"])}
    if (generator := properties.get("GenerateSecretString")) is not None:
        return properties | {"GenerateSecretString": typed(generator, shape("secretsmanager", "GetRandomPassword"))}
    if kind == "AWS::KinesisFirehose::DeliveryStream":
        return typed(properties, shape("firehose", "CreateDeliveryStream"))
    return properties


def attributes(request: dict[str, Any]) -> dict[str, str | None]:
    """`Ref` and the attributes. They come from each service, because the servers' own Fn::GetAtt is incomplete."""
    def arn(service: str, resource: str) -> str:
        return f"arn:aws:{service}:{REGION}:{SETTINGS['account']}:{resource}"

    def physical_id() -> str:
        [resource] = client("cloudformation").describe_stack_resources(StackName=request["stack"])["StackResources"]
        if not resource["ResourceStatus"].startswith(("CREATE_COMPLETE", "UPDATE")):
            raise LookupError(resource["ResourceStatus"])
        return str(resource["PhysicalResourceId"])

    name = request["name"] or physical_id()
    match request["type"].removeprefix("AWS::"):
        case "DynamoDB::Table":
            table = client("dynamodb").describe_table(TableName=name)["Table"]
            return {"Ref": name, "Arn": table["TableArn"], "StreamArn": table.get("LatestStreamArn"), "TableId": table.get("TableId")}
        case "S3::Bucket":
            client("s3").head_bucket(Bucket=name)
            return {"Ref": name, "Arn": f"arn:aws:s3:::{name}", "DomainName": f"{name}.s3.amazonaws.com",
                    "RegionalDomainName": f"{name}.s3.{REGION}.amazonaws.com",
                    "DualStackDomainName": f"{name}.s3.dualstack.{REGION}.amazonaws.com",
                    "WebsiteURL": f"http://{name}.s3-website-{REGION}.amazonaws.com"}
        case "SQS::Queue":
            # The stored URL may have the port of an earlier start.
            account = client("sqs").get_queue_url(QueueName=name)["QueueUrl"].split("/")[-2]
            url = f"{client('sqs').meta.endpoint_url}/{account}/{name}"
            return {"Ref": url, "QueueUrl": url, "QueueName": name, "Arn": f"arn:aws:sqs:{REGION}:{account}:{name}"}
        case "SNS::Topic":
            topics = client("sns").get_paginator("list_topics").paginate().search("Topics[].TopicArn")
            [topic] = [topic for topic in topics if topic.endswith(":" + name)]
            return {"Ref": topic, "TopicArn": topic, "TopicName": name}
        case "Kinesis::Stream":
            return {"Ref": name, "Arn": client("kinesis").describe_stream(StreamName=name)["StreamDescription"]["StreamARN"]}
        case "KinesisFirehose::DeliveryStream":
            stream = client("firehose").describe_delivery_stream(DeliveryStreamName=name)["DeliveryStreamDescription"]
            return {"Ref": name, "Arn": stream["DeliveryStreamARN"]}
        case "Events::EventBus":
            return {"Ref": name, "Name": name, "Arn": client("events").describe_event_bus(Name=name)["Arn"]}
        case "Events::Rule":
            return {"Ref": name, "Arn": arn("events", "rule/" + name.replace("|", "/"))}
        case "Scheduler::ScheduleGroup":
            return {"Ref": name, "Arn": client("scheduler").get_schedule_group(Name=name)["Arn"]}
        case "SSM::Parameter":
            parameter = client("ssm").get_parameter(Name=name)["Parameter"]
            return {"Ref": name, "Type": parameter["Type"], "Value": parameter["Value"]}
        case "SecretsManager::Secret":
            return dict.fromkeys(("Ref", "Id"), client("secretsmanager").describe_secret(SecretId=name)["ARN"])
        case "StepFunctions::StateMachine":
            machines = client("stepfunctions").list_state_machines(maxResults=1000)["stateMachines"]
            [machine] = [machine["stateMachineArn"] for machine in machines if machine["name"] == name]
            return {"Ref": machine, "Arn": machine, "Name": name}
        case "KMS::Key":
            return {"Ref": name, "KeyId": name, "Arn": client("kms").describe_key(KeyId=name)["KeyMetadata"]["Arn"]}
        case "Cognito::UserPool":
            provider = f"cognito-idp.{REGION}.amazonaws.com/{name}"
            return {"Ref": name, "Arn": client("cognito-idp").describe_user_pool(UserPoolId=name)["UserPool"]["Arn"],
                    "UserPoolId": name, "ProviderName": provider, "ProviderURL": "https://" + provider}
        case "Cognito::UserPoolClient":
            found = client("cognito-idp").describe_user_pool_client(UserPoolId=request["properties"]["UserPoolId"], ClientId=name)
            return {"Ref": name, "ClientId": name, "ClientSecret": found["UserPoolClient"].get("ClientSecret")}
        case other:
            return {"Ref": name, "Id": name, other.split("::")[1] + "Id": name}


def connect_bucket(request: dict[str, Any]) -> str | None:
    """Replaces the notifications that `dev` has added to an existing bucket, and leaves all others. Returns why that failed."""
    wanted = []
    for entry in (request["properties"].get("NotificationConfiguration") or {}).get("QueueConfigurations", []):
        rules = [{key: str(value) for key, value in rule.items()} for rule in (entry["Filter"] or {}).get("S3Key", {}).get("Rules", [])]
        wanted.append({"Id": entry["Id"], "QueueArn": entry["Queue"], "Events": [entry["Event"]]})
        if rules:
            wanted[-1]["Filter"] = {"Key": {"FilterRules": rules}}
    try:
        current = client("s3").get_bucket_notification_configuration(Bucket=request["name"])
        del current["ResponseMetadata"]
        before = current.get("QueueConfigurations", [])
        current["QueueConfigurations"] = [entry for entry in before if not entry.get("Id", "").startswith("tidegate-")] + wanted
        if current["QueueConfigurations"] != before:
            client("s3").put_bucket_notification_configuration(Bucket=request["name"], NotificationConfiguration=current)
    except ClientError as error:
        return str(error)[:400]
    return None


def check_states(name: str, part: dict[str, Any]) -> dict[str, Any]:
    """Warns of transitions that lead nowhere, if this object of a definition is a state machine or a branch."""
    if "StartAt" in part and isinstance(states := part.get("States"), dict):
        steps = [part, *(state for state in states.values() if isinstance(state, dict))]
        steps += [rule for step in steps for key in ("Choices", "Catch") if isinstance(step.get(key), list) for rule in step[key]]
        targets = {str(step[key]) for step in steps for key in ("StartAt", "Next", "Default") if isinstance(step, dict) and key in step}
        for target in sorted(targets - states.keys()):
            warn(f"the definition of {name} leads to {target!r}, which is not one of its States; correct the name")
    return part


def apply(request: dict[str, Any]) -> dict[str, Any]:
    """A resource whose update fails stays in use. One that was deleted is created again."""
    if request["type"] == "AWS::DynamoDB::Table" and not request.get("added"):
        SETTINGS["declares_tables"] = True
    if request["type"] == "AWS::S3::Bucket" and not request.get("keep") and not request.get("added"):
        SETTINGS["declares_buckets"] = True
    for trigger in ("UserMigration", "CustomEmailSender", "CustomSMSSender"):
        if trigger in (request["properties"].get("LambdaConfig") or {}) and not SETTINGS["upstream"]:
            warn(f"a local user pool does not run its {trigger} trigger; call that function with `tidegate invoke`")
    if request.get("keep"):
        with contextlib.suppress(ClientError, LookupError, ValueError):
            return {"values": attributes(request), "message": connect_bucket(request) if request["type"] == "AWS::S3::Bucket" else None}
    definition = request["properties"].get("DefinitionString") or json.dumps(request["properties"].get("Definition"))
    if isinstance(definition, str) and definition.startswith("{") and not request["properties"].get("DefinitionSubstitutions"):
        try:
            json.loads(definition, object_hook=functools.partial(check_states, request["name"]))
        except ValueError as error:
            warn(f"the definition of {request['name']} is not JSON ({error}); in Fn::Join or Fn::Sub, write a quote in a string as \\\"")
    problem = None
    properties = typed_properties(request["type"], request["properties"])
    for is_lost in (False, True):
        try:
            deploy(request["stack"], {"Type": request["type"], "Properties": properties}, is_lost)
            # MiniStack's CloudFormation ignores this property, and its S3 then refuses objects with a retention date.
            if properties.get("ObjectLockEnabled") in (True, "true"):
                bucket = attributes(request)["Ref"]
                client("s3").put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
                client("s3").put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
        except (ClientError, RuntimeError) as error:
            problem = str(error)[:400]
        with contextlib.suppress(ClientError, LookupError, ValueError):
            return {"values": attributes(request), "message": problem}
        if problem:
            break
    raise RuntimeError(problem or "the server does not create resources of this type")


def rule_of(stack: str) -> tuple[str, str] | None:
    """The bus and the name of the rule that this stack has created."""
    formation = client("cloudformation")
    with contextlib.suppress(ClientError, LookupError, ValueError):
        [resource] = formation.describe_stack_resources(StackName=stack)["StackResources"]
        if resource["ResourceType"] != "AWS::Events::Rule":
            return None
        properties = formation.get_template(StackName=stack)["TemplateBody"]["Resources"]["Resource"]["Properties"]
        return str(properties.get("EventBusName", "default")).split("event-bus/")[-1], resource["PhysicalResourceId"].split("|")[-1]
    return None


def remove(request: dict[str, Any]) -> dict[str, str]:
    """Deletes a rule or a subscription. A named rule whose logical id has changed belongs to one of the `current` stacks, and stays."""
    events = client("events")
    if (rule := rule_of(request["stack"])) and rule not in map(rule_of, request["current"]):
        bus, name = rule
        with contextlib.suppress(events.exceptions.ResourceNotFoundException):
            if targets := [each["Id"] for each in events.list_targets_by_rule(Rule=name, EventBusName=bus)["Targets"]]:
                events.remove_targets(Rule=name, Ids=targets, EventBusName=bus)
            events.delete_rule(Name=name, EventBusName=bus)
    client("cloudformation").delete_stack(StackName=request["stack"])
    settled_status(request["stack"])
    return {}


def lookup(request: dict[str, str]) -> dict[str, str]:
    """The value of a dynamic reference, such as `ssm:/shop/url` or `secretsmanager:login:SecretString:password`."""
    service, *parts = request["name"].split(":")
    if service == "dynamodb":
        return {"value": client(service).describe_table(TableName=parts[0])["Table"]["TableArn"]}
    length = 7 if parts[0] == "arn" else 1
    if service != "secretsmanager":
        return {"value": client("ssm").get_parameter(Name=":".join(parts), WithDecryption=True)["Parameter"]["Value"]}
    text = client(service).get_secret_value(SecretId=":".join(parts[:length]))["SecretString"]
    key = "".join(parts[length + 1:length + 2])
    return {"value": str(json.loads(text)[key]) if key else text}
