"""The comparisons themselves: what is equal to a recording, and that everything else is not."""
import unittest

from cases import Fields, Unclear
from compare import ControlPlaneRecording, Recording
from expected import Expected
from shapes import translate
from support.wire import Response
from testbed import Request, Testbed


class Values(unittest.TestCase):
    def test_equal(self):
        for recorded, came in (
            ({"a": [1, "x"]}, '{"a": [1, "x"]}'), ({"a": {"b": 1}}, {"a": '{"b": 1}'}), ("<id:1>", "x7"), ("<Date>", "today"),
            (["<id:1>", "<id:1>"], ["x", "x"]), ("arn:<region>:<id:1>", "arn:eu:x7"), ("<p>a</p>", "<p>a</p>"), (1, 1.0), ("", ""),
            (["<Date>", "<Date>"], ["today", "now"]), ("<length:1>", 7),
        ):
            with self.subTest(recorded=recorded):
                self.assertEqual(Recording().values(recorded, came), [])

    def test_unequal(self):
        for recorded, came in (
            ({"a": 1}, {"a": 2}), ({"a": 1}, {}), ({}, {"a": 1}), ([1], [1, 2]), ([1, 2], [2, 1]), (1, "1"), (1, True), (0, False),
            ("", None), ("<id:1>", ""), (["<id:1>", "<id:1>"], ["x", "y"]), ("arn:<region>:x", "arn:eu:y"), ("<p>a</p>", "<p>b</p>"),
            ("a", "A"), ({"a": None}, {}), ("a.c", "abc"), ({"a": "<id:1>", "b": "<id:1>-z"}, {"a": "x", "b": "y-z"}),
        ):
            with self.subTest(recorded=recorded):
                self.assertNotEqual(Recording().values(recorded, came), [])

    def test_parts(self):
        self.assertEqual(Recording().values({"a": {"b": 1}}, {"a": {"b": 1, "c": 2}, "d": 3}, partial=True), [])
        self.assertNotEqual(Recording().values({"a": {"b": 1}}, {"a": {"b": 2, "c": 2}}, partial=True), [])

    def test_control_plane(self):
        equal, recorded = ControlPlaneRecording(), {"id": "<id:1>", "tags": {}, "createdDate": "datetime"}
        self.assertEqual(equal.values(recorded, {"id": "x"}), [])
        self.assertNotEqual(ControlPlaneRecording().values(["<id:1>", "<id:2>"], ["x", "x"]), [])
        self.assertNotEqual(ControlPlaneRecording().values({"tags": {"a": "b"}}, {}), [])


class Headers(unittest.TestCase):
    def differences(self, recorded, came, **options):
        return Recording().headers(recorded, came, "the", **options)

    def test_equal(self):
        self.assertEqual(self.differences({"X-A": "1", "Via": "edge", "Connection": "keep-alive"}, [("x-a", "1")], complete=True), [])
        self.assertEqual(self.differences({"X-A": "1"}, [("x-a", "1"), ("x-b", "2")]), [])
        self.assertEqual(self.differences({"X-A": "1"}, [("x-a", "1"), ("x-b", "2")], complete=True, spared="x-b"), [])

    def test_unequal(self):
        for recorded, came in (
            ({"X-A": "1"}, []), ({"X-A": "1"}, [("x-a", "2")]), ({"X-A": "1"}, [("x-a", "1"), ("x-a", "1")]), ({}, [("server", "a")]),
            ({"Connection": "close"}, []), ({"Connection": "keep-alive"}, [("connection", "close")]),
        ):
            with self.subTest(recorded=recorded, came=came):
                self.assertNotEqual(self.differences(recorded, came, complete=True), [])


class Responses(unittest.TestCase):
    def differences(self, expected, status=200, fields=(), body=b""):
        response = Response("HTTP/1.1", status, list(fields))
        response.body = body
        return Expected(Fields(expected)).differences(response)

    def test_each_member_counts(self):
        body = b'\n{"a": 1, "b": "Could not process payload (x)"}\n'
        for member in (
            {"status": 200}, {"headers": {"X-A": "1"}}, {"responseHeaders": {"X-A": "1"}}, {"bodyText": body.decode()},
            {"bodyJsonContains": {"a": 1}}, {"bodyJson": {"a": 1, "b": "Could not process payload (x)"}}, {"headersAbsent": ["x-b"]},
            {"bodyTextPrefix": "Could not"},
        ):
            with self.subTest(member):
                self.assertEqual(self.differences(member, fields=[("x-a", "1")], body=body), [])
                self.assertNotEqual(self.differences(member, 201, [("x-a", "2"), ("x-b", "1")], b'{"a": 2}'), [])
                if "status" not in member:
                    self.assertNotEqual(self.differences(member, 200, [("x-a", "2"), ("x-b", "1")], b'{"a": 2}'), [])


class Translations(unittest.TestCase):
    CASE = {
        "integration": {"type": "MOCK"}, "requestTemplates": {"application/json": '{"statusCode": 200}'}, "request": {"method": "GET"},
        "expected": {"status": 200}}

    def test_a_member_that_nobody_reads_is_told(self):
        with Testbed() as bed:
            translate(self.CASE, bed, {})
            for more in ({"surprise": 1}, {"expected": {"status": 200, "surprise": 1}}, {"integration": {"type": "MOCK", "surprise": 1}}):
                with self.subTest(more), self.assertRaisesRegex(Unclear, "surprise"):
                    translate({**self.CASE, **more}, bed, {})

    def test_requests_have_what_the_recorded_client_sends(self):
        members = {"method": "POST", "path": "//a", "query": "b=%20", "headers": {"accept": None, "x": ["1", "2"]}, "bodyJson": {}}
        request = Request(Fields(members))
        head, body = request.bytes("/dev", "a.test").split(b"\r\n\r\n")
        lines = head.decode().split("\r\n")
        self.assertEqual((lines[0], body), ("POST /dev//a?b=%20 HTTP/1.1", b"{}"))
        for line in ("Host: a.test", "x: 1", "x: 2", "Content-Type: application/json", "Content-Length: 2"):
            self.assertIn(line, lines)
        self.assertNotIn("accept", head.decode().lower().replace("accept-encoding", ""))


if __name__ == "__main__":
    unittest.main()
