"""Records and restores what a release promises to later builds: a data folder that it wrote, and its public names.

cluster/record_release.py records a new release."""
import base64
import contextlib
import functools
import json
import re
import subprocess
import tarfile

from support.clock import Clock
from support.cluster_nodes import members, node
from support.deployments import deployed, deploying, document, put, reload
from support.harness import ROOT, Gateway, binary, configuration, free_port, loopback, wait_until
from support.upstream import Upstream

FIXTURES = ROOT / "Tests/Vectors/upgrade"
CLUSTER_KEY = base64.b64encode(bytes(range(32))).decode()
JSON = {"Content-Type": "application/json"}
KEYED_REQUESTS = 5
CACHED_BODY = b"stored by an earlier release"


def settings(upstream_port, clustered=True):
    """A node that uses every store and registers every metric."""
    routes = {"GET /private": {"mock": 200, "api_key_required": True}, "GET /page": {"upstream": "main", "cache": {}}}
    config = deploying(configuration(
        upstream_port, routes=routes, node={"workers": 1}, cache={"disk": "32MiB"},
        usage_plans={"monthly": {"apis": ["test"], "quota": {"limit": 100, "period": "month"}}},
        log={"access": "access.log", "execution": "execution.log"}, opentelemetry={"endpoint": f"http://{loopback(free_port())}"}))
    if clustered:
        config["cluster"] = node("only", [], keys=[CLUSTER_KEY])["cluster"]
    return config


def pack(gateway, path):
    """Archives the data folder of a gateway that has stopped."""
    def if_stored(entry):
        # Unpacked code and sockets are not stores.
        is_temporary = entry.name.startswith("var/functions/") and not entry.name.startswith("var/functions/archives")
        return None if is_temporary else entry
    with tarfile.open(path, "w:gz") as archive:
        archive.add(gateway.folder / "var", "var", filter=if_stored)


def restore(fixture, gateway, name="data.tar.gz"):
    """Unpacks the release's data folder as `var` of a gateway that has not started."""
    with tarfile.open(fixture / name) as archive:
        archive.extractall(gateway.folder, **({"filter": "tar"} if hasattr(tarfile, "tar_filter") else {}))


def admin_json(gateway, path, body=None, fields=JSON):
    response = gateway.admin(path) if body is None else gateway.admin(path, "POST", fields, json.dumps(body))
    assert response.status in (200, 201), f"{path}: {response.status} {response.text}"
    return json.loads(response.text)


def get_page(gateway):
    """The host is part of the cache key, so it must not contain this run's port."""
    with gateway.wire() as wire:
        return wire.request("GET", "/page", [("Connection", "close")], host="pages.test")


def recorded_requests(gateway, around):
    """The requests to the API `test` in the traffic history, within ten minutes of a time."""
    fields = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": "GraniteServiceVersion20100801.GetMetricStatistics"}
    query = dict(
        Namespace="AWS/ApiGateway", MetricName="Count", Dimensions=[dict(Name="ApiId", Value="test")], Statistics=["Sum"], Period=60,
        StartTime=around - 600, EndTime=around + 600)
    return sum(point["Sum"] for point in admin_json(gateway, "/", query, fields)["Datapoints"])


@functools.cache
def help_text(*words):
    return subprocess.run([binary(), *words, "--help"], capture_output=True, text=True, check=True).stdout


def command_names(*words):
    """Every command, and every command followed by each of its flags."""
    text = help_text(*words)
    command, section = " ".join(["tidegate", *words]), None
    yield command
    for line in text.splitlines():
        if heading := re.match(r"([A-Z ]+):", line):
            section = heading[1]
        elif entry := re.match(r"  (\S+(?: \S+)*)", line):
            if section and section.endswith("SUBCOMMANDS") and not entry[1].startswith("See "):
                yield from command_names(*words, entry[1].split()[0].rstrip(","))
            elif section and section.endswith("OPTIONS"):
                yield from (f"{command} {word}" for word in re.split(r"[ ,/]+", entry[1]) if word.startswith("-"))


def defaults(reference=ROOT / "docs/reference/configuration.md"):
    """The default of each flag and configuration key. A key without one may name a value in its description."""
    for command in (name for name in command_names() if " -" not in name):
        for entry in re.split(r"\n  (?=[-<])", help_text(*command.split()[1:]))[1:]:
            if found := re.search(r"(--[\w-]+|<[\w-]+>).*[( ]default: (.*?)\)", " ".join(entry.split())):
                yield f"{command} {found[1]}: {found[2]}"
    for section in reference.read_text().split("\n## ")[1:]:
        for key, default, description in re.findall(r"^\| `(\w+)` \| .*? \| (.*?) \| (.*)$", section, re.MULTILINE):
            described = re.search(r"[Dd]efaults to (`.*?`|\d+\w*)", description) if default == "none" else None
            if "required" not in default:
                yield f"{section.splitlines()[0]}.{key}: {described[1] if described else default}"


def admin_path_names(gateway):
    return [f"{method.upper()} {path}" for path, methods in admin_json(gateway, "/openapi.json")["paths"].items() for method in methods]


def metric_names(gateway):
    """Each with its type."""
    return [line.removeprefix("# TYPE ") for line in gateway.admin("/metrics").text.splitlines() if line.startswith("# TYPE ")]


def key_names(schema, path=()):
    """The keys of a configuration schema, as `a.[].b.*.c`: `[]` is a list item and `*` a name that the user chooses."""
    for alternative in schema.get("anyOf", []):
        yield from key_names(alternative, path)
    for name, child in schema.get("properties", {}).items():
        yield ".".join([*path, name])
        yield from key_names(child, (*path, name))
    for member, step in (("items", "[]"), ("additionalProperties", "*")):
        if isinstance(schema.get(member), dict):
            yield from key_names(schema[member], (*path, step))


def fill_stores(gateway):
    """Returns what a later build must find."""
    revisions = [deployed(gateway)["revision"]]
    put(gateway, document("newer"))
    assert reload(gateway)[0] == 200
    revisions.append(deployed(gateway)["revision"])
    keys = {name: admin_json(gateway, "/api-keys/create", {"name": name, "plans": ["monthly"]})["value"] for name in ("live", "deleted")}
    admin_json(gateway, "/api-keys/delete", {"name": "deleted"})
    for _ in range(KEYED_REQUESTS):
        assert gateway.get("/private", [("x-api-key", keys["live"])]).status == 200
    assert get_page(gateway).body == CACHED_BODY
    return {"id": members(gateway)["under-test"]["id"], "keys": keys, "revisions": revisions, "requests": KEYED_REQUESTS + 1}


def record(fixture):
    with contextlib.ExitStack() as stack:
        upstream, clock = stack.enter_context(Upstream()), stack.enter_context(Clock())
        upstream.on(None, lambda exchange: exchange.respond(200, [("Cache-Control", "max-age=86400")], CACHED_BODY))
        # Early in a month, so that no quota period ends while the fixture is recorded or tested.
        now = 1_767_355_200
        clock.set(now)
        gateway = stack.enter_context(Gateway(settings(upstream.port), clock.environment, {"shop.json": document("older")}))
        contents = {"time": now, **fill_stores(gateway)}
        wait_until(lambda: recorded_requests(gateway, now) == contents["requests"], "the requests are in the traffic history")
        names = {
            "commands": command_names(), "admin-paths": admin_path_names(gateway), "metrics": metric_names(gateway), "defaults": defaults(),
            "configuration-keys": key_names(json.loads((ROOT / "docs/reference/configuration.schema.json").read_text()))}
        gateway.stop()
        pack(gateway, fixture / "data.tar.gz")
    (fixture / "contents.json").write_text(json.dumps(contents, indent=2) + "\n")
    for kind, found in names.items():
        (fixture / f"{kind}.txt").write_text("".join(f"{name}\n" for name in sorted(set(found))))
