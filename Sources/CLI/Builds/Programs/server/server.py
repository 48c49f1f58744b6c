"""Serves descriptors 3 (HTTP) and 4 (HTTPS) until standard input ends. Each line of standard output is shown to the user."""
import asyncio
import gc
import http.client
import json
import os
import re
import socket
import ssl
import sys
import urllib.parse
from collections.abc import Awaitable, Callable
from typing import Any

import certificates
import extensions
from settings import SETTINGS, current, fetch, warn

Message = dict[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]
HOP_HEADERS: set[str] = {"connection", "transfer-encoding", "expect", "keep-alive", "date", "server"}
LOOPBACK: re.Pattern[str] = re.compile(r"127\.0\.0\.1|::1|(.*\.)?localhost")
# The start creates many objects and frees few, so frequent collections would only delay it.
gc.set_threshold(100_000)
if not SETTINGS["upstream"]:
    import emulator


def client_user(scope: Message) -> int | None:
    """The owner of the client's socket. It has none once the client has closed it."""
    ends = tuple(f":{scope[end][1]:04X}" for end in ("client", "server"))
    for table in filter(os.path.exists, ("/proc/net/tcp", "/proc/net/tcp6")):
        with open(table) as lines:
            for fields in (line.split() for line in lines if ends[0] in line):
                if (fields[1][-5:], fields[2][-5:]) == ends and fields[1][:-5].endswith("0100007F") and fields[9] != "0":
                    return int(fields[7])
    return None


def is_trusted_user(scope: Message) -> bool:
    """The server checks no signatures, so it serves only this user and root."""
    return scope["client"][0] == "127.0.0.1" and client_user(scope) in (0, os.geteuid())


def refusal(scope: Message, host: str, origin: str | None) -> str | None:
    if not (LOOPBACK.fullmatch(host) or re.search(SETTINGS["hosts"], host)):
        return "the local AWS server does not answer to this host name"
    if origin and not ({origin, "*"} & set(SETTINGS["origins"]) or LOOPBACK.fullmatch(urllib.parse.urlsplit(origin).hostname or "")):
        return "the local AWS server does not accept this page's origin; to allow it, pass --allow-origin"
    # The kernel's table can skip a line while it changes.
    if not any(is_trusted_user(scope) for _ in range(3)):
        return "the local AWS server accepts only the user who runs `tidegate dev`"
    return None


async def read_body(receive: Receive) -> bytes:
    parts = [await receive()]
    while parts[-1].get("more_body"):
        parts.append(await receive())
    if parts[-1]["type"] == "http.disconnect":
        raise ConnectionResetError("the client left before its request was complete")
    return b"".join(part.get("body", b"") for part in parts)


async def respond(send: Send, status: int, body: bytes, headers: list[tuple[str, str]]) -> None:
    fields = [(name.encode(), value.encode("latin-1")) for name, value in headers if name.lower() not in HOP_HEADERS]
    await send({"type": "http.response.start", "status": status, "headers": fields})
    await send({"type": "http.response.body", "body": body})


async def respond_json(send: Send, status: int, value: object) -> None:
    await respond(send, status, json.dumps(value).encode(), [("content-type", "application/json")])


async def refuse(send: Send, reason: str, warns: bool = True) -> None:
    if warns:
        warn(reason)
    await respond_json(send, 403, {"__type": "AccessDeniedException", "message": reason})


def control(name: str, request: Message) -> tuple[int, object]:
    """The calls of `tidegate` and of the hook in Python functions."""
    try:
        if name == "ready":
            return 200, {}
        if name == "certificate":
            return 200, {"pem": certificates.issue(request["host"])[0]}
        import contents
        import custom_resources
        import resources
        import users
        operations: dict[str, Callable[[Message], object]] = {
            "apply": resources.apply, "remove": resources.remove, "lookup": resources.lookup, "token": users.token,
            "load": custom_resources.load, "respond": custom_resources.respond,
            "read": contents.read, "send": contents.send, "purge": contents.purge}
        return 200, operations[name](request)
    except Exception as error:
        return 400, {"message": str(error)}


def manages_served_api(scope: Message, headers: dict[str, str]) -> bool:
    """Whether this is a call such as GetExport for an API that only the gateway has."""
    api = re.match(r"/(?:restapis|v2/apis)/([^/]+)", scope["path"])
    return api is not None and "/apigateway/aws4_request" in headers.get("authorization", "") and api[1] in current()["apis"]


async def application(scope: Message, receive: Receive, send: Send) -> None:
    if scope["type"] != "http":
        return
    headers = {name.decode(): value.decode("latin-1") for name, value in scope["headers"]}
    host = headers.get("host", "").lower().split(":")[0].rstrip(".")
    if reason := refusal(scope, host, headers.get("origin")):
        # A function may have stopped waiting while this server started.
        has_left = scope["client"][0] == "127.0.0.1" and all(client_user(scope) is None for _ in range(3))
        return await refuse(send, reason, warns=not has_left)
    if host == "checkip.amazonaws.com":  # The sample of `sam init` calls it.
        warn(f"`dev` answers for {host} with 127.0.0.1; for your public address, pass --aws")
        return await respond(send, 200, b"127.0.0.1\n", [("content-type", "text/plain")])
    if scope["path"].startswith("/_tidegate/"):
        request = json.loads(await read_body(receive))
        return await respond_json(send, *await asyncio.to_thread(control, scope["path"].split("/")[2], request))
    if "authorization" not in headers and (path := extensions.PATHS.fullmatch(scope["path"])):
        return await respond(send, *await asyncio.to_thread(extensions.serve, path, scope["query_string"].decode("latin-1")))
    target = (scope["raw_path"] + b"?" + scope["query_string"]).decode("latin-1").removesuffix("?")
    if ".execute-api." in host:
        base = current()["apis"].get(host.split(".")[0])
        if not base:
            step = "to call AWS, pass --aws"
            if "/@connections/" in scope["path"]:
                step = "set the WebSocket client's endpoint to https://{domainName}/{stage} from the event's requestContext"
            return await refuse(send, f"a call to {host} was refused, because that API is not served here; {step}")
        if SETTINGS["stage"]:
            target = re.sub(rf"^/{re.escape(SETTINGS['stage'])}(/|$|(?=\?))", "/", target)
    elif re.search(r"Credential=[^,]*/lambda/aws4_request", headers.get("authorization", "")) or manages_served_api(scope, headers):
        base = SETTINGS["lambda"]
        if not base:
            return await refuse(send, "a function can call another one only while `tidegate dev` runs")
        del headers["host"]
    elif not (base := SETTINGS["upstream"]):
        return await emulator.serve(scope, receive, send, host)
    passed = {name: value for name, value in headers.items() if name not in HOP_HEADERS}
    try:
        await respond(send, *await asyncio.to_thread(fetch, scope["method"], base, target, await read_body(receive), passed))
    except (OSError, http.client.HTTPException) as error:
        await respond_json(send, 502, {"message": f"no response from {base}: {error}"})


async def main() -> None:
    from concurrent.futures import ThreadPoolExecutor

    from hypercorn.asyncio import serve
    from hypercorn.config import Config, Sockets

    class Listeners(Config):  # type: ignore[misc]
        ssl_enabled = True
        keep_alive_timeout = 75
        loglevel = "ERROR"

        def create_ssl_context(self) -> ssl.SSLContext:
            return certificates.server_context()

        def create_sockets(self) -> Sockets:
            return Sockets([socket.socket(fileno=4)], [socket.socket(fileno=3)], [])

    def stop() -> None:
        if not SETTINGS["upstream"]:
            emulator.save(is_last=True)
        os._exit(0)

    loop = asyncio.get_running_loop()
    loop.set_default_executor(ThreadPoolExecutor(256))
    loop.add_reader(sys.stdin, stop)
    loop.add_signal_handler(15, stop)
    if not SETTINGS["upstream"]:
        emulator.start(loop)
    print("ready", flush=True)
    await serve(application, Listeners(), shutdown_trigger=asyncio.Event().wait)


asyncio.run(main())
