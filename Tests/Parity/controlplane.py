"""Holds what the command line and the management API say of a document against what AWS's control plane answered (files 14 and 15)."""
import json
import re

import commands
import key_calls
import transcripts
from cases import Unclear
from compare import ControlPlaneRecording
from documents import written

# What the recorded tests put into their documents.
FILLED_IN = {
    r"arn:aws:iam::account-id:role\b": "arn:aws:iam::111111111111:role/recorded",
    r"\$\{cognito_pool_arn\}": "arn:aws:cognito-idp:us-east-1:111111111111:userpool/us-east-1_ABC123",
    r"\$\{uri\}": "http://petstore.execute-api.us-east-1.amazonaws.com/petstore/pets",
    r"\$\{\w*lambda_invocation_arn\}": "arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/"
                                       "arn:aws:lambda:us-east-1:111111111111:function:recorded/invocations",
}
PART = re.compile(r"(?:^|-)(method-response|integration-response|method|integration)-(.+)-(get|head|post|put|patch|delete|options|any)$")
MISSING = "Invalid Response status code specified"


def imported(case, bed):
    """`spec` by the import call of the case; `expected` has an answer of the control plane for each question asked afterwards."""
    call, name, text, answers = case.part("call"), case.take("specFile", "api.json"), case.take("spec"), case.take("expected")
    case.take("expectedKeyConvention")
    parameters = call.take("parameters", {})
    if (operation := call.take("op")) not in ("import_rest_api", "put_rest_api"):
        raise Unclear("only imports of whole documents are known")
    if parameters.keys() - {"basepath"}:
        raise Unclear(f"no setting is known for {sorted(parameters)}")
    for placeholder, value in FILLED_IN.items():
        text = re.sub(placeholder, value, text)
    mode = call.take("mode", "overwrite")
    settings = {name: value for name, value in answers.get("create-rest-api", {}).items() if name == "binaryMediaTypes"}

    def check():
        differences = []
        served = transcripts.described(transcripts.fresh_client(bed), text, operation, parameters, mode, settings)
        # The command line knows no earlier state of an API, and lists no validators.
        is_plain = "create-rest-api" not in answers and not any("validators" in question for question in answers)
        for told in [served] + ([commands.described(text, name, parameters.get("basepath", "ignore"))] if is_plain else []):
            recording = ControlPlaneRecording()
            for question, answer in answers.items():
                differences += recording.values(answer, _answer(question, answer, told), question)
        return differences

    return check


def _answer(question, recorded, told):
    """What the description has of the answer to one question."""
    if question in ("create-rest-api", "get-rest-api") and question in told:
        return told[question]
    if part := PART.search(question):
        return _part(part[1], "/" if part[2] == "root" else f"/{part[2]}", part[3].upper(), told["resources"])
    if "resources" in question:
        return {"items": [{**r, "resourceMethods": {m: {} for m in r.get("resourceMethods", {})}} for r in told["resources"]]}
    for word in ("models", "authorizers", "validators"):
        if word in question:
            # One of the recordings is the bare list.
            items = sorted(told[word], key=lambda item: item["name"]) if word == "validators" else told[word]
            return items if isinstance(recorded, list) else {"items": items}
    return told["restApi"]


def _part(kind, path, verb, resources):
    method = next((r["resourceMethods"].get(verb) for r in resources if r["path"] == path and "resourceMethods" in r), None)
    if method is None:
        return None
    integration = method.get("methodIntegration", {})
    match kind:
        case "method":
            return method
        case "integration":
            return integration
        case "method-response":
            found = method.get("methodResponses", {}).get("200")
        case _:
            found = integration.get("integrationResponses", {}).get("200")
    return found or {"Error": {"Code": "NotFoundException", "Message": MISSING}, "message": MISSING}


def exported(case, bed):
    """The document that AWS was given is not recorded, but its export with all extensions is, and an import of that is the same API."""
    answers = case.take("expected")
    if not isinstance(answers, dict) or not all(isinstance(a, dict) and "ResponseMetadata" in a for a in answers.values()):
        raise Unclear("a case of no shape that is known")
    exports = {question: answer["body"] for question, answer in answers.items() if question.startswith("get-export") and "body" in answer}
    full = next((body for question, body in exports.items() if "extensions" in question), None)
    if not full:
        return key_calls.replayed(answers, bed)
    text = json.dumps(full).replace("<region>", "us-east-1")
    source = json.loads(re.sub(r"<api-id:\d+>", commands.API, text))
    if source["info"].get("version") == "date":
        # AWS writes the time of the deployment where an API has no version.
        del source["info"]["version"]
    text, host = json.dumps(written(source)), f"{commands.API}.execute-api.us-east-1.amazonaws.com"
    stage = full["servers"][0]["variables"]["basePath"]["default"] if "servers" in full else full["basePath"].strip("/")

    def check():
        recording, served, differences = ControlPlaneRecording(), transcripts.TranscriptRecording(), []
        asked = {q: ("swagger" if "swagger" in body else "oas30", "apigateway" if body is full else None) for q, body in exports.items()}
        for question, came in transcripts.exports(transcripts.fresh_client(bed), written(source), stage, asked).items():
            differences += served.values(answers[question], came, question)
        for question, answer in answers.items():
            if question in exports:
                came = commands.exported(text, *asked[question], host, stage)
                differences += recording.values(exports[question], came, question)
            else:
                differences += recording.values(answer, _answer(question, answer, commands.described(text)), question)
        return differences

    return check
