"""S3's settings and versions, managed policies, sessions, parameters, and the services that a node lacks."""
import base64
import datetime
import hashlib
import json
import unittest.mock

from support import deployers
from support.clock import Clock
from support.deployer_case import Case, Key, configuration, mock, node
from support.deployers import ClientError, boto3, botocore, client
from support.harness import ROOT, wait_until
from support.isolated_cluster import handler, zipped
from support.serverless import command, node_with
from test_deployer_permissions import reload

ACCOUNT = "000000000000"
PERMISSIONS = {"shop": {"prefixes": ["shop"]}, "audit": {"read_only": True}, "granted": {"roles": ["operator"]}, "rotated": {}}


def policy(effect, action="execute-api:Invoke", **more):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": effect, "Action": action, **(more or {"Resource": "*"})}]})


TRUST = policy("Allow", "sts:AssumeRole", Principal={"AWS": f"arn:aws:iam::{ACCOUNT}:root"})


class Services(Case):
    @classmethod
    def setUpClass(cls):
        cls.clock = cls.enterClassContext(Clock())
        cls.gateway = cls.enterClassContext(node(configuration(PERMISSIONS), **cls.clock.environment))
        cls.key, cls.ssm, cls.clients = Key(cls.gateway), client(cls.gateway, "ssm"), boto3.session.Session()
        cls.s3, cls.iam = cls.key.s3, cls.key.iam

    def fails(self, code, operation, /, **arguments):
        with self.assertRaises(ClientError) as caught:
            operation(**arguments)
        self.assertEqual(caught.exception.response["Error"]["Code"], code, caught.exception)
        return caught.exception.response["Error"]["Message"]

    def bucket(self, name, versioning=None):
        self.s3.create_bucket(Bucket=name)
        if versioning:
            self.s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": versioning})
        return {"Bucket": name, "Key": "a b+c"}

    def test_an_object_has_its_md5_and_its_own_metadata(self):
        place, md5 = self.bucket("metadata"), hashlib.md5(b"code")
        given = {"CacheControl": "max-age=5", "ContentType": "text/plain", "Metadata": {"blob": "0" * 64}, "StorageClass": "ONEZONE_IA"}
        upload = {**place, "UploadId": self.s3.create_multipart_upload(**place, **given, Tagging="a=%3C1")["UploadId"]}
        parts = [{"PartNumber": n, "ETag": self.s3.upload_part(**upload, PartNumber=n, Body=b"code")["ETag"]} for n in (1, 2)]
        self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
        head = self.s3.head_object(**place)
        self.assertEqual({name: head[name] for name in given}, given)
        self.assertEqual(head["ETag"], f'"{hashlib.md5(md5.digest() * 2).hexdigest()}-2"')
        self.assertEqual(self.s3.get_object_tagging(**place)["TagSet"], [{"Key": "a", "Value": "<1"}])
        self.s3.put_object(**place, Body=b"code", IfMatch=head["ETag"])
        self.fails("PreconditionFailed", self.s3.put_object, **place, Body=b"late", IfMatch=head["ETag"])
        self.fails("PreconditionFailed", self.s3.put_object, **place, Body=b"late", IfNoneMatch="*")
        self.fails("InvalidDigest", self.s3.put_object, **place, Body=b"torn", ContentMD5=md5.hexdigest())
        self.fails("BadDigest", self.s3.put_object_tagging, **place, Tagging={"TagSet": []}, ContentMD5="A" * 22 + "==")
        self.fails("BadDigest", self.s3.put_object, **place, Body=b"torn", ContentMD5=base64.b64encode(md5.digest()).decode())
        head = self.s3.head_object(**place)
        self.assertEqual((head["ETag"], head.get("CacheControl"), head["Metadata"]), (f'"{md5.hexdigest()}"', None, {}))
        self.fails("304", self.s3.get_object, **place, IfNoneMatch=head["ETag"])

    def test_versions_outlive_deletion_and_can_be_deleted_page_by_page(self):
        place = self.bucket("versions")
        self.s3.put_object(**place, Body=b"0")
        self.bucket("versions", "Enabled")
        ids = ["null", *(self.s3.put_object(**place, Body=body)["VersionId"] for body in (b"1", b"2"))]
        marker = self.s3.delete_object(**place)["VersionId"]
        self.fails("NoSuchKey", self.s3.get_object, **place)
        self.fails("BucketNotEmpty", self.s3.delete_bucket, Bucket="versions")
        self.assertEqual([self.s3.get_object(**place, VersionId=version)["Body"].read() for version in ids], [b"0", b"1", b"2"])
        for key, reason in (("shop", "limited to names"), ("audit", "read-only")):
            self.denied(reason, client(self.gateway, "s3", key).get_object, **place, VersionId=ids[1])
        self.s3.delete_object(**place, VersionId=marker)
        self.assertEqual(self.s3.head_object(**place)["VersionId"], ids[2])

        def pages():
            return self.s3.get_paginator("list_object_versions").paginate(Bucket="versions", PaginationConfig={"PageSize": 2})
        self.assertEqual(list(pages().search("Versions[].[VersionId, IsLatest]")), [[ids[2], True], [ids[1], False], ["null", False]])
        for page in pages():
            listed = [{"Key": version["Key"], "VersionId": version["VersionId"]} for version in page["Versions"]]
            self.assertEqual(self.s3.delete_objects(Bucket="versions", Delete={"Objects": listed})["Deleted"], listed)
        self.s3.delete_bucket(Bucket="versions")

    def test_functions_and_stacks_run_the_version_of_the_code_that_they_name(self):
        place = self.bucket("code", "Enabled")
        old, _ = [self.s3.put_object(**place, Body=zipped({"index.js": handler(number)}))["VersionId"] for number in (1, 2)]
        self.key.upload("pinned", "any", Code={"S3Bucket": "code", "S3Key": place["Key"], "S3ObjectVersion": old})
        self.key.stack("pinned", {"F": {"Type": "AWS::Serverless::Function", "Properties": {
            "FunctionName": "stacked", "Runtime": "nodejs20.x", "Handler": "index.handler", "Timeout": 30,
            "CodeUri": {**place, "Version": old}}}})
        self.assertEqual([self.key.environment(name) for name in ("pinned", "stacked")], [1, 1])

    def test_a_bucket_setting_is_honoured_refused_or_warned_of(self):
        place = self.bucket("settings")
        self.fails("NoSuchPublicAccessBlockConfiguration", self.s3.get_public_access_block, Bucket="settings")
        self.s3.put_public_access_block(Bucket="settings", PublicAccessBlockConfiguration={"BlockPublicAcls": True})
        self.assertEqual(self.s3.get_public_access_block(Bucket="settings")["PublicAccessBlockConfiguration"], {"BlockPublicAcls": True})
        self.fails("AccessControlListNotSupported", self.s3.put_bucket_acl, Bucket="settings", ACL="public-read")
        self.fails("NotImplemented", self.s3.put_bucket_policy, Bucket="settings", Policy=policy("Deny", "s3:*"))
        self.fails("NotImplemented", self.s3.put_object, **place, ObjectLockLegalHoldStatus="ON")
        self.fails("NotImplemented", self.s3.create_bucket, Bucket="locked", ObjectLockEnabledForBucket=True)
        rules = [{"Status": "Enabled", "Filter": {"Prefix": "a"}, "Expiration": {"Days": 1}}]
        self.s3.put_bucket_lifecycle_configuration(Bucket="settings", LifecycleConfiguration={"Rules": rules})
        self.assertEqual(self.s3.get_bucket_lifecycle_configuration(Bucket="settings")["Rules"], rules)
        wait_until(lambda: "no object expires" in self.gateway.process.output, "the audit line has the warning")

    def test_s3_control_edits_the_tags_of_a_bucket(self):
        control, bucket = client(self.gateway, "s3control"), {"AccountId": ACCOUNT, "ResourceArn": "arn:aws:s3:::tagged"}
        control.meta.events.register("before-sign", lambda request, **_: setattr(request, "url", request.url.replace(f"{ACCOUNT}.", "")))
        self.fails("NoSuchBucket", control.list_tags_for_resource, **bucket)
        tags = [{"Key": key, "Value": "<&>"} for key in "abcd"]
        self.s3.create_bucket(Bucket="tagged", CreateBucketConfiguration={"Tags": tags[:3]})
        control.tag_resource(**bucket, Tags=tags[3:])
        control.untag_resource(**bucket, TagKeys=["a", "b"])
        self.assertEqual(control.list_tags_for_resource(**bucket)["Tags"], tags[2:])
        self.assertEqual(self.s3.get_bucket_tagging(Bucket="tagged")["TagSet"], tags[2:])

    def test_the_default_version_of_a_managed_policy_decides_what_its_roles_may_call(self):
        api = self.key.deploy("signed", {"/signed": mock("signed", "iam")})
        arn = self.iam.create_policy(PolicyName="calls", Path="/team/", PolicyDocument=policy("Allow"))["Policy"]["Arn"]
        self.iam.create_role(RoleName="caller", AssumeRolePolicyDocument=TRUST)
        self.key.upload("caller", "caller")
        self.key.stack("callers", {"F": {"Type": "AWS::Serverless::Function", "Properties": {
            "FunctionName": "second", "Runtime": "nodejs20.x", "Handler": "index.handler", "Timeout": 30, "Policies": [arn],
            "InlineCode": handler("JSON.stringify(process.env)")}}})
        callers = [self.key.credentials(name) for name in ("caller", "second")]

        def results():
            return [self.signed(api, caller) for caller in callers]
        self.assertEqual(results(), [403, "signed"])
        self.iam.attach_role_policy(RoleName="caller", PolicyArn=arn)
        self.assertEqual(results(), ["signed", "signed"])
        self.assertEqual(self.signed("orders", callers[0]), 403)
        self.fails("DeleteConflict", self.iam.delete_policy, PolicyArn=arn)
        self.iam.create_policy_version(PolicyArn=arn, PolicyDocument=policy("Deny"), SetAsDefault=True)
        self.assertEqual(results(), [403, 403])
        self.iam.set_default_policy_version(PolicyArn=arn, VersionId="v1")
        self.iam.detach_role_policy(RoleName="caller", PolicyArn=arn)
        self.assertEqual(results(), [403, "signed"])

    def test_a_policy_cannot_be_changed_by_a_key_that_may_not_change_its_roles(self):
        shop, granted = (client(self.gateway, "iam", key) for key in ("shop", "granted"))
        self.denied("limited to names", shop.create_policy, PolicyName="other", PolicyDocument=policy("Deny"))
        arn = shop.create_policy(PolicyName="shop", PolicyDocument=policy("Deny"))["Policy"]["Arn"]
        granted.create_role(RoleName="operator", AssumeRolePolicyDocument=TRUST)
        granted.attach_role_policy(RoleName="operator", PolicyArn=arn)
        for iam, reason in ((shop, "limited to names"), (self.iam, "operator's role")):
            self.denied(reason, iam.create_policy_version, PolicyArn=arn, PolicyDocument=policy("Allow"), SetAsDefault=True)
        self.fails("DeleteConflict", shop.delete_policy, PolicyArn=arn)

    def test_a_stack_warns_of_the_policies_of_a_role_without_a_function(self):
        self.key.stack("idle", {"Role": {"Type": "AWS::IAM::Role", "Properties": {
            "AssumeRolePolicyDocument": TRUST, "Policies": [{"PolicyName": "calls", "PolicyDocument": json.loads(policy("Allow"))}]}}})
        self.assertIn("no function of this stack has the role", str(self.key.stacks.describe_stack_events(StackName="idle")))

    def role(self, name, trust=TRUST):
        return {"RoleArn": self.iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust)["Role"]["Arn"], "RoleSessionName": "job"}

    def session(self, service, keys):
        return self.clients.client(
            service, "us-east-1", endpoint_url=deployers.endpoint(self.gateway), config=botocore.config.Config(proxies={}),
            aws_access_key_id=keys["AccessKeyId"], aws_secret_access_key=keys["SecretAccessKey"], aws_session_token=keys["SessionToken"])

    def test_a_session_has_the_permissions_of_its_key(self):
        role = self.role("shop-admin")
        self.iam.attach_role_policy(RoleName="shop-admin", PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess")
        shop, audit = (client(self.gateway, "sts", key).assume_role(**role)["Credentials"] for key in ("shop", "audit"))
        self.assertEqual(self.session("sts", shop).get_caller_identity()["Arn"], f"arn:aws:sts::{ACCOUNT}:assumed-role/shop-admin/job")
        self.session("s3", shop).create_bucket(Bucket="shop-own")
        self.denied("limited to names", self.session("s3", shop).create_bucket, Bucket="other")
        self.denied("read-only", self.session("s3", audit).create_bucket, Bucket="other")
        self.fails("InvalidClientTokenId", self.session("s3", {**audit, "SessionToken": shop["SessionToken"]}).list_buckets)
        self.fails("SignatureDoesNotMatch", self.session("s3", {**shop, "SecretAccessKey": audit["SecretAccessKey"]}).list_buckets)
        api = self.key.deploy("shop", {"/signed": mock("signed", "iam")})
        self.assertEqual(self.signed(api, [shop["AccessKeyId"], shop["SecretAccessKey"], shop["SessionToken"]]), 403)
        wait_until(lambda: "policies do not limit it" in self.gateway.process.output, "the audit line has the warning")
        self.assertNotIn(shop["SecretAccessKey"], self.gateway.process.output)

    def test_a_session_needs_trust_and_ends_with_its_time_or_its_secret(self):
        sts, role = client(self.gateway, "sts", "rotated"), self.role("brief")
        for_lambda = self.role("service", policy("Allow", "sts:AssumeRole", Principal={"Service": "lambda.amazonaws.com"}))
        self.assertIn("trust policy", self.fails("AccessDenied", sts.assume_role, **for_lambda))
        self.fails("ValidationError", sts.assume_role, **role, Policy=policy("Deny"))
        self.fails("ValidationError", sts.assume_role, **role, PolicyArns=[{"arn": "arn:aws:iam::aws:policy/ReadOnlyAccess"}])
        self.fails("ValidationError", sts.assume_role, **role, DurationSeconds=3601)
        keys = sts.assume_role(**role, DurationSeconds=900)["Credentials"]
        session = self.session("sts", keys)
        self.assertEqual(session.assume_role(**role)["Credentials"]["Expiration"], keys["Expiration"])
        self.clock.advance(1000)
        try:
            with unittest.mock.patch("botocore.auth.get_current_datetime", lambda: datetime.datetime.utcfromtimestamp(self.clock.now())):
                self.fails("ExpiredToken", session.get_caller_identity)
        finally:
            self.clock.advance(-1000)
        self.gateway.config["admin"]["access_keys"]["rotated"] = "another-secret-for-this-key"
        reload(self.gateway)
        self.fails("InvalidClientTokenId", session.get_caller_identity)

    def test_parameters_have_versions_paths_and_owners(self):
        for name in ("/shop/a", "/shop/deep/b", "/shopping/c", "/other/d"):
            self.ssm.put_parameter(Name=name, Value="first", Type="SecureString")
        self.fails("ParameterAlreadyExists", self.ssm.put_parameter, Name="/shop/a", Value="second")
        self.fails("ValidationException", self.ssm.put_parameter, Name="/shop/a", Value="x" * 4097, Overwrite=True)
        self.assertEqual(self.ssm.put_parameter(Name="/shop/a", Value="second", Overwrite=True)["Version"], 2)
        shop, audit = (client(self.gateway, "ssm", key) for key in ("shop", "audit"))
        asked = [(shop, "/shop/a", True), (shop, "/shop/a:1", True), (shop, "/shop/a", False), (audit, "/shop/a:1", True)]
        values = [ssm.get_parameter(Name=name, WithDecryption=decrypts)["Parameter"]["Value"] for ssm, name, decrypts in asked]
        self.assertEqual(values, ["second", "first", "***", "***"])
        self.denied("limited to names", shop.get_parameter, Name="/other/d")
        for path, deep, names in (("/shop", False, "a"), ("/shop/", True, "ab"), ("/", True, "abc")):
            pages = shop.get_paginator("get_parameters_by_path").paginate(Path=path, Recursive=deep, PaginationConfig={"PageSize": 1})
            self.assertEqual("".join(name[-1] for name in pages.search("Parameters[].Name")), names)
        self.assertEqual(shop.delete_parameters(Names=["/shop/a", "/shop/z"])["InvalidParameters"], ["/shop/z"])
        self.fails("ParameterNotFound", shop.get_parameter, Name="/shop/a")

    def test_a_template_reads_the_plain_parameters_in_its_scope(self):
        def deploy(key, name, source):
            value = {"Fn::Sub": "${Given} {{resolve:ssm:" + source + ":1}}"}
            return key.stack(name, {"Copy": {"Type": "AWS::SSM::Parameter", "Properties": {"Type": "String", "Value": value}}},
                             Parameters={"Given": {"Type": "AWS::SSM::Parameter::Value<String>", "Default": source}},
                             Outputs={"Given": {"Value": {"Ref": "Given"}}})
        for name, kind, value in (("/plain", "String", "old"), ("/plain", "String", "new"), ("/secure", "SecureString", "secret")):
            self.ssm.put_parameter(Name=name, Value=value, Type=kind, Overwrite=True)
        deploy(self.key, "reads", "/plain")
        self.assertEqual(self.ssm.get_parameter(Name="reads-Copy")["Parameter"]["Value"], "new old")
        for key, source in ((self.key, "/secure"), (self.key, "/absent"), (Key(self.gateway, "shop"), "/plain")):
            self.assertIn(source, self.fails("ValidationError", deploy, key=key, name="shop", source=source))

    def test_a_slip_in_a_policy_or_a_role_is_refused_or_warned_of(self):
        denial, role = policy("Deny"), {"RoleName": "slip", "AssumeRolePolicyDocument": TRUST}
        for right, wrong, named in (("Deny", "deny", "Effect"), ("Action", "Actions", "Actions"), (":Invoke", ".Invoke", "SERVICE:NAME")):
            slip = {"PolicyName": "slip", "PolicyDocument": denial.replace(right, wrong)}
            self.assertIn(named, self.fails("MalformedPolicyDocument", self.iam.create_policy, **slip))
        trust = policy("Allow", "sts:AssumeRole", Principal="*", Conditions={"StringEquals": {"sts:ExternalId": "secret"}})
        self.assertIn("statement 1", self.fails("MalformedPolicyDocument", self.role, name="slip", trust=trust))
        self.key.stack("slip", {"R": {"Type": "AWS::IAM::Role", "Properties": {"RoleName": "lax", "AssumeRolePolicyDocument": trust}}})
        lax = {"RoleArn": self.iam.get_role(RoleName="lax")["Role"]["Arn"], "RoleSessionName": "job"}
        self.fails("AccessDenied", client(self.gateway, "sts").assume_role, **lax)
        self.fails("ValidationError", self.iam.create_role, **role, Path="team")
        self.fails("ValidationError", self.iam.create_role, **role, MaxSessionDuration=43201)
        self.iam.attach_role_policy(RoleName="lax", PolicyArn=f"arn:aws:iam::{ACCOUNT}:policy/absent")
        wait_until(lambda: "policy/absent; it has no effect" in self.gateway.process.output, "the audit line has the warning")

    def test_a_scope_covers_buckets_versions_and_what_a_stack_writes(self):
        place, shop = self.bucket("foreign", "Enabled"), Key(self.gateway, "shop")
        self.denied("limited to names", shop.s3.get_object, **place, VersionId=self.s3.put_object(**place)["VersionId"])
        for operation in shop.s3.list_objects_v2, shop.s3.list_object_versions, shop.s3.get_bucket_location:
            self.denied("limited to names", operation, Bucket="foreign")
        for name, kind, properties in (
                ("shop-value", "AWS::SSM::Parameter", {"Name": "/foreign", "Type": "String", "Value": "x"}),
                ("shop-logs", "Custom::LogRetention", {"ServiceToken": "x", "LogGroupName": "/aws/lambda/billing", "RetentionInDays": 1})):
            self.assertEqual(shop.stack(name, {"R": {"Type": kind, "Properties": properties}})["StackStatus"], "ROLLBACK_COMPLETE")
            self.assertIn("may not use", str(shop.stacks.describe_stack_events(StackName=name)))

    def test_a_client_that_puts_the_bucket_in_the_host_is_advised(self):
        self.bucket("hosted")
        config = botocore.config.Config(s3={"addressing_style": "virtual"}, proxies={"http": deployers.endpoint(self.gateway)})
        s3 = self.clients.client("s3", "us-east-1", endpoint_url="http://nodes.test", config=config, aws_access_key_id=deployers.KEY,
                                 aws_secret_access_key=deployers.SECRET)
        self.assertIn("path-style", self.fails("NotImplemented", s3.list_objects_v2, Bucket="hosted"))
        for key, code in (("a.xml", "MalformedXML"), ("folder/a.xml", "NoSuchBucket")):
            self.assertIn("path-style", self.fails(code, s3.put_object, Bucket="hosted", Key=key, Body=b"<a/>"))

    def test_a_new_bucket_keeps_its_ownership(self):
        self.s3.create_bucket(Bucket="owned", ObjectOwnership="ObjectWriter")
        slip = {"Rules": [{"ObjectOwnership": "Writer"}]}
        self.fails("InvalidArgument", self.s3.put_bucket_ownership_controls, Bucket="owned", OwnershipControls=slip)
        rules = self.s3.get_bucket_ownership_controls(Bucket="owned")["OwnershipControls"]["Rules"]
        self.assertEqual(rules, [{"ObjectOwnership": "ObjectWriter"}])

    def test_a_log_group_keeps_its_class_and_its_deletion_protection(self):
        logs = self.key.logs
        logs.create_log_group(logGroupName="kept", logGroupClass="INFREQUENT_ACCESS", deletionProtectionEnabled=True)
        groups = logs.describe_log_groups(logGroupClass="INFREQUENT_ACCESS")["logGroups"]
        self.assertEqual([group["logGroupName"] for group in groups], ["kept"])
        self.fails("ValidationException", logs.delete_log_group, logGroupName="kept")
        logs.put_log_group_deletion_protection(logGroupIdentifier="kept", deletionProtectionEnabled=False)
        logs.delete_log_group(logGroupName="kept")

    def test_a_missing_service_says_so_in_its_own_protocol(self):
        calls = {"dynamodb": "list_tables", "sqs": "list_queues", "sns": "list_topics", "ec2": "describe_vpcs", "eks": "list_clusters",
                 "route53": "list_hosted_zones", "arc-region-switch": "list_plans"}
        for service, operation in calls.items():
            message = self.fails("NotImplemented", getattr(client(self.gateway, service), operation))
            self.assertIn(f"does not provide the service {service}.", message)


class StoredRecords(unittest.TestCase):
    def test_the_fixture_opens_whole(self):
        gateway = node_with(deployers.settings(function_host={"isolation": "none"}), {})
        gateway.write(gateway.config)
        command("restore", str(ROOT / "Tests/Vectors/formats/supporting-services.zip"), folder=gateway.folder).check_returncode()
        key, ssm = Key(self.enterContext(gateway)), client(gateway, "ssm")
        listed = key.s3.list_object_versions(Bucket="code")
        versions = [key.s3.get_object(Bucket="code", Key="a", VersionId=version["VersionId"]) for version in listed["Versions"]]
        self.assertEqual([(item["Body"].read(), item["Metadata"]) for item in versions], [(b"new", {"n": "new"}), (b"old", {"n": "old"})])
        self.assertEqual(len(listed["DeleteMarkers"]), 1)
        self.assertEqual(key.s3.get_bucket_versioning(Bucket="code")["Status"], "Enabled")
        self.assertEqual(key.s3.get_public_access_block(Bucket="code")["PublicAccessBlockConfiguration"], {"BlockPublicAcls": True})
        history = ssm.get_parameter_history(Name="/shop/secret", WithDecryption=True)["Parameters"]
        self.assertEqual([version["Value"] for version in history], ["old", "new"])
        calls = {"PolicyArn": f"arn:aws:iam::{ACCOUNT}:policy/calls"}
        version = key.iam.get_policy_version(**calls, VersionId="v2")["PolicyVersion"]
        self.assertEqual((version["IsDefaultVersion"], version["Document"]), (True, json.loads(policy("Allow"))))
        self.assertEqual(key.iam.list_entities_for_policy(**calls)["PolicyRoles"][0]["RoleName"], "caller")
        tags = [key.s3.get_bucket_tagging(Bucket="code")["TagSet"], key.iam.list_policy_tags(**calls)["Tags"],
                ssm.list_tags_for_resource(ResourceType="Parameter", ResourceId="/shop/secret")["TagList"]]
        self.assertEqual(tags, [[{"Key": "team", "Value": "shop"}]] * 3)
        provisioned = key.functions.get_provisioned_concurrency_config(FunctionName="warm", Qualifier="1")
        self.assertEqual(provisioned["RequestedProvisionedConcurrentExecutions"], 1)
        self.assertEqual(key.functions.get_function_recursion_config(FunctionName="warm")["RecursiveLoop"], "Allow")
