"""Cases about authorizers: their sample events and results (file 17), and the errors that they cause (file 19)."""
import json
import re

import handlers
from cases import Fields
from documents import document, mock, operation
from support.issuers import AUDIENCE, Issuer, Key
from testbed import Request

# Allows everything, and hands its own event to the integration.
REPORTING = """return {principalId: "user", context: {event: JSON.stringify(event)},
  policyDocument: {Version: "2012-10-17", Statement: [{Effect: "Allow", Action: "execute-api:Invoke", Resource: "*"}]}};"""
# The samples of REQUEST events were shortened. Events recorded from AWS have these members too.
OMITTED = ("domainName", "domainPrefix", "extendedRequestId", "protocol", "requestTime", "requestTimeEpoch", "accessKey", "accountId",
           "caller", "cognitoAmr", "cognitoAuthenticationProvider", "cognitoAuthenticationType", "cognitoIdentityId",
           "cognitoIdentityPoolId", "user", "userAgent", "userArn")


def policy(effect, resource="*"):
    return {"Version": "2012-10-17", "Statement": [{"Effect": effect, "Action": "execute-api:Invoke", "Resource": resource}]}


def protect(members, authorizer, scopes=()):
    """The document with this authorizer on all its operations."""
    scheme = {"type": "apiKey", "name": "Authorization", "in": "header", "x-amazon-apigateway-authorizer": authorizer}
    members.setdefault("components", {}).setdefault("securitySchemes", {})["guard"] = scheme
    for path in members["paths"].values():
        for each in path.values():
            each["security"] = [{"guard": list(scopes)}]
    return members


def function(bed, handler, version=None, kind="request", **more):
    """A Lambda authorizer. Only that of an HTTP API has a version."""
    source = "$request.header.Authorization" if version else "method.request.header.Authorization"
    settings = {"type": kind, "authorizerUri": bed.function(handler), "authorizerResultTtlInSeconds": 0, **more}
    return settings | ({"identitySource": source} if kind == "request" else {}) | (
        {"authorizerPayloadFormatVersion": version} if version else {})


def returning(result):
    return f"return JSON.parse({json.dumps(json.dumps(result))});"


def receiving(sample, bed):
    """The authorizer whose event the sample is."""
    settings = function(bed, REPORTING, sample.get("version"), sample["type"].lower())
    if sample.get("version") and not sample.get("identitySource"):
        del settings["identitySource"]
    return settings


def own_event(proxy_event):
    context = proxy_event["requestContext"]["authorizer"]
    return json.loads(context.get("lambda", context)["event"])


def without_omitted(sample, event):
    """The event without the members of `OMITTED` that the sample leaves out."""
    wanted, got = sample.get("requestContext", {}), event.get("requestContext", {})
    for own, other in ((got, wanted), (got.get("identity", {}), wanted.get("identity", {}))):
        for name in set(OMITTED) - set(other):
            own.pop(name, None)
    return event


def producing(context, version, bed):
    """(authorizer, scopes, token) that give a proxy event this `requestContext.authorizer`."""
    if "jwt" in context or "claims" in context:
        shown = context.get("jwt", context)
        issuer = Issuer(Key("sample"))
        issuer.port = bed.upstream(issuer.publish).port
        standard = issuer.claims()
        claims = {**(shown.get("claims") or {}), **standard, **({"scope": " ".join(shown["scopes"])} if shown.get("scopes") else {})}
        source = "$request.header.Authorization" if version else "method.request.header.Authorization"
        settings = {"type": "jwt", "identitySource": source, "jwtConfiguration": {"issuer": issuer.url, "audience": [AUDIENCE]}}
        return settings, shown.get("scopes") or (), issuer.keys[0].sign(claims)
    if "lambda" in context:
        result = {"isAuthorized": True, "context": context["lambda"]}
        return function(bed, returning(result), "2.0", enableSimpleResponses=True), (), "token"
    result = {"principalId": context.get("principalId", "user"), "policyDocument": policy("Allow"), "context": context}
    return function(bed, returning(result), version), (), "token"


def without_additions(sample, event):
    """Removes from the event's `requestContext.authorizer` what a real token or call adds to the sample's."""
    wanted, got = sample["requestContext"]["authorizer"], event["requestContext"].get("authorizer", {})
    if "integrationLatency" not in wanted:
        got.pop("integrationLatency", None)
    claims = wanted.get("jwt", wanted).get("claims") or {}
    for name in {"iss", "aud", "sub", "iat", "exp", "scope"} - set(claims):
        (got.get("jwt", got).get("claims") or {}).pop(name, None)


def result_is_read(sample, bed):
    """A sample of a function's result. Its effect and resource are placeholders, so they are replaced with ones that allow."""
    is_simple = "isAuthorized" in sample
    result = {**sample, "isAuthorized": True} if is_simple else {**sample, "policyDocument": policy("Allow")}
    version = "2.0" if is_simple else None
    authorizer = function(bed, returning(result), version, **({"enableSimpleResponses": True} if is_simple else {}))
    integration = {"type": "aws_proxy", "httpMethod": "POST", "uri": bed.function(handlers.EVENT_AS_BODY),
                   **({"payloadFormatVersion": version} if version else {})}
    api = bed.api(protect(document({"/": {"get": operation(integration)}}), authorizer), protocol="http" if version else "rest")

    def check():
        response = api.ask(Request(Fields({"headers": {"Authorization": "token"}})))
        if response.status != 200:
            return [f"status {response.status}"]
        got = json.loads(response.body)["requestContext"]["authorizer"]
        got = got.get("lambda", got) or {}
        wanted = {name: value if is_simple or isinstance(value, str) else json.dumps(value)
                  for name, value in sample.get("context", {}).items()}
        return [f"the context has {name}: {got.get(name)!r} instead of {value!r}"
                for name, value in wanted.items() if got.get(name) != value]

    return check


# Words of an error's condition, and the function's body that leads to it. None is a request without a token.
CONDITIONS = (
    ("explicit", returning({"principalId": "user", "policyDocument": policy("Deny")})),
    ("implicit|no (matching )?allow|not allow",
     returning({"principalId": "user", "policyDocument": policy("Allow", "arn:aws:execute-api:*:*:x")})),
    ("missing|no token|without|empty", None), ("unauthori[sz]ed|401", "throw new Error('Unauthorized');"),
    ("invalid|malformed|bad|config", "return {};"), ("fail|error|throw|exception|crash", "throw new Error('broken');"),
    ("den(y|ie)", returning({"principalId": "user", "policyDocument": policy("Deny")})),
)


def provocation(condition, protocol, bed):
    """(document, request) that cause the error of a Lambda, JWT or Cognito authorizer, or None if the condition is about none."""
    members, version = document({"/": {"get": operation(mock("{}"))}}), "2.0" if protocol == "HTTP" else None
    if protocol == "HTTP":
        members["paths"]["/"]["get"] = operation({"type": "http_proxy", "httpMethod": "GET", "uri": "http://127.0.0.1:1/"})
    if re.search("jwt|cognito", condition, re.IGNORECASE):
        lacks_scope = "scope" in condition.lower()
        authorizer, _, token = producing({"claims": {}}, version, bed)
        request = Request(Fields({"headers": {"Authorization": token if lacks_scope else "invalid"}}))
        return protect(members, authorizer, ["other"] if lacks_scope else ()), request
    if not re.search("authori[sz]er", condition, re.IGNORECASE):
        return None
    for words, handler in CONDITIONS:
        if re.search(words, condition, re.IGNORECASE):
            request = Request(Fields({"headers": {"Authorization": "token"} if handler else {}}))
            return protect(members, function(bed, handler or REPORTING, version)), request
    return None
