"""Finds the `return` or `raise` that ended a call, and the condition that led there."""
import ast
import linecache
import re
from typing import Any

import tidegate_inputs as inputs
import tidegate_own_code as own_code
from tidegate_tracing import TRACE_WIDTH, bindings, lookup_step, quoted, source, statement, statements, suppliers, trace

# An assignment such as `body["limit"] = 400`, whose number is no status.
DATA_FIELD: str = r"(?i)\w+[.\[](?![^=]*(status|code))[^=]*= ?\d"
# `event["headers"]` or `event.get("headers")`, with or without an empty default.
EVENT_HEADERS: str = r'\(?event(\["headers"\]|\.get\("headers"(, ?{})?\))( or {})?\)?'


def route_step(code: str) -> str:
    """For code that needs a path parameter on a route without any. No request can supply one."""
    event = inputs.event_fields
    route = f"{event.get('httpMethod')} {event['resource']}" if "resource" in event else str(event.get("routeKey"))
    reads_only_path = "pathParameters" in code and not re.search("(?i)query|body|header|method", code)
    if not reads_only_path or " /" not in route or "{" in route:
        return ""
    return f"because the route {route} has no path parameter, add the one that the code reads to its path, or give it other code"


def field_step(file: str, check: ast.If) -> str:
    """For a condition that holds because the request lacks fields, such as `not title or "price" not in data`."""
    kinds = {"JSON field ": r"loads\(.*\bbody\b|json_body|request\.(get_)?json", "header ": r"(event|request)\S{1,6}headers",
             "query parameter ": r"queryStringParameters|request\.(args|query_params)"}
    sent = {(kind + name).lower() for kind, name, _ in inputs.request_parts()}
    absent = []
    for term in source(file, check).partition("if ")[2].split(" or "):
        term = term.strip("():")
        empty = re.fullmatch(r"not (\w+)|(\w+) is None", term)
        made = suppliers(file, check, empty[1] or empty[2]) if empty else []
        term = source(*made[0]) if len(made) == 1 else term
        read = re.match(r"""(?:\w+ =|not) (?P<owner>[\w.]+)\.get\(["'](?P<key>[\w-]+)["'](?!\)[.\[](?!strip))(?!.* and )""", term)
        read = read or re.fullmatch(r"""["'](?P<key>[\w-]+)["'] not in (?P<owner>[\w.]+)""", term)
        if read:
            origin = " ".join([read["owner"], *(source(*each) for each in suppliers(file, check, read["owner"]))])[:400]
            fields = [kind + read["key"] for kind, sign in kinds.items() if re.search(sign, origin) and re.search("event|request", origin)]
            absent += [each for each in fields if len(fields) == 1 and each.lower() not in sent]
    is_request = "requestContext" in inputs.event_fields
    return f"because the request is incomplete, send the {' and the '.join(absent)}" if absent and is_request else ""


def header_step(file: str, check: ast.If) -> str:
    """For a condition on one header, which the code takes straight from the event, but in another case than the event has it."""
    made = [] if isinstance(check.test, ast.BoolOp) else suppliers(file, check, source(file, check))
    assignment = source(*made[0]).replace("'", '"') if len(made) == 1 else ""
    read = re.fullmatch(r'\w+ = (.+)\.get\("([\w-]+)"(, ?"")?\)(\.lower\(\))?', assignment)
    if not read:
        return ""
    holder, key = read.groups()[:2]
    holders = [source(*each).partition(" = ")[2] for each in suppliers(*made[0], holder)] if holder.isidentifier() else [holder]
    code = "".join(linecache.getlines(file)).replace("'", '"')
    is_unchanged = re.fullmatch(EVENT_HEADERS, " ".join(holders).replace("'", '"')) and not re.search(r'event\["headers"\] ?=[^=]', code)
    sent = [name for name in inputs.event_fields.get("headers") or {} if name.lower() == key.lower()]
    if not is_unchanged or len(sent) != 1 or f'.get("{sent[0]}"' in code:
        return ""
    return f"because the event has the header as {sent[0]}, not as {key}, read it in either case"


def mapping_step(file: str, check: ast.If) -> str:
    """For a condition on fields that the code takes from the top of its event, although a mapping template has nested them."""
    event = inputs.event_fields
    code = " ".join([source(file, check), *(source(*each) for each in suppliers(file, check, source(file, check)))])
    keys = [key for key in re.findall(r"""\bevent\.get\(["'](\w+)["']""", code) if key not in event]
    parts = [part for part in ("body", "query", "path") if isinstance(event.get(part), dict)]
    found = [(part, key) for key in keys for part in parts if key in event[part]]
    return "because the route's mapping nests the request, read " + " and ".join(f"event['{a}']['{b}']" for a, b in found) if found else ""


def claim_step(file: str, check: ast.If) -> str:
    """For a condition on the claims that an authorizer has passed on. A test token can have any."""
    authorizer = (inputs.event_fields.get("requestContext") or {}).get("authorizer") or {}
    condition = source(file, check)
    code = " ".join([condition, *(source(*each) for each in suppliers(file, check, condition))])
    names = dict.fromkeys(re.findall(r"""claims\w*(?:\.get\(|\[)["']([\w:.-]+)["']""", code))
    if not names or not {"claims", "jwt"} & set(authorizer):
        return ""
    if "token_use" in names and re.search(r"""["']access["']""", condition):
        return "because the code needs an access token, get one with `tidegate token --user ada --access-token`"
    options = " ".join(f"--claim {name}=VALUE" for name in list(names)[:4])
    return f"because the code checks the token's claims, add `{options}` to `tidegate token`"


def dispatch_step(file: str, last: ast.If) -> str:
    """For the `else` of a chain that chooses by method. Its last condition says nothing about a request with another method."""
    event = inputs.event_fields
    method = str(event.get("httpMethod") or event.get("routeKey")).split(" ")[0]
    chain = [last]
    for each in reversed(statements(file)):
        if isinstance(each, ast.If) and each.orelse == chain[-1:]:
            chain.append(each)
    accepted = {each: re.findall(r"""== ?["'](GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)["' ]""", source(file, each)) for each in chain}
    meant = [each for each in reversed(chain) if method in accepted[each]]
    if not meant or not accepted[last] or last in meant:
        return ""
    request = inputs.masked(f"{method} {event.get('path') or event.get('rawPath')}")[:120]
    conditions = " or ".join(quoted(file, each) for each in meant[:3])
    return inputs.tagged("condition", f"no branch accepts {request}; change the request or the condition so that {conditions} is true")


def origins(file: str, check: ast.If) -> str:
    """The end of a step: the field from which the condition's operand was taken. A request must often nest its data in that field."""
    made = [each for each in suppliers(file, check, source(file, check)) if isinstance(each[1], ast.Assign)]
    fields = [each for each in made if re.fullmatch(r"""\w+ = \w+(\[["']\w+["']\]|\.get\(["']\w+["'](, ?({}|\[\]))?\))""", source(*each))]
    return "".join(f"; it checks {quoted(*each)}" for each in fields[:1])


def guard(file: str, node: "Any") -> str:
    """The step that avoids this statement, if it is directly under a condition. `with` and `try` are no conditions."""
    for each in statements(file):
        if isinstance(each, ast.If) and node in each.body + each.orelse:
            unrouted = dispatch_step(file, each) if node in each.orelse else ""
            if unrouted:
                return unrouted
            lacking = re.match(r"if (?:not (\w+)|(\w+) is None):", source(file, each)) if node in each.body else None
            made = suppliers(file, each, lacking[1] or lacking[2]) if lacking else []
            cause = len(made) == 1 and lookup_step(source(*made[0]).partition(" = ")[2], {}) or trace(file, each)
            cause = cause or route_step(source(*made[0]) if len(made) == 1 else source(file, each))
            cause = cause or header_step(file, each)
            cause = cause or (field_step(file, each) if node in each.body else "") or claim_step(file, each) or mapping_step(file, each)
            if cause:
                has_alternative = isinstance(each.test, ast.BoolOp) and isinstance(each.test.op, ast.And)
                return f"{cause}; {'or else change what is checked' if has_alternative else 'the code checks that'} in {quoted(file, each)}"
            names = [name for path, line, name in inputs.reads.copy() if path == file and statement(path, line) is each]
            step = "pass " + inputs.options(names) if names else "change the request or the data"
            route = str(inputs.event_fields.get("routeKey"))
            checks_method = re.fullmatch(r"(el)?if \S*[Mm]ethod\W{0,2} [!=]= .(GET|POST|PUT|PATCH|DELETE).:", source(file, each))
            if checks_method and re.match("(?!ANY)[A-Z]+ /", route):
                step = f"give the route {route} another handler, or call this one through another route"
            wanted = str(node in each.orelse).lower()
            return inputs.tagged("condition", f"{step} so that {quoted(file, each)} is {wanted}{origins(file, each)}")
    # The statement may instead follow a condition under which the function returns.
    blocks = [getattr(each, "body", []) for each in statements(file) if node in getattr(each, "body", [])[1:]]
    before = blocks[0][blocks[0].index(node) - 1] if blocks else None
    branches = [each for each in ast.walk(before or ast.Pass()) if isinstance(each, ast.If)]
    returning = [each for each in branches if any(isinstance(inner, ast.Return) for inner in ast.walk(each))][:3]
    if isinstance(before, ast.For) and any(isinstance(each, ast.Return) for each in before.body):
        return trace(file, before)
    if not returning:
        outer = [each for each in statements(file) if isinstance(each, (ast.With, ast.Try)) and node in each.body]
        matches = [each for each in statements(file) for case in getattr(each, "cases", ()) if node in case.body]
        return guard(file, outer[0]) if outer else choice_step(file, matches)
    conditions = ", ".join(quoted(file, each) for each in returning)
    return trace(file, returning[0]) or f"no earlier branch returned; change the request or the data to take one, such as {conditions}"


def choice_step(file: str, checks: "list[Any]") -> str:
    """For statements that choose a result, if it is not known which way they went."""
    for check in checks[:3]:
        cause = trace(file, check)
        if cause:
            return f"{'possibly ' if len(checks) > 1 else ''}{cause}; the code checks that in {quoted(file, check)}"
    conditions = " or ".join(quoted(file, each) for each in checks[:3])
    return conditions and inputs.tagged("condition", f"change the request or the data that {conditions} checks")


def preceding(file: str, node: "Any") -> "list[Any]":
    """The statements of this one's function, up to itself."""
    functions = [each for each in statements(file) if isinstance(each, (ast.FunctionDef, ast.AsyncFunctionDef)) and node in ast.walk(each)]
    return [each for each in statements(file) if functions and functions[-1].lineno <= each.lineno <= node.lineno]


def branches_around(earlier: "list[Any]", parts: "list[Any]") -> "list[Any]":
    """The conditions and loops directly around these parts. A block that would have left the function has not run."""
    blocks = [(each, block) for each in earlier if isinstance(each, (ast.If, ast.For)) for block in (each.body, each.orelse)]
    left = [each for each in earlier[:-1] if isinstance(each, (ast.Return, ast.Raise))]
    return list(dict.fromkeys(each for each, block in blocks if set(parts) & set(block) and block[-1] not in left))


def only_tests(node: "Any", names: "list[str]") -> bool:
    """Whether each condition of this statement is one of these names, or its negation."""
    tests = [node.test] if isinstance(node, ast.If) else [each.test for each in ast.walk(node) if isinstance(each, ast.IfExp)]
    return bool(tests) and all(getattr(getattr(each, "operand", each), "id", "") in names for each in tests)


def decision(file: str, node: "Any", sign: str) -> str:
    """For a `return` that serves both success and refusal. The pattern finds the refusal in it, or in what sets one of its names."""
    earlier = preceding(file, node)
    # Hints count towards the function's timeout, so each statement is read only once.
    by_name: dict[str, list[Any]] = {}
    for each in earlier:
        for name in re.findall(r"^(\w+) ?[=.\[]", source(file, each)):
            by_name.setdefault(name, []).append(each)
    changes = [node]
    checks = []
    # The loop also visits what it appends.
    for change in changes:
        for name in dict.fromkeys(each.id for each in ast.walk(change) if isinstance(each, ast.Name)):
            setters = [each for each in by_name.get(name, []) if each not in changes]
            refusals = [each for each in setters if re.search(sign, source(file, each)) and not re.match(DATA_FIELD, source(file, each))]
            changes += setters[:max(TRACE_WIDTH - len(changes), 0)]
            if refusals:
                # If the refusal is the default, the branches that replace it decide.
                checks += branches_around(earlier, refusals) or branches_around(earlier, setters if refusals[0] is setters[0] else [])
        chooses = any(isinstance(each, ast.IfExp) and re.search(sign, ast.dump(each)) for each in ast.walk(change))
        if chooses or not checks and re.search(r"isAuthorized.: ?(?!False)\w", source(file, change)):
            checks.append(change)
    # The caller decides for a helper such as `respond(error)` or `policy(is_allowed)`.
    parameters = [each.arg for function in earlier[:1] for each in function.args.args if each.arg not in by_name]
    return choice_step(file, [each for each in dict.fromkeys(checks) if not only_tests(each, parameters)])


def unbound_step(file: str, node: "Any", name: str) -> str:
    """For a variable that only branches or loops assign. After a `try`, a caught error is the likelier cause."""
    earlier = preceding(file, node)
    setters = [each for bound, each, _ in bindings(file) if bound == name and each in earlier and each is not node]
    step = "" if any(isinstance(each, ast.Try) for each in earlier) else choice_step(file, branches_around(earlier, setters))
    return step and f"{step}; or else give {name} a value before that"


def raise_step(calls: "list[tuple[str, Any]]") -> str:
    """For the `raise` or `assert` at the end of these calls. A helper that always raises stands for its caller."""
    file, node = calls[-1]
    if isinstance(node, ast.Assert):
        return trace(file, node) or choice_step(file, [node])
    always_raises = not any(isinstance(each, (ast.Return, ast.Try)) for each in preceding(file, node))
    return guard(file, node) or (raise_step(calls[:-1]) if always_raises and calls[:-1] else "")


def exit_taken(signs: "list[str]", refusal: str = "") -> "tuple[str, str]":
    """The place and the guard of this call's last `return` or `raise` that has one of these patterns. A helper stands for its caller.

    `refusal` is the pattern for `decision`."""
    taken = [(file, statement(file, number)) for file, number in reversed(own_code.exits.copy())]
    found = [index for sign in signs for index, each in enumerate(taken) if re.search(sign, source(*each))]
    # Helpers that build the response return after the function that chose it.
    for file, node in (taken[found[0]:] if found else taken)[:4] if refusal else []:
        step = decision(file, node, refusal)
        if step:
            return f"{own_code.shown(file)}:{node.lineno}", step
        if re.search(refusal, source(file, node)):
            break
    if not found:
        return "", ""
    file, node = taken[found[0]]
    for caller in taken[found[0] + 1:]:
        names = [each.name for each in statements(file) if isinstance(each, ast.FunctionDef) and each.body[-1] is node]
        if not names or names[0] + "(" not in source(*caller) or (not guard(*caller) and re.search(signs[0], source(file, node))):
            break
        file, node = caller
    return f"{own_code.shown(file)}:{node.lineno}", guard(file, node)


def malformed_result(result: object) -> str:
    """The hint for a result that a REST API's proxy integration refuses."""
    if isinstance(result, dict) and isinstance(result.get("body"), (dict, list)):
        return f"{exit_taken(['body', ''])[0]} returns a body that is not a string; convert it with json.dumps"
    step = 'return {"statusCode": 200, "body": TEXT}'
    if result is None:
        absent = [each for each in inputs.responses.copy().values() if inputs.kind_of(each) == "no item"]
        return f"the handler returned nothing; {step} on every path" + "".join(f"; also, {each}" for each in absent[-1:])
    where = exit_taken(["^return"])[0]
    if isinstance(result, dict):
        for key in [each for each in result if re.fullmatch("(?i)status_?(code)?", str(each))][:1]:
            return f"the handler's result has {key}; rename it to statusCode, and put any data into `body` as a string"
        step = 'return {"statusCode": 200, "body": json.dumps(DATA, default=str)}, with what it returns now as DATA'
    return f"the handler returned a {type(result).__name__}; {step}" + (where and f"; the last `return` was at {where}")


def message_guards(message: str) -> "list[str]":
    files = {file for file, _ in own_code.exits.copy()}
    return [guard(file, node) for file in files for node in statements(file) if message in source(file, node)]


def returned_from_except() -> bool:
    """Whether the call ended in an `except` block. A helper may have built the response."""
    for file, number in list(own_code.exits)[-2:]:
        taken = statement(file, number)
        if any(taken in ast.walk(block) for each in statements(file) for block in getattr(each, "handlers", [])):
            return True
    return False
