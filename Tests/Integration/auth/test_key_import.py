"""Many API keys: what creating them costs, and their import in AWS's CSV format."""
import contextlib
import json
import pathlib
import re
import unittest

from support.api_keys import ACME, keyed
from support.harness import full_only, wait_until
from support.machines import Node
from support.quota_members import member, wait_for_each_other
from support.wire import Wire, chunk, head


def value(number):
    return f"value-{number:020}"


def rows(numbers):
    return "Name,Key,UsagePlanIds\n" + "".join(f"key-{number},{value(number)},gold\n" for number in numbers)


def upload(gateway, text, media="text/csv", encoding="utf-8"):
    response = gateway.admin("/api-keys/import", "POST", {"Content-Type": media}, text.encode(encoding))
    return response.status, json.loads(response.text)


def bytes_written(gateway):
    return int(re.search(r"wchar: (\d+)", pathlib.Path(f"/proc/{gateway.serving_pid}/io").read_text()).group(1))


class Cost(unittest.TestCase):
    def test_a_key_costs_the_same_however_many_there_are(self):
        for config in (keyed(), member("a")):
            with self.subTest(clustered="cluster" in config):
                gateway = Node(self, config).start()
                values = [gateway.create_key(f"key-{number}") for number in range(300)]
                before, revision = bytes_written(gateway), gateway.json("/stats")["node"]["revision"]
                values += [gateway.create_key(f"key-{number}") for number in range(300, 600)]
                # Rewriting all keys each time would take 50 kB for each. Log lines count too.
                self.assertLess((bytes_written(gateway) - before) / 300, 3_000)
                self.assertLessEqual(gateway.json("/stats")["node"]["revision"] - revision, 1, "routes are not compiled for each key")
                self.assertEqual({gateway.call(each) for each in values[::7]}, {200})
                gateway.process.kill()
                gateway.start()
                self.assertEqual({gateway.call(each) for each in values[::-7]}, {200})

    def test_more_keys_than_one_exchange_carries_reach_every_node(self):
        first = Node(self, member("a")).start()
        second = Node(self, member("b", first)).start()
        wait_for_each_other(first, second)
        self.assertEqual(upload(first, rows(range(11_000)))[1]["created"], 11_000)
        late = Node(self, member("c", first)).start()
        sample = [(gateway, value(number)) for gateway in (second, late) for number in range(0, 11_000, 50)]
        wait_until(lambda: all(gateway.call(each) == 200 for gateway, each in sample), "all keys arrive", 120)
        second.stop()
        self.assertLess((second.data / "cluster-state").stat().st_size, 10_000, "a file that is rewritten whole does not hold the keys")

    @full_only
    def test_the_limit_is_reached_and_not_passed(self):
        gateway = Node(self, keyed()).start()
        for start in range(0, 100_000, 20_000):
            self.assertEqual(upload(gateway, rows(range(start, start + 20_000)))[0], 200)
        for status, body in (gateway.post("/api-keys/create", name="more"), upload(gateway, rows([100_000]))):
            self.assertEqual(status, 409)
            self.assertIn("at most 100000 API keys", body["message"])
        self.assertEqual(gateway.post("/api-keys/delete", name="key-0")[0], 200)
        gateway.process.kill()
        gateway.start()
        self.assertEqual([gateway.call(each) for each in (value(0), value(99_999), gateway.create_key("more"))], [403, 200, 200])


class Import(unittest.TestCase):
    def setUp(self):
        config = keyed()
        config["usage_plans"]["silver"] = {"apis": ["other"]}
        config["apis"].append({"name": "other", "hosts": ["other.test"], "routes": {"$default": {"mock": 200}}})
        self.gateway = Node(self, config).start()

    def listed(self):
        return {key["name"]: (key["enabled"], key["plans"]) for key in self.gateway.json("/api-keys")["keys"] if not key["in_file"]}

    def test_the_format_is_that_of_aws(self):
        text = (f"\ufeffdescription,KEY,usageplanIds,Owner,name,Enabled\r\n"
                f'"two\r\nlines, ""quoted""",{value(1)},"gold,silver",ann,Büro Nord,TRUE\r\n'
                f"'tis plain,{value(2)},'silver, gold',,second,false\r\n\r\n,{value(3)},,,third")
        status, body = upload(self.gateway, text, "text/csv; charset=utf-8")
        self.assertEqual((status, body["created"], body["durable"]), (200, 3, True))
        self.assertRegex("".join(body["warnings"]), "ignored: `description`, `Owner`[.]")
        expected = {"Büro Nord": (True, ["gold", "silver"]), "second": (False, ["silver", "gold"]), "third": (True, [])}
        self.assertEqual(self.listed(), expected)
        self.assertEqual([self.gateway.call(value(number)) for number in (1, 2, 3)], [200, 403, 403])
        self.assertEqual(upload(self.gateway, text)[1]["unchanged"], 3)
        self.assertEqual(self.gateway.post("/api-keys/delete", name="Büro Nord")[0], 200)
        self.assertEqual(self.gateway.call(value(1)), 403)
        self.gateway.stop()
        self.assertNotIn("value-0", self.gateway.process.output + (self.gateway.data / "api-keys").read_text("latin-1"))

    def test_files_as_spreadsheets_save_them(self):
        table = [["NAME", " key", "En abled", "Usage Plan IDs"], ["a", value(1), "", '"gold, silver"'], ["b", value(2), "FALSE", "gold"]]
        for separator, first, encoding in ((",", "", "utf-8"), (";", "", "utf-8-sig"), (";", "sep=;\r\n", "utf-8"), ("\t", "", "utf-16")):
            with self.subTest(separator=separator, first=first):
                text = first + "".join(separator.join(row) + "\r\n" for row in table)
                status, body = upload(self.gateway, text, encoding=encoding)
                self.assertEqual((status, body.get("created"), body.get("warnings")), (200, 2, []), body)
                self.assertEqual(self.listed(), {"a": (True, ["gold", "silver"]), "b": (False, ["gold"])})
                for name in "ab":
                    self.gateway.post("/api-keys/delete", name=name)

    def test_ignored_and_repeated_columns_are_named(self):
        body = upload(self.gateway, f"name;key;Disabled;;;usage_plan_ids\na;{value(1)};true;note;;gold\n")[1]
        self.assertRegex("".join(body["warnings"]), r"ignored: `Disabled`, column 4 \(no name\)[.]")
        self.assertEqual(self.listed(), {"a": (True, ["gold"])})
        status, body = upload(self.gateway, f"Name,Key,Enabled,ENABLED\nb,{value(2)},true,false\n")
        self.assertEqual((status, body["message"]), (400, "Line 1: Two columns are named ENABLED. No key was imported."))

    def test_a_key_is_identified_by_its_value(self):
        upload(self.gateway, rows([1, 2]))
        text = f"Name,Key,UsagePlanIds\nearlier,{value(1)},\nrenamed,{value(1)},gold\nkey-2,{value(3)},gold\n"
        body = upload(self.gateway, text)[1]
        self.assertEqual((body["created"], body["updated"], len(body["warnings"])), (1, 1, 1))
        self.assertRegex(" ".join(self.listed()), r"^key-2 key-2~[0-9a-f]{8} renamed$")
        self.assertEqual([self.gateway.call(value(number)) for number in (1, 2, 3)], [200] * 3)
        self.assertEqual(upload(self.gateway, text)[1]["unchanged"], 2)

    def test_a_file_with_an_error_imports_nothing_and_names_the_line(self):
        for row, status, reason in ((f"a,{value(2)[:19]},gold", 400, "20 to 128"), (f"a,{value(2)},golf", 404, "did you mean gold"),
                                    (f"a,{value(2)},gold,silver", 400, "more cells"), (f'"a,{value(2)}', 400, "not closed"),
                                    (f'"a"b,{value(2)}', 400, "closing quote"), (f"a,{ACME},gold", 409, "configuration file"),
                                    (f"{'a' * 241},{value(2)}", 400, "240 bytes")):
            with self.subTest(reason):
                answer = upload(self.gateway, rows([1]) + row)
                self.assertEqual(answer[0], status)
                self.assertRegex(answer[1]["message"], f"^Line 3: .*{reason}")
                self.assertNotIn("value-0", answer[1]["message"])
        self.assertIn("name the columns", upload(self.gateway, f"a,{value(1)}\n")[1]["message"])
        self.assertEqual(upload(self.gateway, rows([1]), "text/plain")[0], 415)
        self.assertEqual(self.listed(), {})


class LargeBodies(unittest.TestCase):
    TOKEN = "t" * 32

    def setUp(self):
        config = keyed()
        config["admin"] = {**config["admin"], "token": self.TOKEN}
        self.gateway = Node(self, config).start()

    def status(self, path, token, end=b""):
        fields = [("Authorization", f"Bearer {token}"), ("Content-Type", "text/csv"), ("Transfer-Encoding", "chunked")]
        address = self.gateway.config["admin"]["listen"]
        with Wire(int(address.rpartition(":")[2])) as wire:
            with contextlib.suppress(ConnectionError):
                wire.send(head("POST", path, fields, host=address) + chunk(rows([1]).encode() + b"\n" * (1 << 20)) + end)
            return wire.read().status

    def test_only_an_authenticated_import_may_exceed_one_mebibyte(self):
        self.assertEqual(self.status("/api-keys/import", "wrong"), 413, "refused before the body has ended")
        self.assertEqual(self.status("/api-keys/create", self.TOKEN), 413, "refused before the body has ended")
        self.assertEqual(self.status("/api-keys/import", self.TOKEN, b"0\r\n\r\n"), 200)


if __name__ == "__main__":
    unittest.main()
