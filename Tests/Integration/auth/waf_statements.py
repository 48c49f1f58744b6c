"""Builds web ACLs in AWS's format."""

BLOCK, ALLOW, COUNT = {"Block": {}}, {"Allow": {}}, {"Count": {}}
PATH, QUERY, ARGUMENTS, BODY = {"UriPath": {}}, {"QueryString": {}}, {"AllQueryArguments": {}}, {"Body": {}}


def steps(*names):
    return [{"Priority": n, "Type": name} for n, name in enumerate(names or ["NONE"])]


def inspect(kind, field, *transformations, **members):
    return {f"{kind}Statement": {"FieldToMatch": field, "TextTransformations": steps(*transformations), **members}}


def has(field, text="bad", position="CONTAINS", *transformations, **members):
    return inspect("ByteMatch", field, *transformations, SearchString=text, PositionalConstraint=position, **members)


def header(name):
    return {"SingleHeader": {"Name": name}}


def negated(statement):
    return {"NotStatement": {"Statement": statement}}


def label(key, scope="LABEL"):
    return {"LabelMatchStatement": {"Scope": scope, "Key": key}}


def rate(key="IP", limit=10, **members):
    return {"RateBasedStatement": {"Limit": limit, "AggregateKeyType": key, "EvaluationWindowSec": 600, **members}}


def rule(statement, action=BLOCK, *labels):
    return {"Statement": statement, "Action": action, **({"RuleLabels": [{"Name": name} for name in labels]} if labels else {})}


def managed(name, override="None", **members):
    return {"Statement": {"ManagedRuleGroupStatement": {"VendorName": "AWS", "Name": f"AWSManagedRules{name}", **members}},
            "OverrideAction": {override: {}}}


def numbered(*rules):
    return [{"Name": f"r{n}", "Priority": n, **(each if "Statement" in each else rule(each))} for n, each in enumerate(rules)]


def acl(*rules, default=ALLOW, **members):
    """A bare statement stands for a rule that blocks."""
    return {"DefaultAction": default, "Rules": numbered(*rules), **members}
