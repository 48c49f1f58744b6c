"""Shows by requests what the developer guide says in tables (file 19): passthrough behaviours, gateway responses, errors, and the parameter
mappings of HTTP APIs."""
import json
import re

import authorizers
import backends
import commands
import policies
import websocket_cases
from cases import Fields, Unclear
from documents import ANY, INTEGRATION, document, keyed, mock, operation
from expected import Expected
from integrations import url
from testbed import Request
from units import answered, posted


# ---- passthrough
def passed_through(case, bed):
    """A template writes its media type; a body that passes is the client's."""
    types, media = case.take("requestTemplates", []), case.take("contentType")
    wanted = case.part("expected")
    action, status, message = wanted.take("action"), wanted.take("status", 200), wanted.take("bodyJson", {}).get("message", "")
    upstream = bed.upstream(backends.static(b"{}"))
    integration = {
        "type": "http", "httpMethod": "POST", "uri": url(upstream, "/"), "responses": {"default": {"statusCode": "200"}},
        "requestTemplates": {name: f"made for {name}" for name in types}, "passthroughBehavior": case.take("passthroughBehavior").lower()}
    api = bed.api(document({"/": {"post": operation(integration)}}))

    def check():
        response = api.ask(posted("as it came", headers={"Content-Type": media}))
        if found := answered(response, status):
            return found
        if status != 200:
            return [f"the backend was asked: {upstream.seen[0]}"] if upstream.seen else _message(response, message)
        body = upstream.last().body.decode()
        if (body == "as it came") != (action == "passthrough") or action != "passthrough" and not body.startswith("made for "):
            return [f"the backend got {body!r}, and the action is {action!r}"]
        return []

    return check


def _message(response, message):
    return [] if message.encode() in response.body else [f"the body is {response.body.decode('latin-1')!r} instead of {message!r}"]


# ---- errors
VALID = {"validateRequestBody": True, "validateRequestParameters": True}


def _validated(**members):
    return document(
        {"/": {"post": operation(mock("{}"), **members)}}, request_validators={"all": VALID}, request_validator="all",
        components={"schemas": {"Pet": {"type": "object", "required": ["name"]}}})


def _calling(upstream_url, **members):
    integration = {"type": "http", "httpMethod": "POST", "uri": upstream_url, "responses": {"default": {"statusCode": "200"}}, **members}
    return document({"/": {"post": operation(integration)}})


def _provocation(kind, bed):
    """(document, request) that end in a gateway response of the kind, or None."""
    match kind:
        case "API_CONFIGURATION_ERROR":
            backend = url(bed.upstream(backends.static(b"{}")), "/")
            return _calling(backend, contentHandling="CONVERT_TO_BINARY"), posted("no Base64!")
        case "BAD_REQUEST_PARAMETERS":
            return _validated(required={"method.request.querystring.page": True}), posted("{}")
        case "BAD_REQUEST_BODY":
            return _validated(models={"application/json": "Pet"}), posted("{}")
        case "MISSING_AUTHENTICATION_TOKEN":
            return document({"/": {"post": operation(mock("{}"))}}), posted("{}", "/nowhere")
        case "REQUEST_TOO_LARGE":
            return _calling(url(bed.upstream(backends.static(b"{}")), "/")), posted("x" * (10 * 1024 * 1024 + 1))
        case "UNSUPPORTED_MEDIA_TYPE":
            integration = mock("{}", passthroughBehavior="never")
            return document({"/": {"post": operation(integration)}}), posted("<a/>", headers={"Content-Type": "application/xml"})
        case "INTEGRATION_FAILURE":
            return _calling(f"http://127.0.0.1:{bed.closed_port()}/"), posted("{}")
        case "INTEGRATION_TIMEOUT":
            return _calling(url(bed.upstream(backends.silence), "/"), timeoutInMillis=50), posted("{}")
        case "WAF_FILTERED":
            return document({"/": {"post": operation(mock("{}"))}}), posted("{}")
        case "INVALID_API_KEY" | "THROTTLED" | "QUOTA_EXCEEDED":
            return keyed("/", "POST"), posted("{}")
    return None


# Usage plans that allow one request.
PLANS = {"THROTTLED": {"throttle": {"rate": "1/m", "burst": 1}}, "QUOTA_EXCEEDED": {"quota": {"limit": 1, "period": "month"}}}


def _asking(kind, bed, members, request, **options):
    """Adds the API of a provocation; what gives its response, which where a usage plan is to refuse is the second one."""
    api = bed.api(members, **options, **({"web_acl": "closed"} if kind == "WAF_FILTERED" else {}))
    if kind not in PLANS:
        return lambda: api.ask(request)
    request.fields.append(("x-api-key", bed.key(api, PLANS[kind])))
    return lambda: [api.ask(request) for _ in range(2)][-1]


def gateway_response(case, bed):
    """The definition marks the answers of a type by a header, and leaves their status alone."""
    kind, wanted = case.take("type"), case.part("expected")
    status = wanted.take("defaultStatus")
    provoked = {"DEFAULT_4XX": "BAD_REQUEST_BODY", "DEFAULT_5XX": "API_CONFIGURATION_ERROR"}.get(kind, kind)
    made = _provocation(provoked, bed)
    if not made:
        return lambda: _listed(kind, status)
    members, request = made
    members["x-amazon-apigateway-gateway-responses"] = {kind: {"responseParameters": {"gatewayresponse.header.x-type": f"'{kind}'"}}}
    ask = _asking(provoked, bed, members, request)
    # A default has no status: the type that falls back to it keeps its own.
    status = {"DEFAULT_4XX": 400, "DEFAULT_5XX": 500}[kind] if status is None and kind != provoked else status

    def check():
        response = ask()
        # AWS lets nobody change this one.
        marked = kind if kind != "REQUEST_TOO_LARGE" else None
        found = answered(response, status)
        return found or ([] if response.get("x-type") == marked else [f"the answer is marked {response.get('x-type')!r}, not {marked!r}"])

    return check


def _listed(kind, status):
    """What no request can provoke yet, GetGatewayResponses tells of an API that declares none."""
    told = commands.described(json.dumps(document({})))["gatewayResponses"]
    if kind not in [response["responseType"] for response in told]:
        return [f"there is no gateway response {kind}"]
    came = next(response.get("statusCode") for response in told if response["responseType"] == kind)
    return [] if str(came) == str(status) else [f"the default status of {kind} is {came} instead of {status}"]


CONDITIONS = (
    ("integration timeout", "INTEGRATION_TIMEOUT"), ("integration failure", "INTEGRATION_FAILURE"),
    ("payload|too large", "REQUEST_TOO_LARGE"), ("media type", "UNSUPPORTED_MEDIA_TYPE"), ("request body", "BAD_REQUEST_BODY"),
    ("request parameter", "BAD_REQUEST_PARAMETERS"),
    (r"(no|unknown|missing|wrong) (route|resource|method|path)\b(?! policy)", "MISSING_AUTHENTICATION_TOKEN"),
    ("throttl", "THROTTLED"), ("quota", "QUOTA_EXCEEDED"), ("api key", "INVALID_API_KEY"), (r"\bwaf\b", "WAF_FILTERED"),
)


def failed(case, bed):
    """An error by the words that describe its condition."""
    condition, wanted = case.take("condition"), case.part("expected")
    protocol = case.take("api", "REST")
    if protocol == "WEBSOCKET":
        return websocket_cases.provoked(condition, wanted, bed)
    if policies.is_about_iam(condition):
        return policies.failed(condition, wanted, protocol, bed)
    kind = next((kind for words, kind in CONDITIONS if re.search(words, condition, re.IGNORECASE)), None)
    guarded = authorizers.provocation(condition, protocol, bed)
    if not kind and not guarded:
        raise Unclear(f"nothing is known to lead to {condition!r}")
    status, name, message = wanted.take("status"), wanted.take("x-amzn-ErrorType"), wanted.take("message", "")
    members, request = guarded or _provocation(kind, bed)
    if protocol == "HTTP":
        # Its integrations are proxies; where the gateway answers by itself none is reached.
        asked = members["paths"]["/"].get("post", {}).get(INTEGRATION, {})
        asked.update(type="http_proxy", httpMethod="POST", uri=asked.get("uri", "http://127.0.0.1:1/"), payloadFormatVersion="1.0")
        for member in ("responses", "requestTemplates", "passthroughBehavior", "contentHandling"):
            asked.pop(member, None)
    ask, says = _asking(kind, bed, members, request, protocol=protocol.lower()), "" if "do not gate on the text" in case.remark("confidence") else message

    def check():
        response = ask()
        found = answered(response, status) or _message(response, says)
        if response.get("x-amzn-errortype") != name:
            found.append(f"the error's type is {response.get('x-amzn-errortype')!r} instead of {name!r}")
        return found

    return check


# ---- parameter mapping of HTTP APIs
def changed(case, bed):
    """Mappings such as `append:header.x`, as the backend gets them, and as the client does for the status that they are made for."""
    wanted, answers = case.part("expected"), case.take("responseParameters", {})
    sent, got, absent = wanted.take("input", {}), wanted.take("backendHeader", {}), wanted.take("backendHeaderAbsent", [])
    # Of several statuses the backend answers with the one that the expected status is made of.
    made = {int(changes.get("overwrite:statuscode", status)): int(status) for status, changes in reversed(answers.items())}
    status = made.get(wanted.take("status"), int(next(iter(answers), 200)))
    expected = Expected(wanted, status)
    upstream = bed.upstream(backends.static(b"{}", status))
    members = _changing(url(upstream, "/"), case.take("requestParameters", {}), answers)
    api = bed.api(members, stage="$default", variables=case.take("stageVariables"), protocol="http")

    def check():
        response = api.ask(Request(Fields({"headers": sent})))
        # The identifier of the request is told to the client as well.
        known = response.get("apigw-requestid", "missing")
        if found := expected.filled({"requestId": known}).differences(response):
            return found
        seen = upstream.last()
        for name, value in got.items():
            value = value.replace("{{requestId}}", known)
            if seen.get(name) != value:
                found.append(f"the backend got {name}: {seen.get(name)!r} instead of {value!r}")
        return found + [f"the backend got {name}: {seen.get(name)!r}" for name in absent if seen.all(name)]

    return check


def _changing(uri, mappings, answers=None):
    integration = {
        "type": "http_proxy", "httpMethod": "GET", "uri": uri, "payloadFormatVersion": "1.0", "connectionType": "INTERNET",
        "requestParameters": mappings, "responseParameters": answers or {}}
    return document({"/": {ANY: operation(integration)}}, importexport_version="1.0")


def reserved(case, bed):
    """A mapping onto a reserved field keeps the API from being published; the same onto another field does not."""
    key, wanted = case.take("key"), case.part("expected")
    if wanted.take("controlPlane") != "BadRequestException":
        raise Unclear("only refusals are known of the control plane")
    ordinary = re.sub(r"\.[^.]+$", ".x-ordinary", key)

    def check():
        uri = "http://127.0.0.1:1/"
        if bed.refuses(_changing(uri, {ordinary: "a"}), protocol="http"):
            return [f"{ordinary} is refused, too"]
        return [] if bed.refuses(_changing(uri, {key: "a"}), protocol="http") else [f"{key} is accepted"]

    return check
