"""The keys, plans and domains of stacks, with and without an API, and the conflicts that a reload causes between origins."""
import copy
import json
import unittest

from support.catalog_entries import TEMPLATE, VALUES, by_name, origins, post, resource
from support.cluster_nodes import gossip_address
from support.deployers import AUTHORIZED, admin, client, mock_api, settings, text
from support.function_uploads import LOCAL, PLAIN, upload
from support.harness import wait_until
from support.serverless import command, node_with, reload, returning, write

VALUE = "the-value-of-the-customer-key"
LOOSE = {"Spare": resource("ApiKey", Name="spare key", Enabled=True, Value="the-value-of-the-spare-key"),
         "Idle": resource("UsagePlan", UsagePlanName="idle plan", Quota={"Limit": 5, "Period": "DAY"}),
         "Parked": resource("DomainName", DomainName="parked.example.test")}


def customer(plan):
    return {"Customer": resource("ApiKey", Name="customer", Enabled=True, Value=VALUE),
            "Joined": resource("UsagePlanKey", KeyId={"Ref": "Customer"}, KeyType="API_KEY", UsagePlanId=plan)}


def access_to(api):
    """A plan for one request, its key and a domain, for an API of another stack."""
    return {"Plan": resource("UsagePlan", ApiStages=[{"ApiId": api, "Stage": "prod"}], Quota={"Limit": 1, "Period": "MONTH"}),
            "Front": resource("DomainName", DomainName="front.example.test"),
            "Path": resource("BasePathMapping", DomainName={"Ref": "Front"}, RestApiId=api, Stage="prod"), **customer({"Ref": "Plan"})}


def call(node, host="front.example.test", path="/", key=VALUE):
    return text(node, None, path, host=host, fields=[("x-api-key", key)])


class Case(unittest.TestCase):
    def assert_lists(self, node, origin, keys, plans, domains):
        """The admin API, AWS's calls and the page have exactly these names."""
        aws, shown = client(node), admin(node, "/api-keys")
        expected = [dict.fromkeys(names, origin) for names in (keys, plans, domains)]
        self.assertEqual([origins(page) for page in (aws.get_api_keys(), aws.get_usage_plans(), aws.get_domain_names())], expected)
        self.assertEqual([{item.get("display_name", item["name"]): item["origin"] for item in items}
                          for items in (shown["keys"], shown["usage_plans"], admin(node, "/stages")["domains"])], expected)
        page = node.admin("/ui?view=keys", fields=AUTHORIZED).text
        self.assertEqual([name for name in keys + plans if name not in page], [])

    def warnings(self, node):
        status, body = reload(node)
        self.assertEqual(status, 200, body)
        return "\n".join(json.loads(body)["warnings"])


class UnderStacks(Case):
    def node(self, name="a", seeds=None, **stacks):
        sections = {"stacks": [{"name": stack, "template": f"{stack}.json"} for stack in stacks]} if stacks else {}
        files = {f"{stack}.json": {"Resources": resources} for stack, resources in stacks.items()}
        return self.enterContext(node_with(settings(name, seeds, **sections), files))

    def test_a_stack_of_only_a_key_a_plan_and_a_domain(self):
        node = self.node(loose=LOOSE | {"Blank": resource("ApiKey", Enabled=True)})
        self.assert_lists(node, "stack:loose", ["spare key"], ["idle plan"], ["parked.example.test"])
        self.assertIn("Blank.Value", self.warnings(node))
        write(node.folder, {"loose.json": {"Resources": {"Idle": LOOSE["Idle"]}}})
        self.assertEqual(self.warnings(node), "")
        self.assert_lists(node, "stack:loose", [], ["idle plan"], [])

    def test_they_apply_to_the_api_and_the_plan_of_another_stack(self):
        node = self.node(shop=TEMPLATE["Resources"], access=access_to("store"))
        self.assertEqual([call(node), call(node), call(node, key="the-value-of-no-key-at-all")], ["stack", 429, 403])
        write(node.folder, {"access.json": {"Resources": customer("shop.Basic")}})
        self.warnings(node)
        self.assertEqual([call(node), call(node, "shop.example.test", "/v1/")], [404, "stack"])
        write(node.folder, {"access.json": {"Resources": access_to("absent") | customer("unknown")}})
        warnings = self.warnings(node)
        for part in "front.example.test/ is not served", "covers nothing", "the usage plan unknown, which does not exist":
            self.assertIn(part, warnings)
        self.assertEqual(call(node, "shop.example.test", "/v1/"), 403)

    def test_the_names_of_the_template_reach_every_node_and_explain(self):
        shop = copy.deepcopy(TEMPLATE["Resources"])
        shop["Partner"]["Properties"]["Name"], shop["Basic"]["Properties"]["UsagePlanName"] = "big partner", "basic plan"
        first = self.node("a", [], shop=shop)
        peer = self.node("b", [gossip_address(first)])
        wait_until(lambda: admin(peer, "/stages")["stages"], "the stack arrives")
        for node in first, peer:
            self.assert_lists(node, "stack:shop", ["big partner"], ["basic plan"], ["shop.example.test"])
        self.assertEqual(by_name(client(peer).get_api_keys(nameQuery="big"))["big partner"]["id"], "tg-shop.Partner")
        owner = json.loads(command("explain", "GET", "http://shop.example.test/v1/", "-H", f"X-Api-Key: {VALUES['shop.Partner']}", "--json",
                                   folder=first.folder).stdout)["key owner"]
        listed = admin(peer, "/api-keys")["keys"][0]
        self.assertEqual(owner, {field: listed[field] for field in ("name", "display_name", "origin", "enabled", "plans")})

    def test_an_outdated_template_adds_no_key_to_a_deployed_plan(self):
        outdated = self.node("a", [], shop={"Basic": resource("UsagePlan"), **customer({"Ref": "Basic"})})
        self.node("b", [gossip_address(outdated)], shop=TEMPLATE["Resources"])
        wait_until(lambda: call(outdated, "shop.example.test", "/v1/", VALUES["shop.Partner"]) == "stack", "the API arrives")
        self.assertEqual(call(outdated, "shop.example.test", "/v1/"), 403)


class ThroughCloudFormation(Case):
    def setUp(self):
        self.node = self.enterContext(node_with(settings(), {}))
        self.aws, self.stacks = client(self.node), client(self.node, "cloudformation")

    def deploy(self, operation, resources):
        def status():
            found = self.stacks.describe_stacks(StackName="s")["Stacks"][0]["StackStatus"]
            return not found.endswith("IN_PROGRESS") and found
        operation(StackName="s", TemplateBody=json.dumps({"Resources": resources}))
        return wait_until(status, "the operation ends", 60)

    def test_a_stack_of_only_keys_a_plan_and_a_domain(self):
        self.assertEqual(self.deploy(self.stacks.create_stack, LOOSE | {"Blank": resource("ApiKey")}), "CREATE_COMPLETE")
        self.assert_lists(self.node, "aws_api", ["spare key", "s-Blank"], ["idle plan"], ["parked.example.test"])
        renamed = json.loads(json.dumps(LOOSE).replace("spare key", "new key").replace("idle plan", "new plan"))
        self.assertEqual(self.deploy(self.stacks.update_stack, renamed), "UPDATE_COMPLETE")
        self.assertEqual(self.deploy(self.stacks.update_stack, LOOSE | customer("absent")), "UPDATE_ROLLBACK_COMPLETE")
        self.assert_lists(self.node, "aws_api", ["new key"], ["new plan"], ["parked.example.test"])
        self.stacks.delete_stack(StackName="s")
        wait_until(lambda: not self.stacks.describe_stacks()["Stacks"], "the stack is deleted", 60)
        self.assert_lists(self.node, "aws_api", [], [], [])

    def test_they_apply_to_an_api_and_a_plan_outside_the_stack(self):
        api = mock_api(self.aws, "outside", apiKeyRequired=True)["restApiId"]
        self.aws.create_deployment(restApiId=api, stageName="prod")
        self.assertEqual(self.deploy(self.stacks.create_stack, access_to(api)), "CREATE_COMPLETE")
        self.assertEqual([call(self.node), call(self.node)], ["outside", 429])
        plan = self.aws.create_usage_plan(name="shared")["id"]
        self.assertEqual(self.deploy(self.stacks.update_stack, customer(plan)), "UPDATE_COMPLETE")
        self.assertEqual((call(self.node), list(by_name(self.aws.get_usage_plan_keys(usagePlanId=plan)))), (404, ["customer"]))


class Conflicts(Case):
    def setUp(self):
        self.config = settings(**PLAIN)
        self.node = self.enterContext(node_with(self.config, {"shop.json": TEMPLATE, "private-folder/index.js": returning("file")}))
        self.aws = client(self.node)

    def assert_reported(self, sections, *parts):
        self.node.write(self.config | sections)
        for report in self.warnings(self.node), command("status", folder=self.node.folder).stdout:
            self.assertEqual([part for part in parts if part not in report], [], report)
            self.assertNotIn("admin.permissions", report)

    def test_a_file_takes_the_name_of_a_function_and_the_name_and_value_of_keys(self):
        upload(client(self.node, "lambda"), "job", {"index.js": returning("uploaded")})
        post(self.node, "/api-keys/create", name="acme")
        self.aws.create_api_key(name="mobile", value=VALUE, enabled=True)
        self.assert_reported({"functions": {"job": LOCAL}, "api_keys": {"acme": {"value": VALUE}}},
                             "function job has several origins (file, aws_api)", "key acme has several origins (file, admin_api)",
                             "mobile (aws_api) has the value of acme (file)")
        self.node.write(self.config)
        self.assertEqual(self.warnings(self.node), "")

    def test_a_domain_that_the_file_takes_is_listed_as_it_is_served(self):
        def paths():
            return [item["basePath"] for item in self.aws.get_base_path_mappings(domainName=host)["items"]]
        host, api = "taken.example.test", mock_api(self.aws, "aws")["restApiId"]
        self.aws.create_deployment(restApiId=api, stageName="prod")
        self.aws.create_domain_name(domainName=host)
        self.aws.create_base_path_mapping(domainName=host, restApiId=api, stage="prod", basePath="old")
        self.assert_reported({"stacks": [{"template": "shop.json"}], "domains": [{"name": host, "mappings": {"new": "store/prod"}}]},
                             f"{host} is not served as the AWS API defines it")
        self.assertEqual((paths(), call(self.node, host, "/new/", VALUES["shop.Partner"])), (["new"], "stack"))
        self.assertEqual([(item["origin"], item["served"]) for item in admin(self.node, "/stages")["domains"] if item["name"] == host],
                         [("file", True), ("aws_api", False)])
        self.assert_reported({"apis": [{"name": "plain", "hosts": [host], "routes": {"GET /": {"mock": 200}}}]}, "an API has this host")
        self.assertEqual(paths(), [])
        self.node.write(self.config)
        self.assertEqual((self.warnings(self.node), paths(), call(self.node, host, "/old/")), ("", ["old"], "aws"))
