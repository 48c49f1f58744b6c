"""Stands in for the CDK's CLI, with the calls of `deployStack`, `destroyStack` and `FileAssetHandler` in aws/aws-cdk-cli (7ff50e77f)."""
import contextlib
import json
import uuid

from support import deployers
from support.deployers import ClientError, boto3, botocore
from support.harness import wait_until
from support.isolated_cluster import zipped

CHANGE_SET = "cdk-deploy-change-set"


@contextlib.contextmanager
def tolerating(code, message=None):
    """The CLI recognizes some errors by their exact text."""
    try:
        yield
    except ClientError as error:
        if error.response["Error"]["Code"] != code or message not in (None, error.response["Error"]["Message"]):
            raise


class CDK:
    def __init__(self, test, endpoint):
        self.test, self.endpoint, self.session = test, endpoint, boto3.session.Session()
        self.account = self.client("sts").get_caller_identity()["Account"]
        self.uploads, self.events = 0, []

    def client(self, service, role=None):
        keys = {"AccessKeyId": deployers.KEY, "SecretAccessKey": deployers.SECRET, "SessionToken": None}
        if role:
            keys = self.client("sts").assume_role(RoleArn=role, RoleSessionName="aws-cdk-tester")["Credentials"]
        return self.test.enterContext(contextlib.closing(self.session.client(
            service, "us-east-1", endpoint_url=self.endpoint, config=botocore.config.Config(proxies={}),
            aws_access_key_id=keys["AccessKeyId"], aws_secret_access_key=keys["SecretAccessKey"], aws_session_token=keys["SessionToken"])))

    def bootstrap(self, template, **parameters):
        given = [{"ParameterKey": key, "ParameterValue": value} for key, value in parameters.items()]
        return self.change(self.client("cloudformation"), "CDKToolkit", TemplateBody=template, Parameters=given)

    def deploy(self, assembly, name):
        """Returns the stack's outputs, or None if there was nothing to change."""
        artifacts = self.manifest(assembly / "manifest.json")["artifacts"]
        stack = artifacts[name]["properties"]
        reader = self.client("cloudformation", stack["lookupRole"]["arn"])
        if self.lookup(reader, name):
            self.test.assertIn("Resources", reader.get_template(StackName=name, TemplateStage="Original")["TemplateBody"])
        version = self.client("ssm", stack["assumeRoleArn"]).get_parameter(Name=stack["bootstrapStackVersionSsmParameter"])
        self.test.assertGreaterEqual(int(version["Parameter"]["Value"]), stack["requiresBootstrapStackVersion"])
        for asset in self.manifest(assembly / artifacts[f"{name}.assets"]["properties"]["file"])["files"].values():
            for destination in asset["destinations"].values():
                self.publish(assembly / asset["source"]["path"], destination)
        stacks = self.client("cloudformation", stack["assumeRoleArn"])
        with contextlib.suppress(ClientError):
            self.lookup(stacks, "CDKToolkit")
        declared = json.loads((assembly / stack["templateFile"]).read_text())["Parameters"]
        previous = [{"ParameterKey": old["ParameterKey"], "UsePreviousValue": True}
                    for old in (self.lookup(stacks, name) or {}).get("Parameters", []) if old["ParameterKey"] in declared]
        address = stack["stackTemplateAssetObjectUrl"].replace("s3:/", self.endpoint)
        return self.change(stacks, name, TemplateURL=address, Parameters=previous, RoleARN=stack["cloudFormationExecutionRoleArn"])

    def destroy(self, assembly, name):
        stack = self.manifest(assembly / "manifest.json")["artifacts"][name]["properties"]
        stacks = self.client("cloudformation", stack["assumeRoleArn"])
        arn = self.lookup(stacks, name)["StackId"]
        stacks.delete_stack(StackName=arn, RoleARN=stack["cloudFormationExecutionRoleArn"], ClientRequestToken=str(uuid.uuid4()))
        self.test.assertEqual(self.monitor(stacks, arn)["StackStatus"], "DELETE_COMPLETE")

    def manifest(self, path):
        text = path.read_text().replace("${AWS::AccountId}", self.account)
        return json.loads(text.replace("${AWS::Region}", "us-east-1").replace("${AWS::Partition}", "aws"))

    def publish(self, source, destination):
        s3, bucket, key = self.client("s3", destination["assumeRoleArn"]), destination["bucketName"], destination["objectKey"]
        s3.get_bucket_location(Bucket=bucket)
        if any(found["Key"] == key for found in s3.list_objects_v2(Bucket=bucket, Prefix=key, MaxKeys=1).get("Contents", [])):
            return
        with tolerating("ServerSideEncryptionConfigurationNotFoundError"):
            s3.get_bucket_encryption(Bucket=bucket)
        files = {str(file.relative_to(source)): file.read_bytes() for file in source.rglob("*") if file.is_file()}
        body, kind = (zipped(files), "application/zip") if source.is_dir() else (source.read_bytes(), "application/json")
        s3.put_object(Bucket=bucket, Key=key, Body=body, ContentType=kind, ChecksumAlgorithm="SHA256")
        self.uploads += 1

    @staticmethod
    def lookup(stacks, name):
        with tolerating("ValidationError", f"Stack with id {name} does not exist"):
            return stacks.describe_stacks(StackName=name)["Stacks"][0]
        return None

    def change(self, stacks, name, **request):
        stack = self.lookup(stacks, name)
        if stack:
            stacks.delete_change_set(StackName=name, ChangeSetName=CHANGE_SET)
            with tolerating("ChangeSetNotFound"):
                self.test.fail(stacks.describe_change_set(StackName=name, ChangeSetName=CHANGE_SET))
        made = stacks.create_change_set(
            StackName=name, ChangeSetName=CHANGE_SET, ClientToken=f"create{uuid.uuid4()}", Description="From the CDK", Tags=[],
            ChangeSetType="UPDATE" if stack and stack["StackStatus"] != "REVIEW_IN_PROGRESS" else "CREATE",
            ImportExistingResources=False, IncludeNestedStacks=True, DeploymentConfig={"Mode": "STANDARD"},
            Capabilities=["CAPABILITY_IAM", "CAPABILITY_NAMED_IAM", "CAPABILITY_AUTO_EXPAND"], **request)
        ids = {"StackName": made["StackId"], "ChangeSetName": made["Id"]}
        described = stacks.describe_change_set(**ids)
        if described.get("StatusReason", "").startswith(("No updates are to be performed.", "The submitted information didn't")):
            stacks.delete_change_set(**ids)
            return None
        self.test.assertEqual(described["Status"], "CREATE_COMPLETE", described.get("StatusReason"))
        stacks.execute_change_set(StackName=name, ChangeSetName=made["Id"], ClientRequestToken=f"exec{uuid.uuid4()}")
        stack = self.monitor(stacks, made["StackId"])
        self.test.assertIn(stack["StackStatus"], ("CREATE_COMPLETE", "UPDATE_COMPLETE"), stack.get("StackStatusReason"))
        return {output["OutputKey"]: output["OutputValue"] for output in stack.get("Outputs", [])}

    def monitor(self, stacks, arn):
        def state():
            return self.lookup(stacks, arn) or {"StackStatus": "DELETE_COMPLETE"}
        wait_until(lambda: not state()["StackStatus"].endswith("_IN_PROGRESS"), "the stack is stable", 180)
        with tolerating("ValidationError", f"Stack [{arn}] does not exist"):
            self.events = stacks.describe_stack_events(StackName=arn)["StackEvents"]
        return state()
