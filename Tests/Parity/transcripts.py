"""Replays calls of AWS's management API through boto3, and compares the responses with the recorded ones (files 13 to 15)."""
import datetime
import json
import re
import uuid

from cases import Unclear
from compare import ControlPlaneRecording
from support import deployers
from testbed import ACCOUNT

REFERENCE = re.compile(r"\$\{(\d+)\.([\w.]+)\}")
# The recorder replaced the time of each line of an execution log.
LOG_TIME = re.compile(r"^\w{3} \w{3} \d\d \d\d:\d\d:\d\d UTC \d{4}")


class TranscriptRecording(ControlPlaneRecording):
    """Also compares the status. AWS has added `ipAddressType` since the older recordings."""

    WIRE = ()

    def objects(self, recorded, came, place, partial):
        if "types" in recorded and "ipAddressType" not in recorded:
            came = {name: value for name, value in came.items() if name != "ipAddressType"}
        if isinstance(recorded.get("log"), dict) and isinstance(came.get("log"), str):
            lines = [LOG_TIME.sub("DDD MMM dd hh:mm:ss UTC yyyy", line) for line in came["log"].split("\n")]
            came = {**came, "log": {f"line{number:02}": line for number, line in enumerate(lines)}}
        return super().objects(recorded, came, place, partial)

    def values(self, recorded, came, place="", partial=False):
        if isinstance(recorded, list) and isinstance(came, list) and place.endswith("/items") and len(recorded) == len(came):
            came = self._ordered(recorded, came)
        return super().values(recorded, came, place, partial)

    def _ordered(self, recorded, came):
        """AWS lists in no defined order, so the recorded tests sorted their lists."""
        left, ordered = list(came), []
        for item in recorded:
            def differences(candidate, item=item):
                trial = TranscriptRecording()
                trial.bound = dict(self.bound)
                return len(trial.values(item, candidate))
            ordered.append(min(left, key=differences))
            left.remove(ordered[-1])
        return ordered

    def text(self, recorded, came, place):
        # The recorder replaced a made-up id and the time in a file name with these words.
        return super().text(recorded.replace("fake-api-id", "<any>").replace("_date.", "_<any>."), came, place)


def plain(value):
    """A response as the recorder stored it."""
    if isinstance(value, dict):
        shown = {name: plain(member) for name, member in value.items()}
        if "ResponseMetadata" in shown:
            shown["ResponseMetadata"] = {"HTTPHeaders": {}, "HTTPStatusCode": shown["ResponseMetadata"]["HTTPStatusCode"]}
        return shown
    if isinstance(value, list):
        return [plain(element) for element in value]
    if isinstance(value, datetime.datetime):
        return value.isoformat()
    return value.read().decode() if hasattr(value, "read") else value


def response(aws, operation, **parameters):
    try:
        return plain(getattr(aws, operation)(**parameters))
    except deployers.ClientError as error:
        return plain(error.response)


def fresh_client(bed):
    """A client of an account without resources."""
    aws = deployers.client(bed.deployer(deployers.settings(execute_api={"account": ACCOUNT})), parameter_validation=False)
    for listing, deletion, name in (("get_rest_apis", "delete_rest_api", "restApiId"), ("get_api_keys", "delete_api_key", "apiKey"),
                                    ("get_usage_plans", "delete_usage_plan", "usagePlanId"),
                                    ("get_vpc_links", "delete_vpc_link", "vpcLinkId")):
        for item in getattr(aws, listing)(limit=500)["items"]:
            getattr(aws, deletion)(**{name: item["id"]})
    return aws


def _filled(value, responses, unique):
    def earlier(found):
        result = responses[int(found[1])]
        for step in found[2].split("."):
            result = result[int(step)] if isinstance(result, list) else result[step]
        return str(result)
    if isinstance(value, dict):
        return {_filled(name, responses, unique): _filled(member, responses, unique) for name, member in value.items()}
    if isinstance(value, list):
        return [_filled(element, responses, unique) for element in value]
    return REFERENCE.sub(earlier, value.replace("${uid}", unique)) if isinstance(value, str) else value


def replayed(case, bed):
    """`steps` are boto3 calls in order. `${N.path}` is part of the response to step N."""
    steps = case.take("steps")
    for name in ("test", "recorded", "complete", "labelsCaptured", "labelsRecorded"):
        case.take(name)
    if others := {step["service"] for step in steps} - {"apigateway"}:
        raise Unclear(f"calls {sorted(others)}")

    def check():
        aws, recording, responses, differences, unique = fresh_client(bed), TranscriptRecording(), [], [], "first"
        for step in steps:
            # Later steps may repeat the name of what was created last.
            unique = uuid.uuid4().hex[:8] if step["op"].startswith("create_") else unique
            responses.append(response(aws, step["op"], **_filled(step["params"], responses, unique)))
            for label, expected in step.get("expect", {}).items():
                if expected["kind"] != "derived":
                    differences += recording.values(expected["recorded"], responses[-1], label)
        return differences

    return check


def described(aws, text, operation, parameters, mode="overwrite", settings=None):
    """Imports a document, and returns the API with everything that the Get calls return for it. `settings` are the API's before a put."""
    before = {}
    if operation == "put_rest_api":
        created = response(aws, "create_rest_api", name="empty", **settings or {})
        before = {"create-rest-api": created, "get-rest-api": response(aws, "get_rest_api", restApiId=created["id"])}
        api = response(aws, operation, restApiId=created["id"], mode=mode, body=text, parameters=parameters)
    else:
        api = response(aws, operation, body=text, parameters=parameters)
    place = {"restApiId": api["id"], "limit": 500}
    return {"restApi": api, "resources": aws.get_resources(**place, embed=["methods"])["items"], "models": aws.get_models(**place)["items"],
            "authorizers": aws.get_authorizers(**place)["items"], "validators": aws.get_request_validators(**place)["items"], **before}


def exports(aws, document, stage, questions):
    """The responses of GetExport for a deployed document. `questions` is {name: (format, extensions)}."""
    api = aws.import_rest_api(body=json.dumps(document))["id"]
    aws.create_deployment(restApiId=api, stageName=stage)
    return {name: response(aws, "get_export", restApiId=api, stageName=stage, exportType=form,
                           parameters={"extensions": extensions} if extensions else {})
            for name, (form, extensions) in questions.items()}
