"""A template compiles to the same plans as a file under `stacks:` and through CloudFormation, and so does an export that is imported again.
Both ways also give the same keys, usage plans, functions, triggers, domains and log groups.

The plans are those that `/stages` shows under TIDEGATE_DEBUG_PLANS. The templates name real hosts, so the nodes have only loopback."""
import concurrent.futures
import hashlib
import hmac
import json
import pathlib
import re
import tempfile
import unittest

from servable_templates import TRUST_STORE, UPSTREAM, made_up, servable
from support import deployers
from support.certificates import Authority
from support.corpus import CORPUS
from support.harness import ROOT, free_port, full_only, loopback, wait_until
from support.machines import Machine, Node
from support.serverless import reload, write
from support.upstream import Upstream
from support.wire import Wire

OWN = [*sorted(ROOT.glob("examples/*/template.yaml")), *sorted(ROOT.glob("Tests/Vectors/templates/*.yaml"))]
STACK = "agreed"
PLAN_KEY = "the-key-that-masks-the-plans"
WORD = re.compile(r"[0-9A-Za-z\x80-\U0010ffff]+")


def masked(text):
    """The text as it appears in a plan."""
    key = hashlib.sha256(PLAN_KEY.encode()).digest()
    return WORD.sub(lambda word: hmac.new(key, word[0].encode(), "sha256").hexdigest()[:12], text)


def unmasked(text, source):
    """Restores the words that the source has, for the message of a failure."""
    words = {masked(word): word for word in WORD.findall(repr(source))}
    return WORD.sub(lambda word: words.get(word[0], word[0]), text)


def differences(left, right, path=""):
    if isinstance(left, dict) and isinstance(right, dict):
        return [found for name in {**left, **right} for found in differences(left.get(name), right.get(name), f"{path}.{name}")]
    if isinstance(left, list) and isinstance(right, list) and len(left) == len(right):
        return [found for index, pair in enumerate(zip(left, right)) for found in differences(*pair, f"{path}[{index}]")]
    return [] if left == right else [f"{path}: {json.dumps(left)[:300]} != {json.dumps(right)[:300]}"]


def normalized(stage, names):
    """Replaces what has to differ: the stage's origin, the ids of deployments and resources, the digests of revisions, and the
    API's name, which a file makes unique and free of special characters, while CloudFormation keeps AWS's.

    `names` maps the other generated ids and names to logical ids: those of APIs, and of functions without a `FunctionName`."""
    # This summary masks a file's `values`. The plans have the variables themselves.
    stage = {**stage, "variables": None, "canary": stage["canary"] and {**stage["canary"], "variables": None}}
    # They repeat `urls` with the port of the node.
    del stage["addresses"]
    text = re.sub(r'"(origin|api|apiName|deployment|deploymentID|revision|variant)": "[^"]+"', r'"\1": "generated"', json.dumps(stage))
    resources = {operation["resourceID"]: "resource " + operation["resourcePath"]
                 for plan in stage["plans"] for operation in plan["operations"] if operation["resourceID"]}
    in_plans = {masked(name): masked(constant) for name, constant in names.items()}
    for name, constant in sorted({**names, **in_plans, **resources}.items(), key=lambda item: -len(item[0])):
        text = text.replace(name, constant)
    return json.loads(text)


def in_order(value):
    """Sorts the lists of texts and of objects."""
    if isinstance(value, dict):
        return {name: in_order(value[name]) for name in sorted(value, key=lambda name: (name != "name", name))}
    if isinstance(value, list) and all(isinstance(item, str | dict) for item in value):
        return sorted(map(in_order, value), key=json.dumps)
    return value


def normalized_resources(resources, names):
    """Replaces generated ids and names as `normalized` does, and drops the stack's name from the start of a name."""
    for trigger in resources["triggers"]:
        del trigger["id"]
        # The function of a file has no versions or aliases.
        trigger.pop("qualifier", None)
    for function in resources["functions"]:
        # `servable` binds a template's roles to existing ones. Only CloudFormation then ignores their properties.
        function["role"] = function.get("role", {}).get("name")
    text = json.dumps(resources)
    for name in sorted(names, key=len, reverse=True):
        text = text.replace(masked(name), masked(names[name]))
    return in_order(json.loads(re.sub(rf"{masked(STACK)}[-.]", "", text)))


def has_several_body_models(document):
    """Swagger 2.0 has one body schema for all content types of an operation, so it cannot express such an API."""
    return any(len({json.dumps(media) for media in operation.get("requestBody", {}).get("content", {}).values()}) > 1
               for path in document["paths"].values() for operation in path.values() if isinstance(operation, dict))


def is_function_url(stage):
    return stage["plans"][0]["isFunctionURL"]


def by_name(stages, names):
    return {f"{names[stage['api_id']]}/{stage['stage']}": normalized(stage, names) for stage in stages}


def describe_only(exchange):
    """Stands for queues and streams that exist and cannot be polled."""
    exchange.read()
    is_check = exchange.request.get("X-Amz-Target", "").endswith(("GetQueueAttributes", "ListShards", "DescribeStream"))
    exchange.respond(200 if is_check else 503, body=b"{}")


class Agreement(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        machine = Machine(self)
        sections = {"upstreams": {UPSTREAM: loopback(free_port())},
                    "permissions": {"aws_credentials": True, "apis": ["*"], "functions": ["*"]},
                    "trust_stores": {TRUST_STORE: {"certificates": str(self.enterContext(Authority()).certificate)}}}
        self.filed, self.managed = (Node(self, deployers.settings(**sections), machine) for _ in "ab")
        with machine.network():
            sources = self.enterContext(Upstream())
        sources.on("/", describe_only)
        for node in (self.filed, self.managed):
            node.environment = {"TIDEGATE_DEBUG_PLANS": PLAN_KEY, "AWS_ENDPOINT_URL": f"http://{loopback(sources.port)}",
                                "AWS_ACCESS_KEY_ID": "dummy", "AWS_SECRET_ACCESS_KEY": "dummy"}
            node.start()
        self.enterContext(machine.network())
        self.logs = {node: deployers.client(node, "logs") for node in (self.filed, self.managed)}
        self.v1, self.v2, self.stacks = (deployers.client(self.managed, name) for name in ("apigateway", "apigatewayv2", "cloudformation"))

    @staticmethod
    def served(node):
        # Reflection takes long for an API with hundreds of templates.
        with Wire(node.admin_port, timeout=300) as wire:
            return json.loads(wire.request("GET", "/stages", list(deployers.AUTHORIZED.items())).body)

    def resources(self, node, served, names):
        """A group that a schedule's first call has created is left out."""
        pages = self.logs[node].get_paginator("describe_log_groups").paginate()
        groups = [{"name": masked(group["logGroupName"]), "days": group.get("retentionInDays")} for group in pages.search("logGroups")
                  if not group["storedBytes"] or "retentionInDays" in group]
        text = json.dumps(served["resources"] | {"log_groups": groups})
        # Only CloudFormation puts the cluster's address into variables. A file keeps AWS's, with a warning (test_stacks.Addresses).
        for name in names:
            text = text.replace(masked(f"http://{name}.execute-api.localhost:{node.port()}"),
                                masked(f"https://{name}.execute-api.us-east-1.amazonaws.com"))
        return normalized_resources(json.loads(text), names)

    def deploy_file(self, source):
        """Returns the stages by API and name and the other resources, or None if the node refuses the stack."""
        write(self.filed.folder, {"template.json": source.template})
        hosts = {f"api{index}.test": api for index, api in enumerate(source.apis)}
        stack = {"template": "template.json", "name": STACK, "parameters": source.parameters, "values": source.values, "triggers": True,
                 "apis": {api: {"hosts": [host]} for host, api in hosts.items()}}
        self.filed.write({**self.filed.config, "stacks": [stack]})
        if reload(self.filed)[0] != 200:
            return None
        served = self.served(self.filed)
        stages = served["stages"]
        apis = {stage["api_id"]: hosts[url.split("/")[0]] for stage in stages for url in stage["urls"] if url.split("/")[0] in hosts}
        for stage in stages:
            stage["urls"] = [url for url in stage["urls"] if url.split("/")[0] not in hosts]
        return by_name(stages, apis), self.resources(self.filed, served, apis)

    @staticmethod
    def request(source):
        return {"StackName": STACK, "TemplateBody": json.dumps(source.template),
                "Parameters": [{"ParameterKey": name, "ParameterValue": value} for name, value in source.parameters.items()],
                "Tags": [{"Key": f"existing:{name}", "Value": value} for name, value in source.values.items()]}

    def complete(self, source):
        """Makes up the values that only CloudFormation insists on. False if the template has an invalid domain, which a file omits."""
        while True:
            created = self.stacks.create_change_set(**self.request(source), ChangeSetName=f"c{len(source.values)}", ChangeSetType="CREATE")
            reason = self.stacks.describe_change_set(ChangeSetName=created["Id"]).get("StatusReason", "")
            names = {"".join(found) for found in re.findall(r"existing:(\S+)=VALUE|the parameter (\S+) (?:has no default|names)", reason)}
            if names <= set(source.values):
                return "DomainName is not" not in reason
            source.values |= {name: made_up(name, source.template) for name in names}

    def create_stack(self, source):
        """Returns the logical ids of its APIs and functions by their generated names."""
        self.stacks.create_stack(**self.request(source))
        stack = wait_until(self.settled_stacks, "the stack is created", 300)[0][0]
        self.assertEqual(stack["StackStatus"], "CREATE_COMPLETE", stack.get("StackStatusReason"))
        unnamed = [name for name, resource in source.template["Resources"].items()
                   if resource["Type"].endswith("::Function") and "FunctionName" not in resource["Properties"]]
        return {self.generated_name(resource): resource["LogicalResourceId"]
                for resource in self.stacks.describe_stack_resources(StackName=STACK)["StackResources"]
                if resource["LogicalResourceId"] in source.apis + unnamed}

    def generated_name(self, resource):
        if resource["ResourceType"] != "AWS::Lambda::Url":
            return resource["PhysicalResourceId"]
        url = deployers.client(self.managed, "lambda").get_function_url_config(FunctionName=resource["PhysicalResourceId"])
        return re.search(r"//(\w+)", url["FunctionUrl"])[1]

    def settled_stacks(self):
        stacks = self.stacks.describe_stacks()["Stacks"]
        return not any(stack["StackStatus"].endswith("IN_PROGRESS") for stack in stacks) and [stacks]

    def add_default_stages(self, names, filed):
        """An API without a stage gets one only in a file. CloudFormation leaves that to later calls, as at AWS."""
        for api, name in names.items():
            if f"{name}/default" in filed and filed[f"{name}/default"]["protocol"] == "rest":
                if not self.v1.get_stages(restApiId=api)["item"]:
                    self.v1.create_deployment(restApiId=api, stageName="default")
            elif stage := filed.get(f"{name}/$default") or filed.get(f"{name}/default"):
                if not is_function_url(stage) and not self.v2.get_stages(ApiId=api)["Items"]:
                    self.v2.create_stage(ApiId=api, StageName=stage["stage"], AutoDeploy=True)

    def clear(self):
        self.stacks.delete_stack(StackName=STACK)
        self.assertEqual(wait_until(self.settled_stacks, "the stack is deleted", 300), [[]])
        for api in self.v1.get_rest_apis()["items"]:
            self.v1.delete_rest_api(restApiId=api["id"])
        for api in self.v2.get_apis()["Items"]:
            self.v2.delete_api(ApiId=api["ApiId"])

    def import_exports(self, stage):
        """Deploys the API and its exports to a stage `bare`, because a stage's settings are not exported. Returns the copies' ids."""
        api, name = stage["api_id"], stage["stage"]
        if stage["protocol"] == "rest":
            variables = self.v1.get_stage(restApiId=api, stageName=name).get("variables", {})
            call = {"restApiId": api, "stageName": name, "parameters": {"extensions": "apigateway"}}
            exports = {kind: self.v1.get_export(**call, exportType=kind)["body"].read() for kind in ("oas30", "swagger")}
            if has_several_body_models(json.loads(exports["oas30"])):
                del exports["swagger"]
            # As at AWS, an export does not say that the API is regional.
            is_regional = self.v1.get_rest_api(restApiId=api)["endpointConfiguration"]["types"] == ["REGIONAL"]
            parameters = {"endpointConfigurationTypes": "REGIONAL"} if is_regional else {}
            copies = {kind: self.v1.import_rest_api(body=export, parameters=parameters)["id"] for kind, export in exports.items()}
            for each in (api, *copies.values()):
                self.v1.create_deployment(restApiId=each, stageName="bare", variables=variables)
            return copies
        variables = self.v2.get_stage(ApiId=api, StageName=name).get("StageVariables", {})
        export = self.v2.export_api(ApiId=api, Specification="OAS30", OutputType="JSON", IncludeExtensions=True)["body"].read()
        copy = self.v2.import_api(Body=export.decode())["ApiId"]
        for each in (api, copy):
            deployment = self.v2.create_deployment(ApiId=each)["DeploymentId"]
            self.v2.create_stage(ApiId=each, StageName="bare", DeploymentId=deployment, StageVariables=variables)
        return {"oas30": copy}

    def compare(self, source, filed, resources):
        names = self.create_stack(source)
        self.add_default_stages(names, filed)
        served = self.served(self.managed)
        stages = served["stages"]
        found = differences(filed, by_name(stages, names), "file != CloudFormation: ")
        found += differences(resources, self.resources(self.managed, served, names), "file != CloudFormation: ")
        exported = {stage["api_id"]: stage for stage in stages if stage["protocol"] != "websocket" and not is_function_url(stage)}
        copies = {api: self.import_exports(stage) for api, stage in exported.items()}
        bare = {stage["api_id"]: stage for stage in self.served(self.managed)["stages"] if stage["stage"] == "bare"}
        for api, kinds in copies.items():
            for kind, copy in kinds.items():
                pair = [normalized(bare[each], {**names, copy: names[api]})["plans"] for each in (api, copy)]
                found += differences(*pair, f"{names[api]} != its {kind} export: ")
        if found:
            self.fail(unmasked("\n".join(found[:20]), source))

    def check(self, paths, least):
        with tempfile.TemporaryDirectory() as folder, concurrent.futures.ThreadPoolExecutor(2) as pool:
            sources = [source for source in pool.map(lambda path: servable(path, pathlib.Path(folder)), paths) if source]
        compared = 0
        for source in sources:
            with self.subTest(source.name):
                try:
                    if self.complete(source) and (filed := self.deploy_file(source)) is not None:
                        compared += 1
                        self.compare(source, *filed)
                finally:
                    self.clear()
        self.assertGreaterEqual(compared, least, f"only {compared} of {len(paths)} templates can be served")

    def test_the_templates_of_this_project(self):
        self.check(OWN, len(OWN))

    @full_only
    @unittest.skipUnless(CORPUS.is_dir(), f"no corpus at {CORPUS}; set TIDEGATE_CORPUS")
    def test_the_templates_of_the_corpus(self):
        self.check(sorted(CORPUS.glob("templates/*")), 75)

    @full_only
    @unittest.skipUnless(CORPUS.is_dir(), f"no corpus at {CORPUS}; set TIDEGATE_CORPUS")
    def test_the_inputs_of_the_sam_translator(self):
        self.check(sorted(CORPUS.glob("sam/input/*")), 90)
