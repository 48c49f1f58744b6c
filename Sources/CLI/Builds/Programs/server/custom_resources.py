"""Runs the custom resources that load data into the local server."""
import hashlib
import itertools
import json
import mimetypes
import pathlib
import re
import uuid
import zipfile
from typing import Any

from botocore.exceptions import ClientError, ParamValidationError
from resources import REGION, client, deploy, settled_status, typed
from settings import SETTINGS

Message = dict[str, Any]
FILES_MAX: int = 300
RECORD: Message = {"Type": "AWS::CloudFormation::WaitConditionHandle"}
# The usual libraries insist on HTTPS at port 443. The hooks lead this host to `respond`.
RESPONSE_URL: str = "https://cloudformation.us-east-1.amazonaws.com/_tidegate/respond"
responses: dict[str, Message] = {}


def respond(response: Message) -> Message:
    responses[response["RequestId"]] = response
    return {}


def as_text(value: Any) -> Any:
    """CloudFormation passes numbers and flags as text."""
    if isinstance(value, dict):
        return {name: as_text(each) for name, each in value.items()}
    if isinstance(value, list):
        return [as_text(each) for each in value]
    return value if isinstance(value, str) else json.dumps(value)


def invoke(function: str, payload: str) -> None:
    result = client("lambda").invoke(FunctionName=function, Payload=payload)
    if "FunctionError" in result:
        raise RuntimeError(json.load(result["Payload"]).get("errorMessage"))


def call_provider(request: Message) -> None:
    identifier = str(uuid.uuid4())
    event = {
        "RequestType": "Create", "RequestId": identifier, "ResponseURL": RESPONSE_URL, "ResourceType": request["type"],
        "StackId": f"arn:aws:cloudformation:{REGION}:{SETTINGS['account']}:stack/{request['stack']}/{identifier}",
        "LogicalResourceId": request["id"], "ResourceProperties": as_text(request["properties"])}
    invoke(request["function"], json.dumps(event))
    # The handler of a CDK `Provider` returns its result instead.
    response = responses.pop(identifier, {})
    if response.get("Status") == "FAILED":
        raise RuntimeError(response.get("Reason") or "its function reported FAILED")


def call_service(call: Message) -> None:
    """The CDK accepts the names of both versions of the JavaScript SDK."""
    name = re.sub(r"@aws-sdk/client-|-", "", call["service"].lower())
    service = client("cognito-idp" if name.startswith("cognito") else name)
    methods = {operation.lower(): (method, operation) for method, operation in service.meta.method_to_api_mapping.items()}
    method, operation = methods[call["action"].lower().removesuffix("command")]
    try:
        getattr(service, method)(**typed(call.get("parameters", {}), service.meta.service_model.operation_model(operation).input_shape))
    except service.exceptions.ClientError as error:
        if not re.search(call.get("ignoreErrorCodesMatching", "(?!)"), error.response["Error"]["Code"]):
            raise


def upload(properties: Message, root: pathlib.Path) -> None:
    """The keys of the sources have been replaced with their paths. The files must be below `root`."""
    prefix = str(properties.get("DestinationBucketKeyPrefix") or "").strip("/")
    markers = dict(enumerate(properties.get("SourceMarkers", [])))
    for index, source in enumerate(map(pathlib.Path, properties["SourceObjectKeys"])):
        files: dict[str, pathlib.Path | zipfile.Path]
        for path in itertools.chain([source], source.rglob("*")):
            if not path.resolve().is_relative_to(root):
                raise RuntimeError(f"{path} leads outside the project")
        if source.is_dir():
            files = {str(file.relative_to(source)): file for file in source.rglob("*") if file.is_file()}
        else:
            archive = zipfile.ZipFile(source)
            files = {name: zipfile.Path(archive, name) for name in archive.namelist() if not name.endswith("/")}
        if len(files) > FILES_MAX:
            raise RuntimeError(f"{source.resolve()} has more than {FILES_MAX} files")
        for name, file in files.items():
            body = file.read_bytes()
            for marker, value in markers.get(index, {}).items():
                body = body.replace(marker.encode(), value.encode())
            client("s3").put_object(
                Bucket=properties["DestinationBucketName"], Key=f"{prefix}/{name}".lstrip("/"), Body=body,
                ContentType=mimetypes.guess_type(name)[0] or "binary/octet-stream")


def digest(value: object) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:12]


def write_items(table: str, items: dict[str, str]) -> bool:
    """Writes only Terraform's new and edited items, because the application may have changed the others. Returns whether there were any."""
    record = "tidegate-items-" + digest(table)
    earlier: set[str] = set()
    if settled_status(record):
        template = client("cloudformation").get_template(StackName=record)["TemplateBody"]
        earlier.update(template["Resources"]["Resource"]["Metadata"]["Items"])
    written: set[str] = set()
    problems: list[str] = []
    for address, text in items.items():
        try:
            item = json.loads(text)
            if digest(item) not in earlier:
                client("dynamodb").put_item(TableName=table, Item=item)
            written.add(digest(item))
        except (ValueError, ClientError, ParamValidationError) as error:
            problems.append(f"the `item` of {address} is invalid ({error})")
    if written != earlier:
        deploy(record, RECORD | {"Metadata": {"Items": sorted(written)}}, True)
    if problems:
        raise RuntimeError(problems[0])
    return bool(written - earlier)


def load(request: Message) -> dict[str, bool]:
    """Runs a custom resource. A stack records the success, because it is saved and reset together with the data."""
    call = request.get("call") or {}
    if "items" in call:
        return {"ran": write_items(call["table"], call["items"])}
    if settled_status(request["record"]):
        return {"ran": False}
    if call:
        if request.get("function"):
            invoke(request["function"], call["parameters"].get("Payload", "{}"))
        else:
            call_service(call)
    elif request["type"] == "Custom::Trigger":
        invoke(request["function"], "{}")
    elif request.get("function"):
        call_provider(request)
    else:
        upload(request["properties"], pathlib.Path(request["root"]).resolve())
    deploy(request["record"], RECORD, False)
    return {"ran": True}
