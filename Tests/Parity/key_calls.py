"""Replays recordings of API keys and usage plans that have only responses (file 15). Each call is inferred from the words of its label."""
from collections.abc import Callable

from cases import Unclear
from testbed import Testbed
from transcripts import TranscriptRecording, fresh_client, response

# One more than the limits in AWS's documentation.
TOO_LONG = {"value": 129, "name": 1025, "description": 125_001}
# Keys are named key-0, key-1 and so on.
QUERIES = {"name-query": "key", "cased": "KEY", "key-name": "key-0", "postfix": "y-0", "infix": "ey", "bad-query": "none", "wrong": "none"}


def replayed(answers: dict, bed: Testbed) -> Callable[[], list[str]]:
    def check() -> list[str]:
        # AWS lists in no defined order, so the pages of a listing are only compared with each other.
        account, recording, pages, differences = Account(bed), TranscriptRecording(), TranscriptRecording(), []
        for label, recorded in answers.items():
            differences += (pages if "pagination" in label else recording).values(recorded, account.call(label, recorded), label)
        return differences

    return check


def _last(values: dict[str, str], label: str) -> str | None:
    """The value of the last of these words that the label has."""
    return next((value for word, value in reversed(values.items()) if word in label), None)


def _member(label: str) -> tuple[str | None, str | None]:
    """The member of a key that a label is about, and the unusual value that it describes."""
    name = _last({"value": "value", "name": "name", "description": "description", "enabled": "enabled", "immutable": "id"}, label)
    return name, _last({"short": "x" * 19, "too-long": "x" * TOO_LONG.get(name, 0), "empty": ""}, label)


class Account:
    """What the calls of one recording have created so far."""

    def __init__(self, bed: Testbed) -> None:
        self.aws = fresh_client(bed)
        self.keys: list[dict] = []
        self.joined: list[str] = []
        self.plan = "none"
        self.position: str | None = None

    def call(self, label: str, recorded: dict) -> dict:
        calls = {"create-api-key": self._create, "update-api-key": self._update, "get-api": self._list, "create-usage-plan": self._plan,
                 "create-up-key": self._join, "get-up-keys": self._members}
        for prefix, call in calls.items():
            if label.startswith(prefix):
                return call(label, recorded)
        raise Unclear(f"no call is known for {label}")

    def _send(self, operation: str, **parameters: object) -> dict:
        return response(self.aws, operation, **{name: value for name, value in parameters.items() if value is not None})

    def _create(self, label: str, recorded: dict) -> dict:
        name, value = _member(label)
        parameters = {"name": f"key-{len(self.keys)}" if "name" in recorded else None} | ({name: value} if value is not None else {})
        result = self._send("create_api_key", **parameters)
        if "id" in result:
            self.keys.append(result)
        return result

    def _update(self, label: str, recorded: dict) -> dict:
        key = self.keys[-1] if self.keys else self._create("", recorded)
        name, value = _member(label)
        patch = {"op": "replace", "path": f"/{name}", "value": "changed" if value is None else value}
        return self._send("update_api_key", apiKey=key["id"], patchOperations=[patch])

    def _list(self, label: str, _recorded: dict) -> dict:
        query = self.keys[-1]["name"] if label.endswith("keys-name-query") else _last(QUERIES, label)
        limit = 1 if "pagination" in label else -1 if "invalid-limit" in label else None
        result = self._send("get_api_keys", nameQuery=query, limit=limit, position=self.position)
        self.position = result.get("position")
        return result

    def _plan(self, _label: str, recorded: dict) -> dict:
        result = self._send("create_usage_plan", name="plan", throttle=recorded.get("throttle"), quota=recorded.get("quota"))
        self.plan = result.get("id", "none")
        return result

    def _join(self, _label: str, _recorded: dict) -> dict:
        self.joined.append(self.keys[len(self.joined)]["id"])
        return self._send("create_usage_plan_key", usagePlanId=self.plan, keyId=self.joined[-1], keyType="API_KEY")

    def _members(self, label: str, _recorded: dict) -> dict:
        for key in self.joined if "after-delete" in label else []:
            self.aws.delete_api_key(apiKey=key)
        plan = "none" if "bad-usage-plan" in label else self.plan
        return self._send("get_usage_plan_keys", usagePlanId=plan, nameQuery=_last(QUERIES, label))
