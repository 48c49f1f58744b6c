"""Writes OpenAPI documents as AWS exports them: an operation declares whatever its integration maps, because AWS demands it."""
import json
import re

ANY = "x-amazon-apigateway-any-method"
INTEGRATION = "x-amazon-apigateway-integration"
SOURCE = re.compile(r"method\.request\.(?:multivalue)?(header|querystring|path)\.(.+)")
TARGET = re.compile(r"method\.response\.header\.(.+)")
PLACES = {"header": "header", "querystring": "query", "path": "path"}
TEXT = {"type": "string"}


def verb(method):
    """The member of a path that holds a method's operation."""
    return ANY if method.upper() == "ANY" else method.lower()


def document(paths, **extensions):
    """`extensions` are the members of the document whose names begin with x-amazon-apigateway-, by the rest of their names, and others."""
    members = {n if n in ("components", "servers") else f"x-amazon-apigateway-{n.replace('_', '-')}": v for n, v in extensions.items()}
    return {"openapi": "3.0.1", "info": {"title": "recorded", "version": "1.0"}, "paths": paths, **members}


def operation(integration, required=None, models=None, statuses=()):
    """`integration` in the words of the extension. `required` is {method.request.…: whether}, `models` {media type: name}, `statuses` are
    those of method responses beside the ones that the integration has."""
    parameters = {}
    for source in list(integration.get("requestParameters", {}).values()) + list(required or {}):
        if found := SOURCE.fullmatch(source):
            place = PLACES[found[1]]
            needed = place == "path" or bool((required or {}).get(source))
            parameters[place, found[2]] = {"name": found[2], "in": place, "required": needed, "schema": TEXT}
    responses = {str(s): {"description": "response"} for s in statuses}
    for response in integration.get("responses", {}).values():
        declared = responses.setdefault(str(response["statusCode"]), {"description": "response"})
        names = [found[1] for target in response.get("responseParameters", {}) if (found := TARGET.fullmatch(target))]
        if names:
            declared.setdefault("headers", {}).update({name: {"schema": TEXT} for name in names})
    members = {"responses": responses or {"200": {"description": "response"}}, INTEGRATION: integration}
    if parameters:
        members["parameters"] = list(parameters.values())
    if models:
        content = {media: {"schema": {"$ref": f"#/components/schemas/{name}"}} for media, name in models.items()}
        members["requestBody"] = {"content": content, "required": True}
    return members


def written(value, name=""):
    """With every template as text: the recorder read those that are JSON."""
    if isinstance(value, dict):
        return {n: json.dumps(v) if name.endswith("Templates") and not isinstance(v, str) else written(v, n) for n, v in value.items()}
    return [written(v) for v in value] if isinstance(value, list) else value


def mock(template, status=200, **more):
    """The integration of a mock that answers with a template."""
    return {
        "type": "mock", "requestTemplates": {"application/json": '{"statusCode": 200}'}, "passthroughBehavior": "when_no_match",
        "responses": {"default": {"statusCode": str(status), "responseTemplates": {"application/json": template}}}, **more}


def keyed(path, method):
    """A mock that asks for an API key."""
    scheme = {"type": "apiKey", "name": "x-api-key", "in": "header"}
    return document({path: {verb(method): {**operation(mock("{}")), "security": [{"api_key": []}]}}},
                    components={"securitySchemes": {"api_key": scheme}}, api_key_source="HEADER")
