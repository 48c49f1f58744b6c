"""Says why a call of a Python function failed under `tidegate dev`, also if the code catches the error or never returns."""
import _thread
import binascii
import contextlib
import importlib.util
import logging
import os
import re
import sys
import traceback

import tidegate_inputs as inputs
import tidegate_own_code as own_code
import tidegate_project as project
from tidegate_inputs import event_fields, kind_of, store, unreachable
from tidegate_rules import advice, rules

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, Callable, Iterator

# Shortly before the gateway and the start of a function time out.
CALL_SECONDS: int = 25
START_SECONDS: int = 9
COMPLAINT: str = r'(?i)error|fail|wrong|invalid|sorry|unable|(^|")no [a-z]|\bnot (found|exist|set|avail|config)|"(ok|success)": ?false'
EMPTY_FIELD: str = r'"(errors?|fail\w*)": ?(null|false|0|\[\]|"")'
# Errors that can follow from an earlier one which the code caught.
CONSEQUENCE: str = r"(?i)none|NameError|Unbound|no attribute|not ?found|no such|n.t exist|\braise "

# The errors of the current call, each with its place and its line of code.
errors: "dict[str, tuple[str, str]]" = {}
# Those that the code caught while it was imported. They often explain a later one.
start_errors: "dict[str, tuple[str, str]]" = {}
# The next step for each error of these two tables.
steps: "dict[str, str]" = {}
start_steps: "dict[str, str]" = {}
last_failure_hints: "list[str]" = []
# The exceptions of `errors`. Their frames are inspected only if the call fails.
exceptions: "dict[str, BaseException]" = {}
# Those that passed through no line of the project's code, each with its package.
package_errors: "dict[str, str]" = {}
package_exceptions: "dict[str, BaseException]" = {}
# Those that the code caught without asking for their type. It then often responds as if all were well.
swallowed: "dict[str, None]" = {}
shown: "dict[str, None]" = {}
is_line_open: bool = False


def hint(text: str) -> None:
    global is_line_open
    if text not in shown:
        store(shown, text, None)
        sys.stderr.write(("\nhint: " if is_line_open else "hint: ") + inputs.masked(own_code.with_layer_sources(text)) + "\n")
        is_line_open = False


def record_error(is_swallowed: bool = False, error: "BaseException | None" = None) -> None:
    """By default, it records the exception that is being handled."""
    error = error or sys.exc_info()[1]
    with contextlib.suppress(Exception):
        # The runtime client wraps the errors of an import.
        if error is not None and type(error).__name__ == "FaultException":
            error = error.__context__
        chain: list[BaseException] = []
        while isinstance(error, (Exception, SystemExit)) and len(chain) < 4:
            chain.insert(0, error)
            error = error.__cause__ if error.__suppress_context__ else error.__context__
        for each in chain:
            own_code.save_traceback(each)
            # A long message often ends with its cause.
            message = str(each) if len(str(each)) <= 400 else str(each)[:300] + " ... " + str(each)[-100:]
            text = f"{type(each).__name__}: {' '.join(message.split())}"
            if type(each).__name__ == "HTTPError" and "://" in str(getattr(each, "filename", "")):
                text += " from " + str(getattr(each, "filename", "")).split("/")[2]
            where, code = errors.get(text) or own_code.locate_error(each)
            if where:
                store(errors, text, (where, code))
                store(exceptions, text, each)
                if is_swallowed:
                    store(swallowed, text, None)
            else:
                store(package_errors, text, package(each))
                store(package_exceptions, text, each)


def package(error: BaseException) -> str:
    """The package in which an error arose. One that hides a module of Python is named at once."""
    frames = list(traceback.walk_tb(error.__traceback__))
    module = ""
    for frame, _ in frames:
        name = str(frame.f_globals.get("__name__")).split(".")[0]
        file = frame.f_code.co_filename
        standard = os.path.join(os.path.dirname(os.__file__), name)
        if file == __file__ or file.startswith((standard, "<")) or name.startswith(("awslambdaric", "tidegate", "_")):
            continue
        is_loading = frame.f_code.co_name == "<module>" and not own_code.contains(file)
        if is_loading and (os.path.exists(standard + ".py") or os.path.isdir(standard)):
            hint(f"a package hides Python's own module {name}; remove that package from the requirements")
        module = name
    is_in_adapter = frames and frames[-1][0].f_globals.get("__name__") == "tidegate_wsgi" and isinstance(error, AttributeError)
    return "tidegate_wsgi" if is_in_adapter else module


def tracing() -> "Any":
    """It is loaded late, because its imports would slow a cold start."""
    return importlib.import_module("tidegate_tracing")


def exits() -> "Any":
    """It is loaded late, like `tracing`."""
    return importlib.import_module("tidegate_exits")


def next_step(text: str, code: str) -> str:
    """In this order: what is seen to be absent or wrong, a sure rule, the input at fault, a guess, the code's state, the error's kind."""
    step = assignment = cause = ""
    with contextlib.suppress(Exception):
        import tidegate_evidence as evidence
        from tidegate_mistakes import visible_cause
        step = visible_cause(exceptions[text])
        if step:
            return str(step)
    with contextlib.suppress(Exception):
        step, assignment, cause = evidence.explain(exceptions[text], inputs.blames_request and text not in swallowed)
    subject = code + " " + assignment if "None" in text or "parse_qs" in assignment else code
    # A package may wrap the error that says what is wrong.
    inner = getattr(exceptions.get(text), "__context__" if text.startswith("ImportError") else "__cause__", None)
    rule = advice(text, subject, rules("Guesses")) or cause or advice(f"{type(inner).__name__}: {inner}"[:400], "", rules("Guesses"))
    with contextlib.suppress(Exception):
        rule = rule + evidence.server_origin(exceptions[text]) if kind_of(rule) == "network" else rule
        rule = rule + project.token_sources() if kind_of(rule) == "token" else rule
    guess = advice(text, subject, rules("Kinds"))
    is_refuted = kind_of(guess) == "body" and inputs.has_json_body()
    is_refuted |= (kind_of(guess), kind_of(step)) in (("variable", "lookup"), ("fields", "condition"))
    is_seen = is_refuted or not guess and step and kind_of(step) != "fallback"
    return rule or ("" if is_seen else guess or advice(text, code)) or step or f"correct `{code}`"


def derive_steps() -> "dict[str, str]":
    """It keeps the order of the errors, so that a later failure can be traced to an earlier one."""
    for text, error in [each for each in exceptions.copy().items() if each[0] not in steps][-10:]:
        where, code = errors.get(text, ("", ""))
        step = steps[text] = next_step(text, code)
        is_obstacle = isinstance(error, (ImportError, OSError)) or kind_of(step) == "server" or re.search(r"--(env \S+=|setup|aws)", step)
        if is_obstacle and error.__traceback__:
            place = (error.__traceback__.tb_frame.f_code.co_filename, error.__traceback__.tb_lineno)
            store(inputs.caught, place, step if step.startswith("because ") else f"because {where} failed before with {text}, {step}")
    return steps


def report(has_failed: bool, is_refused: bool = False) -> None:
    """An absent server is always named. Other errors, absent items and unset variables are normal in a call that succeeds."""
    found = list(errors.copy().items())
    # Clients in C, such as psycopg2, do not use Python's sockets.
    connections = [each for each in found if re.search(rules()[0][0], each[0])]
    # An optional import matters if its name is then undefined.
    undefined = re.findall(r"name '(\w+)' is not defined", " ".join(errors.copy()))
    optional = [text for text, (_, code) in [*start_errors.items(), *found] if "import " in code and code.split()[-1] not in undefined]
    earlier = [each for each in start_errors.items() if each[0] not in optional and (not found or re.search(CONSEQUENCE, str(found)))]
    hidden = [each for each in found[-10:] if each[0] in swallowed and advice(each[0], "", rules("Kinds"))
              and each[0] != "KeyError: 'Item'" and not tracing().is_expected(exceptions.get(each[0]))]
    if has_failed and not re.search(CONSEQUENCE, str(found[-1:])):
        found = [each for each in found[-10:-1] if not tracing().is_harmless(exceptions.get(each[0]))] + found[-1:]
    causes = connections[:1] or (earlier[-1:] + found[-3:] if has_failed else hidden[-1:])
    # An error that the code raises in place of another one adds nothing.
    causes = [each for each in causes if not re.match(r"raise |(return )?(\w+\.)?abort\(", each[1][1]) or found == [each]] or causes
    causes = [each for each in causes[:-1] if tracing().may_explain(each[0], each[1][1], causes[-1][0])] + causes[-1:]
    causes = [each for each in causes[:-1] if not (each[0] in optional and "No module" in each[0])] + causes[-1:]
    suspects_variables = has_failed and not causes and (not package_errors or bool(re.search(inputs.ABSENCE, str([*package_errors]))))
    given: list[str] = []
    reported = [each for each in found if has_failed and each[0] in swallowed and id(exceptions.get(each[0])) in inputs.handled]
    for text, (where, code) in reported if unreachable else causes:
        step = derive_steps().get(text) or start_steps.get(text) or next_step(text, code)
        if not step.endswith(tuple(given)):
            hint(f"{where}: {text}; {step}{inputs.origin(text) if connections else project.further_imports(text)}")
        given.append(step)
        is_open = re.search(inputs.ABSENCE, text) and not re.match("Import|Module", text) and not re.match("because|send|create|`", step)
        suspects_variables |= bool(is_open or kind_of(step) in ("setting", "refusal") or re.search(r"--env \S+=", step))
    for port, (host, reason) in unreachable.copy().items():
        is_service = port in ("80", "443", "465", "587") and re.search(r"\.(?!invalid$)[a-z]+$", host)
        step = "the code needs that outside service; give this machine access to it, or correct its address"
        step = "set the value that is None in that address" if re.match(r"(?i)none(\.|$)", host) else step if is_service else rules()[0][1]
        step = inputs.WEBSOCKET_STEP if any(host in text and "/@connections/" in text for text in errors.copy()) else step
        hint(f"cannot reach {host[:200]}:{port} {reason}: {step}{inputs.origin(host, port)}")
    # Zappa tries only once to load the application.
    if last_failure_hints and "zappa" in sys.modules and "TypeError: 'NoneType' object is not callable" in package_errors:
        for text in last_failure_hints:
            hint(text)
    elif has_failed and not found and not unreachable:
        for text, name in [each for each in package_errors.copy().items() if each[1]][-2:]:
            step = project.absent_application(text, name) or tracing().database_step(text) or advice(text, "", rules("Kinds"))
            suspects_variables |= kind_of(step) in ("server", "network")
            step = importlib.import_module("tidegate_packages").outside_step(package_exceptions.get(text), step)
            hint(f"{text.replace(':', f' in the package {name}:', 1)}; {step}")
    if suspects_variables or is_refused or unreachable or connections:
        inputs.report_variables(" ".join(shown.copy()), hint)
    if has_failed and errors and "/cdk.out/" in own_code.ROOT:
        hint("the function runs from its copy in cdk.out, which lacks later edits; pass cdk.json to `tidegate dev` to serve its source")
    archive = os.environ.get("TIDEGATE_ZIP")
    if archive and has_failed and any(text.startswith(("Import", "Name", "Syntax", "Attribute")) for text in errors):
        hint(f"the function runs from {archive}, so pack it again after an edit, or serve its source")
    if has_failed:
        last_failure_hints[:] = shown
        shown.clear()
    for table in (exceptions, steps, errors, swallowed, package_errors, package_exceptions, unreachable):
        table.clear()
    own_code.forget_call()


def explain_status(status: str, body: str) -> None:
    """For an error response without an exception: finds the line that ran and has its message or its status."""
    derive_steps()
    signs = [*map(re.escape, re.findall(r'[^"{}<>:]{9,}', body)[:3]), rf"(?<!\d){status}(?!\d)"]
    where, condition = exits().exit_taken([*signs, "^raise"], "" if errors or status == "200" else signs[-1])
    if own_code.escaped and not condition:
        record_error(error=own_code.escaped[0])
        if errors:
            return
    if not where and own_code.exits and status != "422":
        where, condition = exits().exit_taken([r"(?i)error|fail|not_?found|bad_?request|unauth|forbid|status\."])
    absent = [each for each in re.findall(re.escape(own_code.ROOT) + r"([\w./-]*\w)", body) if not os.path.exists(own_code.ROOT + each)]
    misplaced = next((step for step in map(project.absent_file, absent[:1]) if f"/{absent[0]} to " in step), "")
    step = condition or (f"meet the condition that it checks at {where}" if where else misplaced or advice(body))
    is_general = not condition or kind_of(condition) == "condition"
    if where and is_general and status in ("400", "422") and re.search(r"(?i)required|missing", body):
        step = f"send what its message asks for; {step}"
    context = event_fields.get("requestContext") or {}
    no_route = r'requested (URL|resource)|Page not found at|"detail": ?"(Not Found|Method Not)'
    no_route += "" if where else '|404,"message":"Not found"'
    if status in ("404", "405") and re.search(no_route, body + " ".join(package_errors.copy())):
        step = project.absent_route(str(event_fields.get("resource") or event_fields.get("routeKey") or "/").split()[-1])
        body = ""
    elif status == "415" and not where:
        types = project.content_types(context.get("resourcePath", ""), context.get("httpMethod", ""))
        step = "send the Content-Type " + (" or ".join(types) or "that the view reads, such as application/json")
    elif status in ("401", "403") and {"claims", "jwt"} & set(context.get("authorizer") or ()):
        step = (step and step + "; ") + "for a role, add --claim NAME=VALUE or --user NAME --group GROUP to `tidegate token`"
    elif status in ("401", "403") and not where:
        step = advice(body, "", rules("Guesses")) or "send the credentials that the application itself issues or expects"
    has_stage = str(event_fields.get("rawPath")).startswith(f"/{context.get('stage')}/")
    if status == "404" and has_stage and step and "no matching" not in step:
        step += f"; its path begins with the stage /{context['stage']}, so code that routes by path needs that prefix or the stage $default"
    if step or status.startswith("5"):
        hint(f"the function itself returned {status} {body[:160]}".strip() + "; " + (step or "find the reason with --debug"))


def report_result(result: object) -> None:
    response = result if isinstance(result, dict) else {}
    status = str(response.get("statusCode"))[:3]
    inputs.blames_request = status.startswith("4")
    content = response.get("body", result if errors else "")
    body = str(content)[:400]
    if response.get("isBase64Encoded"):
        with contextlib.suppress(ValueError):
            body = binascii.a2b_base64(body).decode(errors="replace")
    body = " ".join(body.split())
    # Much code reports an error only in the body, or only prints it.
    is_doubtful = status.startswith("4") or content is None or bool(re.search(COMPLAINT, re.sub(EMPTY_FIELD, "", body[:80])[:60]))
    quoted = [text for text in errors.copy() if not text.endswith(": ") and text.partition(": ")[2][:30] in body]
    # The message of a KeyError is only a key, which the data of a successful call can contain too.
    may_be_data = status.startswith("2") and len(body) > 60 and all(text.startswith("KeyError") for text in quoted)
    quotes_error = bool(quoted) and (not may_be_data or exits().returned_from_except())
    is_doubtful |= quotes_error
    allows_nothing = re.search(r"'Deny'|'(Resource|Statement)': \[\]", str(response.get("policyDocument")))
    is_denied = response.get("isAuthorized") is False or bool(allows_nothing)
    lacks_policy = "methodArn" in event_fields and "policyDocument" not in response
    is_denied |= lacks_policy and bool(re.search("(?i)unauthori|deny|denied|forbid|invalid", str(result)))
    has_errors = bool(errors) or (status == "400" or status.startswith("5")) and any(package_errors.copy().values())
    # A GraphQL server responds with 200. Most of its errors are about the query, and need no hint.
    listed = re.findall(r'"errors": ?\[ ?{ ?"message": ?"([^"]{1,160})', body) if status == "200" and not errors else []
    for text in [each for each in listed[:1] if advice(each, "", rules("Guesses"))]:
        hint(f"the response has the error {text}; {advice(text)}")
    is_refused = is_denied or status in ("401", "403") or "unauthori" in body[:60].lower()
    is_error = status.startswith(("4", "5")) or status == "200" and (is_refused or bool(re.match(r'(?i){ ?"error": ?"\w', body)))
    # The code may have recovered from its errors, and refused the request for another reason.
    is_unexplained = not has_errors or status.startswith("4") and not quotes_error and not exits().returned_from_except()
    if is_error and is_unexplained and not unreachable:
        explain_status(status, body)
    message = re.search(r"\w+ [\w ]+", body[:80]) if status == "200" and is_doubtful and not is_error and not errors else None
    guards = exits().message_guards(message[0]) if message else []
    for cause in [each for each in guards if each.startswith("because ")][:1]:
        hint(f"the function itself returned 200 {body[:60]}; {'possibly ' if len(guards) > 1 else ''}{cause}")
    is_proxied = "multiValueHeaders" in event_fields and "methodArn" not in event_fields
    is_malformed = own_code.exits and isinstance(response.get("body"), (dict, list)) or isinstance(result, (str, list, tuple, type(None)))
    is_malformed |= "statusCode" not in response and bool(set(response) - {"headers", "multiValueHeaders", "body", "isBase64Encoded"})
    malformed = exits().malformed_result(result) if is_proxied and is_malformed else ""
    if is_denied and not errors:
        where, condition = exits().exit_taken([r"(?i)deny|false|routes=\[\]", ""], r"(?i)deny|(auth|allow)\w{0,20}\W{1,5}false")
        hint(f"{where or 'the authorizer'} denied the request; {condition or 'send the credentials that it checks before that'}")
    report(status.startswith("5") or (is_doubtful or is_denied) and (has_errors or bool(errors)), is_refused)
    if malformed:
        hint(malformed)
    reads_type = event_fields.get("isBase64Encoded") or {"flask", "fastapi", "rest_framework"} & set(sys.modules)
    if status in ("400", "422", "500") and reads_type and inputs.has_json_as_form():
        hint("the body is JSON, but its Content-Type is that of a form; unless that is meant, add -H 'Content-Type: application/json'")


def watch_logs() -> None:
    """Web frameworks log or format the exception of a view before they respond with 500."""
    create = logging.getLogRecordFactory()
    format_usually = traceback.format_exc

    def create_record(*arguments: object, **named: object) -> logging.LogRecord:
        global is_line_open
        record_error()
        record = create(*arguments, **named)
        # Lambda's log handler ends neither the last line of a traceback nor a line in the code's own format.
        formats = [getattr(each.formatter, "_fmt", None) for each in logging.root.handlers if type(each).__name__ == "LambdaLoggerHandler"]
        is_line_open = bool(record.exc_info) or any(each and not each.endswith("\n") for each in formats)
        return record

    def format_exc(*arguments: "Any", **named: "Any") -> str:
        record_error()
        return format_usually(*arguments, **named)

    traceback.format_exc = format_exc
    logging.setLogRecordFactory(create_record)


@contextlib.contextmanager
def deadline(seconds: float) -> "Iterator[None]":
    """A process that times out is killed, so it must report before that."""
    running = _thread.allocate_lock()
    caller = _thread.get_ident()

    def wait() -> None:
        if not running.acquire(timeout=max(seconds, 0.1)):
            frames = list(traceback.walk_stack(sys._current_frames().get(caller)))
            where, code = own_code.locate(frames)
            calls_aws = any(frame.f_code.co_name == "_make_api_call" for frame, _ in frames)
            step = f"check what `{code}` waits for"
            if any(frame.f_code.co_name in ("serve_forever", "run_forever") for frame, _ in frames) and not event_fields:
                step = f"move `{code}` under `if __name__ == '__main__':`"
            elif any(kind_of(each) == "no item" for each in inputs.responses.copy().values()):
                step += "; an item was absent, so if a loop waits for it, load it with --setup"
            elif calls_aws and "TIDEGATE_AWS_REDIRECT" in os.environ and not inputs.responses:
                step = "call again, because the local AWS server starts at its first use"
            if where and not unreachable:
                hint(f"{where}: still running after {seconds:.0f} s; if it times out, {step}, or raise its timeout")
            report(has_failed=False)

    with running:
        with contextlib.suppress(RuntimeError):
            _thread.start_new_thread(wait, ())
        yield


def observe(seconds: float, action: "Callable[..., Any]", *arguments: object) -> "Any":
    with deadline(seconds):
        try:
            result = action(*arguments)
        except (Exception, SystemExit) as error:
            record_error()
            with contextlib.suppress(Exception):
                package(error)
                is_import = any(isinstance(each, ImportError) for each in exceptions.copy().values()) or any(package_errors.values())
                # An adapter fails for the application that it loads.
                is_import |= os.environ["_HANDLER"].startswith("tidegate_")
                is_absent = re.search("Handler|ImportModule", str(getattr(error, "exception_type", ""))) and not is_import
                if is_absent or os.environ["_HANDLER"].startswith("."):
                    hint(project.absent_handler(os.environ["_HANDLER"]))
                report(has_failed=True)
            raise
    # A hint must never change the call's result.
    with contextlib.suppress(Exception):
        own_code.restore_tracebacks()
        if callable(result):
            start_errors.update(errors)
            swallowed.clear()
            start_steps.update(derive_steps())
        report_result(result)
    return result


def load_handler(load: "Callable[..., Any]", *arguments: object) -> "Callable[..., Any]":
    own_code.install(record_error)
    if importlib.util.find_spec("serverless_sdk"):
        importlib.import_module("awslambdaric.lambda_context").LambdaContext.serverless_sdk = importlib.import_module("serverless_sdk")
    if "debugpy" in sys.modules:
        return load(*arguments)  # type: ignore[no-any-return]
    inputs.watch_variables()
    inputs.watch_connections()
    watch_logs()
    handler = observe(START_SECONDS, load, *arguments)
    project.await_server()
    caught_at_start = inputs.caught.copy()

    def call(event: object, context: "Any") -> object:
        inputs.begin_call(event, caught_at_start)
        return observe(min(context.get_remaining_time_in_millis() * 0.0008, CALL_SECONDS), handler, event, context)

    return call
