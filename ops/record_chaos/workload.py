"""boto3 clients that change and read objects through all nodes, and record every call."""
import collections
import hashlib
import itertools
import random
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

from botocore.exceptions import BotoCoreError, ClientError, EndpointConnectionError
from record_history import Call, Items, Kind, Outcome, violation
from testbed import Node, Testbed, wait_until

BUCKET = "chaos"
CALLS_PER_API = 40
# Beyond these, a random object is deleted.
APIS_KEPT, UPLOADS_KEPT = 300, 50


@dataclass
class Subject:
    """A REST API, whose items are its binary media types, or an upload, whose only item is its digest."""
    id: str
    is_upload: bool = False
    calls: list[Call] = field(default_factory=list)


class Workload:
    def __init__(self, bed: Testbed, seed: int, clients: int, pause: float = 0) -> None:
        self.bed = bed
        self.subjects: list[Subject] = []
        self.unexpected: collections.Counter[str] = collections.Counter()
        self.changes = 0
        # Few enough that clients on different nodes often change the same API.
        self.active: list[Subject | None] = [None] * (3 * clients)
        self.resting: list[Subject] = []
        self.uploads: list[Subject] = []
        self.numbers, self.lock, self.is_over = itertools.count(), threading.Lock(), threading.Event()
        steps = [(self.use_api, pause)] * clients + [(self.use_upload, max(pause, 0.2))]
        self.pool = ThreadPoolExecutor(len(steps))
        self.clients = [self.pool.submit(self.repeat, *step, random.Random(f"{seed}/{index}")) for index, step in enumerate(steps)]

    def repeat(self, step: Callable[[Node, random.Random], bool], pause: float, chance: random.Random) -> None:
        """A client mostly stays with its node, so that a paused node does not hold up all of them."""
        while not self.is_over.wait(0.1):
            node, until = chance.choice(self.bed.nodes), time.monotonic() + chance.uniform(2, 10)
            while step(node, chance) and time.monotonic() < until and not self.is_over.wait(pause):
                pass

    def record(self, subject: Subject, kind: Kind, node: Node, send: Callable[[], Items], item: str = "") -> bool:
        """Returns whether the node gave a definite result."""
        outcome: Outcome = "done"
        seen: Items = ()
        start = time.monotonic()
        try:
            seen = send()
        except ClientError as error:
            status = error.response["ResponseMetadata"]["HTTPStatusCode"]
            outcome = "missing" if status == 404 else "refused" if status < 500 or "Nothing was changed" in str(error) else "unknown"
            if status not in (404, 409, 429, 503) or (status, kind) == (404, "create"):
                self.unexpected[f"{node.name}: {error}"] += 1
        except BotoCoreError as error:
            outcome = "refused" if isinstance(error, EndpointConnectionError) else "unknown"
        with self.lock:
            subject.calls.append(Call(kind, start, time.monotonic(), outcome, seen, item, node.name))
            self.changes += outcome == "done" and kind != "read"
            if (kind, outcome) == ("create", "done"):
                self.subjects.append(subject)
        return outcome == "done" or (outcome == "missing" and kind != "create")

    def read(self, subject: Subject, node: Node) -> bool:
        def send() -> Items:
            if subject.is_upload:
                return (hashlib.sha256(node.s3.get_object(Bucket=BUCKET, Key=subject.id)["Body"].read()).hexdigest(),)
            return tuple(node.gateway.get_rest_api(restApiId=subject.id).get("binaryMediaTypes", ()))
        return self.record(subject, "read", node, send)

    def thin_out(self, subjects: list[Subject], kept: int, node: Node, chance: random.Random) -> None:
        """Reads an object before it is deleted, so that the deletion hides no loss."""
        def send() -> Items:
            if subject.is_upload:
                node.s3.delete_object(Bucket=BUCKET, Key=subject.id)
            else:
                node.gateway.delete_rest_api(restApiId=subject.id)
            return ()
        with self.lock:
            if not subjects or (len(subjects) <= kept and chance.random() < 0.5):
                return
            subject = subjects.pop(chance.randrange(len(subjects)))
        if self.read(subject, node):
            self.record(subject, "delete", node, send)

    def use_api(self, node: Node, chance: random.Random) -> bool:
        slot = chance.randrange(len(self.active))
        subject = self.active[slot]
        if subject is None or len(subject.calls) > CALLS_PER_API:
            return self.replace_api(slot, node, chance)
        if chance.random() < 0.15:
            return self.read(subject if chance.random() < 0.8 else chance.choice(self.subjects), node)
        number = next(self.numbers)
        patch = {"restApiId": subject.id, "patchOperations": [{"op": "add", "path": f"/binaryMediaTypes/x~1{number}"}]}
        return self.record(subject, "append", node, lambda: tuple(node.gateway.update_rest_api(**patch)["binaryMediaTypes"]), f"x/{number}")

    def replace_api(self, slot: int, node: Node, chance: random.Random) -> bool:
        def send() -> Items:
            subject.id = node.gateway.create_rest_api(name="list")["id"]
            return ()
        subject = Subject("")
        if not self.record(subject, "create", node, send):
            return False
        with self.lock:
            if replaced := self.active[slot]:
                self.resting.append(replaced)
            self.active[slot] = subject
        self.thin_out(self.resting, APIS_KEPT, node, chance)
        return True

    def use_upload(self, node: Node, chance: random.Random) -> bool:
        def send() -> Items:
            node.s3.put_object(Bucket=BUCKET, Key=subject.id, Body=content)
            return (hashlib.sha256(content).hexdigest(),)
        # The large size takes more than one piece.
        content = chance.randbytes(5 << 20 if chance.random() < 0.02 else chance.randrange(1, 50_000))
        subject = Subject(f"upload-{next(self.numbers)}", is_upload=True)
        if not self.record(subject, "create", node, send):
            return False
        self.uploads.append(subject)
        self.read(subject, chance.choice(self.bed.nodes))
        self.thin_out(self.uploads, UPLOADS_KEPT, node, chance)
        return True

    def finish(self) -> None:
        """Stops the clients, and reads every object through every node."""
        def confirm(subject: Subject, node: Node) -> None:
            wait_until(lambda: self.read(subject, node), f"{node.name} returns {subject.id}", self.bed.timeout)
        self.stop()
        for read in [self.pool.submit(confirm, subject, node) for subject in self.subjects for node in self.bed.nodes]:
            read.result()

    def stop(self) -> None:
        self.is_over.set()
        for client in self.clients:
            client.result()

    def problems(self) -> list[str]:
        self.stop()
        counts = collections.Counter((call.kind, call.outcome) for subject in self.subjects for call in subject.calls)
        found = [f"{subject.id}: {text}" for subject in self.subjects if (text := violation(subject.calls))]
        uploads = sum(subject.is_upload for subject in self.subjects)
        print(f"{self.changes} changes acknowledged on {len(self.subjects) - uploads} APIs and {uploads} uploads; {len(found)} violations")
        print("calls:", ", ".join(f"{count} {kind} {outcome}" for (kind, outcome), count in sorted(counts.items())))
        return found + [f"{count} times {text}" for text, count in self.unexpected.items()]
