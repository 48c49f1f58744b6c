"""Starts a Python function. AWS's awslambdaric does the work; this sets its module search path and transport."""
import os
import site
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, Callable

sys.path[:] = [path for path in sys.path if path != os.path.dirname(__file__)]
sys.path += [path for path in sys.argv[1].split(":") if path and path not in sys.path]
# The client is loaded before the function's folders are added, so that the function's files cannot shadow its imports.
from awslambdaric.__main__ import main  # noqa: E402
from awslambdaric.bootstrap import StandardLogSink  # noqa: E402
from awslambdaric.lambda_runtime_client import LambdaRuntimeClient  # noqa: E402

# The client repeats an error in a header for X-Ray, which a long message would make larger than the node accepts.
post_error = LambdaRuntimeClient.post_invocation_error
LambdaRuntimeClient.post_invocation_error = lambda self, call, error, cause, *rest, **named: post_error(
    self, call, error, "", *rest, **named)

# At AWS, each log record is a frame. Here it needs a line break, which a traceback and the output of a custom formatter lack.
write_record = StandardLogSink.log
StandardLogSink.log = lambda self, text, *rest, **named: write_record(self, text if text.endswith("\n") else text + "\n", *rest, **named)


# The C library never frees a value that `setenv` has stored, so a busy process would run out of memory. `putenv` takes a buffer.
def reuse_trace_variable() -> None:
    import ctypes
    from awslambdaric import bootstrap

    variables = os.environ._data  # type: ignore[attr-defined]
    putenv = ctypes.PyDLL(None).putenv
    assign = bootstrap.update_xray_env_variable
    entry = ctypes.create_string_buffer(8192)

    def update(trace_id: "str | None") -> None:
        if trace_id is None:
            assign(None)
            return
        value = variables[b"_X_AMZN_TRACE_ID"] = trace_id.encode()
        entry.value = b"_X_AMZN_TRACE_ID=" + value
        putenv(entry)

    bootstrap.update_xray_env_variable = update


try:
    reuse_trace_variable()
except (ImportError, AttributeError, OSError):
    pass  # This interpreter was built without ctypes.


# The other end of `EventPipe` and `ChannelDecoder`. ProgramTests checks that the sizes agree.
def use_channel(marker: bytes) -> None:
    from os import read, write
    from struct import Struct
    from time import monotonic_ns

    events, frames, slot, piece = 5, 6, 2048, 4076
    ready, part, result, error = range(4)
    unpack, pack = Struct("<III").unpack_from, Struct("<8sIIHH").pack
    os.set_inheritable(events, False)
    os.set_inheritable(frames, False)
    number: "int | None" = None
    began = 0
    # A forked child that leaves the handler must neither respond for its parent nor take its events.
    forks: "list[bool]" = []
    os.register_at_fork(after_in_child=lambda: forks.append(True))

    class Request:
        content_type = "application/json"
        cognito_identity = invocation_id = None

        def __getattr__(self, name: str) -> None:
            return None  # A header that a later awslambdaric knows.

    def read_exactly(count: int) -> bytes:
        pieces = []
        while count:
            pieces.append(read(events, min(count, 65536)) or sys.exit(1))
            count -= len(pieces[-1])
        return b"".join(pieces)

    def receive(client: object) -> object:
        nonlocal number, began
        if forks:
            os._exit(0)
        if number is None:
            write(frames, pack(marker, 0, 0, 0, ready))
        data = read(events, slot)
        if len(data) < slot:
            data += read_exactly(slot - len(data))
        began = monotonic_ns()
        length, number, offset = unpack(data)
        if length > slot:
            data += read_exactly(length - slot)
        request: "Any" = Request()
        fields = data[12:offset].decode(errors="replace").split("\n")
        request.invoke_id, deadline, request.invoked_function_arn, request.x_amzn_trace_id, context, tenant, _ = fields
        request.tenant_id = tenant or None
        request.deadline_time_in_ms, request.client_context, request.event_body = int(deadline), context or None, data[offset:length]
        return request

    def sender(kind: int) -> "Callable[..., None]":
        def send(client: object, call: str, body: "bytes | str", *rest: object, **named: object) -> None:
            if forks:
                os._exit(int(kind == error))
            body, start = body if isinstance(body, bytes) else body.encode(), 0
            while len(body) - start > piece:
                write(frames, pack(marker, number, 0, piece, part) + body[start:start + piece])
                start += piece
            microseconds = min((monotonic_ns() - began) // 1000, 0xFFFFFFFF)
            write(frames, pack(marker, number, microseconds, len(body) - start, kind) + body[start:])
        return send

    LambdaRuntimeClient.wait_next_invocation = receive
    LambdaRuntimeClient.post_invocation_result, LambdaRuntimeClient.post_invocation_error = sender(result), sender(error)


if "_TIDEGATE_MARKER" in os.environ:
    use_channel(bytes.fromhex(os.environ.pop("_TIDEGATE_MARKER")))

if "_TIDEGATE_DEBUG_PORT" in os.environ:
    import debugpy

    try:
        debugpy.listen(("127.0.0.1", int(os.environ.pop("_TIDEGATE_DEBUG_PORT"))))
    except RuntimeError as error:
        sys.exit(f"debugpy: {error}; choose another port with --debug-port")
    if os.environ.pop("_TIDEGATE_DEBUG_WAIT", ""):
        debugpy.wait_for_client()

sys.path[0:0] = sys.argv[2:]
for folder in sys.argv[2:]:
    site.addsitedir(folder)  # Reads its .pth files.
del sys.argv[1:]
main([sys.argv[0], os.environ["_HANDLER"]])
