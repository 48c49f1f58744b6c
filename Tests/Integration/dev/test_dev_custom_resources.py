"""`tidegate dev` runs the custom resources that load data."""
import json
import re
import unittest

from support.harness import full_only
from support.serverless import Project, command, function, write
from test_dev_obstacles import service
from test_dev_resources import IDS, PROBE, TABLE, Case, project, resource, sub

LOADER: str = """
import boto3, cfnresponse
def handler(event, context):
    given = event["ResourceProperties"]
    if given["Id"] == "bad": return cfnresponse.send(event, context, cfnresponse.FAILED, {}, reason="a bad id")
    boto3.resource("dynamodb").Table(given["Table"]).put_item(Item={"id": event["RequestType"] + given["Id"]})
    cfnresponse.send(event, context, cfnresponse.SUCCESS, {})
"""


def provided(**properties: object) -> object:
    return {"Type": "Custom::Seed", "Properties": {"ServiceToken": sub("${Loader.Arn}"), **properties}}


def upload(folder: object, token: object = "absent") -> object:
    properties = {"ServiceToken": token, "SourceObjectKeys": [str(folder)], "DestinationBucketName": {"Ref": "Bucket"}}
    return {"Type": "Custom::CDKBucketDeployment", "Properties": properties}


class CustomResources(Case):
    def test_those_that_name_local_data_run_once(self) -> None:
        call = {"service": "DynamoDB", "action": "putItem", "parameters": {"TableName": "${Table}", "Item": {"id": {"S": "call"}}}}
        self.folder = self.enterContext(Project({"data/a/b.txt": "text"}))
        files = project(Table=TABLE, Bucket=resource("S3::Bucket"))
        table = {"Ref": "Table"}
        files["template.yaml"]["Resources"] |= {
            "Loader": function(Runtime="python3.11", InlineCode=LOADER, Events={}, Timeout=60, MemorySize=1024),
            "Good": provided(Table=table, Id=1), "Bad": provided(Table=table, Id="bad"), "Outside": provided(Id="hook"),
            "Waived": provided(Table=table, Id=2), "Hook": provided(Table=table, Id=3, Url="https://hooks.invalid/a"),
            "Call": {"Type": "Custom::AWS", "Properties": {"ServiceToken": "absent", "Create": sub(json.dumps(call))}},
            "Upload": upload(self.folder / "data"), "Foreign": upload(self.enterContext(Project({"other.txt": ""})))}
        write(self.folder, files)
        with self.start("--value", "Waived=ignore", "--value", "God=ignore") as dev:
            self.assertEqual(re.findall(r"the value (\S+) has no effect", dev.process.output), ["God"])
            self.assertEqual(self.probe(IDS), ["Create1", "call"], dev.process.output)
            self.assertEqual(self.probe("aws('s3').head_object(Bucket=env['Bucket'], Key='a/b.txt')['ContentType']"), "text/plain")
            self.assertRegex(dev.process.output, "Foreign failed: .*outside the project")
            self.assertIn("Bad failed: a bad id;", dev.process.output)
            self.assertIn("Outside does not run;", dev.process.output)
            self.probe("table().delete_item(Key={'id': 'Create1'})")
        with self.start("--env", "AWS_ENDPOINT_URL_SQS=http://127.0.0.1:1") as dev:
            self.assertRegex(dev.process.output, "skipped Custom::Seed.*Waived")
        with self.start("--setup", "true"):
            self.assertEqual(self.probe(IDS), ["call"])
            self.probe("aws('s3').put_object(Bucket=env['Bucket'], Key='a/b.txt', Body='own')")
        write(self.folder, {"data/new.txt": "12345"})
        with self.start():
            self.assertEqual(self.probe(IDS), ["Create2", "call"])
            self.assertEqual(self.probe("[each['Size'] for each in aws('s3').list_objects_v2(Bucket=env['Bucket'])['Contents']]"), [3, 5])

    def test_a_declared_user_gets_its_group_and_its_password(self) -> None:
        pool = {"UserPoolId": {"Ref": "Pool"}}
        call = {"service": "CognitoIdentityServiceProvider", "action": "adminSetUserPassword",
                "parameters": {"UserPoolId": "${Pool}", "Username": "${Grace}", "Password": "Her-own-password-which-is-long-1",
                               "Permanent": True}}
        files = project(Pool=resource("Cognito::UserPool", Policies={"PasswordPolicy": {"MinimumLength": 30}}),
                        Group=resource("Cognito::UserPoolGroup", **pool, GroupName="admins"),
                        Ada=resource("Cognito::UserPoolUser", **pool, Username="ada", UserAttributes=[{"Name": "name", "Value": "Ada"}]))
        files["template.yaml"]["Resources"] |= {
            "Member": resource("Cognito::UserPoolUserToGroupAttachment", **pool, GroupName={"Ref": "Group"}, Username={"Ref": "Ada"}),
            "Password": {"Type": "Custom::AWS", "Properties": {"ServiceToken": "absent", "Create": sub(json.dumps(call))}},
            "Grace": resource("Cognito::UserPoolUser", **pool, Username="grace", MessageAction="SUPPRESS", ForceAliasCreation=True)}
        dev = self.serve(files)
        self.assertEqual(re.findall(r"(\w+) have no effect here: (.*)", dev.process.output), [("Grace", "ForceAliasCreation")])
        self.assertNotRegex(dev.process.output, "skipped|failed|placeholder")
        [member] = self.probe("aws('cognito-idp').list_users_in_group(UserPoolId=env['Pool'], GroupName='admins')['Users']")
        self.assertEqual(member["Username"], self.probe("env['Ada']"))
        self.assertIn({"Name": "name", "Value": "Ada"}, member["Attributes"])
        own = ["--password", "Her-own-password-which-is-long-1"]
        for arguments, status in ((["ada", *own], 0), (["grace"], 1), (["grace", *own], 0)):
            done = command("token", "--user", *arguments, folder=self.folder)
            self.assertEqual(done.returncode, status, done.stderr)
        attributes = self.probe("aws('cognito-idp').admin_get_user(UserPoolId=env['Pool'], Username='ada')['UserAttributes']")
        self.assertIn({"Name": "email", "Value": "ada@example.com"}, attributes)

    @full_only
    def test_the_assets_of_an_existing_cdk_out_are_uploaded_without_their_function(self) -> None:
        files = project(Bucket=resource("S3::Bucket"))
        stack = files.pop("template.yaml")
        stack["Resources"]["Loader"] = function(Runtime="python3.11", InlineCode=LOADER, Events={})
        for name, key in (("Upload", "12ab.zip"), ("Lost", "34cd.zip")):
            stack["Resources"][name] = upload(key, sub("${Loader.Arn}"))
        files |= {"shop.template.json": stack, "asset.12ab/a.txt": "text"}
        self.folder = self.enterContext(Project({"cdk.out/" + name: content for name, content in files.items()}))
        with self.start() as dev:
            self.assertEqual(self.probe("aws('s3').head_object(Bucket=env['Bucket'], Key='a.txt')['ContentLength']"), 4, dev.process.output)
            self.assertIn("Lost does not run;", dev.process.output)

    @full_only
    def test_the_folders_of_s3_sync_are_uploaded_if_they_are_in_the_project(self) -> None:
        outside = self.enterContext(Project({"other.txt": ""}))
        folders = [{"bucketName": "files", "localDir": folder} for folder in ("data", str(outside), "linked", "absent")]
        folders += [{"bucketNameKey": "Name", "localDir": "data", "bucketPrefix": "copy/"},
                    {"bucketName": "files", "localDir": "data", "bucketPrefix": "off", "enabled": False}]
        resources = {"Resources": {"Files": resource("S3::Bucket", BucketName="files")}, "Outputs": {"Name": {"Value": {"Ref": "Files"}}}}
        settings = service() | {"plugins": ["serverless-s3-sync"], "custom": {"s3Sync": folders}, "resources": resources}
        settings["functions"]["hello"]["events"] = [{"httpApi": "POST /probe"}]
        self.folder = self.enterContext(Project({"serverless.yml": settings, "index.py": PROBE, "data/a/b.txt": "", "linked/c": ""}))
        (self.folder / "linked/other.txt").symlink_to(outside / "other.txt")
        with self.start() as dev:
            keys = self.probe("[each['Key'] for each in aws('s3').list_objects_v2(Bucket='files')['Contents']]")
            self.assertEqual(keys, ["a/b.txt", "copy/a/b.txt"])
            for warning in ("S3Sync2 failed: .*outside the project", "S3Sync3 failed: .*outside the project", "S3Sync4 failed: .*absent"):
                self.assertRegex(dev.process.output, warning)


if __name__ == "__main__":
    unittest.main()
