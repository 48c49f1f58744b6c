"""Runs the custom resources that load data into the local server."""
import base64
import hashlib
import itertools
import json
import mimetypes
import pathlib
import re
import uuid
import zipfile
from collections.abc import Iterator
from typing import Any

import users
from botocore.exceptions import ClientError, ParamValidationError
from resources import REGION, client, deploy, settled_status, typed
from settings import SETTINGS

Message = dict[str, Any]
FILES_MAX: int = 300
OBJECT_HEADERS: set[str] = {"content_type", "content_encoding", "content_disposition", "content_language", "cache_control", "metadata"}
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


def objects(properties: Message, root: pathlib.Path) -> Iterator[tuple[str, bytes]]:
    """The keys and contents of an upload. The keys of its sources have been replaced with their paths, which must be below `root`."""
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
            yield f"{prefix}/{name}".lstrip("/"), body


def recorded(record: str) -> Message:
    """The metadata of the stack that records what a custom resource has written."""
    if not settled_status(record):
        return {}
    return dict(client("cloudformation").get_template(StackName=record)["TemplateBody"]["Resources"]["Resource"].get("Metadata", {}))


def upload(record: str, properties: Message, root: pathlib.Path) -> bool:
    """Writes only new and edited files, because the application may have changed the others. Returns whether there were any."""
    earlier = recorded(record).get("Files")
    contents = dict(objects(properties, root))
    # Whole keys could exceed the 51,200 bytes of a template.
    files = {digest(key): hashlib.sha256(body).hexdigest()[:12] for key, body in contents.items()}
    # A record from before files were listed stands for the current ones.
    written = earlier if earlier is not None else files if settled_status(record) else {}
    changed = [key for key in contents if written.get(digest(key)) != files[digest(key)]]
    for key in changed:
        client("s3").put_object(Bucket=properties["DestinationBucketName"], Key=key, Body=contents[key],
                                ContentType=mimetypes.guess_type(key)[0] or "binary/octet-stream")
    if files != earlier:
        deploy(record, RECORD | {"Metadata": {"Files": files}}, True)
    return bool(changed)


def digest(value: object) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:12]


def write_item(action: str, store: str, item: Message, root: pathlib.Path) -> None:
    """For an object or a user, `item` has the arguments of Terraform's resource. A source file must be below `root`."""
    if action == "putItem":
        client("dynamodb").put_item(TableName=store, Item=item)
    elif action == "putObject":
        body = as_text(item["content"]) if "content" in item else base64.b64decode(item.get("content_base64", ""))
        if "source" in item:
            body = (root / pathlib.Path(item["source"]).resolve().relative_to(root)).read_bytes()
        headers = {name.title().replace("_", ""): as_text(item[name]) for name in OBJECT_HEADERS & item.keys()}
        client("s3").put_object(Bucket=store, Key=re.sub("/+", "/", str(item["key"])).lstrip("/"), Body=body, **headers)
    else:
        users.create_from_terraform(store, as_text(item))


def write_items(action: str, store: str, items: dict[str, str], root: pathlib.Path) -> bool:
    """Writes only Terraform's new and edited items, because the application may have changed the others. Returns whether there were any."""
    record = "tidegate-items-" + digest([action, store])
    earlier: set[str] = set(recorded(record).get("Items", []))
    written: set[str] = set()
    problems: list[str] = []
    keys = client("dynamodb").describe_table(TableName=store)["Table"]["KeySchema"] if action == "putItem" else []
    owners: dict[str, str] = {}
    for address, text in items.items():
        try:
            item = json.loads(text)
            if keys and (owner := owners.setdefault(digest([item[key["AttributeName"]] for key in keys]), address)) != address:
                raise ValueError(f"it has the same key as {owner}")
            if digest(item) not in earlier:
                write_item(action, store, item, root)
            written.add(digest(item))
        except (ValueError, KeyError, TypeError, OSError, ClientError, ParamValidationError) as error:
            problems.append(f"{address} is invalid ({'it lacks ' if isinstance(error, KeyError) else ''}{error})")
    if written != earlier:
        deploy(record, RECORD | {"Metadata": {"Items": sorted(written)}}, True)
    if problems:
        raise RuntimeError(problems[0])
    return bool(written - earlier)


def load(request: Message) -> dict[str, bool]:
    """Runs a custom resource. A stack records the success, because it is saved and reset together with the data."""
    call = request.get("call") or {}
    if "items" in call:
        return {"ran": write_items(call["action"], call["store"], call["items"], pathlib.Path(request["root"]).resolve())}
    if not call and not request.get("function"):
        return {"ran": upload(request["record"], request["properties"], pathlib.Path(request["root"]).resolve())}
    if settled_status(request["record"]):
        return {"ran": False}
    if call:
        if request.get("function"):
            invoke(request["function"], call["parameters"].get("Payload", "{}"))
        elif request["type"] == "AWS::Cognito::UserPoolUser":
            users.create_from_template(request["id"], as_text(call["parameters"]))
        else:
            call_service(call)
    elif request["type"] == "Custom::Trigger":
        invoke(request["function"], "{}")
    else:
        call_provider(request)
    deploy(request["record"], RECORD, False)
    return {"ran": True}
