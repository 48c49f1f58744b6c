"""The source of Node.js functions that behave as the recorded Lambda functions did."""
import json

from cases import Unclear

EVENT_AS_BODY = "return {statusCode: 200, body: JSON.stringify(event), isBase64Encoded: false};"
EVENT = "return event;"
EVENT_AS_TEXT = "return JSON.stringify(event);"


def module(body):
    """The text of `index.js` for a handler with this body."""
    return f"exports.handler = async (event) => {{ {body} }};\n"


def named(name):
    """The handler that a name such as `lambda return-event-as-body` stands for, or None."""
    return EVENT_AS_BODY if "return-event-as-body" in name else EVENT if "echo" in name else None


def described(backend):
    """The handler that a case's `backend` describes."""
    kind = backend.take("kind", "")
    if kind == "lambda-static":
        return f"return JSON.parse({json.dumps(json.dumps(backend.take('returns')))});"
    if kind == "lambda-error":
        message, name = backend.take("errorMessage", "the function fails"), backend.take("errorType", "Error")
        return f"throw Object.assign(new Error({json.dumps(message)}), {{name: {json.dumps(name)}}});"
    if handler := named(kind):
        return handler
    raise Unclear(f"no function is known by the name of {kind!r}")
