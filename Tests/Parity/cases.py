"""Reads the files of recorded cases, and keeps account of what of a case was understood."""
import json
import os
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]

# Members for people: where a case comes from, and remarks.
REMARKS = frozenset(("id", "api", "source", "note", "confidence", "endpoint"))


class Later(Exception):
    """The case needs what the gateway does not have yet."""


class Unclear(Exception):
    """The case has a shape or a member that this runner has no translation for."""


class Fields:
    """An object of a case that remembers which of its members were asked for."""

    def __init__(self, members, name=""):
        if not isinstance(members, dict):
            raise Unclear(f"{name or 'the case'} is {json.dumps(members)[:80]}, not an object")
        self._members, self._name, self._parts = members, name, []
        self._left = {n for n, v in members.items() if v is not None} - REMARKS

    def __contains__(self, name):
        return name in self._members

    def has(self, name):
        """Whether the member is there and not null."""
        return self._members.get(name) is not None

    def take(self, name, default=None):
        """The member's value; one that is null counts as absent."""
        self._left.discard(name)
        value = self._members.get(name)
        return default if value is None else value

    def names(self, pattern):
        """Members not asked for yet whose names match an expression, without case."""
        return [n for n in sorted(self._left) if re.fullmatch(pattern, n, re.IGNORECASE)]

    def part(self, name):
        """A member that is an object, with an account of its own; an empty one where it is absent."""
        part = Fields(self.take(name, {}), f"{self._name}{name}.")
        self._parts.append(part)
        return part

    def remark(self, name):
        """A member for people, where a rule depends on it."""
        return self._members.get(name) or ""

    def text(self):
        """All of it, to look for placeholders."""
        return json.dumps(self._members)

    def left(self):
        """The names of members that nobody asked for."""
        return sorted(self._name + n for n in self._left) + [n for part in self._parts for n in part.left()]


class VectorFile:
    """One file: `cases` as they stand, and the `definitions` that they share."""

    def __init__(self, path):
        self.path, self.name = path, path.name
        content = json.loads(path.read_text())
        self.cases, self.definitions = content["cases"], content.get("definitions", {})


def vector_files(folder):
    """The files of a folder, or of its folder `aws`, in order; none where there are none."""
    for place in (pathlib.Path(folder), pathlib.Path(folder) / "aws"):
        if files := [VectorFile(p) for p in sorted(place.glob("*.json")) if '"cases"' in p.read_text()]:
            return files
    return []


def open_vectors():
    """Where the recorded cases lie: $TIDEGATE_VECTORS, else beside the repository. They are no part of it."""
    return pathlib.Path(os.environ.get("TIDEGATE_VECTORS") or ROOT.parent / "shared/vectors")
