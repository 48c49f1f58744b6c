"""Turns the resources that Terraform has evaluated into a CloudFormation template."""
import json
import re
from collections import defaultdict
from typing import Any

from hcl import ProjectError
from properties import MAPPINGS, OBJECT_BODIES, Resource, Values, check_access, check_empty_object, converted, is_set, pascal, properties
from sources import Sources

PATH_DEPTH_MAX: int = 64
OBJECTS_MAX: int = 300
INLINE_BYTES_MAX: int = 2 << 20
# For the parts of a resource: the arguments that identify that resource.
OWNER_ARGUMENTS: dict[str, tuple[str, ...]] = {
    **dict.fromkeys(("aws_api_gateway_integration", "aws_api_gateway_integration_response", "aws_api_gateway_method_response"),
                    ("resource_id", "http_method")),
    "aws_api_gateway_method_settings": ("rest_api_id", "stage_name"), "aws_api_gateway_rest_api_policy": ("rest_api_id",),
    "aws_iam_role_policy": ("role",), "aws_iam_role_policy_attachment": ("role",), "aws_iam_policy_attachment": (),
    "aws_iam_policy": ("arn",), "aws_s3_bucket_notification": ("bucket",), "aws_s3_bucket_versioning": ("bucket",),
    "aws_sqs_queue_redrive_policy": ("queue_url",), "aws_cloudwatch_event_target": ("rule",),
    "aws_secretsmanager_secret_version": ("secret_id",), "aws_api_gateway_resource": ("id",)}
# For what holds data: the kinds of that data, their argument that names it, and the action that writes them.
STORES: dict[str, tuple[set[str], str, str]] = {
    "aws_dynamodb_table": ({"aws_dynamodb_table_item"}, "table_name", "putItem"),
    "aws_s3_bucket": ({"aws_s3_object", "aws_s3_bucket_object"}, "bucket", "putObject"),
    "aws_cognito_user_pool": ({"aws_cognito_user"}, "user_pool_id", "adminCreateUser")}


def key_schema(index: Values) -> list[Values]:
    keys = [{"AttributeName": index[f"{kind}_key"], "KeyType": kind.upper()} for kind in ("hash", "range") if index.get(f"{kind}_key")]
    return keys or [converted("", key) for key in index["key_schema"]]


def table(resource: Resource) -> Values:
    def index(given: Values) -> Values:
        projection = converted("", {name: given.get(name) for name in ("projection_type", "non_key_attributes")})
        return {"IndexName": given["name"], "KeySchema": key_schema(given), "Projection": projection}

    given = resource.arguments
    return {
        "KeySchema": key_schema(given),
        "AttributeDefinitions": [{"AttributeName": each["name"], "AttributeType": each["type"]} for each in resource["attribute"]],
        "GlobalSecondaryIndexes": [index(each) for each in given.get("global_secondary_index", [])],
        "LocalSecondaryIndexes": [index(each | {"hash_key": resource["hash_key"]}) for each in given.get("local_secondary_index", [])],
        "StreamSpecification": {"StreamViewType": resource["stream_view_type"]} if given.get("stream_enabled") in (True, "true") else None}


def notifications(given: Values) -> Values:
    result: Values = {"EventBridgeConfiguration": {"EventBridgeEnabled": True}} if given.get("eventbridge") else {}
    for block, group, target in (("lambda_function", "Lambda", "Function"), ("queue", "Queue", "Queue"), ("topic", "Topic", "Topic")):
        for each in given.get(block, []):
            rules = [{"Name": end, "Value": each[f"filter_{end}"]} for end in ("prefix", "suffix") if each.get(f"filter_{end}")]
            entry = {target: each[f"{block}_arn"]} | ({"Filter": {"S3Key": {"Rules": rules}}} if rules else {})
            result.setdefault(f"{group}Configurations", []).extend(entry | {"Event": event} for event in each["events"])
    return result


def keyed(blocks: list[Values], key: str) -> Values:
    return {block[key]: converted("", block | {key: None}) for block in blocks}


def implied(resource: Resource) -> dict[str, tuple[str, Values]]:
    """The types and properties of what the provider creates along with a resource, by a suffix for the logical id."""
    given = resource.arguments
    if resource.kind == "aws_sqs_queue" and "policy" in given:
        return {"OwnPolicy": ("SQS::QueuePolicy", {"Queues": [resource["id"]], "PolicyDocument": json.loads(given["policy"])})}
    if resource.kind == "aws_lambda_function_url" and given.get("authorization_type") == "NONE":
        public = {"FunctionName": ":".join(filter(None, [resource["function_name"], given.get("qualifier")])), "Principal": "*"}
        return {"Access": ("Lambda::Permission", public | {"Action": "lambda:InvokeFunctionUrl", "FunctionUrlAuthType": "NONE"}),
                "Invocation": ("Lambda::Permission", public | {"Action": "lambda:InvokeFunction", "InvokedViaFunctionUrl": True})}
    return {}


def mistake(resource: Resource) -> str | None:
    """What keeps a resource from working at AWS, and how to correct it."""
    given = resource.arguments
    uri = str(given.get("uri"))
    match resource.kind.removeprefix("aws_"):
        case "api_gateway_integration" if uri.startswith("arn:aws:lambda:"):
            return "has a function's `arn` as its `uri`, which AWS refuses; use `invoke_arn`"
        case "api_gateway_integration" if ":lambda:path/" in uri and given.get("integration_http_method", "POST") not in ("POST", "ANY"):
            return 'cannot call its function, here or at AWS; set integration_http_method = "POST"'
        case "api_gateway_stage" if "deployment_id" not in given:
            return "has no deployment, which AWS refuses; set `deployment_id` to the id of an aws_api_gateway_deployment"
        case "apigatewayv2_stage" if "deployment_id" not in given and given.get("auto_deploy") not in (True, "true"):
            return "has no deployment, so at AWS it serves nothing until you deploy it; set `auto_deploy = true` or `deployment_id`"
    return None


def resolve_lookups(resources: list[Resource]) -> set[str]:
    """Gives the look-ups of the project's own REST APIs and paths the ids of those, in all resources. Returns their addresses."""
    def key(kind: str, given: Values) -> tuple[str, ...]:
        names = {"data.aws_api_gateway_rest_api": ["name"], "data.aws_api_gateway_resource": ["rest_api_id", "path"]}
        return tuple(str(given.get(name)) for name in names.get(kind, []))

    resolved: set[str] = set()
    apis = [each for each in resources if each.kind == "aws_api_gateway_rest_api"]
    paths = {api["root_resource_id"]: (api["id"], "/") for api in apis}
    # A path's parent may be a look-up too, so each round goes one level deeper.
    for _ in range(PATH_DEPTH_MAX if any(key(each.kind, each.arguments) for each in resources) else 0):
        for each in resources:
            if each.kind == "aws_api_gateway_resource" and (parent := paths.get(str(each["parent_id"]))):
                paths[each["id"]] = (parent[0], f"{parent[1].rstrip('/')}/{each['path_part']}")
        own: dict[tuple[str, ...], str] = {(str(api["name"]),): api["id"] for api in apis}
        own.update((path, own_id) for own_id, path in paths.items())
        found = [each for each in resources if each.address not in resolved and key(each.kind, each.arguments) in own]
        resolved.update(each.address for each in found)
        ids = {each["id"]: own[key(each.kind, each.arguments)] for each in found}
        for each in resources if ids else []:
            pieces = re.split("(tg[0-9a-f]{8})", json.dumps([each.arguments, each.attributes]))
            each.arguments, each.attributes = json.loads("".join(ids.get(piece, piece) for piece in pieces))
    return resolved


class Template:
    def __init__(self, resources: list[Resource], sources: Sources) -> None:
        self.sources = sources
        self.resources = resources
        self.inline_bytes: int = 0
        # Those that the template has in another form.
        self.placeholders: list[str] = []
        self.by_id: dict[str, Resource] = {}
        self.by_owner: dict[tuple[str, ...], list[Resource]] = defaultdict(list)
        # The addresses of the resources that the template includes.
        self.used: set[str] = resolve_lookups(resources)
        for resource in sorted(resources, key=lambda each: (each.kind != "aws_lambda_function", each.address)):
            if problem := mistake(resource):
                sources.project.notices.append(f"warning: {resource.place}: {resource.address} {problem}")
            if resource.kind in OWNER_ARGUMENTS:
                self.by_owner[(resource.kind, *(str(resource[name]) for name in OWNER_ARGUMENTS[resource.kind]))].append(resource)
            if resource.kind in MAPPINGS and MAPPINGS[resource.kind].type:
                check_access(resource)
                self.by_id[self.logical_id(resource)] = resource
        # What replaces the text that stood in for an attribute.
        self.links: Values = {}
        for name, resource in self.by_id.items():
            for attribute, target in MAPPINGS[resource.kind].links.items():
                self.links[resource[attribute]] = {"Ref": name} if target == "Ref" else {"Fn::GetAtt": [name, target]}
            if resource.kind == "aws_api_gateway_resource":
                self.links[resource["path"][1:]] = self.path(resource["id"])
        texts = [re.escape(text) for text in sorted(self.links, key=len, reverse=True) if text]
        self.link_pattern = re.compile("(" + "|".join(text if text.startswith("tg") else text + r"(?![\w.-])" for text in texts) + ")")

    def logical_id(self, resource: Resource) -> str:
        """`aws_lambda_function.get_note` is GetNote, and `module.shop.aws_sqs_queue.this[0]` is ShopQueue."""
        name = pascal(re.sub(rf"\bmodule\.|\b{resource.kind}\.(this\b)?|\[0]", " ", resource.address))
        if resource.kind != "aws_lambda_function" or not name:
            kind = MAPPINGS[resource.kind].type.split("::")[1]
            name = name.removesuffix(kind) + kind
        return next(unique for number in range(len(self.by_id) + 1) if (unique := f"{name}{number or ''}") not in self.by_id)

    def parts(self, kind: str, *owner: str) -> list[Resource]:
        found = self.by_owner[(kind, *owner)]
        self.used.update(part.address for part in found)
        return found

    def merged(self, kind: str, *owner: str) -> Values:
        return {name: value for part in self.parts(kind, *owner) for name, value in properties(part).items()}

    def path(self, resource_id: str) -> str:
        names: list[str] = []
        while len(names) < PATH_DEPTH_MAX and (found := self.parts("aws_api_gateway_resource", resource_id)):
            names.insert(0, str(found[0]["path_part"]))
            resource_id = found[0]["parent_id"]
        return "/".join(names)

    def linked(self, value: Any) -> Any:
        if isinstance(value, dict):
            return {name: self.linked(item) for name, item in value.items()}
        if isinstance(value, list):
            return [self.linked(item) for item in value]
        if not isinstance(value, str) or not value or not self.links:
            return value
        pieces: list[Any] = [self.links.get(piece, piece) for piece in self.link_pattern.split(value) if piece]
        if all(isinstance(piece, str) for piece in pieces):
            return "".join(pieces)
        return pieces[0] if len(pieces) == 1 else {"Fn::Join": ["", pieces]}

    def document(self) -> Values:
        resources: Values = {}
        for name, resource in self.by_id.items():
            try:
                own = (MAPPINGS[resource.kind].type, properties(resource) | self.special(name, resource))
                for suffix, (kind, values) in {"": own, **implied(resource)}.items():
                    present = {key: value for key, value in values.items() if is_set(value)}
                    resources[name + suffix] = {
                        "Type": "AWS::" + kind, "Properties": self.linked(present), "Metadata": {"tidegate:origin": resource.place}}
            except (LookupError, TypeError, AttributeError, ValueError) as error:
                # No provider has checked the arguments against its schema.
                raise ProjectError(f"{resource.place}: an argument of {resource.address} is missing or invalid ({error}); "
                                   "check it with `terraform validate`") from None
            self.used.add(resource.address)
        for name, resource in self.by_id.items():
            resources |= self.loader(name, resource) if resource.kind in STORES else {}
        return {"Resources": resources}

    def loader(self, name: str, store: Resource) -> Values:
        """The custom resource that writes items, objects or users, through `write_items` in server/custom_resources.py."""
        kinds, argument, action = STORES[store.kind]
        data = [each for each in self.resources if each.kind in kinds and each.arguments.get(argument) == store["id"]]
        items = {each.address: text for each in data[:OBJECTS_MAX if action == "putObject" else None] if (text := self.item(each))}
        self.used.update(items)
        settings = {"ServiceToken": "terraform", "Create": self.linked({"action": action, "store": store["id"], "items": items})}
        return {name + "Items": {"Type": "Custom::AWS", "Properties": settings}} if items else {}

    def item(self, resource: Resource) -> str | None:
        """None for packaged code, for unknown or too much content, and for binary attributes, which would be encoded twice."""
        given = resource.arguments
        if "source" in given and resource.address not in self.sources.used:
            file = self.sources.project.path(given["source"])
            self.sources.project.inputs.add(str(file))
            return json.dumps(given | {"source": str(file), "modified": file.stat().st_mtime}) if file.is_file() else None
        if "item" in given:
            return None if re.search(r'"BS?"\s*:\s*["\[]', str(given["item"])) else str(given["item"])
        text = json.dumps(given)
        # An argument that could not be evaluated is null.
        bodies = [resource.attributes[name] for name in OBJECT_BODIES if name in resource.attributes]
        if "key" in given and not bodies:
            check_empty_object(resource)
        is_known = not bodies or any(body is not None for body in bodies)
        if "key" in given and "source" not in given and is_known and self.inline_bytes + len(text) <= INLINE_BYTES_MAX:
            self.inline_bytes += len(text)
            return text
        return text if "username" in given else None

    def special(self, name: str, resource: Resource) -> Values:
        """The properties that have another structure than their arguments, or that come from other resources."""
        given = resource.arguments
        match resource.kind.removeprefix("aws_"):
            case "lambda_function":
                is_image = "image_uri" in given or given.get("package_type") == "Image"
                if not is_image and (absent := {"handler", "runtime"} - given.keys()):
                    raise ProjectError(f"{resource.place}: {resource.address} needs `{min(absent)}`")
                folder = None if is_image else self.sources.project.setting("code." + name)
                return {"Code": folder} if folder else self.sources.code(resource, name)
            case "lambda_layer_version":
                return {"Content": str(self.sources.layer(resource))}
            case "lambda_permission" if "qualifier" in given:
                return {"FunctionName": f"{resource['function_name']}:{given['qualifier']}"}
            case "api_gateway_rest_api":
                policy = [resource, *self.parts("aws_api_gateway_rest_api_policy", resource["id"])][-1].arguments.get("policy", "null")
                return {"Policy": json.loads(policy.replace(resource["execution_arn"] + "/", "execute-api:/"))}
            case "api_gateway_method":
                return self.method(resource["resource_id"], resource["http_method"])
            case "api_gateway_authorizer" if isinstance(given.get("provider_arns"), list):
                prefix = f"arn:aws:cognito-idp:us-east-1:{self.sources.project.account}:userpool/"
                return {"ProviderARNs": [self.completed(prefix, arn) for arn in given["provider_arns"]]}
            case "apigatewayv2_authorizer" if "Issuer" in (jwt := properties(resource).get("JwtConfiguration", {})):
                return {"JwtConfiguration": jwt | {"Issuer": self.completed("https://issuer.invalid/", jwt["Issuer"])}}
            case "api_gateway_stage":
                return {"MethodSettings": self.method_settings(resource)}
            case "api_gateway_deployment" if "stage_name" in given:
                return {"StageDescription": {"Variables": given.get("variables", {}), "MethodSettings": self.method_settings(resource)}}
            case "api_gateway_usage_plan":
                return {"ApiStages": [{"ApiId": each["api_id"], "Stage": each["stage"], "Throttle": keyed(each.get("throttle", []), "path")}
                                      for each in given.get("api_stages", [])]}
            case "apigatewayv2_stage":
                return {"RouteSettings": keyed(given.get("route_settings", []), "route_key")}
            case "apigatewayv2_integration":
                return {"ResponseParameters": {
                    each["status_code"]: {"ResponseParameters": [{"Destination": to, "Source": of} for to, of in each["mappings"].items()]}
                    for each in given.get("response_parameters", [])}}
            case "iam_role":
                return self.policies(resource)
            case "dynamodb_table":
                return table(resource)
            case "s3_bucket":
                events = [notifications(part.arguments) for part in self.parts("aws_s3_bucket_notification", resource["id"])]
                return self.merged("aws_s3_bucket_versioning", resource["id"]) | {"NotificationConfiguration": events and events[-1]}
            case "sqs_queue":
                return self.merged("aws_sqs_queue_redrive_policy", resource["id"])
            case "sqs_queue_policy":
                return {"Queues": [resource["queue_url"]]}
            case "cloudwatch_event_rule":
                targets = [{"Id": part["id"]} | properties(part) for part in self.parts("aws_cloudwatch_event_target", resource["name"])]
                return {"Targets": targets, "State": "DISABLED" if given.get("is_enabled") in (False, "false") else given.get("state")}
            case "ssm_parameter" if given.get("type") == "SecureString":
                # CloudFormation cannot create this type. A function reads the same value from a plain parameter.
                return {"Type": "String"}
            case "secretsmanager_secret":
                return self.merged("aws_secretsmanager_secret_version", resource["id"])
            case "cognito_user_pool":
                return {"Schema": [converted("", each) for each in given.get("schema", [])],
                        "Policies": converted("", {"password_policy": given.get("password_policy")})}
        return {}

    def completed(self, prefix: str, text: str) -> str:
        """Gives a placeholder the form of an issuer, so that test tokens pass for it."""
        is_placeholder = text.endswith(".invalid") or text in self.sources.project.placeholders.values()
        if not is_placeholder or ":" in text:
            return text
        self.placeholders.append(text)
        return prefix + text.replace(".", "-")

    def method(self, *key: str) -> Values:
        responses = [properties(part) for part in self.parts("aws_api_gateway_integration_response", *key)]
        integration = self.merged("aws_api_gateway_integration", *key)
        return {"Integration": integration and integration | {"IntegrationResponses": responses},
                "MethodResponses": [properties(part) for part in self.parts("aws_api_gateway_method_response", *key)]}

    def method_settings(self, stage: Resource) -> list[Values]:
        result = []
        for part in self.parts("aws_api_gateway_method_settings", stage["rest_api_id"], stage["stage_name"]):
            path, _, method = self.linked(part["method_path"]).rpartition("/")
            # The provider's -1 turns a limit off.
            settings = {name: value for name, value in properties(part).get("Settings", {}).items() if value != -1}
            result.append(settings | {"ResourcePath": "/" + path.lstrip("/"), "HttpMethod": method})
        return result

    def policies(self, role: Resource) -> Values:
        attachments = self.parts("aws_iam_role_policy_attachment", role["name"]) + [
            each for each in self.parts("aws_iam_policy_attachment") if role["name"] in each.arguments.get("roles", [])]
        arns = role.arguments.get("managed_policy_arns", []) + [each["policy_arn"] for each in attachments]
        own = self.parts("aws_iam_role_policy", role["name"]) + [policy for arn in arns for policy in self.parts("aws_iam_policy", arn)]
        documents = [each.attributes for each in own] + [each for each in role.arguments.get("inline_policy", []) if each.get("policy")]
        policies = [{"PolicyName": each.get("name", "inline"), "PolicyDocument": json.loads(each["policy"])} for each in documents]
        return {"ManagedPolicyArns": [arn for arn in arns if not self.parts("aws_iam_policy", arn)], "Policies": policies}
