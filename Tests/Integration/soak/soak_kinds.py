"""The kinds of operation. Each checks its result and deletes what it has created. To add one, write a function with `@kind`."""
import collections
import contextlib
import json
import os
import time
from pathlib import Path

from soak_services import DEADLINE, QUEUE
from soak_site import KEY, check, post
from support import deployments, secure_hosts, stack_case
from support.deployers import AUTHORIZED, admin, mock_api, replace, text
from support.function_uploads import upload
from support.harness import wait_until
from support.images import layer, shell_image
from support.isolated_cluster import ROLE
from support.issuers import bearer
from support.logins import PAGE, User
from support.mcp_client import Endpoint
from support.portals import Visitor, new_key
from support.serverless import command, function, get, returning, template
from support.sockets import Socket, manage
from support.wire import Truncated, Wire

Kind = collections.namedtuple("Kind", "run repeats operations")
KINDS = {}
# So many requests share a connection, and so many events wait at once.
GROUP = 20


def kind(repeats, operations=1):
    """A round calls the function `repeats` times with a site and one of its nodes. Each call makes so many operations."""
    def register(run):
        KINDS[run.__name__] = Kind(run, repeats, operations)
        return run
    return register


def body(response):
    return response.body.decode() if response.status == 200 else response.status


@kind(15, GROUP)
def plain(site, node):
    with node.wire(timeout=DEADLINE) as wire:
        for _ in range(GROUP):
            target = f"/plain?{site.name()}"
            check(body(wire.request("POST", target, body=b"x" * 1000)), target)


@kind(3, GROUP)
def fallback(site, node):
    with node.wire(timeout=DEADLINE) as wire:
        for _ in range(GROUP):
            target = f"/r0?{site.name()}"
            check(body(wire.request("GET", "/prod" + target, host="moving.test")), "/plain" + target)


@kind(6, 4)
def tools(site, node):
    endpoint, name = Endpoint(node.port()), site.name()
    check("get_keyed" in endpoint.tools({"x-api-key": KEY}), True)
    check(endpoint.call("get_keyed")["isError"], True)
    for route in ("plain", "cached"):
        check(endpoint.call(f"get_{route}", query={"q": name})["content"][0]["text"].split()[0], f"/{route}?q={name}")


@kind(9, GROUP)
def cached(site, node):
    """New entries, which soon evict others, and hits. The backend never sends the same body twice."""
    def has_hits():
        target = f"/cached?{site.name()}"
        bodies = {str(body(wire.request("GET", target))) for _ in range(10)}
        check({each.split()[0] for each in bodies}, {target})
        return len(bodies) < 10
    with node.wire(timeout=DEADLINE) as wire:
        for _ in range(GROUP // 10):
            # A node that was starved of CPU bypasses its cache until it has heard from its peers.
            wait_until(has_hits, "responses come from the cache", DEADLINE)


@kind(3, 3 * GROUP)
def authorized(site, node):
    """A new token for each of two authorizers, and an API key with a quota."""
    token = site.provider.token(sub=site.name(), exp=int(time.time()) + DEADLINE)
    credentials = {"/jwt": bearer(token), "/lambda": [("Authorization", f"good-{site.name()}")], "/keyed": [("x-api-key", KEY)]}
    with node.wire(timeout=DEADLINE) as wire:
        for target, fields in credentials.items():
            check(wire.request("GET", target).status, 403 if target == "/keyed" else 401)
            for _ in range(GROUP - 1):
                check(body(wire.request("GET", target, fields)), target)


@kind(15)
def websocket(site, node):
    with Socket(node.port(), host="chat.test") as socket:
        check(socket.response.status, 101)
        check(socket.ask({"action": "echo"}), '{"action": "echo"}')
        check(manage(site.nodes[0], "POST", "/" + socket.identify(), "pushed", host="chat.test").status, 200)
        check(socket.receive(), "pushed")
        check(socket.close(), 1000)


@kind(9)
def login(site, node):
    user, name = User(site.provider, node), site.name()
    check(user.log_in("/login", sub=name).get("location"), "/login")
    check(body(user.copy(site.nodes[0]).get("/login")), "/login" + name)
    copy = user.copy()
    check(user.get("/oauth2/logout", PAGE).status, 302)
    check(copy.get("/login").status, 401)
    site.provider.grants.clear()


@kind(3)
def portal(site, node):
    def expect(key, status):
        site.on_all_nodes(lambda each: get(each.port(), "/keyed", [("x-api-key", key)]).status, status)
    visitor = Visitor(site.provider, node, "portal.test").signed_in(sub="visitor")
    check("/keyed" in visitor.page("/portal/apis/site/openapi.json"), True)
    visitor.create("gold", site.name())
    key = new_key(visitor.post(visitor.forms(do="rotate")[0]))
    expect(key, 200)
    visitor.post(visitor.forms(do="revoke")[0])
    expect(key, 403)
    site.provider.grants.clear()


@kind(6, GROUP)
def function_route(site, node):
    with node.wire(timeout=DEADLINE) as wire:
        for name in names(site):
            check(body(wire.request("POST", "/function", [("Content-Type", "text/plain")], name.encode())), name)


def names(site, count=GROUP):
    return [site.name() for _ in range(count)]


@kind(24)
def synchronous(site, node):
    event = {"echo": site.name()}
    check(json.load(site.aws(node, "lambda").invoke(FunctionName="worker", Payload=json.dumps(event))["Payload"]), event)


@kind(1)
def new_tenant(site, node):
    """Replaces the process of the previous tenant."""
    name = site.name()
    check(json.load(site.aws(node, "lambda").invoke(FunctionName="tenants", TenantId=name)["Payload"]), name)


def call_later(site, node, function_name, name):
    response = site.aws(node, "lambda").invoke(FunctionName=function_name, InvocationType="Event", Payload=json.dumps({"name": name}))
    check(response["StatusCode"], 202)


@kind(1, GROUP)
def asynchronous(site, node):
    site.backend.expect(names(site), lambda names: [call_later(site, node, "worker", name) for name in names])


@kind(1, 2 * GROUP)
def queue(site, _):
    site.backend.expect(names(site, 2 * GROUP), site.backend.enqueue)


@kind(1, GROUP)
def stream(site, _):
    site.backend.expect(names(site), site.backend.append)


@kind(1)
def deploy_api(site, node):
    aws, name = site.aws(node, "apigateway"), site.name()
    api = mock_api(aws, name, name)["restApiId"]
    try:
        aws.create_deployment(restApiId=api, stageName="prod")
        site.on_all_nodes(lambda each: text(each, api), name)
    finally:
        aws.delete_rest_api(restApiId=api)
    site.on_all_nodes(lambda each: text(each, api) in (403, 404), True)


@kind(1)
def tagged_fallback(site, node):
    """A tag can name only AWS, so its share stays at 0. The kind `fallback` forwards requests."""
    aws, name = site.aws(node, "apigateway"), site.name()
    api = mock_api(aws, name, name)["restApiId"]
    stage = f"arn:aws:apigateway:us-east-1::/restapis/{api}/stages/prod"
    tags = {"tidegate:fallback.url": f"https://{name}.execute-api.nowhere.amazonaws.com", "tidegate:fallback.percent": "0"}
    try:
        aws.create_deployment(restApiId=api, stageName="prod")
        aws.tag_resource(resourceArn=stage, tags=tags)
        with contextlib.suppress(aws.exceptions.BadRequestException):
            aws.tag_resource(resourceArn=stage, tags={"tidegate:fallback.routes": "GET /absent"})
        check(aws.get_tags(resourceArn=stage)["tags"], tags)
        site.on_all_nodes(lambda each: text(each, api), name)
        aws.untag_resource(resourceArn=stage, tagKeys=list(tags))
    finally:
        aws.delete_rest_api(restApiId=api)
    site.on_all_nodes(lambda each: text(each, api) in (403, 404), True)


@kind(1)
def deploy_domain(site, node):
    """A private domain with a security policy, and a rule that leads to a stage with a client certificate."""
    aws, name = site.aws(node, "apigateway"), site.name()
    host = f"{name}.test"

    def reached(each):
        with each.wire(-1, timeout=DEADLINE) as wire:
            return body(wire.request("GET", "/", host=host))
    with contextlib.ExitStack() as created:
        certificate = aws.generate_client_certificate()["clientCertificateId"]
        created.callback(aws.delete_client_certificate, clientCertificateId=certificate)
        place = {**mock_api(aws, name, name), "httpMethod": "POST"}
        api = place["restApiId"]
        created.callback(aws.delete_rest_api, restApiId=api)
        # It is never called, but each node makes a TLS context and an upstream for it.
        aws.put_method(**place, authorizationType="NONE")
        aws.put_integration(**place, type="HTTP_PROXY", integrationHttpMethod="POST", uri=f"https://127.0.0.1:{site.backend.port}/",
                            tlsConfig={"insecureSkipVerification": True})
        aws.create_deployment(restApiId=api, stageName="prod")
        aws.update_stage(restApiId=api, stageName="prod", patchOperations=[replace("/clientCertificateId", certificate)])
        domain = secure_hosts.private_domain(aws, host)
        created.callback(aws.delete_domain_name, domainName=host)
        aws.update_domain_name(domainName=host, patchOperations=[
            replace("/routingMode", "ROUTING_RULE_ONLY"), replace("/securityPolicy", secure_hosts.TLS13)])
        secure_hosts.associate(aws, domain, "vpce-soak")
        site.aws(node, "apigatewayv2").create_routing_rule(DomainName=host, **secure_hosts.rule(1, api))
        site.on_all_nodes(reached, name)
    site.on_all_nodes(reached, 404)


@kind(1)
def deploy_websocket(site, node):
    aws = site.aws(node, "apigatewayv2")
    api = aws.create_api(Name=site.name(), ProtocolType="WEBSOCKET", RouteSelectionExpression="$request.body.action")["ApiId"]

    def handshake(each):
        with Socket(each.port(), host=f"{api}.execute-api.localhost") as socket:
            return socket.response.status
    try:
        integration = aws.create_integration(ApiId=api, IntegrationType="MOCK")["IntegrationId"]
        aws.create_route(ApiId=api, RouteKey="$default", Target=f"integrations/{integration}")
        aws.create_stage(ApiId=api, StageName="live", DeploymentId=aws.create_deployment(ApiId=api)["DeploymentId"])
        site.on_all_nodes(handshake, 101)
    finally:
        aws.delete_api(ApiId=api)
    site.on_all_nodes(lambda each: handshake(each) in (403, 404), True)


@kind(1)
def deploy_function(site, node):
    aws, name = site.aws(node, "lambda"), site.name()
    code = f"""exports.handler = () => new Promise(done =>
        require('http').request('http://127.0.0.1:{site.backend.port}/done', {{method: 'POST'}}, () => done()).end('["{name}"]'));"""
    upload(aws, name, {"index.js": code})
    try:
        site.backend.expect([name], lambda _: call_later(site, node, name, name))
        wait_until(lambda: not admin(node, f"/events?function={name}")["events"], "the call has ended", DEADLINE)
    finally:
        aws.delete_function(FunctionName=name)


@kind(1)
def deploy_image(site, node):
    aws, name = site.aws(node, "lambda"), site.name()
    # Each backup would take a second to compress the layers.
    site.registry.push(shell_image(Path(site.folder, "image"), "cat name", layer({"name": name}), gzip_level=1), "soak")
    aws.create_function(FunctionName=name, Role=ROLE, Timeout=DEADLINE, PackageType="Image",
                        Code={"ImageUri": f"127.0.0.1:{site.registry.port}/soak"})
    try:
        check(json.load(aws.invoke(FunctionName=name)["Payload"]), name)
    finally:
        aws.delete_function(FunctionName=name)


@kind(1)
def deploy_stack(site, node):
    """Through a change set, with a public layer, and with a role and a copy of its function in a companion stack."""
    aws, name = site.aws(node, "cloudformation"), site.name()

    def settled():
        # Polling costs CPU too, so the number of calls should not depend on the machine's load.
        site.probe.wait_until_quiet()
        stack = next((each for each in aws.describe_stacks()["Stacks"] if each["StackName"] == name), {"StackStatus": "GONE"})
        return not stack["StackStatus"].endswith("IN_PROGRESS") and stack
    hello = function(InlineCode=returning(name), Layers=["arn:aws:lambda:us-east-1:111122223333:layer:Public:1"],
                     Policies="AmazonSQSFullAccess")
    hello["Properties"]["Events"]["Rule"] = {"Type": "IoTRule", "Properties": {"Sql": "SELECT * FROM 'a'"}}
    hello["Properties"]["Events"]["Job"] = {"Type": "SQS", "Properties": {"Queue": QUEUE, "Enabled": False}}
    source = {**template(Hello=hello), "Outputs": {"Id": {"Value": stack_case.ref("ServerlessHttpApi")}}}
    change = aws.create_change_set(StackName=name, ChangeSetName=name, ChangeSetType="CREATE", TemplateBody=json.dumps(source))
    try:
        check(aws.describe_change_set(ChangeSetName=change["Id"]).get("StatusReason"), None)
        aws.execute_change_set(ChangeSetName=change["Id"])
        stack = wait_until(settled, "the stack is created", DEADLINE)
        check((stack["StackStatus"], stack.get("StackStatusReason", "")), ("CREATE_COMPLETE", ""))
        check(text(node, stack["Outputs"][0]["OutputValue"], "/hello"), name)
        check(sum(each.startswith(name) for each in site.backend.stacks), 1)
    finally:
        aws.delete_stack(StackName=name)
    check(wait_until(settled, "the stack is deleted", DEADLINE)["StackStatus"], "GONE")


@kind(1)
def reload(site, _):
    """Of every node, with a new revision of a document, and a plain route that replaces the previous reload's."""
    name = site.name()
    for node in site.nodes:
        first, *others = node.config["apis"]
        node.write({**node.config, "apis": [{**first, "routes": {**first["routes"], f"GET /{name}": {"upstream": "main"}}}, *others]})
        deployments.put(node, deployments.document(name))
        post(node, "/reload")
        check(body(get(node.port(), f"/{name}")), f"/{name}")
        site.on_all_nodes(deployments.version, name)


@kind(1)
def refused_reload(site, node):
    """A route calls a function that cannot run, which the node considers for a retry."""
    name = site.name()
    served = node.path.read_text()
    first, *others = node.config["apis"]
    broken = {"command": ["an-absent-program"]}
    node.write({**node.config, "functions": {**node.config["functions"], name: broken},
                "apis": [{**first, "routes": {**first["routes"], f"GET /{name}": {"function": name}}}, *others]})
    try:
        check(f"{name} cannot run" in node.admin("/reload", "POST", AUTHORIZED).text, True)
    finally:
        node.write(served)


@kind(3)
def admin_key(site, node):
    """The name recurs, because the cluster remembers each deleted name for at least a week."""
    def has_status(key, status):
        site.on_all_nodes(lambda each: get(each.port(), "/keyed", [("x-api-key", key["value"])]).status, status)
    first = post(node, "/api-keys/create", name="rotating", plans=["gold"])
    try:
        has_status(first, 200)
        second = post(node, "/api-keys/rotate", name="rotating")
        has_status(second, 200)
        has_status(first, 403)
    finally:
        post(node, "/api-keys/delete", name="rotating")
    has_status(second, 403)


@kind(2)
def aws_key(site, node):
    aws = site.aws(node, "apigateway")
    key = aws.create_api_key(name=site.name(), enabled=True)["id"]
    try:
        aws.update_api_key(apiKey=key, patchOperations=[replace("/enabled", "false")])
        check(site.aws(site.nodes[0], "apigateway").get_api_key(apiKey=key)["enabled"], False)
    finally:
        aws.delete_api_key(apiKey=key)


@kind(2)
def kubernetes(site, _):
    """An HTTPRoute, a TCPRoute and an Ingress with a password, a snippet and an error page, with a Service and its endpoints."""
    name = site.name()
    annotations = {f"nginx.ingress.kubernetes.io/{key}": value for key, value in {
        "auth-type": "basic", "auth-secret": name, "default-backend": name, "custom-http-errors": "410", "enable-rewrite-log": "true",
        "configuration-snippet": "if ($arg_gone) { return 410; } rewrite ^/(pod)$ /$1 break; add_header X-Path $uri;"}.items()}
    path = {"path": "/", "pathType": "Prefix", "backend": {"service": {"name": name, "port": {"number": 80}}}}
    objects = {
        "services": {"spec": {"ports": [{"name": "web", "port": 80}]}},
        "endpointslices": {"metadata": {"labels": {"kubernetes.io/service-name": name}}, "addressType": "IPv4",
                           "ports": [{"name": "web", "port": site.backend.port}], "endpoints": [{"addresses": ["127.0.0.1"]}]},
        "httproutes": {"spec": {"parentRefs": [{"name": "edge"}], "hostnames": [name],
                                "rules": [{"backendRefs": [{"name": name, "port": 80}]}]}},
        "tcproutes": {"spec": {"parentRefs": [{"name": "edge"}], "rules": [{"backendRefs": [{"name": name, "port": 80}]}]}},
        "secrets": {"data": {"auth": "YTp7UExBSU59Yg=="}},  # a:{PLAIN}b
        "ingresses": {"metadata": {"annotations": annotations}, "spec": {"rules": [{"host": name, "http": {"paths": [path]}}]}}}

    def response(node, port, target="/pod"):
        with Wire(port, node.config["kubernetes"]["bind"], timeout=DEADLINE) as wire:
            return body(wire.request("GET", target, [("Authorization", "Basic YTpi")], host=name))

    def tunnelled(node):
        with contextlib.suppress(OSError, ValueError, Truncated):
            return response(node, site.stream_port)

    def responses(node):
        return {response(node, port) for port in (site.gateway_port, site.ingress_port)}
    with contextlib.ExitStack() as created:
        for resource, item in objects.items():
            site.kubernetes.put(resource, name, **item)
            created.callback(site.kubernetes.remove, resource, name)
        wait_until(lambda: "status" in site.kubernetes.objects["httproutes", name], "the route has a status", DEADLINE)
        site.on_all_nodes(responses, {"/pod"})
        site.on_all_nodes(lambda node: response(node, site.ingress_port, "/pod?gone=1"), "/")
        site.on_all_nodes(tunnelled, "/pod")
    site.on_all_nodes(responses, {404})


@kind(6)
def capture(site, node):
    name = site.name()
    post(node, "/requests/capture", route="ANY /plain", bodies=True)
    try:
        check(get(node.port(), "/plain", method="POST", body=name.encode()).status, 200)
        found = wait_until(lambda: admin(node, "/requests")["requests"], "the request is recorded", DEADLINE)
        assert name in json.dumps(admin(node, f"/requests?id={found[0]['id']}")), "the record lacks the request's body"
    finally:
        post(node, "/requests/stop", clear=True)


@kind(1)
def backup(site, node):
    archive = f"{site.folder}/{site.name()}.zip"
    for arguments in (("backup", "-c", node.path), ("restore", "--verify")):
        result = command(*arguments, archive, folder=node.folder)
        assert result.returncode == 0, result.stdout + result.stderr
    os.remove(archive)


@kind(3)
def scrape(_, node):
    assert 'tidegate_api_requests_total{api="site"' in node.admin("/metrics", fields=AUTHORIZED).text, "/metrics lacks the API"


def run_batch(site, name, turn, repeats_max=None):
    """One round's operations of a kind, and what they cost. The first failure ends the batch."""
    run, repeats, operations = KINDS[name]
    repeats = min(repeats, repeats_max or repeats)
    with site.probe.measuring(name, repeats * operations) as sample:
        for index in range(repeats):
            run(site, site.nodes[(turn + index) % site.size])
        site.probe.wait_until_quiet()
    return sample
