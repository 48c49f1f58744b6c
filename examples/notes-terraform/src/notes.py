"""Stores notes in DynamoDB. Nothing here is specific to Tidegate."""
import base64
import json
import os
import uuid
from typing import Any

import boto3

TABLE: Any = boto3.resource("dynamodb").Table(os.environ["TABLE"])
TEXT_LENGTH_MAX: int = 10_000


def respond(status: int, body: object) -> dict[str, Any]:
    return {"statusCode": status, "headers": {"Content-Type": "application/json"}, "body": json.dumps(body, sort_keys=True) + "\n"}


def all_notes() -> list[dict[str, str]]:
    pages = TABLE.meta.client.get_paginator("scan").paginate(TableName=TABLE.name)
    return [note for page in pages for note in page["Items"]]


def store(note_id: str, event: dict[str, Any], status: int) -> dict[str, Any]:
    try:
        text = json.loads(base64.b64decode(event["body"]) if event["isBase64Encoded"] else event["body"])["text"]
    except (KeyError, TypeError, ValueError):
        text = None
    if not isinstance(text, str) or len(text) > TEXT_LENGTH_MAX:
        return respond(400, {"message": f"Send a JSON object with a text of at most {TEXT_LENGTH_MAX} characters."})
    note = {"id": note_id, "text": text}
    TABLE.put_item(Item=note)
    return respond(status, note)


def handler(event: dict[str, Any], context: object) -> dict[str, Any]:
    method = event["requestContext"]["http"]["method"]
    note_id = (event.get("pathParameters") or {}).get("id")
    if note_id is None:
        return store(str(uuid.uuid4()), event, 201) if method == "POST" else respond(200, all_notes())
    if method == "PUT":
        return store(note_id, event, 200)
    if method == "DELETE":
        TABLE.delete_item(Key={"id": note_id})
        return {"statusCode": 204}
    note = TABLE.get_item(Key={"id": note_id}).get("Item")
    return respond(200, note) if note else respond(404, {"message": "There is no such note."})
