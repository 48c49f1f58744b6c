"""Compares what was recorded with what came.

A numbered placeholder such as `<id:1>` stands for one value in all of a case; one without a number (`<Date>`) for any. The recorder read
strings that hold JSON as what they hold, so both sides are read that way. Differences are sentences; none means equal."""
import json
import re

TOKEN = re.compile(r"<([A-Za-z][\w-]*)(:\d+)?>")
# Fields that AWS's edge adds; a gateway of one's own has none.
EDGE = re.compile(r"via|x-cache|x-amz-cf-.*")


def decoded(value):
    """A string that holds an object or an array is that; anything else is itself."""
    if isinstance(value, str) and value.lstrip()[:1] in ("{", "["):
        try:
            return json.loads(value)
        except ValueError:
            return value
    return value


def shown(value):
    text = value if isinstance(value, str) else value.decode("latin-1") if isinstance(value, bytes) else json.dumps(value)
    return repr(text) if len(text) <= 160 else f"{text[:160]!r}… ({len(text)} long)"


class Recording:
    """The placeholders of one case, with the values that they turned out to stand for."""

    def __init__(self):
        self.bound = {}

    # ---- values
    def values(self, recorded, came, place="", partial=False):
        """`partial`: objects may have more members than were recorded."""
        recorded, came = decoded(recorded), decoded(came)
        if isinstance(recorded, dict) and isinstance(came, dict):
            return self.objects(recorded, came, place, partial)
        if isinstance(recorded, list) and isinstance(came, list):
            if len(recorded) != len(came):
                return [f"{place} has {len(came)} elements instead of {len(recorded)}: {shown(came)}"]
            return [d for i, (r, c) in enumerate(zip(recorded, came)) for d in self.values(r, c, f"{place}/{i}", partial)]
        # The recorder also puts one placeholder in the place of a list with one value.
        if isinstance(recorded, str) and isinstance(came, list) and len(came) == 1 and TOKEN.fullmatch(recorded):
            came = came[0]
        if isinstance(recorded, str) and isinstance(came, (str, int)) and TOKEN.fullmatch(recorded):
            return self.text(recorded, str(came), place)
        if isinstance(recorded, str) and isinstance(came, str):
            return self.text(recorded, came, place)
        # In Python True is 1.
        if isinstance(recorded, bool) is isinstance(came, bool) and recorded == came:
            return []
        return [f"{place} is {shown(came)} instead of {shown(recorded)}"]

    def objects(self, recorded, came, place, partial):
        differences = []
        for name, value in recorded.items():
            if name in came:
                differences += self.values(value, came[name], f"{place}/{name}", partial)
            else:
                differences.append(f"{place}/{name} is missing, which was {shown(value)}")
        if not partial:
            differences += [f"{place}/{name} is {shown(came[name])}, where nothing was recorded" for name in came if name not in recorded]
        return differences

    def text(self, recorded, came, place):
        """Markup has the looks of placeholders and is none."""
        pattern, names = "", {}
        rest = 0
        for token in TOKEN.finditer(recorded) if "</" not in recorded else ():
            pattern += re.escape(recorded[rest:token.start()])
            rest = token.end()
            if token[0] in self.bound:
                pattern += re.escape(self.bound[token[0]])
            elif token[0] in names:
                pattern += f"(?P={names[token[0]]})"
            elif token[2]:
                names[token[0]] = f"t{len(names)}"
                pattern += f"(?P<{names[token[0]]}>.+?)"
            else:
                pattern += ".+?"
        found = re.fullmatch(pattern + re.escape(recorded[rest:]), came, re.DOTALL)
        if not found:
            known = {t: v for t, v in self.bound.items() if t in recorded}
            return [f"{place} is {shown(came)} instead of {shown(recorded)}" + (f", with {known}" if known else "")]
        return [d for token, name in names.items() for d in self.bind(token, found[name], place)]

    def bind(self, token, value, place):
        self.bound[token] = value
        return []

    # ---- header fields
    def headers(self, recorded, came, place, complete=False, spared=None):
        """`recorded` is {name: value}, `came` [(name, value), …]; names count without case. `complete`: no other field may be there, but
        for those whose names the expression `spared` matches."""
        found = {}
        for name, value in came:
            found.setdefault(name.lower(), []).append(value)
        differences, names = [], {n.lower() for n in recorded}
        for name, value in recorded.items():
            values = found.get(name.lower())
            if EDGE.fullmatch(name.lower()):
                continue
            if name.lower() == "connection":
                # HTTP/1.1 keeps a connection that nobody says to close (RFC 9112 section 9.3).
                if (value == "close") != (values == ["close"]):
                    differences.append(f"{place} {name} is {values} instead of {value!r}")
            elif values is None:
                differences.append(f"{place} {name} is missing, which was {shown(value)}")
            else:
                differences += self.text(value, ", ".join(values), f"{place} {name}")
        if complete:
            differences += [
                f"{place} {name} is {shown(', '.join(values))}, where nothing was recorded" for name, values in found.items()
                if name not in names | {"connection"} and not EDGE.fullmatch(name) and not (spared and re.fullmatch(spared, name))]
        return differences


class ControlPlaneRecording(Recording):
    """Answers of AWS's control plane: times are written as words, an empty object is as good as none, and of identifiers with different
    numbers no two are the same."""

    WIRE = ("ResponseMetadata", "createdDate")

    def objects(self, recorded, came, place, partial):
        def relevant(members, others):
            return {n: v for n, v in members.items() if n not in self.WIRE and (v != {} or n in others)}

        return super().objects(relevant(recorded, came), relevant(came, recorded), place, partial)

    def text(self, recorded, came, place):
        if recorded in ("date", "datetime"):
            return [] if came else [f"{place} is empty"]
        return super().text(recorded, came, place)

    def bind(self, token, value, place):
        label = token.split(":")[0]
        same = [t for t, v in self.bound.items() if v == value and t.split(":")[0] == label]
        super().bind(token, value, place)
        return [f"{place} is {value!r}, as {same[0]} is, where {token} was recorded"] if same else []
