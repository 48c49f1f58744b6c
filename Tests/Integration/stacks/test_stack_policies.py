"""A stack honours its policies, protects exports in use, refuses what AWS refuses, and warns of what has no effect."""
import json

from support.deployers import ClientError, admin, client, settings, text
from support.serverless import command, write
from support.stack_case import API, FAILING, ROOT_ID, StackCase, deployment, exporting, function, imported, ref, resource, rest_api

RETAIN = {"DeletionPolicy": "Retain"}
PLAN = {"Plan": resource("UsagePlan")}


def group(name, **properties):
    return resource("Logs::LogGroup", LogGroupName=name, **properties)


class Policies(StackCase):
    def groups(self):
        return {each["logGroupName"]: each.get("retentionInDays") for each in client(self.node, "logs").describe_log_groups()["logGroups"]}

    def test_log_retention(self):
        self.deploy({"A": group("a", RetentionInDays="7")})
        self.deploy({"A": group("a", RetentionInDays=30), "B": group("b", RetentionInDays=8)}, fails="B: Invalid retention")
        self.assertEqual(self.groups(), {"a": 7})
        self.deploy({"A": group("a")})
        self.assertEqual(self.groups(), {"a": None})

    def test_policies_apply_to_removal_replacement_and_rollback(self):
        replaced = {"UpdateReplacePolicy": "Retain"}
        self.deploy({"A": group("a") | RETAIN, "B": group("b"), "C": group("c") | replaced, "D": group("d") | RETAIN})
        self.deploy({"C": group("c2") | replaced, "D": group("d2")})
        self.assertEqual(set(self.groups()), {"a", "c", "c2", "d2"})
        events = self.stacks.describe_stack_events(StackName="s")["StackEvents"]
        self.assertEqual([event["LogicalResourceId"] for event in events if event["ResourceStatus"] == "DELETE_SKIPPED"], ["A"])
        self.deploy({"C": group("c2") | replaced, "D": group("d2") | RETAIN})
        self.deploy({"E": group("e") | RETAIN, "F": group("f") | {"DeletionPolicy": "RetainExceptOnCreate"}} | FAILING, fails="Failing")
        self.delete()
        self.assertEqual(set(self.groups()), {"a", "c", "d2", "e"})

    def test_retained_resources_keep_serving_and_the_stack_can_be_created_again(self):
        events = {"Get": {"Type": "Api", "Properties": {"RestApiId": API, "Path": "/", "Method": "get"}}}
        apis = []
        for answer in "first", "second":
            self.deploy({"Api": resource("Serverless::Api", StageName="prod") | RETAIN, "F": function(answer, Events=events) | RETAIN,
                         "Gone": function(), "Version": resource("Lambda::Version", FunctionName=ref("Gone")) | RETAIN})
            apis.append(self.physical("Api"))
            self.delete()
        self.assertEqual([text(self.node, api) for api in apis], ["first", "second"])
        used = sorted(each["Role"] for each in client(self.node, "lambda").list_functions()["Functions"])
        self.assertEqual((len(used), used), (2, sorted(role["Arn"] for role in client(self.node, "iam").list_roles()["Roles"])))

    def test_a_nested_stack_exports_and_is_retained_whole(self):
        s3 = client(self.node, "s3")
        s3.create_bucket(Bucket="parts")
        s3.put_object(Bucket="parts", Key="t", Body=json.dumps({"Resources": {"A": group("a")}, "Outputs": exporting(Inner=ref("A"))}))
        self.deploy({"Child": resource("CloudFormation::Stack", TemplateURL=f"{s3.meta.endpoint_url}/parts/t") | RETAIN})
        self.assertEqual([(each["Name"], each["Value"]) for each in self.stacks.list_exports()["Exports"]], [("Inner", "a")])
        self.assertIn("'s3://parts/t'", str(self.stacks.get_template(StackName="s")["TemplateBody"]))
        self.delete()
        self.assertEqual(set(self.groups()), {"a"})

    def test_termination_protection(self):
        self.deploy(PLAN, EnableTerminationProtection=True)
        self.deploy(PLAN | {"A": group("a")})
        self.assertRaisesRegex(ClientError, "TerminationProtection is enabled", self.delete)
        self.stacks.update_termination_protection(StackName="s", EnableTerminationProtection=False)
        self.delete()

    def test_an_export_in_use_stays(self):
        key = {"Key": resource("ApiKey", Value="a" * 20)}
        outputs = exporting(Key=ref("Key"), Name="one")
        self.deploy(key, outputs=outputs | exporting(Unused="x"))
        self.deploy({"A": group(imported("Name")), "B": group(imported("Key"))}, "user")
        self.assertEqual(self.stacks.list_imports(ExportName="Name")["Imports"], ["user"])
        self.assertRaisesRegex(ClientError, "cannot be deleted as it is in use by user", self.delete)
        self.assertRaisesRegex(ClientError, "Name cannot be updated", self.deploy, key, outputs=outputs | exporting(Name="two"))
        self.assertRaisesRegex(ClientError, "already exported by s", self.deploy, PLAN, "rival", exporting(Name="two"))
        self.deploy({"Key": resource("ApiKey", Value="b" * 20)}, outputs=outputs, fails="Key cannot be updated")
        self.deploy(key, outputs=outputs)
        # An export is not the value of a resource of the same name.
        self.deploy({"Name": group("own")}, "user")
        self.assertEqual(set(self.groups()), {"own"})
        self.delete()

    def test_an_output_is_read_at_each_deployment_and_may_change(self):
        def reading(**changes):
            return {"Fn::GetStackOutput": {"StackName": "s", "OutputName": "Name", "Region": ref("AWS::Region")} | changes}

        for value in "one", "two":
            self.deploy(PLAN, outputs={"Name": {"Value": value}})
            self.deploy({"A": group(reading())}, "user")
            self.assertEqual(set(self.groups()), {value})
        for reason, changes in {"was not found.*cf:s.Nam=": {"OutputName": "Nam"}, "takes StackName": {"Regoin": "eu-west-3"},
                                "cf.eu-west-3:s.Name=": {"Region": "eu-west-3"}, "through a role": {"RoleArn": "arn"}}.items():
            needy = {"F": function(Environment={"Variables": {"NAME": reading(**changes)}})}
            self.assertRaisesRegex(ClientError, reason, self.deploy, needy, "user")
        self.delete()
        self.assertEqual(set(self.groups()), {"two"})
        self.assertIn("Name of the stack s was not found", self.deploy({"F": function(VpcConfig={"SubnetIds": [reading()]})}, "user"))


class NoSilentSuccess(StackCase):
    def test_warnings(self):
        resources = rest_api("a") | {
            "D": deployment(StageName="prod", StageDescription={"TracingEnabled": True}), "Account": resource("Account"),
            "F": function(VpcConfig={"SubnetIds": [imported("Subnet")]}),
            "May": resource("Lambda::Permission", FunctionName=ref("F"), Action="lambda:InvokeFunction", Principal="sns.amazonaws.com"),
            "Log": group("a", KmsKeyId="k", RetentionDays=7)}
        resources["Get"] |= RETAIN
        warnings = self.deploy(resources, DisableRollback=True)
        for part in ("lacks CAPABILITY_IAM", "option DisableRollback", "did you mean RetentionInDays", "single parts of an API: Get",
                     *(f"{name} is only recorded" for name in ("TracingEnabled", "::Account", "VpcConfig", "::Permission", "KmsKeyId"))):
            self.assertIn(part, warnings)
        self.assertIn("Subnet is imported, but no stack exports it", warnings)
        role = resource("IAM::Role", RoleName="named")
        self.assertIn("lacks CAPABILITY_NAMED_IAM", self.deploy({"Role": role}, Capabilities=["CAPABILITY_IAM"]))

    def test_refusals(self):
        for reason, wrong in {
                "Absent is neither a parameter nor a resource": resource("UsagePlan", Description=ref("Absent")),
                "Absent is imported": resource("UsagePlanKey", KeyId=imported("Absent"), UsagePlanId="x"),
                "not a valid domain name": resource("DomainName", DomainName="no host"),
                "did you mean AWS::ApiGateway::ApiKey": resource("APIKey"),
                "needs a KeyId": resource("UsagePlanKey", UsagePlanId="x"),
                "DeletionPolicy must be one of": group("a") | {"DeletionPolicy": "retain"},
                "has no snapshots": group("a") | {"DeletionPolicy": "Snapshot"}}.items():
            with self.subTest(reason):
                self.assertRaisesRegex(ClientError, reason, self.deploy, {"Wrong": wrong})

    def test_invalid_names_are_refused_in_files_too(self):
        for reason, wrong in {"the FunctionName": function(FunctionName="fs fn"),
                              "the PathPart": resource("Resource", RestApiId=API, ParentId=ROOT_ID, PathPart="mo{ck")}.items():
            resources = rest_api("a") | {"Wrong": wrong}
            self.assertRaisesRegex(ClientError, reason, self.deploy, resources)
            write(self.node.folder, {"t.json": {"Resources": resources}, "other.yaml": settings(stacks=[{"template": "t.json"}])})
            result = command("validate", "--config", "other.yaml", folder=self.node.folder)
            self.assertNotEqual(result.returncode, 0)
            self.assertIn(reason, result.stdout + result.stderr)

    def test_a_key_and_a_plan_from_outside_are_linked_and_unlinked(self):
        key, plan = self.aws.create_api_key(name="outside")["id"], self.aws.create_usage_plan(name="outside")["id"]
        links = PLAN | {"Bound": resource("ApiKey"), "A": resource("UsagePlanKey", KeyId=key, UsagePlanId=plan),
                        "B": resource("UsagePlanKey", KeyId=ref("Bound"), UsagePlanId=ref("Plan"))}
        self.deploy(links, Tags=[{"Key": "existing:Bound", "Value": key}])
        self.deploy({"A": links["A"]}, "again", fails="A: ")
        self.assertEqual([set(each["plans"]) for each in admin(self.node, "/api-keys")["keys"]],
                         [{f"aws.{plan}", f"aws.{self.physical('Plan')}"}])
        self.delete()
        self.assertEqual([each["plans"] for each in admin(self.node, "/api-keys")["keys"]], [[]])
