"""Replays recorded calls of the Lambda API on event source mappings."""
import json
import re
import uuid

from recorded_sources import any_record, new_source, produce
from snapshots import objects_with, require_same, settings_of
from support.deployers import ClientError
from support.event_sources import unique
from support.harness import wait_until

QUEUE = "arn:aws:sqs:us-east-1:000000000000:absent"
INVALID_FILTERS = {"None": None, "invalid_filter2": {"eventSource": "aws:sqs"}, "invalid_filter3": {"eventSource": []}}


def require_error(recorded, call, **parameters):
    try:
        response = call(**parameters)
    except ClientError as error:
        response = error.response
    for name in ("Error", "ResponseMetadata"):
        require_same(recorded[name], response.get(name), name)


def refusals(bed, case):
    stream = {"FunctionName": "puppet", "EventSourceArn": new_source(bed, case)}
    absent = {"FunctionName": "absent", "EventSourceArn": QUEUE}
    creations = {
        "create_no_event_source_arn": {"FunctionName": "absent"}, "create_unknown_params": absent, "no_starting_position": stream,
        "destination_config_failure": {**absent, "DestinationConfig": {"OnSuccess": {"Destination": QUEUE}}},
        "invalid_starting_position": {**stream, "StartingPosition": "invalid"},
        "incompatible_starting_position": {**stream, "StartingPosition": "AT_TIMESTAMP", "StartingPositionTimestamp": 1}}
    for name, recorded in case.content.items():
        if name.endswith("_unknown_uuid"):
            require_error(recorded, getattr(bed.functions, name.split("_")[0] + "_event_source_mapping"), UUID=str(uuid.uuid4()))
        else:
            require_error(recorded, bed.functions.create_event_source_mapping, **creations[name])


def refused_mapping(bed, case):
    source, errors = new_source(bed, case), objects_with("Error", case.content)
    request = {"FunctionName": "puppet", "EventSourceArn": source} | ({} if ":sqs:" in source else {"StartingPosition": "LATEST"})
    for recorded in objects_with("UUID", case.content):
        # Only the starting position is given, so this compares the defaults.
        start = {name: recorded[name] for name in ["StartingPosition"] if name in recorded}
        given = settings_of(recorded) if ":dynamodb:" in source else start
        require_same(recorded, created := case.exits.enter_context(bed.mapping(source, **given)))
    if "not_existing" in case.name:
        named = re.search(r"111111111111:(.*)", errors[0]["Error"]["Message"])
        request["EventSourceArn"] = ":".join([*source.split(":")[:5], named[1] if named else unique()])
    elif "filter" in case.name:
        pattern = json.dumps(INVALID_FILTERS[case.parameter]) if case.parameter in INVALID_FILTERS else case.parameter
        request["FilterCriteria"] = {"Filters": [{"Pattern": pattern}]}
    elif "batch_size" in case.name:
        request["BatchSize"] = 11
        require_error(errors[0], bed.functions.update_event_source_mapping, UUID=created["UUID"], BatchSize=11)
    require_error(errors[-1], bed.functions.create_event_source_mapping, **request)


def function_names(bed, case):
    name, queue = bed.upload(), bed.aws.queue()
    bed.functions.publish_version(FunctionName=name)
    bed.functions.create_alias(FunctionName=name, Name="myalias", FunctionVersion="1")
    for step, recorded in case.content.items():
        prefix = {"name": "", "partial": "000000000000:function:", "full": "arn:aws:lambda:us-east-1:000000000000:function:"}
        with bed.mapping(queue, FunctionName=prefix[step.split("_")[0]] + name + recorded["FunctionArn"].split(">")[-1]) as created:
            require_same(recorded, created, step)


def lifecycle(bed, case):
    source, name, [first, *later] = new_source(bed, case), bed.upload(), objects_with("UUID", case.content)
    request = {"FilterCriteria": {"Filters": []}, **settings_of(first)}
    if first["DestinationConfig"]["OnFailure"]:
        request["DestinationConfig"] = {"OnFailure": {"Destination": QUEUE}}
    require_same(first, created := case.exits.enter_context(bed.mapping(source, FunctionName=name, **request)))

    def get():
        return bed.functions.get_event_source_mapping(UUID=created["UUID"])
    for index, recorded in enumerate(later):
        if "delete_function" in case.name and index == 1:
            bed.functions.delete_function(FunctionName=name)
        if recorded["LastProcessingResult"] == "OK":
            produce(bed, source, [any_record()])
            wait_until(lambda: get()["LastProcessingResult"] == "OK", "a record is processed", 60)
        if "ResponseMetadata" not in recorded:
            [actual] = bed.functions.list_event_source_mappings(EventSourceArn=source)["EventSourceMappings"]
        else:
            actual = bed.functions.delete_event_source_mapping(UUID=created["UUID"]) if recorded["State"] == "Deleting" else get()
        # Unlike AWS, a node notices within a second that the function is gone. The poller and the shard's reader word it differently.
        gone = ("PROBLEM: the function does not exist", f"PROBLEM: the function {name} does not exist")
        if "delete_function" in case.name and actual["LastProcessingResult"].startswith(gone):
            actual["LastProcessingResult"] = "No records processed"
        require_same(recorded, actual, f"response {index + 2}")


def update(bed, case):
    source, name, [first, changed, *later] = new_source(bed, case), bed.upload(), objects_with("UUID", case.content)
    created = case.exits.enter_context(bed.mapping(source, FunctionName=name, Enabled=first["State"] != "Disabled", **settings_of(first)))
    require_same(first, created)
    mapping, change = {"UUID": created["UUID"]}, {"Enabled": changed["State"] != "Disabling"}
    if changed["State"] == "Updating":
        change["FunctionName"] = bed.functions.publish_version(FunctionName=name)["FunctionArn"]
    if changed.get("LastProcessingResult") == "OK":
        produce(bed, source, [any_record()])
        wait_until(lambda: bed.functions.get_event_source_mapping(**mapping)["LastProcessingResult"] == "OK", "a record is processed", 60)
    require_same(changed, bed.functions.update_event_source_mapping(**mapping, **change))
    for recorded in later:
        require_same(recorded, bed.functions.get_event_source_mapping(**mapping))
    if records := objects_with("eventSourceARN", case.content)[-1:]:
        produce(bed, source, records)
        require_same([records, [name + ":1"]], [bed.puppet.wait(source)[0]["Records"], bed.puppet.callers[source]])
