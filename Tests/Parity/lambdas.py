"""Translates cases about the events and results of Lambda proxy integrations (files 05 and 17)."""
import copy
import json
import re

import handlers
from cases import Fields, Unclear
from documents import INTEGRATION, document, mock, operation, verb
from expected import Expected
from testbed import Request

FUNCTION_URI = re.compile(r"arn:aws:apigateway:\{\{region\}\}:lambda:path/[\d-]+/functions/\{\{lambda:([\w-]+)\}\}/invocations")
ROUTE = re.compile(r"(?P<method>[A-Z]+) (?P<path>/\S*) (?:AWS_PROXY|MOCK (?P<status>\d+))")


def proxy(uri, version=None):
    """A proxy integration. `version` is the payload format of an HTTP API."""
    return {"type": "aws_proxy", "httpMethod": "POST", "uri": uri, **({"payloadFormatVersion": version} if version else {})}


def calls_functions(definition):
    """Whether a shared document, or a list of routes in words, has a function."""
    if isinstance(definition, str):
        return "AWS_PROXY" in definition and all(ROUTE.fullmatch(route.strip()) for route in definition.split(";"))
    return "paths" in definition and bool(FUNCTION_URI.search(json.dumps(definition)))


def invoked(definition, case, bed):
    """A request to an API for which `calls_functions` holds."""
    members = _routes(definition, bed) if isinstance(definition, str) else _with_functions(definition, bed)
    request, expected = Request(case.part("request")), Expected(case.part("expected"))
    api = bed.api(_overridden(members, case.part("definitionOverride")), stage=case.take("stage", request.stage or "dev"),
                  variables=case.take("stageVariables"))
    return lambda: expected.differences(api.ask(request))


def _routes(text, bed):
    paths = {}
    for route in (ROUTE.fullmatch(route.strip()) for route in text.split(";")):
        integration = mock("", int(route["status"])) if route["status"] else proxy(bed.function(handlers.EVENT_AS_BODY))
        paths.setdefault(route["path"], {})[verb(route["method"])] = operation(integration)
    return document(paths)


def _with_functions(definition, bed):
    """The document with running functions. Its operations also declare every parameter that they map, as AWS requires."""
    text = FUNCTION_URI.sub(lambda found: bed.function(handlers.described(Fields({"kind": found[1]}))), json.dumps(definition))
    members = json.loads(text)
    for item in members["paths"].values():
        for one in item.values():
            declared = one.setdefault("parameters", [])
            known = {(parameter["in"], parameter["name"]) for parameter in declared}
            declared += [p for p in operation(one[INTEGRATION]).get("parameters", []) if (p["in"], p["name"]) not in known]
    return members


def _overridden(members, override):
    members = copy.deepcopy(members)
    if method := override.take("integrationHttpMethod"):
        for item in members["paths"].values():
            for one in item.values():
                one[INTEGRATION]["httpMethod"] = method
    if responses := override.take("gatewayResponse"):
        members["x-amazon-apigateway-gateway-responses"] = responses
    return members


def returned(case, bed):
    """What the client gets for the result that `backend` describes."""
    protocol = case.take("api", "REST")
    if protocol not in ("REST", "HTTP"):
        raise Unclear(f"no translation for the result of a function behind a {protocol} API")
    version = case.take("payloadFormatVersion", "2.0") if protocol == "HTTP" else None
    request, expected = Request(case.part("request")), Expected(case.part("expected"))
    integration = proxy(bed.function(handlers.described(case.part("backend"))), version)
    api = bed.api(document({request.path: {verb("ANY"): operation(integration)}}), protocol=protocol.lower())
    return lambda: expected.differences(api.ask(request))
