"""A scripted Kubernetes API server, for the failures that a real one does not produce on demand."""
import contextlib
import http.server
import json
import queue
import re
import threading
import time
import urllib.parse

PATH = re.compile(r"/apis?/((?:[^/]+\.[^/]+/)?v[^/]+)(?:/namespaces/[^/]+(?=/))?(?:/([^/]+)(?:/([^/]+))?(?:/status)?)?")


class ScriptedAPI(http.server.ThreadingHTTPServer):
    """All objects are in the namespace `default`. Lists have pages of two objects."""
    request_queue_size = 128

    def __init__(self, test, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.tls, self.lock = tls, threading.RLock()
        self.objects, self.history, self.watches, self.requests, self.version = {}, [], [], [], 1
        self.authorization = "Bearer first"
        # By resource: a status for all requests, and the only version that is served (None without a CRD).
        self.refusals, self.versions = {}, {}
        self.conflicts = 0
        # An overloaded API server responds with 429 and Retry-After, for which clients wait (`checkWait` in client-go's rest package).
        # Each request that `throttles(method, resource, query)` selects is refused once. `early` lists the repeats that did not wait.
        self.throttles, self.throttled, self.early = lambda *_: False, {}, []
        threading.Thread(target=self.serve_forever, args=[0.1], daemon=True).start()
        for cleanup in (self.server_close, self.shutdown, lambda: self.send(None, None)):
            test.addCleanup(cleanup)

    def finish_request(self, request, address):
        with contextlib.suppress(OSError), self.tls.wrap_socket(request, server_side=True) if self.tls else request as connection:
            super().finish_request(connection, address)

    def put(self, resource, name, announce=True, **item):
        with self.lock:
            self.version += 1
            scope = {} if resource.endswith("classes") else {"namespace": "default"}
            item["metadata"] = {**item.get("metadata", {}), "name": name, "uid": name, "resourceVersion": str(self.version), **scope}
            self.objects[resource, name] = item
            if announce:
                self.history.append((self.version, resource, {"type": "MODIFIED", "object": item}))
                self.send(*self.history[-1][1:])
            return item

    def send(self, resource, event):
        """Sends an event to the watches of a resource, or of all. None ends them, and "silence" leaves them open for ever."""
        with self.lock:
            for watched, events in self.watches:
                if resource in (None, watched):
                    events.put(event)

    def queries(self, resource, watch):
        return [query for *call, query in self.requests if call == ["GET", resource, None] and ("watch" in query) == watch]


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def log_message(self, *_):
        pass

    def respond(self, status, body=None, fields=b""):
        text = json.dumps(body or {"kind": "Status", "code": status, "message": "scripted"}).encode()
        self.wfile.write(b"HTTP/1.1 %d Scripted\r\n%sContent-Length: %d\r\n\r\n%s" % (status, fields, len(text), text))

    def handle_call(self):
        api, (path, _, query) = self.server, self.path.partition("?")
        (root, resource, name), query = PATH.fullmatch(path).groups(), dict(urllib.parse.parse_qsl(query))
        body, version = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}"), root.split("/")[-1]
        if self.headers["Authorization"] != api.authorization:
            return self.respond(401)
        if resource is None:
            return self.respond(200, {"resources": [{"name": each} for each in api.refusals if api.versions.get(each, version) == version]})
        with api.lock:
            api.requests.append((self.command, resource, name, query))
            key = self.command, resource, name, "watch" in query, query.get("continue")
            if time.monotonic() < api.throttled.get(key, 0):
                api.early.append(key)
            if key not in api.throttled and api.throttles(self.command, resource, query):
                api.throttled[key] = time.monotonic() + 2
                return self.respond(429, fields=b"Retry-After: 2\r\n")
            if resource in api.refusals or api.versions.get(resource, version) != version:
                return self.respond(api.refusals.get(resource, 404))
            if "watch" not in query:
                return self.respond(*self.outcome(resource, name, query, body))
            events = queue.Queue()
            api.watches.append((resource, events))
            for number, changed, event in api.history:
                if changed == resource and number > int(query["resourceVersion"]):
                    events.put(event)
        self.stream(events)

    do_GET = do_PUT = do_POST = do_DELETE = handle_call

    def outcome(self, resource, name, query, body):
        api = self.server
        if self.command == "PUT" and self.path.endswith("/status") and api.conflicts:
            api.conflicts -= 1
            return 409, None
        if self.command == "PUT":
            if (resource, name) not in api.objects:
                return 404, None
            if body["metadata"].get("resourceVersion") != api.objects[resource, name]["metadata"]["resourceVersion"]:
                return 409, None
        if self.command in ("PUT", "POST"):
            return 200, api.put(resource, body["metadata"]["name"], **body)
        if name:
            item = (api.objects.pop if self.command == "DELETE" else api.objects.get)((resource, name), None)
            return 200 if item else 404, item
        items, start = [item for key, item in api.objects.items() if key[0] == resource], int(query.get("continue", "+=0")[2:])
        rest = f"+={start + 2}" if items[start + 2:] else ""
        return 200, {"items": items[start:start + 2], "metadata": {"resourceVersion": str(api.version), "continue": rest}}

    def stream(self, events):
        self.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
        while event := events.get():
            if event == "silence":
                self.rfile.read()
                return
            line = json.dumps(event).encode() + b"\n"
            for piece in (line[:3], line[3:]):
                self.wfile.write(b"%x\r\n%s\r\n" % (len(piece), piece))
        self.wfile.write(b"0\r\n\r\n")
