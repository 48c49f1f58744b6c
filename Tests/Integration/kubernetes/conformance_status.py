"""Compares the status of a Gateway API object with an `object` step of Tests/Vectors/gateway-api."""
GROUP = "gateway.networking.k8s.io"
INFRA = "gateway-conformance-infra"


def reference(text):
    """(kind, name, namespace) of `Kind name` or `Kind namespace/name`."""
    kind, path = text.split()
    namespace, _, name = path.rpartition("/")
    return kind, name, namespace or INFRA


def expect(actual, wanted, what):
    assert actual == wanted, f"{what} is {actual!r}, not {wanted!r}"


def has_conditions(holder, wanted):
    """A wanted condition is a type, optionally followed by a status and a reason."""
    actual = [f"{each['type']} {each['status']} {each['reason']} " for each in holder["conditions"]]
    return all(any(each.startswith(text + " ") for each in actual) for text in wanted)


def check_conditions(holder, wanted):
    assert has_conditions(holder, wanted), f"{holder.get('name', 'it')} lacks one of {wanted}: {holder['conditions']}"


def check_generation(item, holder):
    expect({each.get("observedGeneration") for each in holder["conditions"]}, {item["metadata"]["generation"]}, "observedGeneration")


def check_attached(item, controller, parent, conditions=(), parents=None, qualified=False):
    """Of a route or a policy."""
    status = item.get("status", {})
    entries, found = status.get("parents") or status.get("ancestors") or [], False
    for entry in entries:
        check_generation(item, entry)
        named = entry.get("parentRef") or entry["ancestorRef"]
        namespace = named.get("namespace", None if qualified else item["metadata"]["namespace"])
        if (entry["controllerName"], named["group"], named["kind"], named["name"], namespace) == (controller, GROUP, *reference(parent)):
            found = found or has_conditions(entry, conditions)
    assert found and parents in (None, len(entries)), f"its status is {status}"


def check_parent(
        item, conditions=(), listeners=None, all_listeners=None, every_listener=None, routes=None, listener_sets=None, addresses=None):
    """Of a GatewayClass, a Gateway or a ListenerSet."""
    status = item["status"]
    check_generation(item, status)
    check_conditions(status, conditions)
    actual = {each["name"]: each for each in status.get("listeners", [])}
    if every_listener:
        listeners = {each["name"]: every_listener for each in item["spec"]["listeners"]}
    for name, wanted in (listeners or {}).items():
        assert name in actual, f"the listener {name} has no status"
        check_conditions(actual[name], wanted)
    if all_listeners:
        expect(sorted(actual), sorted(all_listeners), "the list of listeners")
        for name, wanted in all_listeners.items():
            check_conditions(actual[name], wanted["conditions"])
            expect(actual[name]["attachedRoutes"], wanted["routes"], f"attachedRoutes of {name}")
            kinds = {(each["group"], each["kind"]) for each in actual[name].get("supportedKinds", [])}
            assert kinds >= {(GROUP, kind) for kind in wanted["kinds"]} and (wanted["kinds"] or not kinds), f"{name} supports {kinds}"
    if routes is not None:
        expect(sum(each["attachedRoutes"] for each in actual.values()), routes, "attachedRoutes")
    if listener_sets is not None:
        expect(status.get("attachedListenerSets", 0), listener_sets, "attachedListenerSets")
    if addresses is not None:
        expect(status.get("addresses"), addresses, "status.addresses")
