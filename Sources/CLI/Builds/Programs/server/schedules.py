"""Fires the schedules that code creates in MiniStack. Its own timer ignores time zones, and repeats `at` after a restart."""
import asyncio
import json
import sys
import time
import urllib.parse
import uuid
import zoneinfo
from datetime import datetime, timezone
from typing import Any

from ministack import app
from settings import SETTINGS, fetch, warn

Schedule = dict[str, Any]
# A member of the stored schedule, so that a restart keeps it and UpdateSchedule resets it.
FIRED: str = "TidegateFiredAt"


def next_time(schedule: Schedule) -> float | None:
    """None if it will not fire again."""
    events = app._get_module("eventbridge")
    expression: str = schedule["ScheduleExpression"]
    name: str = schedule["ScheduleExpressionTimezone"]
    zone = timezone.utc if name == "UTC" else zoneinfo.ZoneInfo(name)
    fired: float | None = schedule.get(FIRED)
    if expression.startswith("at("):
        return None if fired else datetime.strptime(expression, "at(%Y-%m-%dT%H:%M:%S)").replace(tzinfo=zone).timestamp()
    start: float = schedule["StartDate"] or schedule["LastModificationDate"]
    after: float = fired or max(start, schedule["LastModificationDate"]) - 0.001
    due: float | None
    if interval := events._parse_rate_seconds(expression):
        due = start + ((after - start) // interval + 1) * interval
    elif fields := events._parse_cron_fields(expression):
        found = events._cron_next_fire(fields, datetime.fromtimestamp(after, zone))
        # An hour occurs twice when the clocks go back.
        while found and found.timestamp() <= after:
            found = events._cron_next_fire(fields, found)
        due = found.timestamp() if found else None
    else:
        raise ValueError(f"{expression} is not a schedule expression")
    return due if due and due <= (schedule["EndDate"] or due) else None


def payload(schedule: Schedule, due: float) -> str:
    context = {"schedule-arn": schedule["Arn"], "scheduled-time": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(due)),
               "execution-id": str(uuid.uuid4()), "attempt-number": "1"}
    text: str = schedule["Target"].get("Input") or json.dumps({
        "version": "0", "id": context["execution-id"], "detail-type": "Scheduled Event", "source": "aws.scheduler", "detail": "{}",
        "account": SETTINGS["account"], "time": context["scheduled-time"], "region": SETTINGS["region"], "resources": [schedule["Arn"]]})
    for name, value in context.items():
        text = text.replace(f"<aws.scheduler.{name}>", value)
    return text


async def deliver(target: dict[str, Any], text: str) -> None:
    events = app._get_module("eventbridge")
    _, _, service, _, _, resource = target["Arn"].split(":", 5)
    arn = f"arn:aws:{service}:{SETTINGS['region']}:{SETTINGS['account']}:{resource}"
    if service == "lambda":
        path = f"/2015-03-31/functions/{urllib.parse.quote(resource.split(':')[1], '')}/invocations"
        status, body, _ = await asyncio.to_thread(
            fetch, "POST", SETTINGS["lambda"], path, text.encode(), {"X-Amz-Invocation-Type": "Event"})
        if status != 202:
            raise RuntimeError(body.decode(errors="replace"))
    elif service == "sqs":
        if not app._get_module("sqs")._queue_by_arn(arn):
            raise LookupError(f"the queue {resource} does not exist")
        events._dispatch_to_sqs(events.parse_arn(arn), text, target.get("SqsParameters"))
    elif service == "sns":
        events._dispatch_to_sns(arn, text)
    elif service == "states":
        events._dispatch_to_stepfunctions(arn, text)
    else:
        raise ValueError("its target is not a function, a queue, a topic or a state machine")


def enabled(service: str, table: str) -> list[tuple[object, Schedule]]:
    """Those that may fire, with their keys. MiniStack imports a service when it is first used."""
    store = getattr(sys.modules.get("ministack.services." + service), table, None)
    items = [] if store is None else list(store._data.items())
    found = [(key, item) for key, item in items if item.get("ScheduleExpression") and item["State"] == "ENABLED"]
    if SETTINGS["schedules"]:
        return found
    if any(FIRED not in item for _, item in found):
        warn("the schedules that the code has created do not fire; to fire them, start `tidegate dev` with --schedules")
    return []


async def fire_due() -> bool:
    """Returns whether a schedule has changed. One that cannot be delivered stays due."""
    is_changed = False
    if enabled("eventbridge", "_rules"):
        app._get_module("eventbridge")._tick_scheduled_rules()
    for key, schedule in enabled("scheduler", "_schedules"):
        stored = app._get_module("scheduler")._schedules._data
        if stored.get(key) is not schedule:
            continue
        try:
            due = next_time(schedule)
            if due is None and schedule["ActionAfterCompletion"] == "DELETE":
                del stored[key]
                is_changed = True
            elif due is not None and due <= time.time():
                await deliver(schedule["Target"], payload(schedule, due))
                schedule[FIRED] = time.time()
                is_changed = True
        except Exception as error:
            warn(f"the schedule {schedule['Name']} cannot fire: {error}")
    return is_changed
