"""Searches the project for what a function lacks: a file, data, a module, a handler, a route or a package's release."""
import _socket
import contextlib
import linecache
import os
import re
import sys
import time
import traceback

from tidegate_own_code import PROJECT, ROOT, contains, installed_names, shown

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, Iterator

FOLDERS_MAX: int = 500
MODULES_MAX: int = 200
# Well within the 10 s that a function has for its start.
SERVER_DEADLINE: float = time.monotonic() + 7


def walk(root: str) -> "Iterator[tuple[str, list[str]]]":
    """Each folder with the names in it, without installed packages."""
    for _, (folder, folders, files) in zip(range(FOLDERS_MAX), os.walk(root)):
        skipped = installed_names(folder) | {"node_modules", "tests"}
        folders[:] = sorted(each for each in folders if "." not in each and each.lower() not in skipped)
        yield folder, folders + files


def lines_of(file: str) -> "list[str]":
    """Empty for a file in another encoding, such as the UTF-16 of `pip freeze` on Windows. Older Pythons raise an error for that."""
    try:
        return linecache.getlines(file)
    except (SyntaxError, ValueError):
        return []


def modules() -> "list[dict[str, Any]]":
    loaded = [vars(each) for each in list(sys.modules.values()) if type(each) is type(sys)]
    return [each for each in loaded if contains(str(each.get("__file__")))][:MODULES_MAX]


def named_services() -> "set[str]":
    """Those for which the project's loaded files have a client, which a handler may create only when it is called."""
    return {name for each in modules() for line in lines_of(each["__file__"]) if "endpoint_url" not in line
            for name in re.findall(r"""(?:boto3|[sS]ession(?:\(\))?)\.(?:client|resource)\((?:service_name=)?['"]([\w-]+)""",
                                   line.partition("#")[0])}


def await_server() -> None:
    """Starts the local AWS server if the code has a client. During a call, that start would use up the function's timeout."""
    port = os.environ.get("TIDEGATE_AWS_REDIRECT", "0").split()[0]
    # Only `dev` has an endpoint for Lambda. `invoke` could end before the server is installed.
    is_local = os.environ.get("AWS_ENDPOINT_URL") == "http://127.0.0.1:" + port and "AWS_ENDPOINT_URL_LAMBDA" in os.environ
    services: set[str] = getattr(sys.modules.get("botocore.session"), "tidegate_services", set())
    # After one wait in vain, as in an outage of PyPI, no other start in this session waits.
    marker = os.path.dirname(__file__) + "/server-is-late"
    if not is_local or os.path.exists(marker) or services | named_services() <= {"lambda", "apigatewaymanagementapi"}:
        return
    # The hints do not watch this class of socket.
    with contextlib.suppress(Exception), contextlib.closing(_socket.socket()) as connection:
        connection.settimeout(max(SERVER_DEADLINE - time.monotonic(), 0.01))
        connection.connect(("127.0.0.1", int(port)))
        connection.sendall(b"POST /_tidegate/ready HTTP/1.0\r\nHost: localhost\r\nContent-Length: 2\r\n\r\n{}")
        try:
            connection.recv(4096)
        except OSError:
            open(marker, "w").close()


def unusable(path: str, is_needed: bool) -> str:
    """For a file that the code names. Readers of settings ignore an absent one."""
    if not os.path.isfile(path):
        name = os.path.basename(path)
        is_absent = (is_needed or name.endswith((".env", ".ini", ".cfg", ".conf"))) and not any(name in names for _, names in walk(ROOT))
        return absent_file(path) or f"because the function finds no {path}, create or build that file" if is_absent else ""
    is_pointer = os.path.getsize(path) < 1024 and "".join(lines_of(path)).startswith("version https://git-lfs")
    return f"because {path} is only a pointer to Git LFS, run `git lfs pull`" if is_pointer else ""


def absent_file(path: str) -> str:
    name = os.path.basename(path)
    found = [os.path.relpath(os.path.join(folder, name), PROJECT) for folder, names in walk(PROJECT) if name in names]
    found.sort(key=lambda each: not each.endswith("/" + path))
    target = os.path.relpath(ROOT + path, PROJECT)
    if target.startswith("../"):
        target = f"{path} in the function's folder"
    return f"because the project has it elsewhere, copy {found[0]} to {target}" if found else uncommitted(path)


def uncommitted(path: str) -> str:
    """For a file that its author keeps out of the repository."""
    wanted = os.path.basename(path)
    step = ""
    for folder, names in [] if os.path.exists(ROOT + path) else walk(PROJECT):
        for name in sorted(set(names) - {wanted}, key=lambda each: wanted not in each):
            plain = re.sub(r"(?i)[._-](example|sample|template|dist|default)|^(example|sample|template)[._-]", "", name)
            # One sample of variables serves all stages.
            if plain == wanted or plain != name and plain in ("env", ".env") and wanted.startswith(".env"):
                sample = os.path.relpath(os.path.join(folder, name), PROJECT)
                return f"because the project has only a sample, copy {sample} to {path} in the code's folder, and fill it in"
        if any(line.strip().split("/")[-1] == wanted for line in lines_of(os.path.join(folder, ".gitignore"))):
            step = f"because .gitignore keeps {wanted} out of the repository, create {path} in the code's folder with your own values"
    return step


def creation_step(service: "Any", listing: str, request: "dict[str, Any]") -> str:
    """For an empty list. botocore's model of the service has the command that fills it, such as create-user for ListUsers."""
    spell = sys.modules["botocore"].xform_name
    subject = re.sub("^List|s$", "", re.sub("ies$", "y", listing))
    command = "..."
    for name in [verb + subject for verb in ("Create", "AdminCreate", "Put") if verb + subject in service.operation_names][:1]:
        shape = service.operation_model(name).input_shape
        required = [each for each in shape.members if each in shape.required_members or each in request]
        command = spell(name, "-") + "".join(f" --{spell(each, '-')} VALUE" for each in required)
    if (service.service_name, listing) == ("dynamodb", "ListTables"):
        # The model calls the billing mode optional, but the call fails without it or a throughput.
        command = ("create-table --table-name NAME --billing-mode PAY_PER_REQUEST --key-schema AttributeName=KEY,KeyType=HASH "
                   "--attribute-definitions AttributeName=KEY,AttributeType=S")
    group = "s3api" if service.service_name == "s3" else service.service_name
    return f"create what the code looks for with --setup 'aws {group} {command}'"


def key_step(table: "dict[str, Any]") -> str:
    types = {each["AttributeName"]: {"S": "string", "N": "number"}.get(each["AttributeType"]) for each in table["AttributeDefinitions"]}

    def key(index: "dict[str, Any]") -> str:
        return " + ".join(f"{each['AttributeName']} ({types.get(each['AttributeName']) or 'binary'})" for each in index["KeySchema"])

    indexes = table.get("GlobalSecondaryIndexes", []) + table.get("LocalSecondaryIndexes", [])
    others = " and ".join(f"the index {each['IndexName']} on {key(each)}" for each in indexes) or "no index"
    return f"because the table {table['TableName']} has the key {key(table)} and {others}, use exactly that, or change its definition"


def token_sources() -> str:
    """The end of a step for code that checks tokens itself. A project without a sign-in often has a script."""
    files = [f"{folder}/{name}" for folder, names in walk(PROJECT) for name in names if name.endswith(".py")][:FOLDERS_MAX]
    places = [f"{os.path.relpath(file, PROJECT)}:{number}" for file in files for number, line in enumerate(lines_of(file), 1)
              if re.search(r"\b(jwt\.encode|create_access_token)\(", line.split("#")[0])]
    return "; the project creates tokens at " + ", ".join(places[:3]) if places else ""


def holders(module: str, root: str) -> "list[str]":
    """The folders from which a module could be imported. A library's folder often has the same name as the package in it."""
    def is_library(folder: str) -> bool:
        return any(os.path.isfile(f"{folder}/{each}") for each in ("pyproject.toml", "setup.py", "setup.cfg"))

    found = [folder for folder, names in walk(root) if {module, module + ".py"} & set(names)]
    return sorted(found, key=lambda folder: is_library(f"{folder}/{module}"))


def module_advice(name: str, code: str) -> str:
    """For a module that the project has or lists, but that Python does not find."""
    # PythonPackages.swift puts this folder on the path after a failed installation.
    if name in ("boto3", "botocore") and any(each.endswith("-late") and "/boto3-" in each for each in sys.path):
        return "Lambda provides it, but pip could not install it (see the warning above); restore access to PyPI, and dev retries by itself"
    step = uncommitted(name.replace(".", "/") + ".py")
    if step or "." in name:
        return step
    archive = os.environ.get("TIDEGATE_ZIP")
    if archive and "TIDEGATE_LACKS_LAYER" not in os.environ and not holders(name, ROOT) and not unprefixed_import(name, code):
        command = f"uv pip install --python {sys.version_info[0]}.{sys.version_info[1]} --target . PACKAGE"
        return f"pack {name} into {archive} or a layer, because a zip file's requirements are not installed; `{command}` gets a package"
    listing = "(?im)^" + re.escape(name).replace("_", "[-_]") + r" *(?:[=<>~\[][^;\n]*)?$"
    if not archive and re.search(listing, "".join(lines_of(ROOT + "requirements.txt"))):
        # The shell's own pip would install for another version of Python.
        command = f"uv pip install --python {sys.version_info[0]}.{sys.version_info[1]} -r requirements.txt --target ."
        step = f"with --code, run `{command}` in that folder; otherwise resolve the warning about that file above"
        return "requirements.txt lists it, but it was not installed; " + step
    for folder, names in walk(PROJECT):
        for file in [os.path.join(folder, each) for each in names if re.fullmatch(r".*requirements.+\.txt", each)]:
            if re.search(listing, "".join(lines_of(file))):
                return f"{os.path.relpath(file, PROJECT)} lists it; add it to the function's list, or follow any warning about it above"
    for folder in holders(name, ROOT):
        if folder != ROOT:
            inner = shown(folder)
            edit = settings_edit(inner) or code and f", import {inner.replace('/', '.')}.{name}, or add a package's requirement"
            return f"{inner}/ has that name but is not searched; pass --env PYTHONPATH={inner}{edit}"
    if name == os.path.basename(ROOT[:-1]):
        return f"{name} is the function's folder itself; import without that prefix"
    for folder in holders(name, PROJECT):
        outer = os.path.relpath(folder, PROJECT)
        entry = name + ".py" if os.path.isfile(f"{folder}/{name}.py") else name
        return f"{outer}/ has that name but is outside the function's code; copy {outer}/{entry} into that code, or list a package"
    if "TIDEGATE_LACKS_LAYER" in os.environ:
        return f"the function runs without a layer that may have {name}; pass the --value in the warning above, or require its package"
    own = unprefixed_import(name, code)
    if own:
        return f"the function has no {name}/; if its own code is meant, write `{own}`; otherwise add the package to requirements.txt"
    if any(name in each.get("INSTALLED_APPS", ()) for each in modules()):
        return f"INSTALLED_APPS lists {name}; remove that entry, or require its package, whose name often begins with django-"
    if not any(re.search("requirements|Pipfile|pyproject", each) for _, names in walk(PROJECT) for each in names):
        return f"if {name} comes from a package, create requirements.txt in the function's folder, and list that package"
    return ""


def settings_edit(folder: str) -> str:
    """For Django's layout P/P/settings.py. Once the outer folder is searched, P means the inner one, unless both are packages."""
    module = os.environ.get("DJANGO_SETTINGS_MODULE", "")
    top = module.split(".")[0]
    is_inner_first = os.path.isfile(f"{ROOT}{folder}/{top}/__init__.py") and not os.path.isfile(f"{ROOT}{top}/__init__.py")
    is_hidden = is_inner_first and module.startswith(folder.replace("/", ".") + ".")
    return f", and change the settings' module from {module} to {module[len(folder) + 1:]}" if is_hidden else ""


def unprefixed_import(name: str, code: str) -> str:
    """The statement without its top-level name, if the function has what it then imports. Its author's folder may have had that name."""
    found = re.match(rf"(from|import) {name}(?:\.([\w.]+))?(?: import \(?(\w+))?", code)
    if not found:
        return ""
    module, member = ROOT + (found[2] or "").replace(".", "/"), found[3]
    text = "".join(lines_of(module + ".py") or lines_of(module + "/__init__.py"))
    path = f"{module}/{member}" if member else module
    is_defined = found[2] and member and re.search(rf"(?m)^(def |class )?{member}\b", text)
    is_module = path != ROOT and (os.path.isfile(path + ".py") or os.path.isfile(path + "/__init__.py"))
    shorter = code.replace(f" {name}." if found[2] else f"from {name} ", " ", 1).strip()
    # The name may begin further up, as in `repository.backend.module`.
    folder = (found[2] or ".").split(".")[0]
    return shorter if is_defined or is_module else unprefixed_import(folder, shorter) if folder and f"/{folder}/" in ROOT else ""


def respelled_module(name: str, package_file: str) -> str:
    """The package's module that differs from the name only in case and underscores."""
    files = os.listdir(os.path.dirname(package_file)) if package_file.endswith("/__init__.py") else []
    return next((each[:-3] for each in files if each.replace("_", "").lower() == name.replace("_", "").lower() + ".py"), "")


def further_imports(error: str) -> str:
    """What to append to the step for an absent package: the other modules that the function's files always import, and that are absent."""
    from importlib.util import find_spec
    failed = re.fullmatch(r"ModuleNotFoundError: No module named '(\w+)'", error)
    if not failed:
        return ""
    imported = {each.split(".")[-1] for each in definitions(r"(?m)^(?:import|from(?= [\w.]+ import)) (\w+)")}
    own = {name.split(".")[0] for _, names in walk(PROJECT) for name in names}
    others = sorted(name for name in imported - own - {failed[1]} if name not in sys.modules and not find_spec(name))
    return "; these imports are not installed either: " + ", ".join(others[:12]) if others and failed[1] not in own else ""


def definitions(pattern: str) -> "list[str]":
    """The names that the pattern finds in the function's files, each after its module's name."""
    files = [os.path.join(folder, name) for folder, names in walk(ROOT) for name in names if name.endswith(".py")]
    return [shown(file)[:-3].replace("/", ".") + "." + name for file in files[:FOLDERS_MAX]
            for name in re.findall(pattern, "".join(lines_of(file)))]


def absent_application(text: str, adapter: str) -> str:
    """For an adapter whose setting names no web application."""
    setting = {"zappa": "app_function", "tidegate_wsgi": "custom.wsgi.app"}.get(adapter)
    module = re.escape(getattr(sys.modules.get("zappa_settings"), "APP_MODULE", ""))
    is_unset = adapter == "zappa" and not module and text == "TypeError: 'NoneType' object is not callable"
    if is_unset and not getattr(sys.modules.get("zappa_settings"), "DJANGO_SETTINGS", None):
        return "the stage has no application; set app_function (MODULE.NAME) or django_settings"
    factory = re.match(r"TypeError: (\w+)\(\) takes (from )?0 ", text)
    if setting and factory:
        return f"if {factory[1]} creates the application, add `app = {factory[1]}()` to its module, and name that app in {setting}"
    if not setting or not re.match(rf"AttributeError: module '[\w.]+' has no|\w+: No module named '{module}'", text):
        return ""
    found = definitions(r"(?m)^(\w+) *= *[\w.]*(?:Flask|Bottle|(?:create|make)_app|wsgi_application)\(")
    return f"set {setting} to {' or '.join(found[:3])}" if found else f"assign the application to that name, or correct {setting}"


def absent_handler(wanted: str) -> str:
    """Offers the handlers that the function's folder has."""
    import difflib
    found = definitions(r"(?m)^(?:def (?=\w*handler\((?!\w*\))|\w+\(_?event\b)|(?=\w*handler *=))(\w+)")
    dotted = wanted.replace("/", ".").lstrip(".")
    if wanted.startswith(".") and dotted in found:
        return f"Python cannot import a handler that begins with a dot; set the handler to {dotted}"
    module, _, function = dotted.rpartition(".")
    moved = [each for each in found if each.endswith("." + dotted)]
    inside = [each for each in found if each.startswith(module + ".")]
    moved += [each for each in inside if each.endswith("." + function) and each not in moved]
    # If the module has handlers, those of other modules belong to other functions.
    near = " or ".join(moved[:3] or difflib.get_close_matches(wanted, inside or found, 3, 0))
    step = f"define it, or set the handler to {near}" if near else "add it, or name its folder with --code"
    homes = [folder for folder, _ in walk(PROJECT) if os.path.isfile(f"{folder}/{module.replace('.', '/')}.py")]
    if len(homes) == 1 and not moved and not os.path.isfile(ROOT + module.replace(".", "/") + ".py"):
        home = os.path.relpath(homes[0], PROJECT) + "/"
        home = "the project's top folder" if home == "./" else home
        step = f"{home} has that module; make it the function's folder in the template, or copy its files into the function's folder"
    elif not homes and module.startswith("wsgi") and "serverless-wsgi" in "".join(lines_of(ROOT + "serverless.yml")):
        step = "for serverless-wsgi, set the handler to wsgi_handler.handler"
    elif not homes and module == "wsgi_handler":
        step = "serverless-wsgi generates that module; add it under `plugins`, and set custom.wsgi.app"
    elif not homes and not moved and not inside and "TIDEGATE_LACKS_LAYER" in os.environ:
        step = f"if it comes from the absent layer, pass the --value in the warning above; otherwise {step}"
    return f"the function's code has no {wanted}; {step}"


def event_step(key: str, code: str, event_fields: "dict[str, Any]") -> str:
    """For a key that no request can supply, because this kind of event lacks it."""
    context = event_fields.get("requestContext")
    if context and "authorizer" in code and not context.get("authorizer"):
        return "give the route the authorizer whose result the code reads"
    if key in event_fields or not re.search(rf"\bevent(\[.{key}.\]|, context)", code):
        return ""
    if context:
        is_late = context.get("eventType") in ("MESSAGE", "DISCONNECT") and key in ("headers", "queryStringParameters")
        return f"read {key} in the route $connect, and store what later routes need under the connectionId" if is_late else ""
    step = f"this call's event has only {', '.join(list(event_fields)[:12])}" if event_fields else "this call's event is empty"
    for name, part in event_fields.items():
        place = "the route's mapping puts it into" if name in ("body", "query", "path") else "this call's event has it in"
        inner = "" if key in (name + "Parameters", name + "StringParameters") else f"['{key}']"
        if isinstance(part, dict) and (key in part or not inner):
            return f"{place} {name}; read event['{name}']{inner}"
    if not re.search("body|headers|Parameters|^(path|resource|httpMethod|requestContext|isBase64Encoded)$", key):
        return f"{step}; change what its caller sends, or add {key} to its route's mapping template"
    kind = "the authorizer the type REQUEST" if event_fields.get("type") == "TOKEN" else "its route a proxy integration"
    return f"{step}; change what its caller sends, or give {kind}"


def django_paths(resolver: "Any") -> "list[str]":
    """It follows each `include`, but leaves out the many pages of the admin site."""
    if not hasattr(resolver, "url_patterns") or resolver.app_name == "admin":
        return [""]
    return [str(getattr(each, "pattern", "")).strip("^$") + rest for each in resolver.url_patterns for rest in django_paths(each)]


def content_types(route: str, method: str) -> "list[str]":
    """Those that a Chalice view accepts."""
    views = [value.routes.get(route, {}).get(method) for each in modules() for value in each.values() if type(value).__name__ == "Chalice"]
    return next((each.content_types for each in views if each), [])


def absent_route(route: str) -> str:
    """For a request that the gateway passed on through this route, and for which the web framework has no view."""
    objects = [value for each in modules() for value in each.values() if type(value).__name__ in ("Flask", "FastAPI")]
    rules = [rule for each in objects for rule in getattr(each, "routes", None) or each.url_map.iter_rules()]
    # Newer releases of FastAPI list an included router in place of its routes.
    rules = [rule for each in rules for rule in (each.effective_route_contexts() if hasattr(each, "effective_route_contexts") else [each])]
    views = [rule for rule in rules if type(rule).__name__ != "Route" and getattr(rule, "endpoint", "") != "static"]
    found = [",".join(sorted(set(getattr(each, "methods", None) or ["ANY"]) - {"HEAD", "OPTIONS"})) + f" {getattr(each, 'path', each)}"
             for each in views]
    if not found and "django.urls" in sys.modules:
        found = ["ANY /" + each for each in django_paths(sys.modules["django.urls"].get_resolver())]
    prefix = "/" if "$default" in route else route.split("{")[0]
    is_greedy = route == "/" or route.endswith(("+}", "$default"))
    reachable = [each for each in found if is_greedy and " " + prefix in each]
    can_call = reachable or is_greedy and not found
    step = "call one of its own" if can_call else f"add it there, or change the gateway's route {route} and the call to one of its own"
    paths = ", ".join(list(dict.fromkeys(reachable or found))[:12])
    return f"the application has no route for this method and path; {step}" + (paths and ": " + paths)


def member_step(error: BaseException) -> str:
    """For a method of the project, outside the function's folder, that reads an attribute which its own object lacks."""
    frame, number = list(traceback.walk_tb(error.__traceback__))[-1]
    kind = type(frame.f_locals.get("self"))
    absent = re.fullmatch(rf"'{re.escape(kind.__name__)}' object has no attribute '(\w+)'", str(error))
    paths = [frame.f_code.co_filename, getattr(sys.modules.get(kind.__module__), "__file__", None) or "/"]
    reader, home = (os.path.relpath(each, PROJECT) for each in paths)
    if not absent or reader.startswith("..") or home.startswith("..") or release(paths[1])[0]:
        return ""
    return f"define {absent[1]} in the class {kind.__name__} ({home}), or correct {reader}:{number}, which reads it"


def attribute_step(error: BaseException) -> str:
    """For an attribute that a class of the project lacks. Assignments are found by name, so they may concern another object."""
    absent = re.fullmatch(r"(type object )?'(\w+)' (?:object )?has no attribute '(\w+)'", str(error))
    if not absent or not isinstance(error, AttributeError):
        return ""
    is_class, kind, name = absent.groups()
    homes = [each["__file__"] for each in modules() if issubclass(type(each.get(kind)), type) and each[kind].__module__ == each["__name__"]]
    if len(homes) != 1:
        return ""
    step = f"define {name} in the class {kind} ({shown(homes[0])})"
    assignment = re.compile(rf"\s*([\w.]+)\.{name} ?(?::[^=]+)?=[^=]")
    for file in [*homes, *(each["__file__"] for each in modules())]:
        for number, line in enumerate(lines_of(file), 1):
            found = assignment.match(line)
            if found and (found[1] != "self" or file in homes):
                action = "use an instance in place of the class" if is_class and found[1] == "self" else "run that code first"
                return f"{shown(file)}:{number} sets `{found[1]}.{name}`; if that is meant for {kind}, {action}, or else {step}"
    return f"correct that name, or {step}"


def release(file: str) -> "tuple[str, str]":
    """The name and the version of the installed package that has this file. Both are empty if there is none."""
    for folder in [each for each in sys.path if os.path.isdir(each) and file.startswith(each + "/")]:
        for name in [each for each in os.listdir(folder) if each.endswith(".dist-info")]:
            if any(line.startswith(file[len(folder) + 1:] + ",") for line in lines_of(f"{folder}/{name}/RECORD")):
                return name.split("-")[0], name[:-len(".dist-info")].split("-")[-1]
    return "", ""


def other_release(name: str, version: str) -> str:
    """A package usually removes names in a new major version, or in a minor one before 2.0."""
    bound = ".".join(version.split(".")[:2 if version.startswith(("0.", "1.")) else 1])
    return f"require {name}<{bound} if an older release had it, or else {name}>{version}"
