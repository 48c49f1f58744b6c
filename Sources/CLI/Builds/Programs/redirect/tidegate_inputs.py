"""Records what the project's code got from the request, variables and services. tidegate_tracing.py follows errors back to them."""
import _thread
import binascii
import contextlib
import functools
import linecache
import os
import re
import socket
import sys
import traceback

import tidegate_own_code as own_code
import tidegate_project as project

TYPE_CHECKING = False
if TYPE_CHECKING:
    from types import FrameType
    from typing import Any, Callable

ENTRIES_MAX: int = 200
MAIN_THREAD: int = _thread.get_ident()
# What authors write in place of a value that they keep out of their repository.
PLACEHOLDER: str = r"(?i)<[\w -]+>|\byour[-_ ]|xxxx|change_?me|replace[-_ ]?(me|with)|\$\{\w+[.:]"
DATABASE_ADDRESS: str = r"(DATABASE|\bDB|SQL|POSTGRES|MONGO)\w*(UR[IL]|HOST)"
CREDENTIAL: str = r"(?i)(PASS|PASSWORD|_PWD|TOKEN|SECRET|(API|SECRET|ACCESS|PRIVATE)_?KEY)$"
# Variables for tests, emulators and logs, which a deployed function does without.
SWITCH: str = r"PYTEST_\w+|CI|AWS_SAM_LOCAL|IS_OFFLINE|(\w+_)?(TESTING|DEBUG|VERBOSE|LOG_?LEVEL)"
WEBSOCKET_STEP: str = "only `dev` knows its connections; set the client's endpoint to https://{domainName}/{stage} from requestContext"
# Errors that an unset variable can cause.
ABSENCE: str = (r"""(?i)none|''|""|not set|empty|must (be )?set|expected a|credential|api.key|secret|configur|value: 0|invalid endpoint"""
                r"|expected string or bytes-like object(?!, got)|(must be|not) initiali[sz]ed")

# A copy of the current call's event, if that is a map.
event_fields: "dict[str, Any]" = {}
# The variables that the project's code has read, each with its value or the code's default.
variables: "dict[str, str]" = {}
# Where it read those without either.
unset: "dict[str, str]" = {}
# The file, the line and the name of each read.
reads: "dict[tuple[str, int, str], None]" = {}
# By file and line: the next step for the last response that was received there. It is empty if that response was in order.
responses: "dict[tuple[str, int], str]" = {}
# By file and line: the step for an error that the code caught there, if it shows that something is absent.
caught: "dict[tuple[str, int], str]" = {}
# By port, because a client tries each address of a host: the host, and what went wrong.
unreachable: "dict[str, tuple[str, str]]" = {}
hosts: "dict[str, str]" = {}
# The id of the exception that was being handled when the first of these connections began, for example to report it.
handled: "list[int]" = []
# Whether the current call has ended with a status of 4xx.
blames_request: bool = False


class Step(str):
    """A next step with a kind, so that the choice between steps does not depend on their words. `fact` is what was observed."""
    kind: str
    fact: str


def tagged(kind: str, text: str, fact: str = "") -> str:
    step = Step(f"because {fact}, {text}" if fact else text)
    step.kind = kind
    step.fact = fact
    return step


def kind_of(step: object) -> str:
    return step.kind if isinstance(step, Step) else ""


def store(table: "dict[Any, Any]", key: object, value: object) -> None:
    if len(table) >= ENTRIES_MAX and key not in table:
        table.clear()
    table[key] = value


def begin_call(event: object, caught_at_start: "dict[tuple[str, int], str]") -> None:
    global blames_request, caught
    blames_request = False
    caught = caught_at_start.copy()
    responses.update({place: "" for place, step in responses.copy().items() if kind_of(step) == "no item"})
    event_fields.clear()
    event_fields.update(event if isinstance(event, dict) else {})


def own_frame(frame: "FrameType | None") -> "FrameType | None":
    """The innermost one. No function may store its own frame: that cycle would keep its callers' files open and unflushed."""
    while frame and not own_code.contains(frame.f_code.co_filename):
        frame = frame.f_back
    return frame


def options(names: "list[str]") -> str:
    return " ".join(f"--env {name}=..." for name in names[-12:])


def placeholders() -> "list[str]":
    invented = os.environ.get("TIDEGATE_PLACEHOLDERS", "").split()
    return [name for name, value in variables.copy().items() if name in invented or re.search(PLACEHOLDER, value)]


def report_variables(steps: str, hint: "Callable[[str], None]") -> None:
    """Those that no step has named. If a step has named one, only its family matters, such as DB_USER for DB_HOST."""
    named = re.findall(r"--env (?!NAME=)(\S+)=", steps)
    families = tuple(name[:name.find("_") + 1] for name in named)
    absent = [name for name in unset.copy() if name not in named and name.startswith(families or "")][-12:]
    if absent:
        names = ", ".join(f"{name} ({unset.get(name)})" for name in absent)
        hint(f"the code read variables that are not set: {names}; if it needs them, pass {options(absent)}")
    for name in [each for each in unset.copy() if not each.isidentifier()][:12]:
        hint(f"Lambda allows no variable named {name}; rename it in the code, with only letters, digits and underscores")
    invented = [name for name in placeholders() if name not in named]
    if invented:
        hint(f"the code read variables that hold placeholders; if it needs real values, pass {options(invented)}")


def record_variable(name: str, value: str, frame: "FrameType") -> None:
    is_optional = False
    while frame.f_back and frame.f_globals.get("__name__") in ("os", "collections.abc"):
        if frame.f_code.co_name not in ("get", "getenv", "__contains__"):
            return
        is_optional |= frame.f_code.co_name == "__contains__"
        default = frame.f_locals.get("default")
        if not value and default is not None and not (type(default) is str and default == "{}"):
            value = default if type(default) is str else "?"
        frame = frame.f_back
    if own_code.contains(frame.f_code.co_filename):
        # A helper that reads any variable stands for its caller.
        caller = None if name in frame.f_code.co_consts else own_frame(frame.f_back)
        if caller and name not in caller.f_code.co_consts:
            caller = own_frame(caller.f_back)
        if caller and name in caller.f_code.co_consts:
            frame = caller
        store(variables, name, value)
        store(reads, (frame.f_code.co_filename, frame.f_lineno, name), None)
        unset.pop(name, None)
        if not value and not is_optional:
            where, code = own_code.locate([(frame, frame.f_lineno)])
            has_fallback = re.search(r"""["']\) or (?!None|''|"")""", code.partition(name)[2]) and not code.startswith(("if ", "elif "))
            if not has_fallback and not re.fullmatch(SWITCH, name):
                store(unset, name, where)


def watch_variables() -> None:
    read = type(os.environ).__getitem__

    def get(environment: "Any", name: str) -> str:
        value = ""
        try:
            value = read(environment, name)
            return value
        finally:
            if isinstance(name, str):
                record_variable(name, value, sys._getframe(1))

    type(os.environ).__getitem__ = get  # type: ignore[method-assign]


def settings() -> "dict[str, str]":
    """Also the variables that a package may have read for the code."""
    given = {name: value for name, value in os.environ.items() if not re.match("(?i)_|AWS_|TIDEGATE_|.*_PROXY|.*ORIGIN", name)}
    return {**given, **variables}


def masked(text: str) -> str:
    """Hides the credentials in URLs, in literals and from variables. Plain words and the names in commands stay."""
    for name, value in settings().items():
        if re.search(CREDENTIAL, name) and re.match(r"(?=.*\d).{6}|.{32}", value) and not re.search(f"-(name|id) {re.escape(value)}", text):
            text = text.replace(value, "***")
    holder = r"""(?:secret|password|token|key|auth(?:orization)?(?:_header)?)(?:["'], ?(?:""|''|None))?["'\])]{0,2}"""
    text = re.sub(rf"""(?i)({holder} ?[!=]?= ?)("[^"]+"|'[^']+')""", r"\1...", text)
    text = re.sub(rf"""(?i)((?!\bkey ){holder} (?:not )?in [(\[{{] ?)(?:(?:"[^"]+"|'[^']+'),? ?)+""", r"\1...", text)
    return re.sub(r"""(://)[^/\s]*(@)|([?&][\w-]+=)[\w%.+*/=-]{8,}""", r"\1\3***\2", text)


def origin(text: str, port: str = "") -> str:
    """Names the variables that hold an address in the text, or else the lines of code that do."""
    hosts = {name: re.split("[:/]", re.split("@|://", value.lower())[-1])[0] for name, value in settings().items()}
    addresses = [text.lower(), *re.findall(r"""(?<=["'@/])[\w.-]+|(?<![\w.-])[\w.-]+(?=:\d)""", text.lower())]
    names = [name for name, host in hosts.items() if host in addresses and (name in variables or host != "localhost")]
    # Several servers often share a host, so an address with another port is not the one.
    ports = {name: re.findall(rf"{re.escape(text.lower())}:(\d+)", settings()[name].lower()) if port else [] for name in names}
    names = [name for name in names if not ports[name] or port in ports[name]]
    domains = {each for each in addresses if re.fullmatch(r"([\w-]+\.){2,}[a-z]+", each)}
    files = [each["__file__"] for each in project.modules()] if domains else []
    places = [f"{own_code.shown(file)}:{number}" for file in files for number, line in enumerate(linecache.getlines(file), 1)
              if any(each in line.split("# ")[0] for each in domains)]
    return ", which you can change with " + options(names) if names else " at " + ", ".join(places[:3]) if places else ""


def request_parts() -> "list[tuple[str, str, object]]":
    """The kind, the name and the value of each part of the request."""
    import json
    body = event_fields.get("body")
    parts: list[tuple[str, str, object]] = [("", "body", body)] if body else []
    with contextlib.suppress(ValueError, RecursionError):
        if isinstance(body, str):
            data = binascii.a2b_base64(body) if event_fields.get("isBase64Encoded") else body.encode()
            parts.append(("", "body", data))
            parts.append(("JSON ", "body", json.loads(data)))
    # The loop also visits what it appends.
    for _, _, value in parts:
        if isinstance(value, dict) and len(parts) < ENTRIES_MAX:
            parts.extend(("JSON field ", name, each) for name, each in value.items())
    for field, kind in {"headers": "header ", "pathParameters": "path parameter ", "queryStringParameters": "query parameter "}.items():
        if isinstance(event_fields.get(field), dict):
            parts += [(kind, name, re.sub("^Bearer ", "", str(each))) for name, each in event_fields[field].items()]
    return parts


def request_part(value: object, code: str) -> str:
    """The part of the request that has this value. A short value can be equal by chance, so the code must then name the part."""
    equal = [(kind, name) for kind, name, each in request_parts() if type(each) is type(value) and each == value]
    named = [(kind, name) for kind, name in equal if re.search(rf"(?i)\b{re.escape(name)}\b", code)]
    found = named or (equal if equal and len(str(value)) > 4 else [])
    return "the request's " + " or ".join("".join(each)[:80] for each in found) if 0 < len(found) < 3 else ""


def has_json_body() -> bool:
    parts = {(kind + name).lower(): value for kind, name, value in request_parts()}
    return "json body" in parts and "json" in str(parts.get("header content-type"))


def has_json_as_form() -> bool:
    """Whether the body is a JSON object with the Content-Type of a form, as `curl -d` sends it."""
    parts = {(kind + name).lower(): value for kind, name, value in request_parts()}
    return isinstance(parts.get("json body"), dict) and "x-www-form-urlencoded" in str(parts.get("header content-type"))


def renaming(absent: "list[str]") -> str:
    """A further step, if the function has a variable with nearly such a name, which its code does not mention."""
    import difflib
    for name in absent:
        for near in difflib.get_close_matches(name, list(settings().keys() - variables.keys() - {name}), 1, 0.9):
            if not project.definitions(rf"\b({re.escape(near)})\b"):
                return f", or read {near} if that is meant"
    return ""


def variable_step(names: "list[str]") -> str:
    """Empty if all these variables have real values."""
    absent = [name for name in names if variables.get(name) == ""]
    invented = [name for name in placeholders() if name in names]
    if any(".invalid" in variables[name] for name in invented):
        # The other attributes of that resource would fail next.
        resources = tuple(variables[name].split(".")[0] + "." for name in invented)
        invented = [name for name in placeholders() if name in names or variables[name].startswith(resources)]
        step = f"start your own, such as a database, and pass {options(absent + invented)}"
        return f"because the resource in {', '.join(invented)} exists only at AWS, {step}"
    facts = [f"{fact} {', '.join(found)}" for fact, found in (("nothing sets", absent), ("only a placeholder is in", invented)) if found]
    is_database = any(re.search(DATABASE_ADDRESS, name) for name in absent + invented)
    action = "start a database, and pass" if is_database else "pass"
    return f"because {' and '.join(facts)}, {action} {options(absent + invented)}{renaming(absent)}" if facts else ""


def absence(error: BaseException) -> str:
    """For an error that shows which setting, program or file is absent."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    for each in (error, error.__context__):
        file = (each.filename or "") if isinstance(each, SyntaxError) else ""
        roots = [folder + "/" for folder in sys.path if folder and file.startswith(folder + "/")]
        if roots and not own_code.contains(file):
            package = file[max(map(len, roots)):].split("/")[0]
            return f"because the package {package} was written for another Python, require a version of it that fits this runtime"
    fields = re.findall(r"(?mi)^(\w+)\n  (?!extra )\w", str(error)) if " validation error" in str(error) else []
    models = dict.fromkeys([getattr(error, "model", None), *map(type, frames[-1].f_locals.values())] if fields else [], fields)
    # Pydantic copies all variables at once, so only its objects show which ones are empty.
    for kind in re.findall(r'(table|secret|bucket)(?:(?:name|id), value: 0| name "")', str(error).lower()):
        objects = [value for each in project.modules() for value in each.values() if "BaseSettings" in str(type(value).__mro__)]
        models = {type(each): [name for name, value in vars(each).items() if value == "" and kind in name.lower()] for each in objects}
    for model, fields in models.items():
        prefix = getattr(model, "model_config", {}).get("env_prefix", getattr(getattr(model, "__config__", None), "env_prefix", None))
        if prefix is not None and fields:
            return "because these settings come from variables, pass " + options([(prefix + name).upper() for name in fields])
    name = re.match(r"(?:cannot import name '(\w+)' from|module) '([\w.]+)", str(error))
    if name:
        # Either the name is an absent file, or another module has taken the place of one.
        module = name[2].replace(".", "/")
        folders = [each for each in (own_code.ROOT + module, os.path.join(own_code.PROJECT, module)) if os.path.isdir(each)]
        paths = [own_code.shown(f"{each}/{name[1]}.py") for each in folders] + [module + ".py"]
        return next(filter(None, map(project.uncommitted, paths)), "")
    if isinstance(error, KeyError) and type(frames[-1].f_locals.get("event")) is dict and "wsgi.input" in frames[-1].f_locals["event"]:
        return "because a Lambda handler was called as a WSGI application, name the application itself in custom.wsgi.app or app_function"
    if not isinstance(error, FileNotFoundError) or not error.filename:
        return ""
    if frames[-1].f_code.co_name == "_execute_child" and "/" not in str(error.filename):
        return f"because the code runs the program {error.filename}, install that program in /usr/bin or /usr/local/bin"
    path = os.path.abspath(error.filename)
    if "\\" in str(path) or re.match("/(Users|home)/", str(path)) and not own_code.contains(path):
        wanted = re.split(r"[/\\]", str(path))[-1]
        found = [own_code.shown(os.path.join(folder, wanted)) for folder, names in project.walk(own_code.ROOT) if wanted in names]
        return "".join(f"because the function has {each}, change the path to that" for each in found[:1])
    return project.absent_file(own_code.shown(path)) if own_code.contains(path) else ""


def record_response(receiver: "Any", result: "Any") -> None:
    """`receiver` is an HTTP connection, a response of httpx or botocore's parser."""
    from tidegate_services import aws_step, obstacle_step
    calls = [frame.f_locals for frame, _ in traceback.walk_stack(sys._getframe()) if frame.f_code.co_name == "_make_api_call"]
    redirect = os.environ.get("TIDEGATE_AWS_REDIRECT")
    step = ""
    if calls and redirect and isinstance(result, dict):
        step = aws_step(calls[0]["self"], calls[0]["operation_name"], calls[0]["api_params"], result)
    elif calls and redirect and hasattr(result, "getheader"):
        # Some clients, such as PynamoDB's, do not use botocore's parser.
        step = obstacle_step(result.getheader("tidegate-obstacle", ""))
    elif not calls and (result.status if result else receiver.status_code) >= 400:
        host, status = (receiver.host, result.status) if result else ("a server", receiver.status_code)
        step = tagged("refusal", "check the credentials and the request that the code sends there", f"{host} responded with {status}")
        if redirect and re.search(redirect.split(" ")[2], host):
            step = f"because {host} exists only at AWS, pass --aws, or give the code the address of your own server"
            s3 = re.match(r"(?:([\w.-]+)\.)?s3[.-]", host)
            if s3 and status == 404:
                command = "aws s3 mb s3://{0}; aws s3 cp FILE s3://{0}/KEY".format(s3[1] or "BUCKET")
                step = f"because the local server has no object at that URL, upload it with --setup '{command}', or pass --aws"
            elif host.startswith("cognito-idp.") and status in (400, 404):
                step = (f"because the local server responded with {status} for Cognito, check that the pool's id is listed at the start "
                        "(--resources adds pools), and fetch its keys during a request; or pass --aws")
    # A package's thread, such as that of a download, works for the main thread.
    frame = own_frame(sys._getframe()) or own_frame(sys._current_frames().get(MAIN_THREAD))
    if frame:
        store(responses, (frame.f_code.co_filename, frame.f_lineno), step)


@functools.lru_cache(None)
def watch_method(owner: type, name: str) -> None:
    usual: Callable[..., object] = getattr(owner, name)

    def receive(self: object, *arguments: object, **named: object) -> object:
        result = usual(self, *arguments, **named)
        with contextlib.suppress(Exception):
            record_response(self, result)
        return result

    setattr(owner, name, receive)


def watch_responses() -> None:
    """Call it before each connection. Its client is loaded by then, so a cold start need not import any."""
    for module, owner, name in [("http.client", "HTTPConnection", "getresponse"), ("botocore.parsers", "ResponseParser", "parse"),
                                ("httpx", "Response", "__init__")]:
        with contextlib.suppress(KeyError, AttributeError):
            watch_method(getattr(sys.modules[module], owner), name)


def watch_connections() -> None:
    resolve = socket.getaddrinfo
    open_connection = socket.socket.connect

    def note(host: str, port: object, reason: str) -> None:
        where = own_code.locate(traceback.walk_stack(sys._getframe()))[0]
        error = sys.exc_info()[1]
        if not unreachable:
            handled[:] = [id(error.__context__ if isinstance(error, socket.gaierror) else error)]
        store(unreachable, str(port), (host, f"({reason})" + (where and " from " + where)))

    def getaddrinfo(host: "Any", port: "Any", *arguments: int, **named: int) -> "Any":
        name = host.decode("latin-1") if isinstance(host, bytes) else str(host)
        try:
            found = resolve(host, port, *arguments, **named)
        except socket.gaierror:
            if port:
                note(name, port, "its name does not resolve")
            raise
        for entry in found:
            store(hosts, str(entry[4][:2]), name)
        return found

    def connect(self: socket.socket, address: "Any") -> None:
        watch_responses()
        if not isinstance(address, tuple) or self.type != socket.SOCK_STREAM or self.gettimeout() == 0:
            return open_connection(self, address)
        host = hosts.get(str(address[:2]), str(address[0]))
        note(host, address[1], "no response")
        try:
            open_connection(self, address)
        except OSError as error:
            note(host, address[1], error.strerror or "no response")
            raise
        unreachable.pop(str(address[1]), None)

    socket.getaddrinfo = getaddrinfo
    socket.socket.connect = connect  # type: ignore[method-assign, assignment]
