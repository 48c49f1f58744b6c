"""Quotas over the ends of their periods, on three nodes whose clocks are moved (clock.c)."""
import datetime
import email.utils
import unittest

from support.api_keys import key, usage
from support.clock import Clock
from support.cluster_nodes import gossip_address, node, states
from support.harness import Gateway, wait_until

PERIODS = ("day", "week", "month")
LIMIT = 4


class Periods(unittest.TestCase):
    def setUp(self):
        self.clock = self.enterContext(Clock())
        self.nodes = []
        self.move_to("2041-01-22")  # a Tuesday
        for name in "abc":
            config = node(name, [gossip_address(other) for other in self.nodes[:1]])
            config["apis"][0]["routes"] = {"GET /": {"mock": 200, "api_key_required": True}, "GET /date": {"mock": 200}}
            config["usage_plans"] = {period: {"apis": ["test"], "quota": {"limit": LIMIT, "period": period}} for period in PERIODS}
            config["api_keys"] = {period: {"value": period * 10, "plans": [period]} for period in PERIODS}
            self.nodes.append(self.enterContext(Gateway(config, self.clock.environment)))

    def move_to(self, day):
        noon = datetime.datetime.fromisoformat(f"{day}T12:00:00+00:00")
        self.clock.set(noon.timestamp())

        def is_noticed(gateway):
            """Workers read the machine's clock once a second."""
            return 2 <= (email.utils.parsedate_to_datetime(gateway.get("/date").get("date")) - noon).total_seconds() < 3600
        wait_until(lambda: all(map(is_noticed, self.nodes)), f"it is {day}")
        wait_until(lambda: all(states(n) == dict.fromkeys("abc", "alive") for n in self.nodes), "all see each other")

    def has_room(self, period):
        """Whether a request passes; what is left is then used up."""
        if 200 not in {n.get("/", key(period * 10)).status for n in self.nodes}:
            return False

        def is_used_up():
            return all([n.get("/", key(period * 10)).status == 429 and usage(n, period)["remaining"] == 0 for n in self.nodes])
        wait_until(is_used_up, f"all know that the {period}'s quota is used up")
        return True

    def test_each_begins_anew_with_its_period_and_not_before(self):
        for day, anew in (("2041-01-22", "day week month"), ("2041-01-23", "day"), ("2041-01-29", "day week"), ("2041-02-01", "day month"),
                          ("2041-01-29", "")):
            self.move_to(day)
            self.assertEqual([period for period in PERIODS if self.has_room(period)], anew.split(), day)


if __name__ == "__main__":
    unittest.main()
