"""The listings of the management APIs, called by boto3: pages that survive deletions, and filters."""
import io
import json
import unittest
import zipfile

from support.deployers import ClientError, client, mock_api, settings
from support.harness import Gateway, wait_until

NAMES = ["a", "b", "c", "d", "e"]
TRUST = json.dumps({"Statement": [{"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}]})


def archive():
    content, entry = io.BytesIO(), zipfile.ZipInfo("bootstrap")
    entry.external_attr = 0o100755 << 16
    with zipfile.ZipFile(content, "w") as file:
        file.writestr(entry, "#!/bin/sh\n")
    return {"ZipFile": content.getvalue()}


def pages(aws, operation, size=2, **parameters):
    return aws.get_paginator(operation).paginate(**parameters, PaginationConfig={"PageSize": size})


def drain(listing, member, name, delete):
    """Deletes the items of each page before it fetches the next, and returns their names."""
    seen = []
    for page in listing:
        assert len(page[member]) <= 2, page[member]
        for item in page[member]:
            seen.append(item[name])
            delete(item)
    return seen


class Listings(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Gateway(settings(function_host={"isolation": "none"})))

    def assert_refused(self, code, operation, **parameters):
        with self.assertRaises(ClientError) as raised:
            operation(**parameters)
        self.assertEqual(raised.exception.response["Error"]["Code"], code)

    def test_functions_and_their_versions(self):
        aws = client(self.node, "lambda")
        for name in NAMES:
            aws.create_function(FunctionName=name, Runtime="provided.al2023", Role="arn:aws:iam::123456789012:role/a", Handler="x",
                                Code=archive(), Publish=True)
            aws.create_alias(FunctionName="a", Name=name, FunctionVersion="1")
        arns = [item["FunctionArn"] for page in pages(aws, "list_functions", 3, FunctionVersion="ALL") for item in page["Functions"]]
        self.assertEqual([arn.split(":function:")[1] for arn in arns],
                         [f"{name}:{version}" for name in NAMES for version in ("$LATEST", 1)])
        self.assertEqual(aws.list_functions(MasterRegion="ALL", FunctionVersion="ALL")["Functions"], [])
        self.assert_refused("InvalidParameterValueException", aws.list_functions, Marker="2")
        aws.update_function_configuration(FunctionName="a", Timeout=9)
        second = aws.publish_version(FunctionName="a")["Version"]
        aws.update_alias(FunctionName="a", Name="b", RoutingConfig={"AdditionalVersionWeights": {second: 0.1}})
        self.assertEqual([alias["Name"] for alias in aws.list_aliases(FunctionName="a", FunctionVersion=second)["Aliases"]], ["b"])
        self.assertEqual(drain(pages(aws, "list_aliases", FunctionName="a"), "Aliases", "Name",
                               lambda item: aws.delete_alias(FunctionName="a", Name=item["Name"])), NAMES)
        self.assertEqual(drain(pages(aws, "list_functions"), "Functions", "FunctionName",
                               lambda item: aws.delete_function(FunctionName=item["FunctionName"])), NAMES)

    def test_layers(self):
        aws = client(self.node, "lambda")
        for number in range(1, 12):
            aws.publish_layer_version(LayerName="layer", Content=archive(),
                                      CompatibleRuntimes=["python3.12" if number < 3 else "nodejs20.x"],
                                      CompatibleArchitectures=["arm64" if number == 1 else "x86_64"])
        layers = aws.list_layers(CompatibleRuntime="python3.12")["Layers"]
        self.assertEqual([layer["LatestMatchingVersion"]["Version"] for layer in layers], [2])
        self.assertEqual(aws.list_layers(CompatibleRuntime="nodejs20.x", CompatibleArchitecture="arm64")["Layers"], [])
        versions = pages(aws, "list_layer_versions", LayerName="layer", CompatibleArchitecture="x86_64")
        self.assertEqual(drain(versions, "LayerVersions", "Version",
                               lambda item: aws.delete_layer_version(LayerName="layer", VersionNumber=item["Version"])),
                         [*range(11, 1, -1)])

    def test_buckets_and_objects(self):
        aws = client(self.node, "s3", s3={"addressing_style": "path"})
        for name in ("one", "other", "two"):
            aws.create_bucket(Bucket=name)
        self.assertEqual([[bucket["Name"] for bucket in page["Buckets"]] for page in pages(aws, "list_buckets", 1, Prefix="o")],
                         [["one"], ["other"]])
        self.assertEqual(aws.list_buckets(BucketRegion="eu-west-3")["Buckets"], [])
        for key in ("a/1", "a/2", "a/b/3", "b +%41\x01", "c/1", "c/2", "d"):
            aws.put_object(Bucket="one", Key=key, Body=b"x")

        def listed(operation, **parameters):
            return [item.get("Key") or item["Prefix"] for page in pages(aws, operation, 1, Bucket="one", **parameters)
                    for item in page.get("Contents", []) + page.get("CommonPrefixes", [])]
        for operation in ("list_objects", "list_objects_v2"):
            self.assertEqual(listed(operation, Delimiter="/"), ["a/", "b +%41\x01", "c/", "d"])
            self.assertEqual(listed(operation, Delimiter="/", Prefix="a/"), ["a/1", "a/2", "a/b/"])
        self.assertEqual(listed("list_objects_v2", StartAfter="c/1"), ["c/2", "d"])
        self.assertEqual(aws.list_objects_v2(Bucket="one", MaxKeys=0)["KeyCount"], 0)

    def test_roles(self):
        aws = client(self.node, "iam")
        for name in NAMES:
            aws.create_role(RoleName=name, Path="/team/", AssumeRolePolicyDocument=TRUST)
        aws.create_role(RoleName="kept", AssumeRolePolicyDocument=TRUST)
        for policy in ("service-role/AWSLambdaBasicExecutionRole", "AmazonS3ReadOnlyAccess"):
            aws.attach_role_policy(RoleName="kept", PolicyArn=f"arn:aws:iam::aws:policy/{policy}")
        attached = aws.list_attached_role_policies(RoleName="kept", PathPrefix="/service-role/")["AttachedPolicies"]
        self.assertEqual([policy["PolicyName"] for policy in attached], ["AWSLambdaBasicExecutionRole"])
        self.assertEqual(drain(pages(aws, "list_roles", PathPrefix="/team/"), "Roles", "RoleName",
                               lambda item: aws.delete_role(RoleName=item["RoleName"])), NAMES)

    def test_log_groups_and_events(self):
        aws = client(self.node, "logs")
        for name in NAMES:
            aws.create_log_group(logGroupName=f"/paged/{name}")
        aws.put_log_events(logGroupName="/paged/a", logStreamName="s",
                           logEvents=[{"timestamp": at + 1, "message": name} for at, name in enumerate(NAMES)])
        newest = pages(aws, "filter_log_events", logGroupName="/paged/a", startFromHead=False)
        self.assertEqual([event["message"] for page in newest for event in page["events"]], NAMES[::-1])
        self.assertEqual(aws.describe_log_groups(logGroupClass="INFREQUENT_ACCESS")["logGroups"], [])
        self.assertEqual(aws.describe_log_groups(includeLinkedAccounts=True, accountIdentifiers=["999999999999"])["logGroups"], [])
        self.assertEqual(drain(pages(aws, "describe_log_groups", logGroupNamePrefix="/paged/"), "logGroups", "logGroupName",
                               lambda item: aws.delete_log_group(logGroupName=item["logGroupName"])), [f"/paged/{name}" for name in NAMES])

    def test_rules(self):
        aws = client(self.node, "events")
        for name in NAMES:
            aws.put_rule(Name=name, ScheduleExpression="rate(1 day)")
        aws.put_rule(Name="elsewhere", EventPattern="{}", EventBusName="other")
        self.assertEqual([rule["Name"] for rule in aws.list_rules(EventBusName="other")["Rules"]], ["elsewhere"])
        self.assertEqual(drain(pages(aws, "list_rules", EventBusName="default"), "Rules", "Name",
                               lambda item: aws.delete_rule(Name=item["Name"])), NAMES)

    def test_a_call_for_another_bus_leaves_a_rule_alone(self):
        aws = client(self.node, "events")
        for own, other in (("default", "orders"), ("orders", "default")):
            arn = aws.put_rule(Name="kept", EventPattern="{}", EventBusName=own)["RuleArn"]
            self.assert_refused("ResourceNotFoundException", aws.list_targets_by_rule, Rule="kept", EventBusName=other)
            self.assert_refused("ResourceNotFoundException", aws.disable_rule, Name="kept", EventBusName=other)
            self.assert_refused("ValidationException", aws.put_rule, Name="kept", EventPattern="{}", EventBusName=other)
            aws.delete_rule(Name="kept", EventBusName=other)
            self.assertEqual(aws.describe_rule(Name="kept", EventBusName=own)["State"], "ENABLED")
            self.assertEqual(aws.list_tags_for_resource(ResourceARN=arn)["Tags"], [])
            aws.delete_rule(Name="kept", EventBusName=own)

    def test_logging_configurations_by_their_owner(self):
        aws = client(self.node, "wafv2")
        visible = {"SampledRequestsEnabled": False, "CloudWatchMetricsEnabled": False, "MetricName": "acl"}
        arn = aws.create_web_acl(Name="acl", Scope="REGIONAL", DefaultAction={"Allow": {}}, VisibilityConfig=visible)["Summary"]["ARN"]
        aws.put_logging_configuration(LoggingConfiguration={
            "ResourceArn": arn, "LogDestinationConfigs": ["arn:aws:logs:us-east-1:000000000000:log-group:aws-waf-logs-acl"]})
        for operation in (aws.get_logging_configuration, aws.delete_logging_configuration):
            self.assert_refused("WAFNonexistentItemException", operation, ResourceArn=arn, LogScope="SECURITY_LAKE")
        self.assertEqual([len(aws.list_logging_configurations(Scope="REGIONAL", LogScope=scope)["LoggingConfigurations"])
                          for scope in ("CUSTOMER", "SECURITY_LAKE")], [1, 0])

    def test_shared_parameters(self):
        aws = client(self.node, "ssm")
        aws.put_parameter(Name="own", Value="x", Type="String")
        self.assertEqual([len(aws.describe_parameters(Shared=shared)["Parameters"]) for shared in (False, True)], [1, 0])

    def test_filters_that_cannot_be_applied_are_refused(self):
        iam, metrics, rest = (client(self.node, name) for name in ("iam", "cloudwatch", "apigateway"))
        api = rest.create_rest_api(name="documented")["id"]
        for operation, name, value, others in (
                (iam.list_policies, "Scope", "local", {}), (iam.list_policies, "PolicyUsageFilter", "Boundary", {}),
                (metrics.list_metrics, "OwningAccount", "999999999999", {}), (metrics.list_metrics, "RecentlyActive", "PT1H", {}),
                (rest.get_documentation_parts, "locationStatus", "undocumented", {"restApiId": api})):
            with self.subTest(name), self.assertRaisesRegex(ClientError, name):
                operation(**{name: value}, **others)

    def test_stack_resources_and_templates(self):
        aws = client(self.node, "cloudformation")

        def template(group):
            return json.dumps({"Resources": {"Group": {"Type": "AWS::Logs::LogGroup", "Properties": {"LogGroupName": group}}}})
        aws.create_stack(StackName="stack", TemplateBody=template("first"))
        wait_until(lambda: aws.describe_stacks(StackName="stack")["Stacks"][0]["StackStatus"] == "CREATE_COMPLETE", "the stack exists")
        resources = aws.describe_stack_resources(StackName="stack")["StackResources"]
        self.assertEqual(aws.describe_stack_resources(PhysicalResourceId=resources[0]["PhysicalResourceId"])["StackResources"], resources)
        self.assert_refused("ValidationError", aws.describe_stack_resources, StackName="stack", PhysicalResourceId="other")
        self.assert_refused("ValidationError", aws.list_stacks, NextToken="2")
        aws.create_change_set(StackName="stack", ChangeSetName="next", TemplateBody=template("second"))
        self.assertEqual(aws.get_template(StackName="stack", ChangeSetName="next")["TemplateBody"], json.loads(template("second")))

    def test_api_gateway_when_the_next_item_is_deleted_too(self):
        aws, v2 = client(self.node), client(self.node, "apigatewayv2")
        api = mock_api(aws, "ok")["restApiId"]
        deployments = [aws.create_deployment(restApiId=api)["id"] for _ in NAMES][::-1]
        first = aws.get_deployments(restApiId=api, limit=2)
        self.assertEqual([item["id"] for item in first["items"]], deployments[:2])
        for deployment in deployments[:3]:
            aws.delete_deployment(restApiId=api, deploymentId=deployment)
        self.assertEqual([item["id"] for item in aws.get_deployments(restApiId=api, position=first["position"])["items"]], deployments[3:])
        http = v2.create_api(Name="http", ProtocolType="HTTP")["ApiId"]
        for name in NAMES:
            v2.create_route(ApiId=http, RouteKey=f"GET /{name}")
        routes = drain(pages(v2, "get_routes", ApiId=http), "Items", "RouteKey",
                       lambda item: v2.delete_route(ApiId=http, RouteId=item["RouteId"]))
        self.assertEqual(sorted(routes), [f"GET /{name}" for name in NAMES])

    def test_domains_of_other_accounts(self):
        aws = client(self.node)
        aws.create_domain_name(domainName="shop.example.test")
        self.assertEqual([len(aws.get_domain_names(resourceOwner=owner)["items"]) for owner in ("SELF", "OTHER_ACCOUNTS")], [1, 0])
        self.assert_refused("NotFoundException", aws.get_base_path_mappings, domainName="shop.example.test", domainNameId="abc")
