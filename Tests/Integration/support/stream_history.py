"""Streams with what emulators lack: a past, expiry, empty pages, closed shards and paged listings. `StrictSources` serves them.

A source in brackets is the documentation of that operation or type in botocore's model of the service.
"""
import base64
import itertools
import json
import threading
import time
import uuid

from support.strict_sources import Refusal

HOUR = 3600
DAY = 24 * HOUR
# [GetRecords] returns an empty page for a part of a shard without records. AWS does not document how long a part is.
PAGE_SECONDS = 300


class Shard:
    """A record is its time in microseconds, which is also its sequence number, and a JSON value."""

    def __init__(self, age, parents):
        self.opened = microseconds(age)
        self.closed = None
        self.id = f"shardId-{self.opened // 1000:020}-{uuid.uuid4().hex[:8]}"
        self.parents = parents
        self.records = []

    def description(self):
        numbers = {"StartingSequenceNumber": str(self.opened)} | ({"EndingSequenceNumber": str(self.closed)} if self.closed else {})
        parents = zip(("ParentShardId", "AdjacentParentShardId"), (parent.id for parent in self.parents), strict=False)
        return {"ShardId": self.id, "SequenceNumberRange": numbers, **dict(parents)}


def microseconds(age=0):
    return int((time.time() - age) * 1e6)


class Stream:
    retention = DAY  # Kinesis's default [PutRecord]; DynamoDB's only value [TrimmedDataAccessException]

    def __init__(self, front):
        self.arn = self.ARN.format(uuid.uuid4().hex)
        self.shards = {}
        self._lock = threading.Lock()
        front.streams[self.arn] = self

    def open(self, *parents, age=0):
        """Adds a shard and closes its parents."""
        with self._lock:
            shard = Shard(age, parents)
            self.shards[shard.id] = shard
            for parent in parents:
                parent.closed = parent.closed or shard.opened
        return shard

    def put(self, shard, *values, age=0):
        with self._lock:
            for value in values:
                shard.records.append((max(microseconds(age), shard.records[-1][0] + 1 if shard.records else 0), value))

    def add_day(self):
        """A day of shards that last four hours, with the record "old" in every hour. Returns the open one."""
        parents = []
        for hours in range(24, 0, -1):
            if hours % 4 == 0:
                parents = [self.open(*parents, age=hours * HOUR)]
            self.put(parents[0], "old", age=hours * HOUR - 1800)
        return parents[0]

    def respond(self, action, request):
        actions = {"GetShardIterator": self._iterator, "GetRecords": self._records, self.LISTING: self.listing}
        if action not in actions:
            raise Refusal("AccessDeniedException", f"the guide does not list the permission {action}")
        with self._lock:
            return actions[action](request)

    def page_of_shards(self, after):
        """The descriptions, and the last id if more follow."""
        rest = sorted(name for name in self.shards if name > after)
        page = rest[:self.SHARDS_MAX]
        return [self.shards[name].description() for name in page], page[-1] if page != rest else None

    def _iterator(self, request):
        kind = request["ShardIteratorType"]
        if kind.endswith("SEQUENCE_NUMBER"):
            position = self.retained(int(request[self.SEQUENCE]) + kind.startswith("AFTER"))
        elif kind == "AT_TIMESTAMP" and isinstance(self, KinesisStream):
            position = int(request["Timestamp"] * 1e6)
        else:
            position = {"LATEST": microseconds(), "TRIM_HORIZON": 0}[kind]
        return {"ShardIterator": [request["ShardId"], position]}

    def _records(self, request):
        name, position = request["ShardIterator"]
        shard = self.shards[name]
        start = max(shard.opened, self.retained(position) if position else microseconds(self.retention))
        now = microseconds()
        end = min(now, start + PAGE_SECONDS * 10**6)
        found = [(at, json.dumps(value)) for at, value in shard.records if start <= at < end]
        fitting = sum(size <= self.BYTES_MAX for size in itertools.accumulate(len(text) for _, text in found))
        count = min(fitting, request.get("Limit", self.RECORDS_MAX))
        if count < len(found):
            end = found[count][0]
        is_over = shard.closed and end > shard.closed
        return self.page(found[:count], (now - end) // 1000) | ({} if is_over else {"NextShardIterator": [name, end]})


class KinesisStream(Stream):
    ARN = "arn:aws:kinesis:us-east-1:123456789012:stream/{}"
    LISTING = "ListShards"
    SEQUENCE = "StartingSequenceNumber"
    SHARDS_MAX = 1000  # [ListShards], MaxResults
    TOKEN_SECONDS = 300  # [ListShards], NextToken
    RECORDS_MAX = 10_000  # [GetRecords]
    BYTES_MAX = 10 << 20  # [GetRecords]

    def retained(self, position):
        return max(position, microseconds(self.retention))

    def listing(self, request):
        after, issued = json.loads(request["NextToken"]) if "NextToken" in request else ("", time.time())
        if after and "StreamName" in request:  # [ListShards], NextToken
            raise Refusal("InvalidArgumentException")
        if time.time() - issued > self.TOKEN_SECONDS:
            raise Refusal("ExpiredNextTokenException")
        shards, last = self.page_of_shards(after)
        return {"Shards": shards, "NextToken": last and json.dumps([last, time.time()])}

    def page(self, records, behind):
        return {"MillisBehindLatest": behind, "Records": [
            {"SequenceNumber": str(at), "ApproximateArrivalTimestamp": at // 1000 / 1000, "PartitionKey": "key",
             "Data": base64.b64encode(text.encode()).decode()} for at, text in records]}


class TableStream(Stream):
    ARN = "arn:aws:dynamodb:us-east-1:123456789012:table/{}/stream/2026-01-01T00:00:00.000"
    LISTING = "DescribeStream"
    SEQUENCE = "SequenceNumber"
    SHARDS_MAX = 100  # [DescribeStream], Limit
    RECORDS_MAX = 1000  # [GetRecords]
    BYTES_MAX = 1 << 20  # [GetRecords]

    def retained(self, position):
        if position < microseconds(self.retention):
            raise Refusal("TrimmedDataAccessException")
        return position

    def listing(self, request):
        shards, last = self.page_of_shards(request.get("ExclusiveStartShardId", ""))
        return {"StreamDescription": {"Shards": shards, "LastEvaluatedShardId": last}}

    def page(self, records, _):
        """Times are rounded down to the second [StreamRecord]."""
        return {"Records": [
            {"eventSource": "aws:dynamodb",
             "dynamodb": {"SequenceNumber": str(at), "ApproximateCreationDateTime": at // 10**6, "Keys": {"id": {"S": text}}}}
            for at, text in records]}
