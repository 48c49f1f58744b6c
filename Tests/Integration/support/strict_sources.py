"""A front that adds the limits of SQS, Kinesis and DynamoDB Streams to a server that has none.

A source in brackets is the documentation of that operation or type in botocore's model of the service.
"""
import collections
import json
import threading
import time

from support.data_servers import Front

SERVICES = {"AmazonSQS": "sqs", "Kinesis_20131202": "kinesis", "DynamoDBStreams_20120810": "dynamodb"}
# Calls a second for each shard, or for each stream, and the error beyond that.
RATES = {
    ("kinesis", "GetRecords"): (5, "ProvisionedThroughputExceededException"),  # [GetRecords]
    ("kinesis", "GetShardIterator"): (5, "ProvisionedThroughputExceededException"),  # [GetShardIterator]
    ("kinesis", "ListShards"): (1000, "LimitExceededException"),  # [ListShards]
    ("dynamodb", "GetRecords"): (5, "LimitExceededException"),  # github.com/aws/aws-sdk-java-v2/issues/470
    ("dynamodb", "DescribeStream"): (10, "ThrottlingException"),  # [DescribeStream]
}
ITERATOR_SECONDS = {"kinesis": 300, "dynamodb": 900}  # [GetShardIterator]
KINESIS_BYTES_PER_SECOND = 2 << 20  # [GetRecords]: after 10 MiB, a shard refuses reads for 5 s.
MESSAGES_MAX = 10  # [ReceiveMessage], [DeleteMessageBatch], [ChangeMessageVisibilityBatch]
WAIT_SECONDS_MAX = 20  # [CreateQueue], ReceiveMessageWaitTimeSeconds


class Refusal(Exception):
    def __init__(self, code, message="refused by the mock", status=400):
        self.response = status, {}, {"__type": code, "message": message}


class StrictSources(Front):
    """A source is named by its stream's ARN or its queue's name.

    streams          by ARN, the `stream_history` mocks that respond in place of the server
    requests         by (source, action), the time and the parameters of each call
    throttled        by (source, action), the number of calls beyond a limit
    faults           by source, a function of the action and the parameters that may raise a `Refusal`
    failing_entries  by queue, a list of (code, is the sender's fault); each fails one entry of a batch [BatchResultErrorEntry]
    """
    request_queue_size = 1024

    def __init__(self, server=None):
        super().__init__(server)
        self.streams = {}
        self.requests = collections.defaultdict(list)
        self.throttled = collections.Counter()
        self.faults = {}
        self.failing_entries = collections.defaultdict(list)
        self._admitted = collections.defaultdict(list)
        self._readable_at = {}
        self._lock = threading.Lock()

    def forward(self, call):
        api, _, action = call.fields.get("x-amz-target", "").partition(".")
        if api not in SERVICES:
            return super().forward(call)
        request = json.loads(call.body)
        try:
            result = self._queue(call, action, request) if api == "AmazonSQS" else self._stream(call, SERVICES[api], action, request)
        except Refusal as refusal:
            return refusal.response
        return 200, {"Content-Type": call.fields["content-type"]}, result

    def _pass_on(self, call, request):
        fields = {name: value for name, value in call.fields.items() if name != "content-length"}
        response = super().forward(call._replace(fields=fields, body=json.dumps(request).encode()))
        if response[0] != 200:
            refusal = Refusal("")
            refusal.response = response
            raise refusal
        return json.loads(response[2] or "{}")

    def _record(self, source, action, request):
        self.requests[source, action].append((time.monotonic(), request))
        self.faults.get(source, lambda *_: None)(action, request)

    def _queue(self, call, action, request):
        name = request.get("QueueUrl", "").rpartition("/")[2]
        self._record(name, action, request)
        if not (1 <= request.get("MaxNumberOfMessages", 1) <= MESSAGES_MAX and 0 <= request.get("WaitTimeSeconds", 0) <= WAIT_SECONDS_MAX):
            raise Refusal("InvalidParameterValue")
        if not action.endswith("Batch"):
            return self._pass_on(call, request)
        entries = list(request["Entries"])
        if not 1 <= len(entries) <= MESSAGES_MAX:
            raise Refusal("TooManyEntriesInBatchRequest" if entries else "EmptyBatchRequest")
        if len({entry["Id"] for entry in entries}) < len(entries):
            raise Refusal("BatchEntryIdsNotDistinct")
        failed = []
        with self._lock:
            while entries and self.failing_entries[name]:
                code, is_senders = self.failing_entries[name].pop(0)
                failed.append({"Id": entries.pop()["Id"], "Code": code, "SenderFault": is_senders})
        result = self._pass_on(call, request | {"Entries": entries}) if entries else {"Successful": []}
        return result | {"Failed": result.get("Failed", []) + failed}

    def _stream(self, call, service, action, request):
        arn = request.get("StreamARN") or request.get("StreamArn")
        shard = request.get("ShardId")
        if action == "GetRecords":
            arn, shard, issued, request["ShardIterator"] = json.loads(request["ShardIterator"])
            if time.time() - issued > ITERATOR_SECONDS[service]:
                raise Refusal("ExpiredIteratorException")
        self._record(arn, action, request)
        if (service, action) in RATES:
            self._admit(arn, action, shard, *RATES[service, action])
        result = self.streams[arn].respond(action, request) if arn in self.streams else self._pass_on(call, request)
        if (service, action) == ("kinesis", "GetRecords"):
            size = sum(len(record["Data"]) for record in result["Records"]) * 3 // 4
            self._readable_at[arn, action, shard] = time.monotonic() + size / KINESIS_BYTES_PER_SECOND
        for name in "ShardIterator", "NextShardIterator":
            if result.get(name):
                result[name] = json.dumps([arn, shard, time.time(), result[name]])
        return result

    def _admit(self, arn, action, shard, rate, error):
        with self._lock:
            now = time.monotonic()
            latest = self._admitted[arn, action, shard]
            if (len(latest) == rate and now - latest[0] < 1) or now < self._readable_at.get((arn, action, shard), 0):
                self.throttled[arn, action] += 1
                raise Refusal(error, "Rate exceeded")
            latest[:] = [*latest, now][-rate:]
