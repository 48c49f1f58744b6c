"""Translates cases whose integration calls an AWS service other than Lambda (file 11). moto stands in for the service."""
import base64
import json
import re
import uuid

from cases import Fields, Unclear
from compare import Recording, shown
from documents import document, operation, verb
from testbed import ACCOUNT, Request

SERVICE = re.compile(r"arn:aws:apigateway:[^:]+:(?!lambda:|s3:)[\w.-]+:(action|path)/.*")
RECORD = '{"StreamName": "{{stream}}", "PartitionKey": $input.json(\'$.key\'), "Data": "$util.base64Encode($input.path(\'$.data\'))"}'
RECORDS = ('{"StreamName": "{{stream}}", "Records": [#foreach($one in $input.path(\'$\'))'
           '{"PartitionKey": "$one.key", "Data": "$util.base64Encode($one.data)"}#if($foreach.hasNext),#end#end]}')


def is_service_call(members):
    integration = members.get("integration")
    return isinstance(integration, dict) and bool(SERVICE.fullmatch(integration.get("uri") or ""))


class Resources:
    """Creates in moto what a case's placeholders stand for, each when it is first named."""

    def __init__(self, moto):
        self.moto, self.name = moto, "r" + uuid.uuid4().hex[:12]
        self._known = {"region": "us-east-1", "account": moto.account}

    def __getitem__(self, kind):
        if kind not in self._known:
            self._known[kind] = self._create(kind)
        return self._known[kind]

    def _create(self, kind):
        if kind == "sm":
            return self.moto.state_machine(self.name)
        if kind == "queue":
            self.moto.queue(self.name)
        elif kind == "table":
            self.moto.table(self.name)
        elif kind == "stream":
            self.moto.call("kinesis", "CreateStream", StreamName=self.name, ShardCount=1)
        else:
            raise Unclear(f"nothing is known to stand for {{{{{kind}}}}}")
        return self.name

    def filled(self, value):
        return json.loads(re.sub(r"\{\{(\w+)\}\}", lambda found: self[found[1]], json.dumps(value)))


def comparable(value):
    """Without the SDK's metadata and without null members, which moto omits. Fractions become texts, so that placeholders match them."""
    if isinstance(value, dict):
        return {name: comparable(member) for name, member in value.items() if member is not None and name != "ResponseMetadata"}
    return [comparable(item) for item in value] if isinstance(value, list) else str(value) if isinstance(value, float) else value


def called(case, bed):
    given, wanted, resources = case.part("integration"), case.part("expected"), Resources(bed.moto())
    templates = case.take("responseTemplates")
    integration = {
        "type": given.take("type").lower(), "httpMethod": given.take("httpMethod", "POST"), "uri": given.take("uri"),
        "passthroughBehavior": given.take("passthroughBehavior", "WHEN_NO_MATCH").lower(),
        "requestParameters": given.take("requestParameters", {}), "requestTemplates": given.take("requestTemplates", {}),
        "responses": {"default": {"statusCode": "200", **({"responseTemplates": templates} if templates else {})}}}
    sent, records = case.take("request"), wanted.take("kinesis_records", {}).get("Records")
    if records and given.take("templateRef"):
        # The case has neither the template nor the request, only the record that they made. The recorder wrote its bytes as b'…'.
        is_batch = integration["uri"].endswith("/PutRecords")
        items = [{"key": one["PartitionKey"], "data": one["Data"][2:-1]} for one in records]
        integration["requestTemplates"] = {"application/json": RECORDS if is_batch else RECORD}
        sent = {"method": "POST", "bodyJson": items if is_batch else items[0]}
    status, body = wanted.take("status", 200), wanted.take("bodyJson", wanted.take("apigateway_response"))
    message, attributes = wanted.take("messageBody"), wanted.take("messageAttributes")
    if parameter := (body or {}).get("GetParameterResponse", {}).get("GetParameterResult", {}).get("Parameter"):
        resources.moto.call("ssm", "PutParameter", Overwrite=True, **{name: parameter[name] for name in ("Name", "Type", "Value")})
    request = Request(Fields(resources.filled(sent)))
    api = bed.api(document({request.path: {verb(request.method): operation(resources.filled(integration))}}))

    def check():
        response, recording = api.ask(request), Recording()
        if response.status != status:
            return [f"status {response.status} instead of {status}: {shown(response.body)}"]
        came = json.loads(response.body.decode().replace(resources.moto.account, ACCOUNT) or "{}")
        found = [] if body is None else recording.values(comparable(body), comparable(came), "the body")
        if message is not None:
            queue = f"{resources.moto.url}/{resources['account']}/{resources['queue']}"
            queued = [[one["Body"], one.get("MessageAttributes")] for one in resources.moto.messages(queue)]
            found += recording.values([[message, attributes]], queued, "the queue")
        if records:
            stored = [[repr(base64.b64decode(one["Data"])), one["PartitionKey"]] for one in resources.moto.records(resources["stream"])]
            found += recording.values([[one["Data"], one["PartitionKey"]] for one in records], stored, "the stream")
        return found

    return check
