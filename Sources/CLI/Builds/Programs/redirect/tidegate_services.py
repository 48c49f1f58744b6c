"""Derives a next step from a response of the local AWS server."""
import functools
import importlib.util
import os
import re
import shlex
import urllib.parse

import tidegate_project as project
from tidegate_inputs import event_fields, kind_of, options, placeholders, settings, tagged, variable_step, variables
from tidegate_own_code import PROJECT

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any


@functools.lru_cache(1)
def seed_scripts() -> "dict[str, str]":
    """The project's scripts that load items, each with its text."""
    files = [os.path.relpath(f"{folder}/{name}", PROJECT) for folder, names in project.walk(PROJECT) for name in names]
    files = [file for file in files if re.search(r"(?i)(seed|populate|\bload_).*\.(py|sh)$", file)]
    texts = {file: "".join(project.lines_of(f"{PROJECT}/{file}")) for file in files}
    return {file: text for file, text in texts.items() if re.search("put.item|batch.write", text) and "handler(" not in text}


def interpreter(script: str) -> str:
    """`lambda-python` if the script imports the function's modules or packages, and nothing that the function lacks."""
    if script.endswith(".sh"):
        return "bash"
    neighbours = {each.partition(".")[0] for each in os.listdir(os.path.dirname(f"{PROJECT}/{script}"))}
    imports = re.findall(r"(?m)^(?:import ([\w., ]+)|from (\w+))", seed_scripts()[script])
    names = {name for each in imports for name in re.findall(r"(?:^|,) *(\w+)", "".join(each))} - {"boto3", "botocore", "__main__"}
    found = {name: importlib.util.find_spec(name) for name in names}
    places = [each.origin or "namespace" for each in found.values() if each and each.origin not in ("built-in", "frozen")]
    needs_function = any(not place.startswith(os.path.dirname(os.__file__)) for place in places)
    return "lambda-python" if needs_function and all(found[name] for name in names - neighbours) else "python3"


def seed_step(table: str) -> str:
    """For an absent item. A script must mention the table's subject, such as `rules` for shop-rules-dev-eu-west-1."""
    words = re.findall("[A-Za-z][a-z]{2,}", re.sub(r"(?i)table|\b(dev|prod|test|local|staging|[a-z]{2}-[a-z]+-\d)\b", " ", table))
    scripts = sorted(file for file, text in seed_scripts().items() if words and words[-1].lower() in (file + text).lower())
    commands = " or".join(" " + shlex.quote(f"{interpreter(file)} {shlex.quote(file)}") for file in scripts[:3])
    return "write one first, or load data with --setup" + commands


def obstacle_step(field: str) -> str:
    """For the header in which the local server repeats its warning, after the kind of obstacle."""
    kind, _, text = urllib.parse.unquote(field).partition(":")
    fact, _, step = text.partition("; ")
    names = [name for name, value in settings().items() if value and f" {value}," in fact] if kind == "misnamed" else []
    return tagged(kind, step + ("; set the name with " + options(names) if names else ""), fact)


def aws_step(client: "Any", operation: str, request: "dict[str, Any]", result: "dict[str, Any]") -> str:
    """For a call of the local server."""
    obstacle = obstacle_step(result["ResponseMetadata"]["HTTPHeaders"].pop("tidegate-obstacle", ""))
    is_misnamed = kind_of(obstacle) in ("misnamed", "refusal")
    if operation in ("GetObject", "HeadObject") and result["ResponseMetadata"]["HTTPStatusCode"] == 404 and not is_misnamed:
        bucket = "s3://" + request["Bucket"]
        command = f"aws s3 mb {bucket}; aws s3 cp FILE {shlex.quote(bucket + '/' + request['Key'])}"
        return f"because the object is absent, check any function that should write it, or upload it with --setup {shlex.quote(command)}"
    named = [name for name, value in variables.copy().items() if value and value in str(result.get("Error", ""))]
    invented = [name for name in placeholders() if name in named]
    if invented and "only imitates" in obstacle:
        return tagged(kind_of(obstacle), f"{obstacle}, and name a deployed resource with {options(invented)}")
    if obstacle:
        return obstacle
    if "TableName" in request and re.search("schema|the key|for (Index )?[Kk]ey|specified index", str(result.get("Error"))):
        if operation == "DescribeTable":
            return ""
        null = re.search(r"[Kk]ey (\S+) [Ee]xpected: \w [Aa]ctual: NULL", str(result["Error"]))
        identity = (event_fields.get("requestContext") or {}).get("identity") or {}
        if null and identity.get("accessKey") and not identity.get("cognitoIdentityId"):
            return f"because the key {null[1]} is None, sign with `--user cognito:test` if it is the cognitoIdentityId, or else set it"
        if null:
            return f"because the key {null[1]} is None, send its value in the request, or set it in the code"
        return project.key_step(client.describe_table(TableName=request["TableName"])["Table"])
    if "Error" in result:
        return variable_step(named)
    wants_item = operation == "GetItem" or operation == "DeleteItem" and request.get("ReturnValues") == "ALL_OLD"
    if "TableName" in request and (result.get("Count") == 0 or wants_item and not {"Item", "Attributes"} & set(result)):
        unfilled = re.findall(r"\{[A-Za-z_]\w*\}", str(request.get("Key")))
        if unfilled:
            return tagged("no item", "put `f` before its string if that is a variable", f"the key that is read has the text {unfilled[0]}")
        return tagged("no item", seed_step(request["TableName"]), f"the table {request['TableName']} has no matching item")
    if operation in ("ListObjects", "ListObjectsV2", "ListObjectVersions") and not {"Contents", "Versions", "CommonPrefixes"} & set(result):
        # s3fs lists the name of an absent file as a folder.
        key = re.sub(r"(\.[A-Za-z]\w{1,6})/?NAME$", r"\1", request.get("Prefix", "") + "NAME")
        command = "aws s3 cp FILE " + shlex.quote(f"s3://{request['Bucket']}/{key}")
        return f"because the bucket has no matching object, upload one with --setup {shlex.quote(command)}"
    if result.get("Parameters") == []:
        name = shlex.quote(request["Path"].rstrip("/") + "/NAME")
        command = f"aws ssm put-parameter --name {name} --type String --value VALUE --overwrite"
        return f"because the local server has no such parameter, create it with --setup {shlex.quote(command)}"
    if operation == "GetSecretValue":
        command = f"aws secretsmanager put-secret-value --secret-id {shlex.quote(result['Name'])} --secret-string VALUE"
        return f"because the value comes from a local secret, store one with the keys that it needs, using --setup {shlex.quote(command)}"
    lists = [each for each in result.values() if isinstance(each, list)]
    if operation.startswith("List") and lists and not any(lists):
        step = project.creation_step(client.meta.service_model, operation, request)
        return tagged("no item", step, f"{operation} found nothing locally")
    return ""
