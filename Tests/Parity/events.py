"""Replays the request behind one of AWS's sample events, and compares the keys and JSON types of the event that results (file 17).

The samples were edited by hand, so their values are not compared."""
import base64
import json
import urllib.parse

import authorizers
import handlers
import policies
import websocket_cases
from cases import Fields
from compare import shown
from documents import document, operation, verb
from lambdas import proxy, returned
from testbed import Request

# The request chooses the keys of these maps. Headers are compared without case, and the request may have more.
HEADERS = ("headers", "multiValueHeaders")
NOT_REPLAYED = ("host", "content-length", "connection", "transfer-encoding")
# Members that AWS added after some samples were published. The recorded events have them.
NEWER = ("deploymentId", "principalOrgId")


def shaped(case, bed):
    case.take("checks")
    sample = case.take("event")
    context = sample.get("requestContext") or {}
    if context.get("connectionId"):
        provoke = websocket_cases.event_like(sample, bed)
        return lambda: _differences(sample, provoke(), "event")
    if "statusCode" in sample:
        return _result(sample, case.take("api", "REST"), bed)
    if "policyDocument" in sample or "isAuthorized" in sample:
        return authorizers.result_is_read(sample, bed)
    version, is_input = sample.get("version"), "type" in sample
    replayed = {"httpMethod": "GET", "resource": "/"} if sample.get("type") == "TOKEN" else sample
    method = replayed.get("httpMethod") or context["http"]["method"]
    key = sample.get("routeKey") or replayed["resource"]
    if key == "$default" and sample.get("pathParameters"):
        key = "ANY " + "".join(f"/{{{name}{'+' if '/' in value else ''}}}" for name, value in sample["pathParameters"].items())
    route = operation(proxy(bed.function(handlers.EVENT_AS_BODY), version))
    if context.get("operationName"):
        route["operationId"] = context["operationName"]
    template = "/$default" if key == "$default" else key.split(" ")[-1]
    if key == "$default":
        route["isDefaultRoute"] = True
    members, token = document({template: {verb("ANY"): route}}), None
    signer = policies.signer_of(sample, bed)
    if signer:
        policies.require_signature(members)
    elif is_input:
        members, token = authorizers.protect(members, authorizers.receiving(sample, bed)), "token"
    elif context.get("authorizer"):
        authorizer, scopes, token = authorizers.producing(context["authorizer"], version, bed)
        members = authorizers.protect(members, authorizer, scopes)
    api = bed.api(members, stage="$default" if version else "dev",
                  variables=sample.get("stageVariables"), protocol="http" if version else "rest")
    identity = context.get("authentication") or context.get("identity") or {}
    if identity.get("clientCert"):
        bed.ask_for_certificates()
    request = _request(sample, method, template)
    if token:
        request.fields = [field for field in request.fields if field[0].lower() != "authorization"] + [("Authorization", token)]
    if is_input and identity.get("apiKey"):
        request.fields.append(("x-api-key", identity["apiKey"]))

    def check():
        response = api.ask(policies.signed(request, api, signer) if signer else request,
                           with_certificate=bool(identity.get("clientCert")))
        if response.status != 200:
            return [f"status {response.status}: {shown(response.body)}"]
        event = json.loads(response.body)
        if is_input:
            return _differences(sample, authorizers.without_omitted(sample, authorizers.own_event(event)), "event")
        if token:
            authorizers.without_additions(sample, event)
        return _differences(sample, event, "event")

    return check


def _result(sample: dict, protocol: str, bed):
    """A function returns the sample, and the client gets its status and body."""
    expected = {"status": sample["statusCode"], "bodyText": sample.get("body", "")}
    return returned(Fields({"api": protocol, "backend": {"kind": "lambda-static", "returns": sample}, "expected": expected}), bed)


def _request(sample, method, template):
    path = "/" if template == "/$default" else template
    for name, value in (sample.get("pathParameters") or {}).items():
        path = path.replace(f"{{{name}}}", urllib.parse.quote(value)).replace(f"{{{name}+}}", urllib.parse.quote(value))
    headers = {name: value for name, value in (sample.get("headers") or {}).items() if name.lower() not in NOT_REPLAYED}
    if sample.get("cookies"):
        headers["Cookie"] = "; ".join(sample["cookies"])
    parameters = sample.get("multiValueQueryStringParameters") or sample.get("queryStringParameters") or {}
    body = (sample.get("body") or "").encode()
    return Request(Fields({
        "method": method, "path": path, "query": urllib.parse.urlencode(parameters, doseq=True), "headers": headers,
        "bodyBase64": (body if sample.get("isBase64Encoded") else base64.b64encode(body)).decode()}))


def _differences(sample, event, place):
    if type(sample) is not type(event):
        return [f"{place} is {shown(event)}, where the sample has {shown(sample)}"]
    if isinstance(sample, list):
        return _differences(sample[0], event[0], f"{place}/0") if sample and event else []
    if not isinstance(sample, dict):
        return []
    if place.rsplit("/", 1)[-1] in HEADERS:
        sample = {name.lower(): value for name, value in sample.items() if name.lower() not in NOT_REPLAYED}
        event = {name.lower(): value for name, value in event.items() if name.lower() in sample}
    found = [f"{place}/{name} is missing" for name in sample if name not in event]
    found += [f"{place}/{name} is not in the sample" for name in event if name not in sample and name not in NEWER]
    return found + [one for name in sample if name in event for one in _differences(sample[name], event[name], f"{place}/{name}")]
