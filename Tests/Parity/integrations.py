"""Translates cases that have an integration or a whole document, a request, and what came of it (files 01, 02 and 06 to 09).

Lambda functions run as Node.js processes. S3 is a stub that stores bodies."""
import json
import re

import backends
import handlers
from cases import Fields, Unclear
from documents import document, mock, operation, verb
from expected import Expected, body_of
from testbed import Request

BUCKET = re.compile(r"arn:aws:apigateway:[^:]+:s3:path/(.+)")
BEHAVIOURS = {"echo-raw-body": backends.echo_body, "http-echo": backends.function_url}


def url(upstream, path=""):
    return f"http://127.0.0.1:{upstream.port}{path}"


def integrated(case, bed):
    """`integration`, with templates and mappings in it or beside it."""
    words = case.take("integration")
    # Some cases describe the integration in words, which begin with its type.
    given = Fields({"type": re.match(r"\w+", words)[0]}) if isinstance(words, str) else case.part("integration")
    request, wanted = Request(case.part("request")), case.part("expected")
    expected = Expected(wanted)
    # Both are said by the other members as well.
    case.take("kind"), case.take("direction")
    method = given.take("resourceMethod") or given.take("method") or request.method
    path = given.take("path") or case.take("path") or request.path
    kind, uri, upstream = _backend(given.take("type", "HTTP").lower(), case, given, bed)
    integration = {"type": kind, "responses": _responses(case, given)}
    is_function = kind in ("aws", "aws_proxy") and not BUCKET.fullmatch(uri)
    if is_function:
        expected.is_from_function = True
    if kind != "mock":
        integration |= {"httpMethod": given.take("httpMethod", "POST" if is_function else method), "uri": uri}
    for name in ("requestParameters", "requestTemplates", "contentHandling", "passthroughBehavior"):
        value = given.take(name) or case.take(name)
        if value:
            integration[name] = value.lower() if name == "passthroughBehavior" else value
    item = {verb(method): operation(integration, statuses=case.take("methodResponses", ()))}
    asks_for_id = "{{resourceId}}" in wanted.text()
    if asks_for_id:
        item["patch"] = operation(mock("$context.resourceId"))
    api = bed.api(document({path: item}, binary_media_types=case.take("binaryMediaTypes", [])), variables=case.take("stageVariables"))

    def check():
        if asks_for_id:
            # Another method of the resource tells it.
            known = api.ask(Request(Fields({"method": "PATCH", "path": request.path}))).body.decode()
            if not re.fullmatch("[a-z0-9]+", known):
                return [f"$context.resourceId is {known!r}"]
            expected.filled({"resourceId": known})
        return expected.differences(api.ask(request), upstream)

    return check


def _backend(kind, case, given, bed):
    """(type, URI, upstream) of the integration."""
    uri, described, answer = given.take("uri", ""), given.take("backend", ""), case.part("backend")
    if kind == "mock":
        return kind, None, None
    if kind == "aws_proxy" or "lambda" in described or answer.remark("kind").startswith("lambda"):
        handler = handlers.described(answer) if "kind" in answer else handlers.named(described) or handlers.EVENT_AS_BODY
        return "aws_proxy" if kind == "aws_proxy" else "aws", bed.function(handler), None
    if BUCKET.fullmatch(uri):
        name, store = bed.bucket(backends.Store())
        return "aws", uri.replace("{{bucket}}", name).replace("{{region}}", "us-east-1"), store
    if "httpbin" in described:
        upstream = bed.upstream(backends.httpbin)
        return kind, url(upstream, "/post"), upstream
    for placeholder, handler in (("{{echo}}", backends.function_url), ("{{status}}", backends.status)):
        if placeholder in uri:
            upstream = bed.upstream(handler)
            return kind, uri.replace(placeholder, url(upstream)), upstream
    upstream = bed.upstream(_handler(answer))
    return "http" if kind == "aws" else kind, url(upstream, "/"), upstream


def _handler(answer):
    """What a `backend` describes."""
    behaviour = answer.take("kind", "static")
    if behaviour in BEHAVIOURS:
        return BEHAVIOURS[behaviour]
    if behaviour != "static":
        raise Unclear(f"no backend is known by the name of {behaviour!r}")
    body = json.dumps(answer.take("bodyJson")).encode() if "bodyJson" in answer else body_of(answer)
    if body is None:
        raise Unclear("nothing says what the backend answers")
    fields = list(answer.take("headers", {}).items()) or [("Content-Type", answer.take("contentType", "application/json"))]
    return backends.static(body, answer.take("status", 200), fields)


def _responses(case, given):
    """The integration's responses by their patterns."""
    single = case.take("integrationResponse", {"statusCode": "200"})
    templates = case.take("responseTemplates") or given.take("responseTemplates")
    parameters = case.take("responseParameters") or given.take("responseParameters")
    responses = {}
    for members in given.take("integrationResponses") or case.take("integrationResponses", [single]):
        response = {n: v for n, v in members.items() if v is not None and n != "selectionPattern"}
        pattern = members.get("selectionPattern") or "default"
        if pattern in responses:
            raise Unclear(f"two integration responses have the pattern {pattern!r}")
        responses[pattern] = {
            "statusCode": "200", **({"responseTemplates": templates} if templates else {}),
            **({"responseParameters": parameters} if parameters else {}), **response}
    return responses


def documented(case, bed):
    """`openapi` or `openapiYaml`, imported as the case says."""
    case.take("kind")
    text = case.take("openapiYaml") or json.dumps(case.take("openapi"), indent=1)
    request, expected = Request(case.part("request")), Expected(case.part("expected"))
    variables, options, upstream = case.take("stageVariables", {}), case.take("importParameters", {}), None
    if options.keys() - {"basepath"}:
        raise Unclear(f"no setting is known for {sorted(options)}")
    if "{{" in text + json.dumps(variables):
        secure = "https://" in text
        upstream = (bed.secure_upstream if secure else bed.upstream)(backends.function_url)
        host = f"{'localhost' if secure else '127.0.0.1'}:{upstream.port}"
        text = _placed(text, host)
        variables = json.loads(_placed(json.dumps(variables), host))
    api = bed.api(text, variables=variables, **options)
    return lambda: expected.differences(api.ask(request), upstream)


def _placed(text, host):
    text = text.replace("{{echoHostPort}}", host).replace("{{echo}}", f"http://{host}")
    if unknown := re.search(r"\{\{\w+\}\}", text):
        raise Unclear(f"nothing is known to stand for {unknown[0]}")
    return text


def functional(case, bed):
    """`template` in front of a function that returns its event as JSON text, which `$input.path('$')` gives back."""
    case.take("kind")
    expected = Expected(case.part("expected"))
    integration = {
        "type": "aws", "httpMethod": "POST", "uri": bed.function(handlers.EVENT_AS_TEXT),
        "requestTemplates": {"application/json": case.take("template")},
        "responses": {"default": {"statusCode": "200", "responseTemplates": {"application/json": "$input.path('$')"}}}}
    api = bed.api(document({"/": {"post": operation(integration)}}))
    request = Request(Fields({"method": "POST", "bodyText": case.take("payload"), "headers": {"Content-Type": "application/json"}}))
    return lambda: expected.differences(api.ask(request))
