"""What a case expects: read while the case is translated, held against the client's response and the backend's view once they are there."""
import base64
import json

from cases import Unclear
from compare import EDGE, TOKEN, Recording, decoded, shown

# The parser's own words follow these; only they were meant to be compared.
UNREADABLE = "Could not process payload"
# Members of a function's error that differ between runtimes and calls. The recorded functions ran on Python, ours on Node.js.
OF_THE_RUNTIME = ("requestId", "stackTrace", "trace")


def body_of(fields):
    """The bytes that `bodyText` or `bodyBase64` stands for, or None."""
    if "bodyBase64" in fields:
        return base64.b64decode(fields.take("bodyBase64"))
    return fields.take("bodyText").encode() if "bodyText" in fields else None


def without_edge(value):
    """A template may list header fields by name; those of AWS's edge do not count there either."""
    value = decoded(value)
    return {n: v for n, v in value.items() if not EDGE.fullmatch(n.lower())} if isinstance(value, dict) else value


def without_runtime(value):
    value = decoded(value)
    return {n: v for n, v in value.items() if n not in OF_THE_RUNTIME} if isinstance(value, dict) and "errorMessage" in value else value


def unwrapped(value):
    """The event inside the result of a function that returns its event as a proxy response's body."""
    value = decoded(value)
    return decoded(value["body"]) if isinstance(value, dict) and {"statusCode", "body"} <= value.keys() else value


def unmeasured(headers, whose):
    """With a placeholder for the length, wherever it stands."""
    length = next((v for n, v in headers.items() if n.lower() == "content-length"), None)
    return {n: f"<{whose}-length:1>" if v == length else v for n, v in headers.items()}


class Expected:
    """The members of a case's `expected` that tell of a response and of what the backend saw."""

    def __init__(self, fields, status=200):
        self.status = fields.take("status", status)
        self.some_headers = fields.take("headers", {})
        self.all_headers = fields.take("responseHeaders")
        self.bytes = body_of(fields)
        self.has_json, self.json = "bodyJson" in fields, fields.take("bodyJson")
        self.part = fields.take("bodyJsonContains")
        self.pieces = [fields.take(name) for name in fields.names(r"(body|message)\w*(Prefix|Contains|StartsWith)")]
        self.absent = [header for name in fields.names(r"(response)?headers?Absent") for header in fields.take(name)]
        self.saw = fields.take("backendSaw", {})
        self.saw_headers = fields.take("backendReceivedHeaders")
        self.saw_some_headers = fields.take("backendReceivedHeadersContain", {})
        # Beside what an echo saw, `body` is what it was sent; else it is the client's.
        self.has_body, self.body = "body" in fields, fields.take("body")
        self.is_stored = "backendReceived" in fields
        stored = fields.part("backendReceived") if fields.has("backendReceived") else None
        self.stored, self.stored_type = stored and body_of(stored), fields.take("backendContentType")
        if stored and self.stored is None:
            raise Unclear("backendReceived has neither bodyText nor bodyBase64")
        self.event, self.header_names = fields.take("lambdaEvent"), fields.take("headerNames")
        self.trace = fields.take("x-amzn-trace-id", "absent") if "x-amzn-trace-id" in fields else None
        self.is_from_function = False
        self.recording = Recording()

    def filled(self, known):
        """Replaces placeholders of the form {{name}}, whose values are known only now."""
        for name, value in known.items():
            for member in ("saw_some_headers", "some_headers"):
                text = json.dumps(getattr(self, member)).replace("{{%s}}" % name, json.dumps(value)[1:-1])
                setattr(self, member, json.loads(text))
        return self

    def differences(self, response, upstream=None):
        """Everything that is not as recorded, as sentences."""
        found = [] if response.status == self.status else [f"status {response.status} instead of {self.status}: {shown(response.body)}"]
        if found:
            return found
        found += self.recording.headers(self.some_headers, response.fields, "the response's")
        if self.all_headers is not None:
            # An echo of ours has a length of its own.
            is_echo = self.saw_headers is not None or self.is_from_function and self.has_body and self.status == 200
            recorded = unmeasured(self.all_headers, "response") if is_echo else self.all_headers
            found += self.recording.headers(recorded, response.fields, "the response's", complete=True)
        found += [f"the response has {name}: {response.get(name)!r}" for name in self.absent if response.all(name)]
        found += self._header_names(response) + self._body(response)
        if self.event is not None:
            found += self.recording.values(self.event, self._text(response), "the event")
        found += [f"the body is {shown(response.body)}, without {piece!r}" for piece in self.pieces if piece.encode() not in response.body]
        if self.saw or self.saw_headers is not None or self.saw_some_headers:
            found += self._echo(response)
        if self.is_stored:
            found += self._store(upstream)
        return found

    def _header_names(self, response):
        found, names = [], {name.lower() for name, _ in response.fields} - {"connection"}
        if self.header_names is not None:
            recorded = {name.lower() for name in self.header_names if not EDGE.fullmatch(name.lower())} - {"connection"}
            if names != recorded:
                found.append(f"the response has the headers {sorted(names)} instead of {sorted(recorded)}")
        if self.trace in ("present", "absent"):
            if ("x-amzn-trace-id" in names) != (self.trace == "present"):
                found.append(f"x-amzn-trace-id is not {self.trace}")
        elif self.trace is not None:
            found += self.recording.headers({"x-amzn-trace-id": self.trace}, response.fields, "the response's")
        return found

    def _body(self, response):
        if self.bytes is not None and response.body != self.bytes and not self._is_unreadable(self.bytes.decode("latin-1"), response):
            return [f"the body is {shown(response.body)} instead of {shown(self.bytes)}"]
        if self.has_json and not self._is_unreadable(json.dumps(self.json), response):
            return self.recording.values(without_runtime(self.json), without_runtime(self._text(response)), "the body")
        if self.part is not None:
            return self.recording.values(self.part, self._text(response), "the body", partial=True)
        if self.has_body and self.saw_headers is None and self.is_from_function:
            recorded, came = (without_edge(unwrapped(value)) for value in (self.body, self._text(response)))
            return self.recording.values(recorded, came, "the body")
        if self.has_body and self.saw_headers is None:
            return self.recording.values(self.body, self._text(response), "the body")
        return []

    def _is_unreadable(self, recorded, response):
        return UNREADABLE in recorded and UNREADABLE.encode() in response.body

    @staticmethod
    def _text(response):
        """Templates leave blank lines around JSON. What is no object and no array is JSON all the same, if it is any."""
        text = response.body.decode("utf-8", "replace").strip()
        try:
            return json.loads(text)
        except ValueError:
            return text

    def _echo(self, response):
        report = decoded(response.body.decode("utf-8", "replace"))
        if not isinstance(report, dict) or "headers" not in report:
            return [f"no echo came back: {shown(response.body)}"]
        headers = list(report["headers"].items())
        found = self.recording.headers(self.saw_some_headers, headers, "the backend's")
        if self.saw_headers is not None:
            # A body with placeholders has another length here.
            recorded = unmeasured(self.saw_headers, "request") if TOKEN.search(json.dumps(self.body)) else self.saw_headers
            found += self.recording.headers(recorded, headers, "the backend's", complete=True)
            if self.has_body:
                sent = report.get("data", report.get("body"))
                found += self.recording.values(without_edge(self.body), without_edge(sent), "what the backend was sent")
        for name, value in self.saw.items():
            if name == "headers":
                # Some recordings leave out what AWS's own front of the backend adds.
                found += self.recording.headers(value, headers, "the backend's", complete=True, spared="x-amzn-.*|x-forwarded-.*")
            else:
                found += self.recording.values(value, report.get(name), f"the backend's {name}")
        return found

    def _store(self, upstream):
        seen = upstream.seen
        if self.stored is None:
            return [f"the backend was asked: {seen[0]}"] if seen else []
        if len(seen) != 1:
            return [f"the backend was asked {len(seen)} times"]
        found = [] if seen[0].body == self.stored else [f"the backend got {shown(seen[0].body)} instead of {shown(self.stored)}"]
        if self.stored_type is not None and seen[0].get("content-type") != self.stored_type:
            found.append(f"the backend got the type {seen[0].get('content-type')!r} instead of {self.stored_type!r}")
        return found
