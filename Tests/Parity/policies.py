"""Cases about IAM and resource policies: the tables of outcomes and the errors (file 19), and the sample events of signed requests."""
import datetime
import hashlib
import hmac
import re
import urllib.parse

from cases import Fields, Later, Unclear
from documents import document, mock, operation
from support.signing import SIGNED, SIGV4, message, policy, statement
from testbed import Request

OTHER_ACCOUNT = "999999999999"


def granting(effect, **members):
    """A policy with this effect on the request. `None` is one that is about another resource."""
    is_silent = effect not in ("Allow", "Deny")
    return policy(statement("Allow" if is_silent else effect, "arn:aws:execute-api:*:*:elsewhere/*" if is_silent else "*", **members))


def require_signature(members):
    members.setdefault("components", {}).setdefault("securitySchemes", {})["sigv4"] = SIGV4
    for path in members["paths"].values():
        for each in path.values():
            each.update(SIGNED)
    return members


def signed(request, api, key, age=0):
    """The request with a signature over its host, date and body."""
    time = f"{datetime.datetime.now(datetime.UTC) - datetime.timedelta(seconds=age):%Y%m%dT%H%M%SZ}"
    scope = f"{time[:8]}/us-east-1/execute-api/aws4_request"
    pairs = sorted([urllib.parse.quote(part, "") for part in pair] for pair in urllib.parse.parse_qsl(request.query, True))
    canonical = "\n".join([
        request.method, urllib.parse.quote(api.prefix + request.path), "&".join(map("=".join, pairs)),
        f"host:{api.name}.execute-api.localhost\nx-amz-date:{time}\n", "host;x-amz-date", hashlib.sha256(request.body or b"").hexdigest()])
    signature = f"AWS4{key[1]}".encode()
    for part in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{time}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"):
        signature = hmac.digest(signature, part.encode(), "sha256")
    replaced = ("authorization", "x-amz-date", "x-amz-security-token")
    request.fields = [field for field in request.fields if field[0].lower() not in replaced] + [
        ("X-Amz-Date", time),
        ("Authorization", f"AWS4-HMAC-SHA256 Credential={key[0]}/{scope}, SignedHeaders=host;x-amz-date, Signature={signature.hex()}")]
    return request


def signer_of(sample, bed):
    """The key of a caller like the one in a sample event, or None if its request was not signed.

    No caller here comes from a Cognito identity pool, so the sample's members about that become null, as AWS has them for other callers."""
    context = sample.get("requestContext") or {}
    caller = (context.get("authorizer") or {}).get("iam") or context.get("identity") or {}
    if not any(caller.get(name) for name in ("accessKey", "caller", "userArn", "cognitoIdentityId")):
        return None
    if "type" in sample or set(context.get("authorizer") or ()) - {"iam"}:
        raise Later("the sample has both a signature and an authorizer, which no route can have")
    caller.update({name: None for name in caller if name.startswith("cognito")})
    return bed.user(granting("Allow"))


def _mock(**extensions):
    return document({"/things": {"get": operation(mock("{}"))}}, **extensions)


def _request():
    return Request(Fields({"path": "/things"}))


def outcome(case, bed):
    """One row of the tables that combine the caller's policy with the resource policy."""
    case.take("api")
    account = {"same-account": None, "cross-account": OTHER_ACCOUNT}[case.take("accounts")]
    key = bed.user(granting(case.take("iamOrAuthorizerPolicy")), account)
    api = bed.api(require_signature(_mock(policy=granting(case.take("resourcePolicy"), Principal="*"))))
    expected = case.take("expected")

    def check():
        response = api.ask(signed(_request(), api, key))
        found = f"status {response.status}" if response.status != 200 else "Allow"
        if response.get("x-amzn-errortype") == "AccessDeniedException":
            found = "Explicit Deny" if message(response).endswith("with an explicit deny") else "Implicit Deny"
        return [] if found == expected else [f"{found} instead of {expected}"]

    return check


def is_about_iam(condition):
    return not re.search("authori[sz]er|api key|jwt|cognito", condition, re.IGNORECASE) and bool(
        re.search(r"policy|\biam\b|sigv4|signature|signed|credential|access key|security token|private", condition, re.IGNORECASE))


def failed(condition, wanted, protocol, bed):
    """The check of an error that a signature, a policy or a private API causes."""
    def says(words):
        return re.search(words, condition, re.IGNORECASE)

    effect = "Deny" if says("explicit") else "None"
    key, age, members = None, 0, require_signature(_mock())
    if says("private"):
        members = _mock(policy=granting("Allow", Principal="*"), endpoint_configuration={"types": ["PRIVATE"]})
    elif says("resource policy") and not says(r"\biam\b"):
        members = _mock(policy=granting(effect, Principal="*"))
    elif says("expired|old|skew"):
        key, age = bed.user(granting("Allow")), 900
    elif says("signature") and says("mismatch|match|wrong|invalid|bad"):
        key = (bed.user(granting("Allow"))[0], "another secret")
    elif says("invalid|unknown|bad|wrong"):
        key = ("AKIAUNKNOWN", "any secret")
    elif says("den(y|ie)|permission|not allow"):
        key = bed.user(granting(effect))
    elif not says("unsigned|missing|no "):
        raise Unclear(f"nothing is known to lead to {condition!r}")
    api = bed.api(members, protocol=protocol.lower())
    status, kind = wanted.take("status"), wanted.take("x-amzn-ErrorType")
    text = ".+".join(map(re.escape, re.split(r"<[\w-]+>", wanted.take("message", ""))))

    def check():
        response = api.ask(signed(_request(), api, key, age) if key else _request())
        found = (response.status, response.get("x-amzn-errortype"))
        if found != (status, kind):
            return [f"the response is {found} instead of {(status, kind)}"]
        return [] if re.match(text, message(response)) else [f"the message is {message(response)!r}, which does not match {text!r}"]

    return check
