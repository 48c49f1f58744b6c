"""Shows by requests what was recorded of single rules: parameter mapping, URIs, a mock's status, templates (files 16, 19 and 20)."""
import re
import urllib.parse

import backends
import commands
from cases import Fields, Later, Unclear
from compare import shown
from documents import SOURCE, document, operation
from integrations import url
from testbed import Request

JSON = {"Content-Type": "application/json"}


def posted(body, path="/", headers=JSON, query=""):
    return Request(Fields({"method": "POST", "path": path, "bodyText": body, "headers": headers, "query": query}))


def answered(response, status=200):
    return [] if response.status == status else [f"status {response.status} instead of {status}: {shown(response.body)}"]


# ---- parameter mapping
def mapped(case, bed):
    """`requestParameters` or `responseParameters` applied to `input`."""
    side, given = case.take("kind"), case.part("input")
    return {"request": _mapped_request, "response": _mapped_response}[side](case, given, case.part("expected"), bed)


def _mapped_request(case, given, wanted, bed):
    """Targets in the path stand in the integration's URI, where one without a value stays as it is written."""
    mappings = case.take("requestParameters")
    targets = {place: [] for place in ("header", "querystring", "path")}
    for target in mappings:
        _, _, place, name = target.split(".", 3)
        targets[place].append(name)
    headers, query, parts = given.take("headers", {}), given.take("query", ""), given.take("pathParameters", {})
    error = wanted.take("error")
    expected = {place: wanted.take(place, {}) for place in targets}
    _refuse_contradiction(mappings, {"header": headers, "querystring": urllib.parse.parse_qs(query), "path": parts}, expected, error)
    upstream = bed.upstream(backends.static(b"{}"))
    integration = {
        "type": "http", "httpMethod": "POST", "uri": url(upstream, "/" + "/".join(f"{{{n}}}" for n in targets["path"])),
        "requestParameters": mappings, "responses": {"default": {"statusCode": "200"}}}
    api = bed.api(
        document({"/" + "/".join(f"{{{name}}}" for name in parts): {"post": operation(integration)}}),
        variables=given.take("stageVariables"))
    headers = headers | _context(given, api, mappings, expected)
    request = posted(given.take("body", ""), "/" + "/".join(parts.values()), {**JSON, **headers}, query)

    def check():
        response = api.ask(request)
        if error:
            return _failed(response, error)
        return answered(response) or _unlike(_sent(upstream.last(), targets), expected)

    return check


def _failed(response, error: dict) -> list[str]:
    message = error["message"].encode()
    found = answered(response, error["status"])
    return found or ([] if message in response.body else [f"the message is {shown(response.body)} instead of {message}"])


def _context(given: Fields, api, mappings: dict, expected: dict) -> dict:
    """The headers that give a request the identity in the input's `context`. The gateway's own API id replaces the one in `expected`."""
    context = given.take("context", {})
    identity = context.get("identity", {})
    for target, source in mappings.items():
        _, _, place, name = target.split(".", 3)
        if source == "context.apiId" and name in expected[place]:
            expected[place] = {**expected[place], name: api.name}
    return {header: identity[name] for name, header in (("apiKey", "x-api-key"), ("userAgent", "User-Agent")) if name in identity}


def _refuse_contradiction(mappings, values, expected, error):
    """Some inputs have the very values whose absence is the point of the case; such a case says nothing."""
    sources = [SOURCE.fullmatch(source) for source in mappings.values()]
    if not error and not any(expected.values()) and all(s and s[2] in values[s[1]] for s in sources):
        raise Later("contradicts itself: every source has a value in the input, yet nothing is expected to be mapped")


def _sent(request, targets):
    """What the backend got for the targets of each place."""
    path, _, query = request.target.partition("?")
    parts = dict(zip(targets["path"], map(urllib.parse.unquote, path[1:].split("/"))))
    asked = urllib.parse.parse_qs(query, keep_blank_values=True)
    return {
        "header": {n: request.get(n) for n in targets["header"] if request.all(n)},
        "querystring": {n: v[0] if len(v) == 1 else v for n, v in asked.items()},
        "path": {n: v for n, v in parts.items() if v != f"{{{n}}}"},
    }


def _unlike(came, expected):
    return [f"{place}: {came[place]} instead of {values}" for place, values in expected.items() if came[place] != values]


def _mapped_response(case, given, wanted, bed):
    mappings, expected, error = case.take("responseParameters"), {"header": wanted.take("header", {})}, wanted.take("error")
    fields = [(n, one) for n, v in given.take("responseHeaders", {}).items() for one in (v if isinstance(v, list) else [v])]
    upstream = bed.upstream(backends.static((given.take("body") or given.take("responseBody", "{}")).encode(), fields=fields))
    integration = {
        "type": "http", "httpMethod": "GET", "uri": url(upstream, "/"),
        "responses": {"default": {"statusCode": "200", "responseParameters": mappings}}}
    api = bed.api(document({"/": {"get": operation(integration)}}), variables=given.take("stageVariables"))
    request = Request(Fields({"headers": _context(given, api, mappings, expected)}))

    def check():
        response = api.ask(request)
        if error:
            return _failed(response, error)
        names = [target.split(".", 3)[3] for target in mappings]
        came = {name: response.get(name) for name in names if response.all(name)}
        return answered(response) or _unlike({"header": came}, expected)

    return check


# ---- URIs
def rendered_uri(case, bed):
    """The text behind the scheme becomes a path of the backend: a name that a variable makes up has no address here."""
    uri, expected = (case.take(name).split("://", 1)[-1] for name in ("uri", "expected"))
    # In a document `${name}` is a placeholder that needs a value. `$${` puts the literal text into the URI.
    uri = re.sub(r"\$\{(?!stageVariables\.)", "$${", uri)
    upstream = bed.upstream(backends.static(b"{}"))
    values = case.take("pathParameters", {})
    integration = {
        "type": "http", "httpMethod": "GET", "uri": url(upstream, "/" + uri), "responses": {"default": {"statusCode": "200"}},
        "requestParameters": {f"integration.request.path.{name}": f"'{value}'" for name, value in values.items()}}
    api = bed.api(document({"/": {"get": operation(integration)}}), variables=case.take("stageVariables"))

    def check():
        found = answered(api.ask(Request(Fields({}))))
        if found:
            return found
        target = urllib.parse.unquote(upstream.last().target)
        return [] if target == "/" + expected else [f"the backend was asked for {target!r} instead of {'/' + expected!r}"]

    return check


# ---- the status of a mock
def mock_status(case, bed):
    """The template gives the request's body back, so that the body is what was rendered. Responses by status tell which one it was."""
    rendered, wanted = case.take("renderedRequestTemplate"), case.part("expected")
    status, refusal, message = wanted.take("integrationStatus"), wanted.take("status"), wanted.take("bodyJson", {}).get("message", "")
    integration = {"type": "mock", "requestTemplates": {"application/json": "$input.body"}, "responses": {"default": {"statusCode": "299"}}}
    if status is not None:
        integration["responses"][str(status)] = {"statusCode": "298"}
    api = bed.api(document({"/": {"post": operation(integration)}}))

    def check():
        response = api.ask(posted(rendered))
        found = answered(response, refusal if status is None else 298)
        return found or ([] if message.encode() in response.body else [f"the message is {shown(response.body)} instead of {message!r}"])

    return check


# ---- templates
def rendered(case, bed):
    """A template makes the body that the backend gets."""
    return _render(case.take("template"), case.take("body", ""), case.take("expected"), bed, case.take("stageVariables"))


def _render(template, body, expected, bed, variables=None):
    if not isinstance(expected, str):
        raise Unclear("what a template makes is a text")
    upstream = bed.upstream(backends.static(b"{}"))
    integration = {
        "type": "http", "httpMethod": "POST", "uri": url(upstream, "/"), "requestTemplates": {"application/json": template},
        "responses": {"default": {"statusCode": "200"}}}
    api = bed.api(document({"/": {"post": operation(integration)}}), variables=variables)

    def check():
        found = answered(api.ask(posted(body)))
        return found or _differing(upstream.last().body.decode("utf-8", "replace"), expected)

    return check


def _differing(came, expected):
    if came == expected:
        return []
    at = next((i for i, (a, b) in enumerate(zip(came, expected)) if a != b), min(len(came), len(expected)))
    return [f"made {came[at:at + 60]!r} instead of {expected[at:at + 60]!r} at character {at}"]


# What the Java side of Velocity's own tests puts into every context, as far as a template can say it.
STRINGS, TABLE = "['string1', 'string2']", "{'Bar': 'this is from a hashtable!', 'Foo': 'this is from a hashtable too!'}"
JAVA = {
    "name": "'jason'", "name2": "'jason'", "name3": "'geoge'", "stringarray": "['first element', 'second element']", "vector": STRINGS,
    "collection": STRINGS, "iterator": STRINGS, "enumerator": STRINGS, "hashtable": TABLE, "map": TABLE, "hashmap": "{}", "mystring": "''",
    "Floog": "'floogie woogie'", "obarr": "['a', 'b', 'c', 'd']", "intarr": "[10, 20, 30, 40, 50]", "int1": "1000",
    "long1": "10000000000", "float1": "1000.1234", "double1": "10000000000.0", "templatenumber1": "999.125",
}


def velocity(case, bed):
    """Velocity's templates. Where they ask for references without a value, its rules differ from API Gateway's, whose rendering is all that
    a request can show; then the command line renders."""
    case.take("usesMacro")
    unset, expected, template = set(case.take("variablesNotSetInTemplate", [])), case.take("expected"), case.take("template")
    for parameters in re.findall(r"#\{?macro\}?\s*\(([^)]*)\)", template):
        unset -= set(re.findall(r"\$(\w+)", parameters))
    # The number object of those tests is a number by way of a property.
    template = template.replace("$templatenumber1.AsNumber", "$templatenumber1")
    template = "".join(f"#set(${name} = {JAVA[name]})" for name in sorted(unset & JAVA.keys())) + template
    if unset <= JAVA.keys():
        return _render(template, "", expected, bed)
    return lambda: _differing(commands.rendered(template, "velocity"), expected)
