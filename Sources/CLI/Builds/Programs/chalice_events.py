"""Lets `chalice package` describe `@app.on_s3_event`, which only `chalice deploy` supports. ChaliceGenerator.swift loads it."""
import importlib

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

package: "Any" = importlib.import_module("chalice.package")


def add_notification(_: object, event: "Any", template: "Any") -> None:
    function = package.to_cfn_resource_name(event.lambda_function.resource_name)
    rules = [{"Name": name, "Value": getattr(event, name)} for name in ("prefix", "suffix") if getattr(event, name)]
    target = {"Events": event.events, "Filter": {"Key": {"FilterRules": rules}}, "LambdaFunctionArn": {"Fn::GetAtt": [function, "Arn"]}}
    properties = {"BucketName": event.bucket, "NotificationConfiguration": {"LambdaFunctionConfigurations": [target]}}
    template["Resources"][function + "Notification"] = {"Type": "Custom::S3BucketNotifications", "Properties": properties}


package.SAMTemplateGenerator._generate_s3bucketnotification = add_notification
