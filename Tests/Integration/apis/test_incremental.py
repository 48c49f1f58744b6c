"""A change compiles only the API that it concerns, and requests to the other APIs do not notice it."""
import concurrent.futures
import contextlib
import ctypes
import json
import os
import re
import threading
import time
import unittest

from support import deployers
from support.cluster_nodes import gossip_address
from support.deployers import call, client, cluster, text
from support.harness import Gateway, loopback, parse_metrics, wait_until
from support.isolated_cluster import ROLE, handler, zipped
from support.serverless import AUTHORIZED, node_settings, node_with, proxy_document, reload, returning, template, write
from support.serverless import function as sam_function
from support.sockets import Socket
from support.upstream import Upstream


def metric(gateway, name, **labels):
    samples = parse_metrics(gateway.admin("/metrics", fields=AUTHORIZED).text)
    return sum(value for (found, pairs), value in samples.items() if found == f"tidegate_{name}" and labels.items() <= set(pairs))


def document(title, answer, **integrations):
    """A REST API whose root returns `answer`. Each keyword adds a path with an integration, or with a proxy to a URL."""
    mock = {"type": "mock", "requestTemplates": {"application/json": '{"statusCode": 200}'},
            "responses": {"default": {"statusCode": "200", "responseTemplates": {"application/json": answer}}}}
    paths = {"/": mock} | {f"/{path}": {"type": "http_proxy", "httpMethod": "GET", "uri": to} if isinstance(to, str) else to
                           for path, to in integrations.items()}
    return json.dumps({"openapi": "3.0.1", "info": {"title": title, "version": "1"}, "paths": {
        path: {"get": {"responses": {"200": {"description": "ok"}}, "x-amazon-apigateway-integration": integration}}
        for path, integration in paths.items()}})


def deploy(aws, body, api=None):
    api = (aws.put_rest_api(restApiId=api, mode="overwrite", body=body) if api else aws.import_rest_api(body=body))["id"]
    aws.create_deployment(restApiId=api, stageName="prod")
    return api


class Changes(unittest.TestCase):
    @contextlib.contextmanager
    def compiles(self, count, *nodes, counter="apis_compiled_total"):
        before = [metric(node, counter) for node in nodes]
        yield
        self.assertEqual([metric(node, counter) - start for node, start in zip(nodes, before, strict=True)],
                         [count] * len(nodes))

    def links(self, count, node):
        return self.compiles(count, node, counter="apis_linked_total")

    @contextlib.contextmanager
    def reads(self, names, node):
        """Asserts which JSON files of the node's folder are read."""
        libc, in_access = ctypes.CDLL(None), 1
        with open(libc.inotify_init1(os.O_NONBLOCK), "rb", buffering=0) as events:
            self.assertGreater(libc.inotify_add_watch(events.fileno(), bytes(node.folder), in_access), 0)
            yield
            self.assertEqual(set(re.findall(r"(\w+)\.json", (events.read(1 << 20) or b"").decode("latin-1"))), names)

    @contextlib.contextmanager
    def undisturbed(self, api, answer, *nodes):
        """Calls an API without pause, on one connection to each node."""
        done = threading.Event()

        def load(node):
            with node.wire() as wire:
                answers = []
                while not answers or not done.is_set():
                    answers.append(wire.request("GET", "/prod/", host=f"{api}.execute-api.localhost").body.decode())
                return answers

        with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
            loads = [pool.submit(load, node) for node in nodes]
            try:
                yield
            finally:
                done.set()
        self.assertEqual([set(each.result()) for each in loads], [{answer}] * len(nodes))

    def backend(self, name):
        upstream = self.enterContext(Upstream(name=name))
        upstream.on("/", lambda exchange: exchange.respond(body=name.encode()))
        return upstream, f"http://{loopback(upstream.port)}/"


class ManagementAPI(Changes):
    def node(self, **sections):
        node = self.enterContext(Gateway(deployers.settings(**sections)))
        return node, client(node)

    def test_on_three_nodes_a_route_compiles_one_api_and_a_key_or_function_code_none(self):
        nodes = cluster(self.enterContext, apis=[{"name": "plain", "hosts": ["plain.test"], "routes": {"GET /": {"mock": 200}}}])
        aws, functions = client(nodes[0]), client(nodes[1], "lambda")
        arn = functions.create_function(FunctionName="f", Runtime="nodejs20.x", Handler="index.handler", Role=ROLE, Timeout=30,
                                        Code={"ZipFile": zipped({"index.js": handler("'old'")})})["FunctionArn"]
        function = {"type": "aws_proxy", "httpMethod": "POST",
                    "uri": f"arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/{arn}/invocations"}
        shop, other = deploy(aws, document("shop", "1", f=function)), deploy(aws, document("other", "same"))
        with self.undisturbed(other, "same", *nodes):
            with self.compiles(1, *nodes):
                deploy(aws, document("shop", "2", f=function, g=function), shop)
                self.assertEqual([text(node, shop) for node in nodes], ["2"] * 3)
            with self.compiles(0, *nodes):
                plan = aws.create_usage_plan(name="plan", apiStages=[{"apiId": shop, "stage": "prod"}])["id"]
                aws.create_usage_plan_key(usagePlanId=plan, keyId=aws.create_api_key(name="key", enabled=True)["id"], keyType="API_KEY")
                functions.update_function_code(FunctionName="f", ZipFile=zipped({"index.js": handler("'new'")}))
                self.assertEqual(text(nodes[2], shop, "/prod/g"), "new")
            with self.compiles(1, *nodes):
                added = deploy(aws, document("added", "3"))
                self.assertEqual([text(node, added) for node in nodes], ["3"] * 3)
            with self.compiles(0, *nodes):
                aws.delete_rest_api(restApiId=added)
                self.assertEqual([text(node, added) for node in nodes], [404] * 3)

    def test_adding_an_api_links_one_and_a_domain_or_a_deletion_none(self):
        node, aws = self.node()
        apis = sorted(deploy(aws, document(name, "old")) for name in "abcd")
        with self.links(1, node):
            added = deploy(aws, document("added", "new", up=self.backend("up")[1]))
        with self.links(0, node):
            aws.create_domain_name(domainName="shop.test")
            aws.create_base_path_mapping(domainName="shop.test", restApiId=added, stage="prod")
            aws.delete_rest_api(restApiId=apis[0])
        self.assertEqual([text(node, api) for api in apis], [404, "old", "old", "old"])
        self.assertEqual(text(node, None, "/up", host="shop.test"), "up")

    def test_apis_keep_their_backends_while_others_come_and_go(self):
        node, aws = self.node()
        urls = {name: self.backend(name)[1] for name in "abcd"}
        apis = {name: deploy(aws, document(name, name, up=urls[name])) for name in "abc"}
        with self.compiles(1, node):
            deploy(aws, document("a", "a", up=urls["d"]), apis["a"])
        self.assertEqual([text(node, apis[name], "/prod/up") for name in "abc"], ["d", "b", "c"])
        aws.delete_rest_api(restApiId=apis["b"])
        self.assertEqual([text(node, apis[name], "/prod/up") for name in "abc"], ["d", 404, "c"])

    def test_the_stages_of_an_api_change_one_by_one(self):
        node, aws = self.node()
        api = deploy(aws, document("shop", "1"))
        aws.create_deployment(restApiId=api, stageName="beta")
        deploy(aws, document("shop", "2"), api)
        self.assertEqual([text(node, api, f"/{stage}/") for stage in ("beta", "prod")], ["1", "2"])
        aws.delete_stage(restApiId=api, stageName="beta")
        self.assertEqual([text(node, api, f"/{stage}/") for stage in ("beta", "prod")], [403, "2"])

    def test_a_request_in_flight_ends_on_its_old_route_after_another_api_has_taken_the_number(self):
        node, aws = self.node()
        upstream, url = self.backend("slow")
        arrived, release = threading.Event(), threading.Event()
        self.addCleanup(release.set)

        def hold(exchange):
            arrived.set()
            release.wait(60)
            exchange.respond(body=b"late")

        upstream.on("/", hold)
        api = deploy(aws, document("old", "1", slow=url))
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            pending = pool.submit(text, node, api, "/prod/slow")
            wait_until(arrived.is_set, "the request has reached the backend")
            aws.delete_rest_api(restApiId=api)
            new = deploy(aws, document("new", "2", other=self.backend("other")[1]))
            deploy(aws, document("new", "3"), new)
            release.set()
            self.assertEqual(pending.result(), "late")
        wait_until(lambda: metric(node, "api_requests_total", api="old", route="GET /slow") == 1, "the old route has counted it")
        self.assertEqual(metric(node, "api_requests_total", api="new"), 0)

    def test_a_websocket_a_limit_and_a_cached_response_outlast_changes_to_other_apis(self):
        upstream, _ = self.backend("cached")
        upstream.on("/cached", lambda exchange: exchange.respond(fields=[("Cache-Control", "max-age=600")]))
        node, aws = self.node(upstreams={"main": {"endpoints": [loopback(upstream.port)]}}, apis=[
            {"name": "chat", "protocol": "websocket", "hosts": ["chat.test"], "websocket": {"routes": {"$default": {"echo": True}}},
             "stages": {"live": {}}},
            {"name": "plain", "hosts": ["plain.test"], "routes": {
                "GET /scarce": {"mock": 200, "throttle": {"rate": "1/h", "burst": 1}},
                "GET /cached": {"upstream": "main", "cache": {}}}}])

        def statuses():
            return [call(node, None, path, host="plain.test").status for path in ("/scarce", "/cached")]

        with Socket(node.port(), host="chat.test") as socket:
            self.assertEqual((socket.ask("before"), statuses()), ("before", [200, 200]))
            with self.compiles(2, node):
                api = deploy(aws, document("shop", "1"))
                deploy(aws, document("shop", "2"), api)
                aws.delete_rest_api(restApiId=api)
            self.assertEqual((socket.ask("after"), statuses(), len(upstream.seen)), ("after", [429, 200], 1))


class Files(Changes):
    @staticmethod
    def apis(names):
        return [{"openapi": f"{name}.json", "id": name, "stages": {"prod": {}}} for name in names]

    def test_a_reload_compiles_only_what_has_changed(self):
        plain = [{"name": name, "hosts": [f"{name}.test"], "routes": {"GET /": {"mock": 200}}} for name in ("p", "q")]
        function = {"runtime": "nodejs20.x", "handler": "index.handler", "code": "f"}
        config = node_settings(apis=self.apis("abf") + plain, functions={"f": function})
        node = self.enterContext(node_with(config, {
            "a.json": document("a", "1"), "b.json": document("b", "1"), "f.json": proxy_document("f"), "f/index.js": returning("old")}))
        with self.undisturbed("b", "1", node):
            with self.compiles(1, node):
                write(node.folder, {"a.json": document("a", "2")})
                self.assertEqual((reload(node)[0], text(node, "a")), (200, "2"))
            with self.compiles(0, node):
                write(node.folder, {"f/index.js": returning("new")})
                node.write(config | {"api_keys": {"acme": {"value": "a-key-of-twenty-characters"}}})
                self.assertEqual((reload(node)[0], text(node, "f", "/prod/f")), (200, "new"))
            with self.compiles(1, node):
                plain[0]["routes"]["GET /"] = {"mock": 202}
                node.write(config)
                self.assertEqual((reload(node)[0], call(node, None, "/", host="p.test").status), (200, 202))

    def test_a_reload_reads_and_links_only_changed_files(self):
        def policy(effect):
            return {"Version": "2012-10-17", "Statement": [{"Effect": effect, "Principal": "*", "Action": "*", "Resource": "*"}]}

        plain = {"name": "p", "hosts": ["p.test"], "policy": "policy.json", "routes": {"GET /": {"mock": 200}}}
        files = {f"{name}.json": document(name, "1") for name in "abc"} | {"policy.json": policy("Allow")}
        node = node_with(node_settings(apis=[*self.apis("abc"), plain]), files)
        wait_until(lambda: time.time() > (node.folder / "policy.json").stat().st_ctime + 3, "the timestamps are old enough to be trusted")
        self.enterContext(node)
        before = (node.folder / "b.json").stat()
        for answer in "23":
            # The size and the modification time stay the same.
            write(node.folder, {"b.json": document("b", answer)})
            os.utime(node.folder / "b.json", ns=(before.st_atime_ns, before.st_mtime_ns))
            with self.reads({"b"}, node), self.links(1, node):
                self.assertEqual((reload(node)[0], text(node, "b")), (200, answer))
        self.assertEqual(call(node, None, "/", host="p.test").status, 200)
        write(node.folder, {"policy.json": policy("Deny")})
        self.assertEqual((reload(node)[0], call(node, None, "/", host="p.test").status), (200, 403))
        with self.reads({"a", "b", "c", "policy"}, node):
            self.assertEqual(node.admin("/reload?force=true", "POST", AUTHORIZED, "{}").status, 200)

    def test_an_unchanged_document_takes_a_new_value_and_keeps_the_lines_of_its_errors(self):
        linked = {"type": "http_proxy", "httpMethod": "GET", "uri": "http://main/", "connectionType": "VPC_LINK", "connectionId": "main"}
        config = node_settings(apis=self.apis("ab"), upstreams={"main": {"endpoints": [loopback(self.backend("main")[0].port)]}})
        node = self.enterContext(node_with(config, {"a.json": document("a", "${WORD}"), "b.json": "\n\n" + document("b", "1", up=linked)}))
        config["apis"][0]["values"] = {"WORD": "given"}
        node.write(config)
        self.assertEqual((reload(node)[0], text(node, "a")), (200, "given"))
        node.write(config | {"upstreams": {}})
        self.assertIn("b.json:3:", reload(node)[1])

    def test_a_resolved_document_follows_its_included_file_and_keeps_the_lines_of_its_errors(self):
        linked = {"type": "http_proxy", "httpMethod": "GET", "uri": "http://main/", "connectionType": "VPC_LINK", "connectionId": "${Link}"}
        main = json.loads(document("a", "1", up=linked))
        root, main["paths"]["/"] = json.dumps(main["paths"]["/"]), {"$ref": "root.json"}
        config = node_settings(apis=[self.apis("a")[0] | {"values": {"Link": "main"}}], upstreams={"main": "127.0.0.1:9"})
        node = self.enterContext(node_with(config, {"a.json": "\n\n" + json.dumps(main), "root.json": root}))
        for count, answer in (0, "1"), (1, "2"), (0, "2"):
            write(node.folder, {"root.json": root.replace('"1"', f'"{answer}"')})
            with self.compiles(count, node):
                self.assertEqual((reload(node)[0], text(node, "a")), (200, answer))
        node.write(config | {"upstreams": {}})
        self.assertIn("a.json:3:", reload(node)[1])

    def test_adding_or_removing_a_function_compiles_only_the_apis_that_name_it(self):
        function = {"runtime": "nodejs20.x", "handler": "index.handler", "code": "f", "timeout": "20s"}
        later = json.dumps(proxy_document("g", title="g")).replace(
            "functions/g/", "functions/arn:aws:lambda:us-east-1:000000000000:function:g/")
        plain = {"name": "p", "hosts": ["p.test"], "routes": {"GET /": {"function": "f"}}}
        config = deployers.settings(apis=[*self.apis("fg"), plain], functions={"f": function})
        node = self.enterContext(node_with(config, {"f.json": proxy_document("f"), "g.json": later, "f/index.js": returning("file")}))
        deploy(client(node), document("managed", "1"))
        for names, count, answer in ("fx", 0, 500), ("fg", 1, "file"), ("f", 1, 500):
            node.write(config | {"functions": dict.fromkeys(names, function)})
            with self.compiles(count, node):
                self.assertEqual((reload(node)[0], text(node, "f", "/prod/f"), text(node, "g", "/prod/g")), (200, "file", answer))
        node.write(config | {"functions": {}, "apis": self.apis("f")})
        self.assertIn("there is no function f", reload(node)[1])

    def test_peers_compile_one_of_many_apis_and_still_have_it_after_a_crash(self):
        names = [f"api{number}" for number in range(12)]
        first = self.enterContext(node_with(deployers.settings("a", [], apis=self.apis(names)),
                                            {f"{name}.json": document(name, "1") for name in names}))
        nodes = [first] + [self.enterContext(Gateway(deployers.settings(name, [gossip_address(first)]))) for name in "bc"]
        wait_until(lambda: all(len(deployers.alive(node)) == 3 and all(text(node, name) == "1" for name in names) for node in nodes),
                   "all nodes serve all APIs", 60)
        with self.undisturbed("api3", "1", *nodes), self.compiles(1, *nodes):
            write(first.folder, {"api7.json": document("api7", "2")})
            self.assertEqual(reload(first)[0], 200)
            wait_until(lambda: [text(node, "api7") for node in nodes] == ["2"] * 3, "all nodes serve the change")
        for node in nodes:
            node.process.kill()
        nodes[2].start()
        self.assertEqual([text(nodes[2], name) for name in ("api7", "api11")], ["2", "1"])


class Stacks(Changes):
    """The second node knows the stack only from its revisions."""
    KEY = "the-first-value-of-the-key"

    def start(self, auth=None, files=None, resources=None, **properties):
        auth = {"ApiKeyRequired": True, "UsagePlan": {"CreateUsagePlan": "PER_API"}, **(auth or {})}
        stack = template(Api={"Type": "AWS::Serverless::Api", "Properties": {"StageName": "prod", "Auth": auth, **properties}},
                         Hello=sam_function("/", "Api", event={"RestApiId": {"Ref": "Api"}}), **(resources or {}))
        config = deployers.settings("a", [], stacks=[{"template": "shop.json", "values": {"ApiApiKey.Value": self.KEY}}])
        self.first = self.enterContext(node_with(config, {"shop.json": stack, "src/index.js": returning("old"), **(files or {})}))
        self.nodes = [self.first, self.enterContext(Gateway(deployers.settings("b", [gossip_address(self.first)])))]
        self.expect("old")

    def expect(self, answer, key=KEY):
        fields = [("x-api-key", key), ("Authorization", "token")]
        wait_until(lambda: all(text(node, "any", fields=fields) == answer for node in self.nodes), f"all nodes respond with {answer}", 60)

    def change(self, files, compiles, answer):
        write(self.first.folder, files)
        with self.compiles(compiles, *self.nodes):
            self.assertEqual(reload(self.first)[0], 200)
            self.expect(answer)

    def rotate_key(self, answer):
        self.first.config["stacks"][0]["values"]["ApiApiKey.Value"] = "the-second-value-of-the-key"
        self.first.write(self.first.config)
        self.change({}, 0, 403)
        self.expect(answer, "the-second-value-of-the-key")

    def test_code_and_keys_compile_no_api_and_a_refused_reload_changes_no_code(self):
        self.start()
        config = self.first.config
        write(self.first.folder, {"src/index.js": returning("refused")})
        self.first.write(config | {"domains": [{"name": "a.test", "mappings": {"v1": "absent/prod"}}]})
        self.assertEqual(reload(self.first)[0], 422)
        self.expect("old")
        self.first.write(config)
        for answer in "new", "newer":
            self.change({"src/index.js": returning(answer)}, 0, answer)
        self.rotate_key("newer")

    def test_new_code_does_not_get_the_cached_responses_of_the_old(self):
        self.start(CacheClusterEnabled=True, MethodSettings=[{"ResourcePath": "/*", "HttpMethod": "*", "CachingEnabled": True}])
        self.change({"src/index.js": returning("new")}, 1, "new")
        self.rotate_key("new")

    def test_a_new_authorizer_does_not_get_the_cached_results_of_the_old(self):
        code = ("exports.handler = async event => ({principalId: 'p', policyDocument: {Version: '2012-10-17', "
                "Statement: [{Action: 'execute-api:Invoke', Effect: 'Allow', Resource: event.methodArn}]}});")
        self.start({"DefaultAuthorizer": "A", "Authorizers": {"A": {"FunctionArn": {"Fn::GetAtt": ["Guard", "Arn"]}}}},
                   {"guard/index.js": code}, {"Guard": sam_function(CodeUri="guard", Events={})})
        self.change({"src/index.js": returning("new")}, 0, "new")
        self.change({"guard/index.js": code.replace("Allow", "Deny")}, 1, 403)
