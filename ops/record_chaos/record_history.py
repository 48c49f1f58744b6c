"""Checks that the calls on one object are linearizable.

An object is a list of unique items that only grows, until it is deleted for good. Every response shows the whole list. That fixes the order
of the calls, so the check needs no search: it compares this order with the calls' times."""
import math
from dataclasses import dataclass
from typing import Literal

Kind = Literal["create", "append", "read", "delete"]
# "missing" is a 404. A "refused" call must have no effect. An "unknown" one may take effect at any later time.
Outcome = Literal["done", "missing", "refused", "unknown"]
Items = tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Call:
    kind: Kind
    start: float
    end: float
    outcome: Outcome
    seen: Items = ()
    item: str = ""
    node: str = ""


def violation(calls: list[Call]) -> str | None:
    """The first call is the acknowledged creation. Returns None if the history is linearizable."""
    shown = [call for call in calls if call.outcome == "done" and call.kind != "delete"]
    longest = max(shown, key=lambda call: len(call.seen))
    for call in shown:
        if call.seen != longest.seen[:len(call.seen)]:
            return f"a change was lost or reordered: {call} disagrees with {longest}"
        if call.kind == "append" and call.seen[-1:] != (call.item,):
            return f"a change was acknowledged but not made: {call}"
    if len(set(longest.seen)) < len(longest.seen):
        return f"a change was made twice: {longest}"

    # The change that gives the list n items has rank 2n, and reads of that list follow it.
    ranked = [(2 * len(call.seen) + (call.kind == "read"), call) for call in shown]
    appends = {call.item: call for call in calls if call.kind == "append" and call.outcome in ("done", "unknown")}
    for index in range(len(calls[0].seen), len(longest.seen)):
        if (source := appends.get(longest.seen[index])) is None:
            return f"the change {longest.seen[index]} was refused or never sent, but shows in {longest}"
        if source.outcome == "unknown":
            ranked.append((2 * (index + 1), source))

    deleted = [call for call in calls if call.kind == "delete" and call.outcome == "done"]
    doubtful = sorted((call for call in calls if call.kind == "delete" and call.outcome == "unknown"), key=lambda call: call.start)
    missing = [call for call in calls if call.outcome == "missing"]
    if len(deleted) > 1:
        return f"a deleted object returned, and was deleted again: {deleted}"
    if missing and not deleted + doubtful:
        return f"an object was lost: {missing[0]}"
    last = 2 * len(longest.seen) + 2
    ranked += [(last, call) for call in (deleted + doubtful)[:1]] + [(last + 1, call) for call in missing]
    return misordered(ranked)


def misordered(ranked: list[tuple[int, Call]]) -> str | None:
    """Finds a call that ended before one of a lower rank began."""
    ordered = [call for _, call in sorted(ranked, key=lambda entry: (entry[0], entry[1].start))]
    latest = ordered[0]
    for call in ordered:
        if (math.inf if call.outcome == "unknown" else call.end) < latest.start:
            is_return = (call.kind == "delete" or call.outcome == "missing") and latest.kind != "delete"
            return f"{'a deleted object returned' if is_return else 'stale or lost data'}: {latest} began after {call}"
        if call.start > latest.start:
            latest = call
    return None
