"""The state machines and routes of the plug-in serverless-step-functions."""
import json

from support.harness import full_only, wait_until
from support.serverless import command, write
from test_dev_obstacles import HANDLER, service
from test_dev_resources import IDS, TABLE, Case, resource
from test_dev_resources import project as probed

CODE: str = """
def handler(event, context): return {"seen": event}
def guard(event, context):
    effect = "Allow" if event["authorizationToken"] == "good" else "Deny"
    statement = {"Effect": effect, "Action": "execute-api:Invoke", "Resource": event["methodArn"]}
    return {"principalId": "ada", "policyDocument": {"Version": "2012-10-17", "Statement": [statement]}}
"""
DEFINITION: dict[str, object] = {"StartAt": "skip", "States": {
    "skip": {"Type": "Pass", "Result": "discarded", "ResultPath": None, "Next": "call"},
    "call": {"Type": "Task", "Resource": {"Fn::GetAtt": ["say-it", "Arn"]}, "ResultPath": None, "Next": "again"},
    "again": {"Type": "Task", "Resource": {"Ref": "say-it"}, "End": True}}}
ORDER: dict[str, object] = {"text": 'it\'s "new"\n', "count": 2}
WAITING: dict[str, object] = {"action": "StartSyncExecution", "request": {"template": {"text/plain": "{}"}}}
KEY: str = "k" * 24


def route(path: str, **more: object) -> dict[str, object]:
    return {"http": {"method": "post", "path": path, **more}}


def project(**machines: object) -> dict[str, object]:
    plugins = ["serverless-step-functions", "serverless-pseudo-parameters"]
    functions = {"say-it": {"handler": "index.handler", "events": [{"http": "GET hello"}]}}
    settings = {"plugins": plugins, "functions": functions, "stepFunctions": {"stateMachines": machines}}
    return {"serverless.yml": service() | settings, "index.py": HANDLER}


class SAMStateMachines(Case):
    @full_only
    def test_a_rule_among_the_events_starts_an_execution(self) -> None:
        write_item = {"Type": "Task", "Resource": "arn:aws:states:::dynamodb:putItem", "End": True,
                      "Parameters": {"TableName": "${Name}", "Item": {"id": {"S.$": "$.detail.id"}}}}
        events = {"Ordered": {"Type": "EventBridgeRule", "Properties": {"Pattern": {"source": ["shop"]}}}}
        flow = resource("Serverless::StateMachine", Definition={"StartAt": "write", "States": {"write": write_item}}, Events=events,
                        DefinitionSubstitutions={"Name": {"Ref": "Table"}})
        dev = self.serve(probed(Table=TABLE, Flow=flow))
        self.probe("aws('events').put_events(Entries=[{'Source': name, 'DetailType': 'a', 'Detail': json.dumps({'id': name})} "
                   "for name in ('other', 'shop')])")
        wait_until(lambda: self.probe(IDS) == ["shop"], "the rule starts the state machine")
        self.assertNotIn("is skipped", dev.process.output)
        events["Ordered"]["Properties"] = {"Patern": {"source": ["shop"]}}
        write(self.folder, probed(Table=TABLE, Flow=flow))
        self.assertEqual(self.probe(f"[len(aws('events').list_rules()['Rules']), {IDS}]"), [0, ["shop"]])
        dev.wait_for("is skipped; give it a Pattern")
        named = {"Type": "EventBridgeRule", "Properties": {"Pattern": {"source": ["shop"]}, "EventBusName": "own"}}
        for keys, name in ((["Ordered"], "first"), (["Renamed"], "first"), (["Renamed"], "second"), ([], "")):
            named["Properties"]["RuleName"] = name
            flow["Properties"]["Events"] = dict.fromkeys(keys, named)
            write(self.folder, probed(Table=TABLE, Flow=flow, Bus=resource("Events::EventBus", Name="own")))
            self.assertEqual(self.probe("len(aws('events').list_rules(EventBusName='own')['Rules'])"), len(keys))
        slips = {'"source" must be an object or a list': {"Pattern": {"source": "shop"}}, "its Input must be JSON": {"Input": "{k"},
                 "its InputPath must start with $": {"InputPath": "detail"}, "its name must have at most": {"RuleName": "a b"},
                 "is not created: its Name must be a string": {"RuleName": {"a": "b", "c": "d"}}}
        flow["Properties"]["Events"] = {f"E{index}": {"Type": "EventBridgeRule", "Properties": {"Pattern": {"source": ["a"]}} | slip}
                                        for index, slip in enumerate(slips.values())}
        write(self.folder, probed(Table=TABLE, Flow=flow))
        self.assertEqual(self.probe("len(aws('events').list_rules()['Rules'])"), 4)
        for text in slips:
            dev.wait_for(text)


class PluginStateMachines(Case):
    def post(self, path: str, *fields: tuple[str, str], body: object = ORDER, status: int = 200):
        response = self.dev.get("/dev/" + path, [("Content-Type", "application/json"), *fields], "POST", json.dumps(body).encode())
        self.assertEqual(response.status, status, f"{response.body}\n{self.dev.process.output}")
        return json.loads(response.body)

    def test_routes_start_executions_and_keep_their_protections(self) -> None:
        events = [{"http": "POST start"}, route("status", action="DescribeExecution"), route("guarded", authorizer="guard"),
                  route("keyed", private=True), route("signed", authorizer="aws_iam"), route("typo", authoriser="guard"),
                  route("stray") | {"private": True}, {"schedule": "rate(1 day)"},
                  route("mapped", cors=True, iamRole="arn:aws:iam::000000000000:role/api",
                        response={"template": {"application/json": '{"ok": true}'}})]
        waiting = [route("run", **WAITING), route("raw", action="StartSyncExecution"),
                   route("proxy/{id}", action="StartSyncExecution", request={"template": "lambda_proxy"})]
        machines = {"slow": {"definition": DEFINITION, "events": events, "notifications": {}},
                    "fast": {"name": "fast-one", "type": "EXPRESS", "definition": DEFINITION, "events": waiting}}
        settings = service() | {"plugins": ["serverless-step-functions"], "stepFunctions": {"stateMachines": machines}}
        variables = {"A": {"Ref": "FastDashone"}, "B": {"Ref": "SlowStepFunctionsStateMachine"}}
        settings["functions"] = {"say-it": {"handler": "index.handler"}, "guard": {"handler": "index.guard", "environment": variables}}
        settings["provider"]["apiGateway"] = {"apiKeys": [{"name": "one", "value": KEY}]}
        dev = self.serve({"serverless.yml": settings, "index.py": CODE})

        execution = self.post("start")["executionArn"]
        self.assertEqual(json.loads(self.post("status", body={"executionArn": execution})["input"]), ORDER)
        self.post("status", body={"executionArn": execution + "0"}, status=400)
        self.assertEqual(json.loads(self.post("run")["output"]), {"seen": ORDER})
        parameters = {"stateMachineArn": self.post("run")["stateMachineArn"], "input": '{"a": 1}'}
        self.assertEqual(json.loads(self.post("raw", body=parameters)["output"]), {"seen": {"a": 1}})
        event = json.loads(self.post("proxy/7")["output"])["seen"]
        self.assertEqual((json.loads(event["body"]), event["pathParameters"], event["queryStringParameters"]), (ORDER, {"id": "7"}, None))
        self.assertEqual(self.post("mapped"), {"ok": True})

        for path, status in {"guarded": 401, "keyed": 403, "signed": 403, "typo": 501, "stray": 501}.items():
            self.post(path, status=status)
        self.post("guarded", ("Authorization", "bad"), status=403)
        self.post("guarded", ("Authorization", "good"))
        self.post("keyed", ("x-api-key", KEY))
        for warning in ("`notifications` is not a key", "`schedule` event of the state machine slow is not supported"):
            self.assertIn(warning, dev.process.output)

    @full_only
    def test_unusable_state_machines_are_reported_and_spare_the_functions(self) -> None:
        dev = self.serve(project(old=DEFINITION, absent="${file(absent.yml)}",
                                 flat={"definition": DEFINITION, "events": [{"http": None, "path": "a"}]},
                                 nested={"definition": DEFINITION | {"events": [route("a", private=True)]}}))
        self.assertEqual(dev.get("/dev/hello").status, 200)
        for message in ("old must be a map with", "absent.yml", "indent them", "`events` is not a key"):
            self.assertIn(message, dev.process.output)

    @full_only
    def test_a_mistake_blocks_only_its_own_routes(self) -> None:
        slips = {"action": {"action": [1]}, "verb": {"method": "pots"}, "bare": {"method": None}, "guard": {"authorizer": "absent"},
                 "key": {"private": "maybe"}, "twice": {"private": True}, "blank": {"authorizer": {"type": "CUSTOM", "authorizerId": ""}}}
        events = [route("twice")] + [route(path, **slip) for path, slip in slips.items()]
        events += [route("good/{id}"), route("good/{id}/more"), route("good/{name}/other"), route("a b")]
        dev = self.serve(project(one={"definition": DEFINITION, "events": events}, two={"events": [route("empty", timeoutInMillis="x")]}))
        self.assertEqual(dev.get("/dev/hello").status, 200)
        self.post("good/1/more")
        for path in [*slips, "empty"]:
            self.post(path, status=501)
        self.assertRegex(dev.process.output, "warning: .*POST /twice is defined twice")
        self.assertIn(b"correct the mistake in the template", dev.get("/dev/action", method="POST").body)
        self.assertNotIn("invalid-", dev.process.output)

    def test_no_wider_route_answers_for_a_protected_route_that_is_left_out(self) -> None:
        def machine(event: object) -> dict[str, object]:
            return {"stepFunctions": {"stateMachines": {"one": {"definition": DEFINITION, "events": [event]}}}}

        files = project()
        settings = files["serverless.yml"]
        settings["functions"]["say-it"]["events"] += [{"http": "ANY {proxy+}"}, {"http": "ANY all"}, {"http": "GET a/{id}"}]
        keyed = route("a/1/go", private=True)
        slips = {"names a variable differently": machine(route("a/{name}/go", private=True)),
                 "indent them": machine({"http": {"method": "post", "paht": "a/1/go", "authoriser": "guard"}}),
                 "ssm:/path": machine(route("${ssm:/path}", private=True)),
                 "`htp` is not an event": machine({"htp": keyed["http"]}),
                 "absent.yml": {"stepFunctions": "${file(absent.yml)}"},
                 "did you mean `stateMachines`": {"stepFunctions": {"statemachines": {"one": {"events": [keyed]}}}},
                 "did you mean `events`": {"functions": settings["functions"] | {"b": {"handler": "index.handler", "evnts": [keyed]}}}}
        dev = self.serve(files)
        for message, slip in slips.items():
            with self.subTest(message):
                write(self.folder, files)
                self.assertEqual(dev.get("/dev/a/1/go", method="POST").status, 200)
                write(self.folder, {"serverless.yml": settings | slip})
                self.post("a/1/go", status=501)
                self.post("all", status=501)
                self.assertEqual(dev.get("/dev/hello").status, 200)
                dev.wait_for(message)

    def test_unknown_states_and_functions_are_named(self) -> None:
        states = {"a": {"Type": "Task", "Resource": {"Ref": "sayit"}, "End": True}}
        lost = {"StartAt": "z", "States": {"a": {"Type": "Pass", "Next": "y"}}}
        dev = self.serve(project(one={"definition": lost, "events": [route("run")]},
                                 two={"definition": {"StartAt": "a", "States": states}, "events": [route("slip")]},
                                 three={"definition": {"StartAt": "a", "States": {"a": {"Type": "Fail", "Error": "SoldOut"}}},
                                        "events": [route("fail")]}))
        self.post("fail")
        dev.wait_for("failed with SoldOut\n")
        self.post("run")
        for message in ("leads to 'z'", "leads to 'y'", "sayit is not one of the `functions`", "correct that name in its definition"):
            dev.wait_for(message)
        self.assertRegex(dev.process.output, "501: .*sayit is not one of")
        self.assertNotIn("--value", dev.process.output)

    @full_only
    def test_text_is_substituted_as_the_plugin_does(self) -> None:
        def machine(path: str, result: object) -> object:
            definition = {"StartAt": "a", "States": {"a": {"Type": "Pass", "Result": result, "End": True}}}
            return {"name": path, "type": "EXPRESS", "definition": definition, "events": [route(path, **WAITING)]}

        files = project(a=machine("hash", "#{AWS::Partition}"), b=machine("bare", "${AWS::Region}"),
                        c=machine("quote", {"Fn::Join": ["", ["a", '"']]}), d=machine("escaped", {"Fn::Join": ["", ["a", '\\"']]}))
        files["serverless.yml"]["plugins"].remove("serverless-pseudo-parameters")
        dev = self.serve(files)
        self.assertEqual([json.loads(self.post(path)["output"]) for path in ("hash", "bare", "escaped")], ["aws", "${AWS::Region}", 'a"'])
        self.assertIn("is not replaced in this definition", dev.process.output)
        dev.wait_for("the definition of quote is not JSON")

    def test_a_protection_in_an_entry_of_its_own_blocks_the_route(self) -> None:
        self.serve(project(one={"definition": DEFINITION, "events": [route("run"), {"private": True}]}))
        self.post("run", status=501)

    @full_only
    def test_a_string_with_a_pseudo_parameter_may_have_quotes(self) -> None:
        definition = {"StartAt": "a", "States": {"a": {"Type": "Pass", "Result": 'in "#{AWS::Partition}"', "End": True}}}
        self.serve(project(one={"type": "EXPRESS", "definition": definition, "events": [route("run", **WAITING)]}))
        self.assertEqual(json.loads(self.post("run")["output"]), 'in "aws"')

    def test_slips_are_reported_unless_the_plugin_is_waived(self) -> None:
        events = [route("a", action=["StopExecution"]), route("b", request={"template": "lambda-proxy"})]
        machine = {"name": "same", "definition": DEFINITION}
        files = project(one=machine | {"events": events}, two=machine | {"name": "Same"}, three=machine | {"id": "Other"})
        dev = self.serve(files, "--value", "serverless-step-functions=ignore")
        self.post("b", status=403)
        self.assertNotIn("under `plugins`", dev.process.output)
        report = command("import", "serverless.yml", folder=self.folder)
        for message in ("`action` must be a name", "this `template` is ignored", "logical id Same is taken", "are called same"):
            self.assertIn(message, report.stdout + report.stderr)
