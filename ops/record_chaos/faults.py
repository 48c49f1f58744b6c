"""The faults of the records scenario. Each one is repaired before it returns, and none destroys the disks of a majority."""
import contextlib
import random
import signal
import time
from collections.abc import Callable

from botocore.exceptions import BotoCoreError, ClientError
from testbed import Node, Testbed

NODES_MIN, NODES_MAX = 3, 7


class Faults:
    def __init__(self, bed: Testbed, chance: random.Random) -> None:
        self.bed, self.chance = bed, chance
        self.kinds: dict[str, Callable[[Node], None]] = {
            "kill": self.kill, "kill-leader": self.kill, "kill-all": self.kill_all, "pause": self.pause, "partition": self.partition,
            "one-way": self.one_way, "loss": self.loss, "full-disk": self.full_disk, "join": self.join, "leave": self.leave,
            "wipe": self.wipe}

    def others(self, node: Node) -> list[Node]:
        return [other for other in self.bed.nodes if other is not node]

    def last(self) -> None:
        """Sometimes shorter than an election, and sometimes long enough for a node to be declared dead."""
        time.sleep(self.chance.choice([0.5, 2, 4, 8]))

    def heal_later(self) -> None:
        self.last()
        for node in self.bed.nodes:
            node.heal()

    def kill(self, node: Node) -> None:
        node.kill()
        self.last()
        node.start()

    def kill_all(self, first: Node) -> None:
        for node in [first, *self.others(first)]:
            node.kill()
        for node in self.bed.nodes:
            node.start()

    def pause(self, node: Node) -> None:
        node.send(signal.SIGSTOP)
        self.last()
        node.send(signal.SIGCONT)

    def partition(self, victim: Node) -> None:
        side = [victim, *self.chance.sample(self.others(victim), self.chance.randrange(len(self.bed.nodes) // 2))]
        for node in self.bed.nodes:
            node.drop([other for other in self.bed.nodes if (other in side) != (node in side)])
        self.heal_later()

    def one_way(self, node: Node) -> None:
        node.drop(self.chance.sample(self.others(node), self.chance.randrange(1, len(self.bed.nodes))))
        self.heal_later()

    def loss(self, victim: Node) -> None:
        for node in self.bed.nodes:
            node.drop(self.others(node), 0.3 if node is victim else 0.05)
        self.heal_later()

    def full_disk(self, node: Node) -> None:
        with node.full_disk():
            # The database notices nothing until it has used up the space that it has reserved.
            gateway = self.others(node)[0].gateway
            with contextlib.suppress(BotoCoreError, ClientError):
                for _ in range(100):
                    gateway.delete_api_key(apiKey=gateway.create_api_key(description=random.randbytes(60_000).hex())["id"])
            self.last()

    def join(self, node: Node) -> None:
        self.bed.add()
        if len(self.bed.nodes) > NODES_MAX:
            self.bed.remove(node)

    def leave(self, node: Node) -> None:
        self.bed.remove(node)
        if len(self.bed.nodes) < NODES_MIN:
            self.bed.add()

    def wipe(self, node: Node) -> None:
        node.wait_until_dispensable()
        node.kill()
        node.wipe()
        self.last()
        node.start()
