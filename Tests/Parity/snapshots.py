"""Finds values in a LocalStack snapshot, and compares results with them."""
import contextlib
import json
import re

# The recorder has replaced the first three. MiniStack computes the size differently.
UNCOMPARED = {"SenderId", "SentTimestamp", "LastModified", "SizeBytes"}
SETTINGS = ("BatchSize", "MaximumBatchingWindowInSeconds", "FunctionResponseTypes", "StartingPosition", "MaximumRetryAttempts",
            "MaximumRecordAgeInSeconds", "BisectBatchOnFunctionError", "ParallelizationFactor", "ScalingConfig")


def objects_with(name, value):
    """The outermost objects that have this member."""
    if isinstance(value, dict) and name in value:
        return [value]
    children = value.values() if isinstance(value, dict) else value if isinstance(value, list) else []
    return [found for child in children for found in objects_with(name, child)]


def settings_of(mapping):
    """The request that a recorded mapping shows, without its ARNs."""
    # The recorder has masked a window and a filter on a time.
    if mapping["MaximumBatchingWindowInSeconds"] == "maximum-batching-window-in-seconds":
        mapping["MaximumBatchingWindowInSeconds"] = 2
    for pattern in objects_with("ApproximateCreationDateTime", mapping):
        pattern["ApproximateCreationDateTime"] = [{"numeric": [">", 0]}]
    request = {name: mapping[name] for name in SETTINGS if name in mapping}
    if "FilterCriteria" in mapping:
        request["FilterCriteria"] = {"Filters": [{"Pattern": json.dumps(item["Pattern"])} for item in mapping["FilterCriteria"]["Filters"]]}
    return request


def require_same(recorded, actual, place=""):
    """A placeholder such as `<uuid:1>` stands for any text. The recorder has parsed the JSON in strings."""
    if isinstance(actual, str) and isinstance(recorded, dict | list):
        with contextlib.suppress(ValueError):
            actual = json.loads(actual)
    if isinstance(recorded, dict) and isinstance(actual, dict):
        if place.endswith("ResponseMetadata"):
            return require_same(recorded["HTTPStatusCode"], actual["HTTPStatusCode"], place)
        # AWS has added the first since the oldest recordings, and sends the second as null or not at all.
        optional = {"EventSourceMappingArn"} | ({"md5OfMessageAttributes"} if not actual.get("md5OfMessageAttributes") else set())
        different = (recorded.keys() ^ actual.keys()) - (optional - recorded.keys())
        assert not different, f"{place}: only one side has {different}"
        for name in recorded.keys() - UNCOMPARED:
            require_same(recorded[name], actual[name], f"{place}.{name}")
    elif isinstance(recorded, list) and isinstance(actual, list):
        assert len(recorded) == len(actual), f"{place}: {len(actual)} items instead of {len(recorded)}"
        for index, pair in enumerate(zip(recorded, actual, strict=True)):
            require_same(*pair, f"{place}[{index}]")
    elif isinstance(recorded, str) and actual is not None:
        pattern = ".+".join(map(re.escape, re.split(r"<[^<>]+>|111111111111", recorded)))
        assert re.fullmatch(pattern, str(actual), re.S), f"{place}: {actual!r} instead of {recorded!r}"
    else:
        assert recorded == actual, f"{place}: {actual!r} instead of {recorded!r}"
    return None
