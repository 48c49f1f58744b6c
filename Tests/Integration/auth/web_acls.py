"""The parts of web ACLs, in the spelling that templates, the configuration and boto3 share."""
BOTS = "AWSManagedRulesBotControlRuleSet"
INJECTION = "?id=1%27%20or%201=1--"


def visible(name):
    return {"SampledRequestsEnabled": True, "CloudWatchMetricsEnabled": True, "MetricName": name}


def rule(name, statement, action="Block", **more):
    choice = {"OverrideAction": {"None": {}}} if "Group" in next(iter(statement)) else {"Action": {action: {}}}
    return {"Name": name, "Statement": statement, **choice, "VisibilityConfig": visible(name), **more}


def numbered(*rules):
    return [{"Priority": index, **each} for index, each in enumerate(rules)]


def acl(*rules, default="Allow", **more):
    return {"DefaultAction": {default: {}}, "Rules": numbered(*rules), "VisibilityConfig": visible("acl"), **more}


def on_query(kind, **members):
    return {f"{kind}Statement": {"FieldToMatch": {"QueryString": {}}, "TextTransformations": [{"Priority": 0, "Type": "NONE"}], **members}}


def query_has(text, **more):
    return on_query("ByteMatch", **{"SearchString": text, "PositionalConstraint": "CONTAINS", **more})


def managed(name):
    return {"ManagedRuleGroupStatement": {"VendorName": "AWS", "Name": name}}


def refers(kind, arn, **more):
    return {f"{kind}ReferenceStatement": {"ARN": arn, **more}}


def stage_arn(api, name="prod"):
    return f"arn:aws:apigateway:us-east-1::/restapis/{api}/stages/{name}"
