"""Replays LocalStack's recordings of AWS: `*.snapshot.json`, which have the responses and events but not the requests."""
import concurrent.futures
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import traceback

import recorded_async
from cases import ROOT, Later
from recorded_calls import function_names, lifecycle, refusals, refused_mapping, update
from recorded_sources import delivery, pattern, two_functions
from support.event_sources import SourceBed

# The first pattern that is found in a case's id gives its replay, or the reason why it has none.
REPLAYS = [
    *recorded_async.REPLAYS,
    (r"self_managed", "needs Kafka"),
    (r"test_cfn_resource", "tests the tags that CloudFormation gives a mapping, which are not stored"),
    (r"test_event_source_mapping_exceptions|test_create_event_source_validation", refusals),
    (r"not_existing_\w+_(stream|queue)|invalid_event_filter|duplicate_event_source|default_batch_size", refused_mapping),
    (r"EventSourceMappings::test_function_name_variations", function_names),
    (r"test_event_source_mapping_lifecycle|filter_criteria_validation|test_deletion_event_source|empty_provided", lifecycle),
    (r"test_sqs_event_source_mapping_update|fifo_message_group_parallelism|test_disabled_dynamodb", update),
    (r"multiple_lambdas_single_kinesis|kinesis_event_filtering_json", two_functions),
    (r"event_source_mapping/", delivery),
    (r"test_event_pattern\[|test_invalid_json_event_pattern", pattern),
    (r"test_events_patterns", "tests EventBridge's own API"),
]


@dataclasses.dataclass
class Recording:
    name: str
    content: dict
    path: pathlib.Path
    replay: object
    # Runs the replay's clean-ups.
    exits: contextlib.ExitStack = dataclasses.field(default_factory=contextlib.ExitStack)

    @property
    def parameter(self):
        return self.name.partition("[")[2][:-1]


def open_recordings():
    return pathlib.Path(os.environ.get("TIDEGATE_RECORDINGS") or ROOT.parent / "shared/data/lambda-recordings")


def recordings(folder):
    """The cases that REPLAYS covers and that were validated against AWS."""
    found = []
    for path in sorted(pathlib.Path(folder).rglob("*.snapshot.json")):
        dates = path.with_name(path.name.replace("snapshot", "validation"))
        cases = json.loads(path.read_text())
        for key in json.loads(dates.read_text()) if dates.exists() else []:
            if key in cases and (replay := next((replay for wanted, replay in REPLAYS if re.search(wanted, key)), None)):
                found.append(Recording(key[key.index("::test") + 2:], cases[key]["recorded-content"], path, replay))
    return found


def replayed(cases):
    """For each case: None if it holds, a `Later`, or the reason why it fails."""
    def replay(case):
        if isinstance(case.replay, str):
            return Later(case.replay)
        try:
            with case.exits:
                return case.replay(bed, case)
        except Later as reason:
            return reason
        except Exception as error:
            return str(error) if isinstance(error, AssertionError) and str(error) else traceback.format_exc(-1)

    with SourceBed() as bed, concurrent.futures.ThreadPoolExecutor(6) as threads:
        return list(threads.map(replay, cases))
