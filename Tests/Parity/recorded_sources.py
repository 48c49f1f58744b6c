"""Replays recorded deliveries from queues and streams. The inputs are taken from the recorded events."""
import base64
import json
import re
import time

from cases import Later
from snapshots import objects_with, require_same, settings_of
from support.deployers import ClientError
from support.event_sources import FAILURE, failures, metric, text, unique, values
from support.harness import wait_until

# What the function returns, by a part of the case's name.
RESULTS = {
    "item_identifier_not_present": [{"itemIdentifier": 123}], "empty_string_item": [{"itemIdentifier": ""}],
    "null_item_identifier": [{"itemIdentifier": None}], "foo_failure": [{"foo": 123}], "foo_null": [{"foo": None}],
    "invalid_result_json": [{"foo": "notvalid"}], "empty_batch_item": [], "null_batch_item": None}
RESULTS = {name: {"batchItemFailures": items} for name, items in RESULTS.items()} | {
    "empty_list": [], "null_success": None, "empty_dict": {}, "empty_json": {}, "empty_string_success": ""}


def service_of(case):
    return next((name for name in ("kinesis", "sqs") if name in case.name + case.path.name), "dynamodb")


def new_source(bed, case, records=(), **attributes):
    if service_of(case) == "sqs":
        return bed.aws.queue(fifo="fifo" in case.name or bool(objects_with("MessageGroupId", records)), **attributes)
    if service_of(case) == "kinesis":
        return bed.aws.stream()
    return bed.aws.table(*[*records[0]["dynamodb"]["Keys"], records[0]["dynamodb"]["StreamViewType"]] if records else [])


def produce(bed, source, records):
    """Sends what causes these records."""
    if ":kinesis:" in source:
        entries = [{"Data": base64.b64decode(item["kinesis"]["data"]), "PartitionKey": item["kinesis"]["partitionKey"]} for item in records]
        bed.aws.kinesis.put_records(StreamName=source.split("/")[1], Records=entries)
    for record in records:
        if ":sqs:" in source:
            attributes = {name: {"DataType": value["dataType"], "StringValue": value["stringValue"]}
                          for name, value in record.get("messageAttributes", {}).items()}
            group = {name: value for name, value in record.get("attributes", {}).items() if name.startswith("Message")}
            bed.aws.send(source, record["body"], MessageAttributes=attributes, **group)
        elif ":dynamodb:" in source:
            item = {k: {"B": base64.b64decode(v["B"])} if "B" in v else v for k, v in record["dynamodb"]["NewImage"].items()}
            bed.aws.dynamodb.put_item(TableName=source.split("/")[1], Item=item)


def any_record(name="other"):
    return {"body": name, "kinesis": {"data": "e30=", "partitionKey": name}, "dynamodb": {"NewImage": {"id": {"S": name}}}}


def behavior_of(case, has_report):
    def fails(record):
        if "body" in record:
            wanted = re.search(r'"fail_attempts": (\d+)', record["body"])
            return wanted and int(record["attributes"]["ApproximateReceiveCount"]) <= int(wanted[1])
        content = base64.b64decode(record["kinesis"]["data"]).decode() if "kinesis" in record else json.dumps(record)
        return re.search(r'"should_fail": (\{"BOOL": )?true', content)

    def behave(event):
        for part, result in RESULTS.items():
            if part in case.name:
                return result
        failed = list(filter(fails, event["Records"]))
        if case.name.endswith("report_batch_item_failures"):
            return failures(failed)
        return FAILURE if failed or "lambda_error" in case.name or has_report and "discard_records" not in case.name else None
    return behave


def destination(bed, case):
    """Its ARN, and a function that waits for its report."""
    if "_sns_" in case.name:
        topic, queue = bed.aws.topic()
        return topic, lambda: bed.aws.take(queue)["Message"]
    if "_s3_" not in case.name:
        return (queue := bed.aws.queue()), lambda: bed.aws.take(queue, 120)
    bed.aws.s3.create_bucket(Bucket=(bucket := unique()))

    def read():
        [found] = wait_until(lambda: bed.aws.s3.list_objects_v2(Bucket=bucket).get("Contents"), "the bucket has a report", 60)
        return bed.aws.s3.get_object(Bucket=bucket, Key=found["Key"])["Body"].read().decode()
    return "arn:aws:s3:::" + bucket, read


def rejected_input(case, records):
    """What the case's filter must drop. The recording does not have it."""
    if "sqs_event_filter" in case.name:
        return [any_record(), {"body": {"unrelated": 1}}]
    if "dynamodb_event_filter" not in case.name or len(records) > 1:
        return []
    return [{"dynamodb": {"NewImage": {**records[0]["dynamodb"]["Keys"], "numericFilter": {"N": "101"}}}}]


def delivery(bed, case):
    if not case.content:
        raise Later("nothing was recorded")
    content = {"events": case.content["lambda-multiple-log-events"]} if "lambda-multiple-log-events" in case.content else case.content
    mappings, reports = objects_with("UUID", case.content), objects_with("requestContext", content)
    records = objects_with("eventSourceARN", content)
    dead = [message for name, value in content.items() if name.startswith("dlq") for message in objects_with("Body", value)]
    inputs = list({item.get("messageId") or item["eventID"]: item for item in records}.values())
    inputs = (inputs or [{"body": message["Body"]} for message in dead] or [any_record()]) + rejected_input(case, records)
    is_repeated, dead_letters = bool(dead) or len(records) > len(inputs), bed.aws.queue()
    source = new_source(bed, case, records, VisibilityTimeout=4 if is_repeated else 60,
                        RedrivePolicy=json.dumps({"deadLetterTargetArn": dead_letters, "maxReceiveCount": 2}))
    request = settings_of(mappings[0]) if mappings else {"FunctionResponseTypes": ["ReportBatchItemFailures"]}
    if reports:
        arn, read_report = destination(bed, case)
        request["DestinationConfig"] = {"OnFailure": {"Destination": arn}}
        request.setdefault("MaximumRetryAttempts", reports[0]["requestContext"]["approximateInvokeCount"] - 1)
    if "before-ingestion" in case.name or "discard_records" in case.name:
        produce(bed, source, [any_record()])
        time.sleep(request["MaximumRecordAgeInSeconds"] + 1)
    is_new = not mappings or mappings[0]["State"] == "Creating"
    # A mapping that is read back must not have called its function yet, because a failed call shows in `LastProcessingResult`.
    is_input_first = is_new and request.get("StartingPosition") != "LATEST"
    if is_input_first:
        produce(bed, source, inputs)
    created = case.exits.enter_context(bed.mapping(source, behavior_of(case, bool(reports)), **request))
    for recorded in mappings[:1]:
        require_same(recorded, created if is_new else bed.functions.get_event_source_mapping(UUID=created["UUID"]), "mapping")
    if not is_input_first:
        produce(bed, source, inputs)
    if reports:
        require_same(reports[0], read_report(), "report")
    if ":sqs:" in source:
        wait_until(lambda: time.sleep(0.3) or bed.aws.size(source) == 0, "the queue is empty", 90)
        require_same(len(dead), bed.aws.size(dead_letters), "dead letters")
    if records and not (reports and "payload" in reports[0]):
        require_records(bed, source, created["UUID"], records, len(rejected_input(case, records)), is_clean=not (reports or is_repeated))


def require_records(bed, source, mapping, records, rejected, is_clean):
    def count(step):
        return metric(bed.node, "records_total", mapping=mapping, step=step)

    def order(record):
        return (text(record["body"]), record["attributes"]["ApproximateReceiveCount"]) if "body" in record else 0
    bed.puppet.wait(source)
    wait_until(lambda: time.sleep(0.3) or count("invoked") >= len(records) and count("filtered") == rejected, "all records are counted", 60)
    require_same(sorted(records, key=order), sorted(objects_with("eventSourceARN", bed.puppet.events[source]), key=order), "records")
    assert not is_clean or count("failed") == 0, "the function's result was taken for a failure"


def two_functions(bed, case):
    source, names = bed.aws.stream(), [bed.upload(), bed.upload()]
    for name, recorded in zip(names, objects_with("UUID", case.content), strict=True):
        require_same(recorded, case.exits.enter_context(bed.mapping(source, FunctionName=name, **settings_of(recorded))))
    if records := objects_with("eventSourceARN", case.content):
        produce(bed, source, records[:1])
        require_same(records, objects_with("eventSourceARN", bed.puppet.wait(source, 2)))
    else:
        sent = [{"event_type": f"function_{number}", "message": "foo"} for number in (1, 2)]
        bed.aws.put(source, sent)
        require_same([[item] for item in sent], sorted(map(values, bed.puppet.wait(source, 2)), key=str))
    require_same(sorted(name + ":$LATEST" for name in names), sorted(bed.puppet.callers[source]))


def read_json5(path):
    """The files use only comments and trailing commas."""
    content = path.read_text()
    for removed in (r"//[^\n]*|/\*.*?\*/", r",(?=\s*[}\]])"):
        content = re.sub(r'("(?:[^"\\\n]|\\.)*")|' + removed, lambda found: found[1] or "", content, flags=re.S)
    return json.loads(content)


def pattern(bed, case):
    """An EventBridge pattern, as the filter for the body of a message."""
    path = case.path.with_name("event_pattern_templates") / f"{case.parameter}.json5"
    is_invalid = case.parameter.endswith("_EXC") or "invalid_json" in case.name
    if "invalid_json" not in case.name and not path.exists():
        raise Later("the file with the pattern is absent")
    sample = read_json5(path) if path.exists() else {}
    queue, written = bed.aws.queue(), json.dumps({"body": sample["EventPattern"]}) if sample else case.parameter
    bed.aws.send(queue, sample.get("Event", {}))
    try:
        case.exits.enter_context(bed.mapping(queue, FilterCriteria={"Filters": [{"Pattern": written}]}))
    except ClientError as error:
        assert is_invalid and "Invalid filter pattern" in str(error), str(error)
        return
    assert not is_invalid, "the pattern was accepted"
    wait_until(lambda: time.sleep(0.05) or bed.aws.size(queue) == 0, "the message is deleted", 60)
    require_same(not case.parameter.endswith("_NEG"), bool(bed.puppet.events[queue]), "matches")
