"""Puts the addresses of `tidegate dev` in the place of AWS's: in connections, and in libraries that expect AWS's host names."""
import contextlib
import errno
import functools
import importlib.machinery
import importlib.util
import os
import re
import socket
import ssl
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, Sequence

PLAIN, SECURE, HOSTS = os.environ.get("TIDEGATE_AWS_REDIRECT", "0 0 (?!)").split(" ")
PORTS = {"80": int(PLAIN), "http": int(PLAIN), "443": int(SECURE), "https": int(SECURE)}
EXTENSION_PORTS = (os.getenv("PARAMETERS_SECRETS_EXTENSION_HTTP_PORT", "2773"), os.getenv("AWS_APPCONFIG_EXTENSION_HTTP_PORT", "2772"))
resolve, wrap_socket, wrap_bio = socket.getaddrinfo, ssl.SSLContext.wrap_socket, ssl.SSLContext.wrap_bio
redirected: "set[str]" = set()
DOCKER_HOST_NAMES: str = r"\w+\.docker\.internal|docker\.for\.\w+\.(?:localhost|host\.internal)"
# This machine, or a container by its name.
LOCAL_ENDPOINT = rf"https?://([\w-]+|127\.0\.0\.1|0\.0\.0\.0|{DOCKER_HOST_NAMES}|[\w.]*localhost\.localstack\.cloud):(\d+)/?"


def text(host: object) -> str:
    return (host.decode("latin-1") if isinstance(host, bytes) else str(host)).lower().rstrip(".")


def is_listening(host: str, port: str) -> bool:
    with contextlib.suppress(socket.gaierror):
        for family, kind, _, _, address in resolve(host, port, type=socket.SOCK_STREAM):
            with contextlib.suppress(OSError), socket.socket(family, kind) as probe:
                probe.settimeout(1)
                # The second is a timeout, which the client reports.
                if probe.connect_ex(address) in (0, errno.EAGAIN):
                    return True
    return False


def getaddrinfo(host: "Any", port: "Any", *arguments: int, **named: int) -> "Any":
    if text(port) in PORTS and re.search(HOSTS, text(host)):
        redirected.add(text(host))
        host, port = "127.0.0.1", PORTS[text(port)]
    is_extension = text(port) in EXTENSION_PORTS and text(host) in ("localhost", "127.0.0.1")
    if is_extension and PLAIN != "0" and not is_listening(host, port):
        host, port = "127.0.0.1", int(PLAIN)
    return resolve(host, port, *arguments, **named)


def trust(context: ssl.SSLContext, host: object) -> None:
    if text(host) not in redirected:
        return
    import http.client
    import json
    connection = http.client.HTTPConnection("127.0.0.1", int(PLAIN))
    try:
        connection.request("POST", "/_tidegate/certificate", json.dumps({"host": text(host)}).encode())
        result = json.load(connection.getresponse())
    finally:
        connection.close()
    if "pem" not in result:
        raise ConnectionRefusedError(result["message"])
    context.load_verify_locations(cadata=result["pem"])


def trusting_socket(self: ssl.SSLContext, *arguments: "Any", **named: "Any") -> ssl.SSLSocket:
    trust(self, named.get("server_hostname"))
    return wrap_socket(self, *arguments, **named)


def trusting_bio(self: ssl.SSLContext, *arguments: "Any", **named: "Any") -> ssl.SSLObject:
    trust(self, arguments[3] if len(arguments) > 3 else named.get("server_hostname"))
    return wrap_bio(self, *arguments, **named)


def local_url(url: str) -> str:
    """A presigned URL is used outside the function, where nothing redirects it."""
    parts = re.fullmatch(r"https?://((?:([^/]+)[.])?s3[.-][^/:]+)(?::443)?(/.*)?", url)
    if not parts or not re.search(HOSTS, parts[1]):
        return url
    return "http://127.0.0.1:" + PLAIN + ("/" + parts[2] if parts[2] else "") + (parts[3] or "")


def reachable_endpoint(url: "str | None") -> "str | None":
    """Code often has the address of its author's DynamoDB Local or LocalStack. If that does not run, the local server takes its place."""
    # The address without a port is the placeholder for a parameter.
    parts = re.fullmatch(LOCAL_ENDPOINT, "http://localhost:80" if url == "http://localhost" else url or "")
    if not parts or PLAIN in ("0", parts[2]) or url == os.environ.get("TIDEGATE_AWS_ENDPOINT") or is_listening(parts[1], parts[2]):
        return url
    print(f"warning: nothing listens at {url}, so this client calls the AWS server of `tidegate dev`", file=sys.stderr)
    return "http://127.0.0.1:" + PLAIN


def patch_session(module: "Any") -> None:
    create = module.Session.create_client
    # For `await_server` in tidegate_project.py.
    module.tidegate_services = set()
    if "AWS_ENDPOINT_URL" in os.environ:
        os.environ["AWS_ENDPOINT_URL"] = reachable_endpoint(os.environ["AWS_ENDPOINT_URL"]) or ""

    def create_client(session: object, service_name: str, *arguments: object, **named: "Any") -> object:
        if "endpoint_url" in named and service_name != "apigatewaymanagementapi":
            named["endpoint_url"] = reachable_endpoint(named["endpoint_url"])
        # Zappa creates clients that the application may never use.
        if not named.get("endpoint_url") and "zappa" not in sys.modules:
            module.tidegate_services.add(service_name)
        return create(session, service_name, *arguments, **named)

    module.Session.create_client = create_client


def patch_runtime(module: "Any") -> None:
    if hasattr(module, "_get_handler"):
        module._get_handler = functools.partial(importlib.import_module("tidegate_hints.bootstrap").load_handler, module._get_handler)


def patch_signers(module: "Any") -> None:
    url, post = module.RequestSigner.generate_presigned_url, module.S3PostPresigner.generate_presigned_post

    def local_post(*arguments: object, **named: object) -> "dict[str, Any]":
        form = post(*arguments, **named)
        return dict(form, url=local_url(form["url"]))

    module.RequestSigner.generate_presigned_url = lambda *arguments, **named: local_url(url(*arguments, **named))
    module.S3PostPresigner.generate_presigned_post = local_post


def add_stage(environ: "dict[str, Any]", event: "dict[str, Any]") -> None:
    """Adapters tell an application its stage only at amazonaws.com. Without it, links and redirects lead nowhere."""
    context = event.get("requestContext") or {}
    stage = "/%s" % context.get("stage")
    path = context.get("path") or ""
    if not environ.get("SCRIPT_NAME") and path != event.get("path") and (path + "/").startswith(stage + "/"):
        environ["SCRIPT_NAME"] = stage


def patch_wsgi_adapter(module: "Any") -> None:
    handle = getattr(module, "handle_request", None)
    if not handle or os.environ.get("STRIP_STAGE_PATH", "").lower().startswith(("y", "t", "1")):
        return

    def handle_request(app: "Any", event: "Any", context: object) -> object:
        def staged(environ: "dict[str, Any]", *rest: object) -> object:
            add_stage(environ, event)
            return app(environ, *rest)

        return handle(staged, event, context)

    module.handle_request = handle_request


@functools.lru_cache(maxsize=None)
def warn_once(message: str) -> None:
    print("warning: " + message, file=sys.stderr)


def patch_allowed_hosts(module: "Any") -> None:
    validate = module.validate_host

    def validate_host(host: str, allowed_hosts: "Sequence[str]") -> bool:
        if validate(host, allowed_hosts):
            return True
        # Applications also call it, with lists of their own.
        is_local = host in ("127.0.0.1", "localhost", "[::1]") and sys._getframe(1).f_globals is vars(module)
        if is_local:
            warn_once(f"Django's ALLOWED_HOSTS lacks {host}, so `dev` adds it")
        return is_local

    module.validate_host = validate_host


def patch_https_redirect(module: "Any") -> None:
    def ignore(_: object, redirects: bool) -> None:
        if redirects:
            warn_once("`dev` serves no HTTPS, so Django's SECURE_SSL_REDIRECT is ignored")

    module.SecurityMiddleware.redirect = property(lambda _: False, ignore)


PATCHES = {
    "botocore.session": patch_session, "botocore.signers": patch_signers, "awslambdaric.bootstrap": patch_runtime,
    "serverless_wsgi": patch_wsgi_adapter, "django.http.request": patch_allowed_hosts, "django.middleware.security": patch_https_redirect}


class PatchingLoader(importlib.machinery.SourceFileLoader):
    def exec_module(self, module: "Any") -> None:
        super().exec_module(module)
        PATCHES[self.name](module)


class PatchingFinder:
    """Changes the modules of PATCHES when they are imported."""

    def find_spec(self, name: str, path: "Sequence[str] | None" = None, target: object = None) -> "Any":
        spec = importlib.machinery.PathFinder.find_spec(name, path) if name in PATCHES else None
        if spec and spec.origin and isinstance(spec.loader, importlib.machinery.SourceFileLoader):
            spec.loader = PatchingLoader(name, spec.origin)
        return spec


def send_response(event: "Any", context: object, responseStatus: str, responseData: object, physicalResourceId: object = None,
                  noEcho: bool = False, reason: object = None) -> None:
    import json
    import urllib.request
    body = json.dumps({"RequestId": event["RequestId"], "Status": responseStatus, "Reason": reason})
    urllib.request.urlopen(urllib.request.Request(event["ResponseURL"], body.encode(), method="PUT")).close()


may_be_inline = PLAIN != "0" and os.environ.get("_HANDLER", "").startswith("index.")
if may_be_inline and not importlib.machinery.PathFinder.find_spec("cfnresponse", [".", *sys.path]):
    # CloudFormation adds this module to inline code.
    sys.modules["cfnresponse"] = type(sys)("cfnresponse")
    vars(sys.modules["cfnresponse"]).update(SUCCESS="SUCCESS", FAILED="FAILED", send=send_response)
if os.environ.get("TIDEGATE_AWS_PROXY"):
    # Native libraries and child processes see this, but Python's own clients do not.
    if os.environ.get("HTTPS_PROXY") == os.environ["TIDEGATE_AWS_PROXY"]:
        del os.environ["HTTPS_PROXY"]
    os.putenv("HTTPS_PROXY", os.environ.get("HTTPS_PROXY") or os.environ["TIDEGATE_AWS_PROXY"])
if os.environ.pop("TIDEGATE_WATCHES_TOOL", ""):
    importlib.import_module("tidegate_own_code").watch_tool()
if os.environ.get("TIDEGATE_FALLBACK_PATH"):
    sys.path.append(os.environ["TIDEGATE_FALLBACK_PATH"])
sys.meta_path.insert(0, PatchingFinder())
socket.getaddrinfo = getaddrinfo
ssl.SSLContext.wrap_socket = trusting_socket  # type: ignore[method-assign]
ssl.SSLContext.wrap_bio = trusting_bio  # type: ignore[method-assign]
shadowed = importlib.machinery.PathFinder.find_spec(__name__, [path for path in sys.path if path != os.path.dirname(__file__)])
if shadowed and shadowed.loader:
    shadowed.loader.exec_module(importlib.util.module_from_spec(shadowed))
