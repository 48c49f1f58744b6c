"""A name gives no access of its own: neither a role's name that is used again, nor a host name that leads to a private listener."""
import json
import unittest
from pathlib import Path

from support.deployer_case import ALLOW_ALL, Case, Key, configuration, mock, node, proxy
from support.deployers import ClientError, text
from support.harness import loopback, wait_until
from support.isolated_cluster import handler
from support.serverless import AUTHORIZED, reload
from support.stack_case import resource
from support.upstream import Upstream

INVOKER = {"policies": ["AmazonAPIGatewayInvokeFullAccess"]}


def loopback_name():
    """A name that /etc/hosts alone resolves to loopback, and that does not look like it."""
    lines = [line.split("#")[0].split() for line in Path("/etc/hosts").read_text().splitlines()]
    names = {name for line in lines if line[:1] == ["127.0.0.1"] for name in line[1:] if not name.endswith("localhost")}
    return min(names - {name for line in lines if line[:1] not in (["127.0.0.1"], ["::1"]) for name in line}, default=None)


class Names(Case):
    @classmethod
    def setUpClass(cls):
        config = configuration({"trusted": {"private_listeners": True, "roles": ["*"], "functions": ["*"]}})
        config["listeners"][1]["api"] = "orders"
        cls.gateway = cls.enterClassContext(node(config))
        cls.key, cls.trusted = Key(cls.gateway), Key(cls.gateway, "trusted")
        cls.api = cls.key.deploy("signed", {"/signed": mock("ok", "iam")})

    def results(self, *credentials):
        return [self.signed(self.api, each) for each in credentials]

    def restart(self):
        self.gateway.stop()
        self.gateway.start()

    def configure(self, config):
        self.gateway.write(config)
        self.assertEqual(reload(self.gateway)[0], 200)

    def test_the_keys_of_a_deployers_role_end_with_it(self):
        first = self.key.caller("worker")
        self.assertEqual(self.results(first), ["ok"])
        self.key.iam.delete_role_policy(RoleName="worker", PolicyName="all")
        self.key.iam.delete_role(RoleName="worker")
        between = self.key.credentials("worker")
        self.key.iam.create_role(RoleName="worker", AssumeRolePolicyDocument=ALLOW_ALL)
        second = self.key.credentials("worker")
        self.key.iam.put_role_policy(RoleName="worker", PolicyName="all", PolicyDocument=ALLOW_ALL)
        self.assertEqual(self.results(first, between, second), [403, 403, "ok"])
        self.restart()
        self.assertEqual(self.results(first, second, self.key.credentials("worker")), [403, "ok", "ok"])

    def test_the_keys_of_a_role_of_the_admin_api_end_with_it(self):
        def admin(action, **members):
            self.assertEqual(self.gateway.admin(f"/iam/{action}", "POST", AUTHORIZED, json.dumps({"role": "audit", **members})).status, 200)
        admin("put", **INVOKER)
        self.trusted.upload("audit", "audit")
        first = self.trusted.credentials("audit")
        admin("put", **INVOKER, tags={"changed": "yes"})
        self.assertEqual(self.results(first), ["ok"])
        admin("delete")
        admin("put", **INVOKER)
        self.assertEqual(self.results(first, self.trusted.credentials("audit")), [403, "ok"])

    def test_the_keys_of_a_configured_role_end_with_it(self):
        without = self.gateway.config
        function = {**without["functions"]["billing"], "inline": handler("JSON.stringify(process.env)"), "role": "reports"}
        issued = []
        for _ in range(2):
            self.configure(without)
            self.configure({**without, "iam": {"roles": {"reports": INVOKER}}, "functions": {"billing": function}})
            issued.append(self.trusted.credentials("billing"))
            self.assertEqual(self.results(issued[-1]), ["ok"])
        self.assertEqual(self.results(*issued), [403, "ok"])
        self.restart()
        self.assertEqual(self.results(*issued, self.trusted.credentials("billing")), [403, "ok", "ok"])

    def test_a_policy_about_apis_for_a_role_outside_its_stack_is_refused(self):
        def attaching(effect, action="execute-api:Invoke"):
            document = {"Statement": [{"Effect": effect, "Action": action, "Resource": "*"}]}
            return {"Extra": resource("IAM::Policy", PolicyName="extra", Roles=["shared"], PolicyDocument=document)}
        self.key.stack("owner", {"Role": resource("IAM::Role", RoleName="shared", AssumeRolePolicyDocument=json.loads(ALLOW_ALL))})
        self.assertIn("outside this stack", self.key.stack("grant", attaching("Allow"))["StackStatusReason"])
        with self.assertRaisesRegex(ClientError, "outside this stack"):
            self.key.stack("denial", attaching("Deny"))
        for effect in ("Allow", "Deny"):
            self.key.stacks.create_stack(StackName=f"waived{effect}", TemplateBody=json.dumps({"Resources": attaching(effect)}),
                                         Tags=[{"Key": "existing:Extra", "Value": "ignore"}])
            self.key.stacks.get_waiter("stack_create_complete").wait(StackName=f"waived{effect}", WaiterConfig={"Delay": 1})
        self.assertEqual(self.key.stack("other", attaching("Allow", "s3:GetObject"))["StackStatus"], "CREATE_COMPLETE")

    @unittest.skipUnless(loopback_name(), "/etc/hosts has no other name for 127.0.0.1")
    def test_a_host_name_leads_to_a_private_listener_only_with_the_grant(self):
        backend = self.enterContext(Upstream())
        backend.on(None, lambda exchange: exchange.respond(body=b"ok"))
        addresses = {"/": self.gateway.config["listeners"][1]["address"], "/other": loopback(backend.port)}
        paths = {path: proxy(f"http://{loopback_name()}:{address.split(':')[1]}/prod/") for path, address in addresses.items()}
        refused, granted = (key.deploy("named", paths) for key in (self.key, self.trusted))
        wait_until(lambda: text(self.gateway, granted) == "marker-in-template", "the route with the grant is served")
        wait_until(lambda: text(self.gateway, refused, "/prod/other") == "ok", "the name's other port is served")
        self.assertIn(text(self.gateway, refused), range(500, 505))
        root = self.key.rest.get_rest_api(restApiId=refused)["rootResourceId"]
        self.assertIn("needs a grant", self.key.rest.test_invoke_method(restApiId=refused, resourceId=root, httpMethod="GET")["log"])


if __name__ == "__main__":
    unittest.main()
