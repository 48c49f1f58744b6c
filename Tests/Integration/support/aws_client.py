"""Calls AWS's API by AWS's own client, from the environment that `ops/setup` made: reads calls as JSON, one a line, and writes what came of
each. `protocol` is what the client is to speak; without one it chooses."""
import datetime
import functools
import json
import sys

import boto3
import botocore.model
from botocore.exceptions import ClientError

USUAL = botocore.model.PRIORITY_ORDERED_SUPPORTED_PROTOCOLS
# A session reads AWS's service models, which takes far longer than a call.
SESSION = boto3.session.Session(region_name="us-east-1")


@functools.cache
def client_for(service, endpoint, key, secret, protocol):
    """A client keeps the protocol that it chose first, so each protocol needs its own."""
    return SESSION.client(service, endpoint_url=endpoint, aws_access_key_id=key, aws_secret_access_key=secret)


def plain(value):
    if isinstance(value, datetime.datetime):
        return value.timestamp()
    raise TypeError(repr(value))


for line in sys.stdin:
    call = json.loads(line)
    botocore.model.PRIORITY_ORDERED_SUPPORTED_PROTOCOLS = (call["protocol"],) if call.get("protocol") else USUAL
    key, secret = call.get("key") or ["anybody", "any secret"]
    client = client_for(call["service"], call["endpoint"], key, secret, call.get("protocol"))
    try:
        answer = getattr(client, call["operation"])(**call["parameters"])
        answer.pop("ResponseMetadata")
    except ClientError as fault:
        answer = {"error": fault.response["Error"]["Code"], "message": fault.response["Error"]["Message"]}
    print(json.dumps(answer, default=plain), flush=True)
