"""OpenAPI documents with AWS service integrations, and a gateway that serves them."""
import json
import re

from support.harness import Gateway, configuration

JSON = [("Content-Type", "application/json")]
FORM = {"integration.request.header.Content-Type": "'application/x-www-form-urlencoded'"}
PLACES = {"header": "header", "querystring": "query", "path": "path"}


def service(uri, template=None, mappings=None, method="POST", response=None, **members):
    """An operation of a REST API for any method. `uri` is what follows the region. The service's 4xx and 5xx become 400 and 502."""
    mappings, response = mappings or {}, response or {}
    sources = [found for source in mappings.values() if (found := re.fullmatch(r"method\.request\.(\w+)\.(.+)", source))]
    headers = {name.rsplit(".", 1)[1]: {"schema": {"type": "string"}} for name in response.get("responseParameters", {})}
    integration = {
        "type": "aws", "httpMethod": method, "uri": f"arn:aws:apigateway:us-east-1:{uri}", "requestParameters": mappings,
        "requestTemplates": {"application/json": template} if template else {},
        "responses": {"default": {"statusCode": "200", **response}, r"4\d\d": {"statusCode": "400"}, r"5\d\d": {"statusCode": "502"}},
        **members}
    return {"x-amazon-apigateway-any-method": {
        "parameters": [{"name": found[2], "in": PLACES[found[1]], "required": found[1] == "path", "schema": {"type": "string"}}
                       for found in sources if found[1] in PLACES],
        "responses": {"200": {"description": "", "headers": headers}, "400": {"description": ""}, "502": {"description": ""}},
        "x-amazon-apigateway-integration": integration}}


def bucket(path, source="path", **members):
    """An operation that reads and writes the S3 object at `path`, whose {key} comes from the request."""
    mappings = {"integration.request.path.key": f"method.request.{source}.key", **members.pop("mappings", {})}
    response = {"responseParameters": {"method.response.header.Content-Type": "integration.response.header.Content-Type"}}
    return service(f"s3:path/{path}", mappings=mappings, method="ANY", response=response, **members)


def subtype(name, **parameters):
    """An operation of an HTTP API."""
    integration = {"type": "aws_proxy", "integrationSubtype": name, "payloadFormatVersion": "1.0", "requestParameters": parameters}
    return {"post": {"responses": {"default": {"description": ""}}, "x-amazon-apigateway-integration": integration}}


def document(paths, **members):
    return {"openapi": "3.0.1", "info": {"title": "services", "version": "1"}, "paths": paths, **members}


def gateway_for(environment, rest=None, http=None, binary_types=("application/octet-stream",), **sections):
    """Serves the REST API's paths below /s on the default host of the test client, and the HTTP API's on the host `http.test`."""
    files, apis = {}, []
    if rest:
        files["rest.json"] = document(rest, **{"x-amazon-apigateway-binary-media-types": list(binary_types)})
        apis.append({"name": "rest", "openapi": "rest.json", "protocol": "rest", "hosts": ["a.test"], "stages": {"s": {}}})
    if http:
        files["http.json"] = document(http)
        apis.append({"name": "http", "openapi": "http.json", "protocol": "http", "hosts": ["http.test"]})
    config = configuration(upstreams={}, apis=apis, **sections)
    return Gateway(config, environment, {name: json.dumps(content).encode() for name, content in files.items()})


def send(gateway, target, body=None, fields=JSON, method="POST"):
    """One request. A target outside /s/ goes to the HTTP API, and a body that is not bytes is sent as JSON."""
    content = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
    with gateway.wire(timeout=60) as wire:
        return wire.request(method, target, fields, content, host="a.test" if target.startswith("/s/") else "http.test")
