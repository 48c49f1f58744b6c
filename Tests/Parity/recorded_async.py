"""Replays of the recordings of schedules, `EventInvokeConfig`, destinations and dead-letter queues."""
import json
import re
import threading

from snapshots import objects_with, require_same
from support.deployers import ClientError, client
from support.event_sources import unique
from support.harness import wait_until
from support.isolated_cluster import ROLE, zipped

ARN = "arn:aws:lambda:us-east-1:000000000000:function:"
OPEN_POLICY = json.dumps({"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage", "Resource": "*"}]})
# boto3 cannot create clients on several threads.
CLIENTS = threading.Lock()


def service(bed, name):
    with CLIENTS:
        return client(bed.node, name)


def undated(recorded):
    return json.loads(re.sub(r'("time(?:stamp)?": )"date"', r'\1"<date>"', json.dumps(recorded)))


def require_response(recorded, call, place="", **request):
    """Of an error, it compares the status, the code and the message."""
    try:
        actual = call(**request)
    except ClientError as error:
        assert "Error" in recorded, f"{place}: {error}"
        recorded, actual = ({name: side[name] for name in ("Error", "ResponseMetadata")} for side in (recorded, error.response))
    require_same(recorded, actual, place)


def rule(bed, case):
    rules, name, listed = service(bed, "events"), unique(), objects_with("ScheduleExpression", case.content)
    case.exits.callback(rules.delete_rule, Name=name)
    expression = listed[0]["ScheduleExpression"] if listed else case.parameter or "rate(1 minute)"
    bus = {"EventBusName": "custom"} if "custom_event_bus" in case.name else {}
    for step, recorded in case.content.items():
        if "Rules" in recorded:
            require_response(recorded, rules.list_rules, step, NamePrefix=name)
        else:
            require_response(recorded, rules.put_rule, step, Name=name, ScheduleExpression=expression, **bus)


def schedule(bed, case):
    (recorded,) = case.content.values()
    require_response(recorded, service(bed, "scheduler").create_schedule, Name=unique(), Target={"Arn": ARN + "absent", "RoleArn": ROLE},
                     ScheduleExpression=case.parameter or "at(2022-12-31T23:59:59)", FlexibleTimeWindow={"Mode": "OFF"})


def group_tags(bed, case):
    scheduler, (recorded,) = service(bed, "scheduler"), case.content.values()
    arn = scheduler.create_schedule_group(Name=unique(), Tags=[{"Key": "TagKey", "Value": "first"}])["ScheduleGroupArn"]
    if recorded["Tags"]:
        scheduler.tag_resource(ResourceArn=arn, Tags=recorded["Tags"])
    else:
        scheduler.untag_resource(ResourceArn=arn, TagKeys=["TagKey"])
    require_response(recorded, scheduler.list_tags_for_resource, ResourceArn=arn)


def invoke_config(bed, case):
    """Each step's request follows from its name and its recorded response. Steps that only publish versions are not compared."""
    functions, name = bed.functions, bed.upload()
    functions.create_alias(FunctionName=name, Name="eventinvokealias",
                           FunctionVersion=functions.publish_version(FunctionName=name)["Version"])
    destinations = {
        "lambda_doesntexist": {"OnSuccess": {"Destination": ARN + "doesnotexist"}}, "recursive": {"OnSuccess": {"Destination": ARN + name}},
        "other_lambda": {"OnSuccess": {"Destination": ARN + "puppet"}}, "success_no_destination_arn": {"OnSuccess": {}},
        "invalid_service_arn": {"OnSuccess": {"Destination": ARN.replace("lambda", "iam") + name}},
        "invalid_arn_pattern": {"OnFailure": {"Destination": ARN.replace("lambda", "_-/!lambda") + name}},
        "failure_no_destination_arn": {"OnFailure": {}}}
    for step, recorded in case.content.items():
        if "RevisionId" in recorded:
            continue
        verb = next((verb for verb in ("get", "list", "update", "delete") if step.startswith(verb)), "put")
        request = {"FunctionName": "doesnotexist" if re.search("notfound|function_doesnotexist", step) else name}
        if step == "list_paging_nolimit_postdelete":
            functions.delete_function_event_invoke_config(**request)
        if verb == "list":
            require_response(recorded, functions.list_function_event_invoke_configs, step, **request)
            continue
        shown = re.search(r"function:<[^>]+>:(\w+)", recorded.get("FunctionArn") or recorded.get("Error", {}).get("Message", ""))
        unshown = {"delete_version": "1", "delete_alias": "eventinvokealias", "put_alias_doesnotexist": "absent"}
        if qualifier := shown[1] if shown else unshown.get(step):
            is_joined = re.search("shorthand|qualifiedarn", step)
            request |= {"FunctionName": f"{ARN * ('arn' in step)}{name}:{qualifier}"} if is_joined else {"Qualifier": qualifier}
        if re.search("conflict|mismatch", step):
            request = {"FunctionName": name + ":1", "Qualifier": "$LATEST"}
        if destination := destinations.get(step.removeprefix("put_destination_")):
            request["DestinationConfig"] = destination
        elif verb in ("put", "update") and "nootherargs" not in step:
            numbers = [(key, recorded[key]) for key in ("MaximumRetryAttempts", "MaximumEventAgeInSeconds") if key in recorded]
            # An update must keep the setting that it does not send.
            request |= dict(numbers[:1] if verb == "update" else numbers) or {"MaximumRetryAttempts": 1}
        require_response(recorded, getattr(functions, verb + "_function_event_invoke_config"), step, **request)


def run(bed, statement, payload, config, **settings):
    """Sends an event to a new function that consists of one statement."""
    name = bed.functions.create_function(
        FunctionName=unique(), Runtime="python3.11", Handler="handler.handler", Role=ROLE, Timeout=60, **settings,
        Code={"ZipFile": zipped({"handler.py": f"def handler(event, context):\n    {statement}\n"})})["FunctionName"]
    bed.functions.put_function_event_invoke_config(FunctionName=name, **config)
    bed.functions.invoke(FunctionName=name, InvocationType="Event", Payload=json.dumps(payload))


def destination(bed, case):
    """Compares each record, except for the lines of a stack trace. The retries take their real time."""
    pending, content = [], undated(case.content)
    for recorded in objects_with("detail-type", content) or objects_with("requestContext", content):
        record, queue = recorded.get("detail", recorded), bed.aws.queue(Policy=OPEN_POLICY)
        context, result, target = record["requestContext"], record["responsePayload"], queue
        if "detail" in recorded:
            target = bed.aws.events.create_event_bus(Name=(bus := unique()))["EventBusArn"]
            bed.aws.events.put_rule(Name=bus, EventBusName=bus, EventPattern='{"source": ["lambda"]}')
            bed.aws.events.put_targets(Rule=bus, EventBusName=bus, Targets=[{"Id": "1", "Arn": queue}])
        is_success, count = context["condition"] == "Success", context["approximateInvokeCount"]
        config = {"DestinationConfig": {"OnSuccess" if is_success else "OnFailure": {"Destination": target}}}
        if context["condition"] == "EventAgeExceeded":
            config["MaximumEventAgeInSeconds"] = 30 + 30 * count
        elif count < 3:
            config["MaximumRetryAttempts"] = count - 1
        run(bed, f"return {result!r}" if is_success else f"raise Exception({result['errorMessage']!r})", record["requestPayload"], config)
        if not is_success:
            result["stackTrace"] = "<lines>"
        pending.append((recorded, queue))
    assert pending, "the recording has no record"
    for recorded, queue in pending:
        require_same(recorded, bed.aws.take(queue, 300))


def dead_letter(bed, case):
    """Compares the message's body and attributes."""
    recorded, queue = objects_with("MessageAttributes", case.content)[0], bed.aws.queue()
    error = recorded["MessageAttributes"]["ErrorMessage"]["StringValue"]
    run(bed, f"raise Exception({error!r})", recorded["Body"], {"MaximumRetryAttempts": 0}, DeadLetterConfig={"TargetArn": queue})
    (message,) = wait_until(lambda: bed.aws.sqs.receive_message(
        QueueUrl=bed.aws.queue_url(queue), WaitTimeSeconds=1, MessageAttributeNames=["All"]).get("Messages"), "the event arrives", 60)
    for part in ("Body", "MessageAttributes"):
        require_same(recorded[part], message[part], part)


REPLAYS = [
    (r"test_events_schedule.*(target_sqs|put_events)", "the rule's target is a queue; Tidegate schedules only functions"),
    (r"test_events_schedule", rule),
    (r"test_scheduler.*tag_resource", group_tags),
    (r"test_scheduler", schedule),
    (r"TestLambdaEventInvokeConfig", invoke_config),
    (r"test_lambda_destinations.*dead_letter|sqs_queue_as_lambda_dead_letter_queue", dead_letter),
    (r"test_lambda_destinations", destination),
]
