"""Protected SAM templates, the slips that a hand makes in one line of them, and what AWS's SAM translator makes of the result.

In every template a client without credentials is turned away from /orders, or from the WebSocket API's $connect."""
import dataclasses
import functools
import json
import logging
import re
from collections.abc import Callable

import yaml

logging.getLogger("samtranslator").setLevel(logging.CRITICAL)
STORE, DOMAIN = "s3://trust/partners.pem", "partners.example.test"
POOL = "arn:aws:cognito-idp:us-east-1:000000000000:userpool/us-east-1_pool"
GUARD = {"Fn::GetAtt": ["Orders", "Arn"]}


@dataclasses.dataclass
class Protected:
    template: dict
    # Whether the translator's output leaves the route open.
    is_open: Callable[[dict], bool]
    # `get`, `post`, `domain` or `connect`.
    probe: str = "get"

    @property
    def lines(self):
        return yaml.dump(json.loads(json.dumps(self.template)), Dumper=yaml.CSafeDumper, sort_keys=False, width=1000).splitlines()


def stack(kind="Api", api=None, event=None, shared=None):
    """One function behind an API. With `shared`, the API is the implicit one and has these properties from Globals."""
    link = {} if shared else {"RestApiId" if kind == "Api" else "ApiId": {"Ref": "Front"}}
    function = {
        "Runtime": "nodejs20.x", "Handler": "index.handler", "Timeout": 30, "Environment": {"Variables": {"LEVEL": "info"}},
        "InlineCode": "exports.handler = async () => ({statusCode: 200})",
        "Events": {"Get": {"Type": kind, "Properties": {**link, "Path": "/orders", "Method": "get", **(event or {})}}}}
    front = {"Type": f"AWS::Serverless::{kind}", "Properties": {"StageName": "prod", "Tags": {"team": "shop"}, **(api or {})}}
    if kind == "WebSocketApi":
        del function["Events"]
    return {
        "Transform": "AWS::Serverless-2016-10-31", "Parameters": {"Level": {"Type": "String", "Default": "info"}},
        **({"Globals": {kind: shared}} if shared else {}),
        "Resources": {**({} if shared else {"Front": front}), "Orders": {"Type": "AWS::Serverless::Function", "Properties": function}}}


def resources(output, *types):
    return [resource.get("Properties", {}) for resource in output["Resources"].values() if resource.get("Type") in types]


def operations(output):
    """Each operation that can take a request for /orders, with its API."""
    for api in resources(output, "AWS::ApiGateway::RestApi", "AWS::ApiGatewayV2::Api"):
        for path, item in api.get("Body", {}).get("paths", {}).items():
            if path in ("/orders", "$default", "/$default"):
                yield from ((api, operation) for operation in item.values() if isinstance(operation, dict))


def lacks_security(output):
    return any(not [name for need in operation.get("security") or [] for name in need if name != "NONE"]
               for _, operation in operations(output))


def lacks_denial(output):
    return any("NotIpAddress" not in json.dumps(api["Body"].get("x-amazon-apigateway-policy")) for api, _ in operations(output))


def is_public(output):
    public = ([], ["EDGE"], ["REGIONAL"])
    return any(api.get("EndpointConfiguration", {}).get("Types", []) in public for api, _ in operations(output))


def lacks_mutual_tls(output):
    domains = resources(output, "AWS::ApiGateway::DomainName", "AWS::ApiGatewayV2::DomainName")
    return not any(domain.get("MutualTlsAuthentication") for domain in domains)


def lacks_validation(output):
    def validates(body, operation):
        validator = body.get("x-amazon-apigateway-request-validators", {}).get(operation.get("x-amazon-apigateway-request-validator"), {})
        return validator.get("validateRequestBody") and body.get("definitions", {}).get("order", {}).get("required") == ["id"]
    return any(not validates(api["Body"], operation) for api, operation in operations(output))


def connects_freely(output):
    routes = [route for route in resources(output, "AWS::ApiGatewayV2::Route") if route["RouteKey"] == "$connect"]
    return not any(route.get("ApiKeyRequired") or route.get("AuthorizationType", "NONE") != "NONE" for route in routes)


def socket(auth=None, **route):
    routes = {"$connect": {"FunctionArn": GUARD, **route}}
    api = {"RouteSelectionExpression": "$request.body.action", **({"Auth": auth} if auth else {}), "Routes": routes}
    return Protected(stack("WebSocketApi", api), connects_freely, "connect")


def default(**authorizer):
    return {"Auth": {"DefaultAuthorizer": "Users", "Authorizers": {"Users": authorizer}}}


JWT = {"IdentitySource": "$request.header.Authorization", "JwtConfiguration": {"issuer": "https://127.0.0.1:1", "audience": ["shop"]}}
REQUEST = {"FunctionArn": GUARD, "Identity": {"Headers": ["X-Token"]}}
ADDRESSES = {"Auth": {"ResourcePolicy": {"IpRangeWhitelist": ["192.0.2.0/24"]}}}
ANYONE = {"Effect": "Allow", "Principal": "*", "Action": "execute-api:Invoke", "Resource": "execute-api:/*"}
MUTUAL = {"Domain": {"DomainName": DOMAIN, "CertificateArn": "any", "MutualTlsAuthentication": {"TruststoreUri": STORE}}}
ORDER = {"type": "object", "required": ["id"], "properties": {"id": {"type": "string"}}}
TEMPLATES = {
    "cognito": Protected(stack(api=default(UserPoolArn=POOL)), lacks_security),
    "token": Protected(stack(api={"Auth": {"Authorizers": {"Users": {"FunctionArn": GUARD}}}}, event={"Auth": {"Authorizer": "Users"}}),
                       lacks_security),
    "request": Protected(stack(shared=default(FunctionPayloadType="REQUEST", **REQUEST)), lacks_security),
    "iam": Protected(stack(event={"Auth": {"Authorizer": "AWS_IAM"}}), lacks_security),
    "key": Protected(stack(api={"Auth": {"ApiKeyRequired": True}}), lacks_security),
    "key of an event": Protected(stack(shared={"Name": "shop"}, event={"Auth": {"ApiKeyRequired": True}}), lacks_security),
    "policy": Protected(stack(api=ADDRESSES), lacks_denial),
    "policy of an event": Protected(stack(event=ADDRESSES), lacks_denial),
    "private": Protected(
        stack(api={"EndpointConfiguration": {"Type": "PRIVATE"}, "Auth": {"ResourcePolicy": {"CustomStatements": [ANYONE]}}}), is_public),
    "mutual TLS": Protected(stack(api=MUTUAL), lacks_mutual_tls, "domain"),
    "validator": Protected(
        stack(api={"Models": {"Order": ORDER}}, event={"Method": "post", "RequestModel": {"Model": "Order", "ValidateBody": True}}),
        lacks_validation, "post"),
    "HTTP jwt": Protected(stack("HttpApi", default(**JWT)), lacks_security),
    "HTTP lambda": Protected(stack("HttpApi", shared=default(AuthorizerPayloadFormatVersion="2.0", **REQUEST)), lacks_security),
    "HTTP iam": Protected(stack("HttpApi", {"Auth": {"EnableIamAuthorizer": True}}, {"Auth": {"Authorizer": "AWS_IAM"}}), lacks_security),
    "HTTP mutual TLS": Protected(stack("HttpApi", shared=MUTUAL), lacks_mutual_tls, "domain"),
    "WebSocket iam": socket({"AuthType": "AWS_IAM"}),
    "WebSocket lambda": socket({"AuthType": "CUSTOM", "AuthArn": GUARD, "IdentitySource": ["route.request.header.Authorization"]}),
    "WebSocket key": socket(ApiKeyRequired=True),
}


@functools.cache
def translator_factory():
    """The imports are slow, so listing the tests does without them."""
    import boto3
    from samtranslator.parser.parser import Parser
    from samtranslator.translator import translator
    # Each translation would spend most of its time on validating AWS's policy templates again.
    translator.make_policy_template_for_function_plugin = functools.cache(translator.make_policy_template_for_function_plugin)
    session = boto3.session.Session(region_name="us-east-1", aws_access_key_id="none", aws_secret_access_key="none")
    return lambda: translator.Translator({}, Parser(), boto_session=session)


def parsed(text):
    return yaml.load(text, yaml.CSafeLoader)


def translate(text):
    """The translator's output, or None if it refuses the template."""
    translator = translator_factory()()
    try:
        return translator.translate(parsed(text), {}, get_managed_policy_map=dict)
    except Exception:  # It raises more than its own errors, and a deployment fails with each.
        return None


# ---- slips

def depth(line):
    return len(line) - len(line.lstrip())


def block_end(lines, index):
    """The index after the lines that belong to this one."""
    def belongs(line):
        is_own_item = line.lstrip().startswith("- ") and lines[index].endswith(":")
        return depth(line) > depth(lines[index]) or depth(line) == depth(lines[index]) and is_own_item
    return next((end for end in range(index + 1, len(lines)) if not belongs(lines[end])), len(lines))


def shifted(lines, columns):
    return [" " * max(0, depth(line) + columns) + line.lstrip() for line in lines]


def indent(lines, index, random):
    end = random.choice([index + 1, block_end(lines, index)])
    return lines[:index] + shifted(lines[index:end], random.choice([-8, -6, -4, -2, -2, 2, 2])) + lines[end:]


def move(lines, index, random):
    end = block_end(lines, index)
    rest = lines[:index] + lines[end:]
    target = random.randrange(len(rest))
    return rest[:target] + shifted(lines[index:end], depth(rest[target]) - depth(lines[index])) + rest[target:]


def misspell(lines, index, random):
    match = random.choice(list(re.finditer(r"[A-Za-z_]{2,}", lines[index])) or [None])
    if match is None:
        return lines
    word, at = match[0], random.randrange(len(match[0]) - 1)
    wrong = random.choice([word[:at] + word[at + 1:], word[:at] + word[at + 1] + word[at] + word[at + 2:], word + "s", word.swapcase(),
                           word[0].swapcase() + word[1:]])
    return [*lines[:index], lines[index][:match.start()] + wrong + lines[index][match.end():], *lines[index + 1:]]


def retype(lines, index, random):
    end = block_end(lines, index)
    head, colon, _ = lines[index].partition(":")
    if head.lstrip().startswith("- "):
        return lines
    (old,) = yaml.safe_load("\n".join(shifted(lines[index:end], -depth(lines[index])))).values()
    # An empty value in the place of a block would be a deletion, which leaves nothing to notice.
    new = random.choice([[old], {"Value": old}, json.dumps(old), True, 1, *([None, "", [], {}] if end == index + 1 else [])])
    return [*lines[:index], f"{head}{colon} {json.dumps(new)}", *lines[end:]]


def slip(lines, random):
    """The text with one slip. Most are in the lines that only a protected template has."""
    plain = set(Protected(stack(), bool).lines)
    weights = [1 if line in plain and "Id:" not in line else 6 for line in lines]
    while True:
        (index,) = random.choices(range(len(lines)), weights)
        try:
            changed = random.choice([indent, move, misspell, retype])(lines, index, random)
            if parsed("\n".join(changed)) != parsed("\n".join(lines)):
                return "\n".join(changed) + "\n"
        except yaml.YAMLError:
            continue
