"""Translates cases whose definition is described in the vectors' own short form: request validators, routes of HTTP APIs, domains,
canaries (files 03, 04 and 10)."""
import json
import re

import handlers
import lambdas
from cases import Fields, Unclear
from documents import document, keyed, mock, operation, verb
from expected import Expected
from integrations import url
from testbed import Request

MODEL = re.compile(r"https://apigateway\.amazonaws\.com/restapis/[^/]+/models/(\w+)")
KEYED = re.compile(
    r"(?P<method>\w+) (?P<path>/\S*) MOCK 200, apiKeyRequired, apiKeySource HEADER; usage plan quota (?P<limit>\d+)/(?P<period>\w+) "
    r"throttle rate (?P<rate>\d+) burst (?P<burst>\d+) on stage (?P<stage>\w+)")


def defined(case, bed, definitions):
    """`definition` names one that the cases of a file share."""
    name = case.take("definition")
    if isinstance(name, str) and lambdas.calls_functions(definitions.get(name, name)):
        return lambdas.invoked(definitions.get(name, name), case, bed)
    if not isinstance(name, str) or name not in definitions:
        if words := KEYED.fullmatch(str(name)):
            return _keyed(words, case, bed)
        raise Unclear(f"no definition is {str(name)[:80]!r}")
    definition = Fields(definitions[name])
    request, wanted = Request(case.part("request")), case.part("expected")
    if "openapi" in definition and "paths" in definition:
        check = _plain(definitions[name], bed, request, wanted)
        return check
    for member, translate in (("openapi", _wrapped), ("resource", _validated), ("routes", _routed), ("domain", _mapped)):
        if member in definition:
            check = translate(definition, bed, request, wanted)
            if left := definition.left():
                raise Unclear(f"no translation for {', '.join(left)} of {name}")
            return check
    raise Unclear(f"the definition {name} has no shape that is known")


def _keyed(words, case, bed):
    """A method that needs a key, and a usage plan. A placeholder in `x-api-key` stands for a key of that plan, unless it says otherwise."""
    api = bed.api(keyed(words["path"], words["method"]), stage=words["stage"])
    plan = {"quota": {"limit": int(words["limit"]), "period": words["period"].lower()},
            "throttle": {"rate": int(words["rate"]), "burst": int(words["burst"])}}
    request, expected = Request(case.part("request")), Expected(case.part("expected"))
    sent = next((value for name, value in request.fields if name.lower() == "x-api-key"), "")
    key = bed.key(api, plan, enabled="disabled" not in sent.lower())
    if re.fullmatch(r"\{\{.*\}\}|<.*>", sent) and not re.search(r"invalid|unknown|wrong|\bnot\b", sent, re.IGNORECASE):
        request.fields = [(name, key if value == sent else value) for name, value in request.fields]
    return lambda: expected.differences(api.ask(request))


def _plain(members, bed, request, wanted):
    api, expected = bed.api(members), Expected(wanted)
    return lambda: expected.differences(api.ask(request))


def _wrapped(definition, bed, request, wanted):
    return _plain(definition.take("openapi"), bed, request, wanted)


def _validated(definition, bed, request, wanted):
    """One resource whose methods have a validator. What a request reaches that passes is an echo."""
    given, path = definition.part("integration"), definition.take("resource")
    if given.take("type").upper() == "MOCK":
        integration = {
            "type": "mock", "requestTemplates": given.take("requestTemplates", {}),
            "responses": {"default": {"statusCode": "200", "responseTemplates": given.take("responseTemplates", {})}}}
    elif given.take("type").upper() == "AWS_PROXY" and given.take("lambda") == "echo-event":
        integration = lambdas.proxy(bed.function(handlers.EVENT_AS_BODY))
    else:
        raise Unclear(f"no translation for an integration of type {given.take('type')}")
    required, models = definition.take("requestParameters", {}), definition.take("requestModels", {})
    item = {verb(method): operation(integration, required, models) for method in definition.take("methods")}
    schemas = json.loads(MODEL.sub(r"#/components/schemas/\1", json.dumps(definition.take("models", {}))))
    return _plain(
        document(
            {path: item}, components={"schemas": schemas}, request_validators={"all": definition.take("requestValidator")},
            request_validator="all"),
        bed, request, wanted)


def _routed(definition, bed, request, wanted):
    """Every route of an HTTP API has a backend that knows the route's key."""
    if definition.take("protocolType") != "HTTP":
        raise Unclear("only HTTP APIs have routes")
    definition.take("integration")
    keys, stage = definition.take("routes"), definition.take("stage", "$default")
    upstream, paths = bed.upstream(_route_keys(keys)), {}
    for number, key in enumerate(keys):
        method, _, path = key.partition(" ")
        integration = {
            "type": "http_proxy", "httpMethod": "ANY", "uri": url(upstream, f"/{number}"), "payloadFormatVersion": "1.0",
            "connectionType": "INTERNET"}
        members = operation(integration)
        if key == "$default":
            method, path = "ANY", "/$default"
            members["isDefaultRoute"] = True
        paths.setdefault(path, {})[verb(method)] = members
    api = bed.api(document(paths, importexport_version="1.0"), stage=stage, protocol="http")
    return _chosen(api, request, wanted, "routeKey")


def _route_keys(keys):
    def answer(exchange):
        exchange.read()
        exchange.respond(200, [("Content-Type", "text/plain")], keys[int(exchange.request.target.split("?")[0][1:])].encode())

    return answer


def _mapped(definition, bed, request, wanted):
    """APIs behind the base paths of a domain, each of which says its name."""
    apis = {}
    for path, name in definition.take("apiMappings").items():
        item = {verb("ANY"): operation(mock(name))}
        apis[path] = bed.api(document({"/": item, "/{proxy+}": item}))
    bed.domain(definition.take("domain"), apis)
    return _chosen(next(iter(apis.values())), request, wanted, "selectedApi")


def _chosen(api, request, wanted, member):
    """What was chosen stands in the body, where the case tells it."""
    choice, expected = wanted.take(member), Expected(wanted)

    def check():
        response = api.ask(request)
        differences = expected.differences(response)
        if not differences and choice is not None and response.body != choice.encode():
            differences.append(f"{response.body.decode('latin-1')!r} was chosen instead of {choice!r}")
        return differences

    return check


# ---- canaries
STEPS = (
    r"deploy A to stage (?P<stage>\w+) with variables \{(?P<variables>[^{}]*)\}",
    r"replace response template with B",
    r"createDeployment stageName=(?P<again>\w+) canarySettings\{percentTraffic, stageVariableOverrides\{(?P<overrides>[^{}]*)\}\}",
)


def deployed(case, bed):
    """A stage with a canary: the templates of both deployments say which one answered."""
    steps, words = case.take("steps"), {}
    for pattern, step in zip(STEPS, steps):
        found = re.fullmatch(pattern, step)
        if not found:
            raise Unclear(f"no translation for the step {step!r}")
        words |= found.groupdict()
    if len(steps) != len(STEPS) or words["stage"] != words["again"]:
        raise Unclear("the steps are not those of one canary")
    first, second = (
        document({"/": {"get": operation(mock(json.dumps(case.take(f"responseTemplate{letter}"))))}}) for letter in "AB")
    request, expected = Request(case.part("request")), Expected(case.part("expected"))
    share = case.take("percentTraffic")
    canary = {"percent": int(share) if share == int(share) else share, "openapi": second, "variables": _variables(words["overrides"])}
    api = bed.api(first, stage=words["stage"], variables=_variables(words["variables"]), canary=canary)
    return lambda: expected.differences(api.ask(request))


def _variables(text):
    """`a:1, b:2` as an object."""
    return dict(pair.strip().split(":", 1) for pair in text.split(",") if pair.strip())
