"""Shows and changes what the local tables, queues and buckets hold, for the web page."""
import base64
import codecs
import json
import urllib.parse
import uuid
from typing import Any

from resources import client
from settings import SETTINGS, fetch

Message = dict[str, Any]
PAGE_ITEMS: int = 50
TEXT_BYTES: int = 32 << 10
QUEUE_COUNTS: dict[str, str] = {
    "ApproximateNumberOfMessages": "waiting", "ApproximateNumberOfMessagesNotVisible": "in flight",
    "ApproximateNumberOfMessagesDelayed": "delayed"}


def every(service: str, operation: str, path: str, **arguments: object) -> list[Any]:
    return [found for found in client(service).get_paginator(operation).paginate(**arguments).search(path) if found]


def queue_url(name: str) -> str:
    return str(client("sqs").get_queue_url(QueueName=name)["QueueUrl"])


def key_names(table: str) -> list[str]:
    return [part["AttributeName"] for part in client("dynamodb").describe_table(TableName=table)["Table"]["KeySchema"]]


def item(name: str, note: str, content: bytes) -> Message:
    is_cut = len(content) > TEXT_BYTES
    try:
        text = codecs.getincrementaldecoder("utf-8")().decode(content[:TEXT_BYTES], final=not is_cut)
    except UnicodeDecodeError:
        return {"id": name, "note": f"{note}, not UTF-8 text"}
    return {"id": name, "note": note, "text": text, "truncated": is_cut}


def attribute_text(attribute: Message) -> str:
    """A DynamoDB value as plain JSON. Numbers keep all their digits, and binary values are in Base64."""
    [(kind, value)] = attribute.items()
    match kind:
        case "M":
            return "{" + ", ".join(f"{attribute_text({'S': name})}: {attribute_text(each)}" for name, each in value.items()) + "}"
        case "L" | "SS" | "NS" | "BS":
            return "[" + ", ".join(attribute_text(each if kind == "L" else {kind[0]: each}) for each in value) + "]"
        case "N":
            return str(value)
        case "B":
            return json.dumps(base64.b64encode(value).decode())
        case _:
            return json.dumps(None if kind == "NULL" else value, ensure_ascii=False)


def listing() -> Message:
    found = []
    for name in every("dynamodb", "list_tables", "TableNames"):
        count = client("dynamodb").describe_table(TableName=name)["Table"]["ItemCount"]
        found.append({"kind": "table", "name": name, "note": f"items: {count}"})
    for url in sorted(every("sqs", "list_queues", "QueueUrls")):
        counts = client("sqs").get_queue_attributes(QueueUrl=url, AttributeNames=list(QUEUE_COUNTS))["Attributes"]
        note = ", ".join(f"{label}: {counts[name]}" for name, label in QUEUE_COUNTS.items())
        found.append({"kind": "queue", "name": url.split("/")[-1], "note": note})
    for bucket in client("s3").list_buckets()["Buckets"]:
        page = client("s3").list_objects_v2(Bucket=bucket["Name"], MaxKeys=100)
        found.append({"kind": "bucket", "name": bucket["Name"], "note": f"objects: {page['KeyCount']}{'+' if page['IsTruncated'] else ''}"})
    return {"resources": found}


def table_items(name: str, after: str | None) -> Message:
    keys = key_names(name)
    paging = {"MaxItems": PAGE_ITEMS, "PageSize": PAGE_ITEMS, "StartingToken": after}
    page = client("dynamodb").get_paginator("scan").paginate(TableName=name, PaginationConfig=paging).build_full_result()
    items = [item(", ".join(attribute_text(each[key]) for key in keys), "", attribute_text({"M": each}).encode(errors="replace"))
             for each in page["Items"]]
    return {"items": items, "next": page.get("NextToken")}


def queue_items(name: str, after: str | None) -> Message:
    """Uses MiniStack's own listing, because ReceiveMessage would hide the messages and count towards their dead-letter queue."""
    url = queue_url(name)
    target = "/_ministack/sqs/messages?" + urllib.parse.urlencode({"QueueUrl": url})
    _, body, _ = fetch("GET", f"http://127.0.0.1:{SETTINGS['port']}", target, b"", {"User-Agent": "tidegate-dev"})
    messages = [each for account in json.loads(body)["messages"].values() for region in account.values() for each in region[url]]
    if after and not after.isdecimal():
        raise ValueError("`after` must be the `next` of the previous page")
    start = int(after or 0)
    end = start + PAGE_ITEMS
    items = []
    for message in messages[start:end]:
        state = "waiting" if message["IsVisible"] else "in flight" if message["ReceiveCount"] else "delayed"
        items.append(item(message["MessageId"], f"{state}, receive count {message['ReceiveCount']}", message["Body"].encode()))
    return {"items": items, "next": str(end) if end < len(messages) else None}


def bucket_items(name: str, after: str | None) -> Message:
    page = client("s3").list_objects_v2(Bucket=name, MaxKeys=PAGE_ITEMS, StartAfter=after or "")
    items = [{"id": each["Key"], "note": f"{each['Size']:,} bytes"} for each in page.get("Contents", [])]
    return {"items": items, "next": items[-1]["id"] if page["IsTruncated"] else None}


def one_object(bucket: str, key: str) -> Message:
    head = client("s3").head_object(Bucket=bucket, Key=key)
    size = head["ContentLength"]
    content = client("s3").get_object(Bucket=bucket, Key=key, Range=f"bytes=0-{TEXT_BYTES}")["Body"].read() if size else b""
    return {"items": [item(key, f"{size:,} bytes, {head['ContentType']}", content)], "next": None}


def kind_of(request: Message) -> str:
    if request.get("kind") not in ("table", "queue", "bucket") or not request.get("name"):
        raise ValueError("`kind` must be table, queue or bucket, and `name` must name one")
    return str(request["kind"])


def read(request: Message) -> Message:
    if not request:
        return listing()
    kind = kind_of(request)
    if "key" not in request:
        return {"table": table_items, "queue": queue_items, "bucket": bucket_items}[kind](request["name"], request.get("after"))
    if kind != "bucket":
        raise ValueError("`key` selects an object, so it needs `kind=bucket`")
    return one_object(request["name"], request["key"])


def send(request: Message) -> Message:
    options = {"MessageGroupId": request["group"]} if "group" in request else {}
    if request["name"].endswith(".fifo"):
        # Otherwise the queue would drop a test message that is sent twice.
        options["MessageDeduplicationId"] = str(uuid.uuid4())
    return {"id": client("sqs").send_message(QueueUrl=queue_url(request["name"]), MessageBody=request["message"], **options)["MessageId"]}


def purge(request: Message) -> Message:
    name = request["name"]
    match kind_of(request):
        case "queue":
            client("sqs").purge_queue(QueueUrl=queue_url(name))
        case "table":
            keys = key_names(name)
            for each in every("dynamodb", "scan", "Items", TableName=name):
                client("dynamodb").delete_item(TableName=name, Key={key: each[key] for key in keys})
        case "bucket":
            for key in every("s3", "list_objects_v2", "Contents[].Key", Bucket=name):
                client("s3").delete_object(Bucket=name, Key=key)
    return {"purged": name}
