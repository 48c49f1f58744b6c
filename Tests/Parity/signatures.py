"""AWS's Signature Version 4 test suite (file 18). The gateway's signing code runs in the program sign-request (Tests/Tools/SignRequest).

A request signed in its headers must be accepted, refused after a change, and signed the same way by the gateway. A presigned URL must be
accepted and refused likewise."""
import datetime
import json
import pathlib
import re
import subprocess
import urllib.parse

from cases import Later
from testbed import binary


def parsed(text):
    """A request of the suite: its target may contain spaces, and its header values may be folded."""
    head, _, body = text.partition("\n\n")
    first, *lines = re.sub(r"\n[ \t]+", " ", head).strip("\n").split("\n")
    method, _, target = first.rpartition(" ")[0].partition(" ")
    path, _, query = target.partition("?")
    return {"method": method, "path": path, "query": query, "fields": [line.split(":", 1) for line in lines], "body": body}


def signed(case, _bed):
    program = pathlib.Path(binary()).with_name("sign-request")
    if not program.exists():
        raise Later("needs the program sign-request beside the gateway; make test-vectors builds it")
    context, variants = case.take("context"), {name: case.take(name) for name in ("header", "query")}
    # Each variant repeats this request with its signature.
    case.take("request")
    time = datetime.datetime.fromisoformat(context["timestamp"])
    key, region, service = context["credentials"]["access_key_id"], context["region"], context["service"]
    common = {
        "keyID": key, "secret": context["credentials"]["secret_access_key"], "region": region, "service": service,
        "normalize": context["normalize"], "seconds": int(time.timestamp()), "time": f"{time:%Y%m%dT%H%M%SZ}",
        "scope": f"{time:%Y%m%d}/{region}/{service}/aws4_request"}

    def differences(label, request, names, expected):
        given = json.dumps({**common, **request, "signedNames": names.split(";")})
        output = json.loads(subprocess.run([program, given], capture_output=True, check=True, timeout=60).stdout)
        return [f"{label}: {name} is {output[name]!r} instead of {value!r}" for name, value in expected.items() if output[name] != value]

    def in_headers(variant, expected):
        request = parsed(variant["signedRequest"])
        authorization = dict(request["fields"])["Authorization"]
        names = re.search(r"SignedHeaders=([^,]+)", authorization)[1]
        changed = {**request, "query": request["query"] + "&added=1"}
        return (
            differences("header", request, names, {**expected, "authorization": authorization, "verified": key})
            + differences("changed request", changed, names, {"verified": "refused: mismatch"}))

    def in_query(variant, expected):
        request = parsed(variant["signedRequest"])
        names = urllib.parse.parse_qs(request["query"])["X-Amz-SignedHeaders"][0]
        changed = {**request, "query": request["query"] + "&added=1"}
        verdicts = (
            differences("presigned URL", request, names, {"verified": key})
            + differences("changed URL", changed, names, {"verified": "refused: mismatch"}))
        unsigned = ("X-Amz-Signature=", *(["X-Amz-Security-Token="] if context.get("omit_session_token") else []))
        request["query"] = "&".join(parameter for parameter in request["query"].split("&") if not parameter.startswith(unsigned))
        return verdicts + differences("query", request, names, expected)

    def check():
        found = []
        for variant, compare in ((variants["header"], in_headers), (variants["query"], in_query)):
            if variant:
                found += compare(variant, {name: variant[name] for name in ("canonicalRequest", "signature")})
        return found

    return check
