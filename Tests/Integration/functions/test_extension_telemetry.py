"""The Telemetry API and the Logs API, with an extension that listens and waits as the common agents do."""
import json
import re
import socket
import unittest
from typing import Any

from function_node import NODE, FunctionNode
from support.harness import free_port, wait_until
from test_extensions import CLIENT

AGENT = "#!/usr/bin/env node" + CLIENT + """(async () => {
  const { HOST, PORT, API, PROTOCOL, SCHEMA, MODE } = process.env, events = [];
  console.log('agent starts');
  const { id } = await register('agent', 'SHUTDOWN', ...(MODE === 'passive' ? [] : ['INVOKE']));
  let refusals = 1;
  const server = PROTOCOL === 'TCP'
    ? require('net').createServer((input) => require('readline').createInterface({ input }).on('line', (l) => events.push(JSON.parse(l))))
    : require('http').createServer(async (request, response) => {
      const batch = await require('stream/consumers').json(request);
      if (request.url !== '/in' || refusals-- > 0) response.statusCode = 500;
      else events.push(...batch);
      if (MODE === 'passive' && events.some(({ type }) => type === 'platform.report')) console.log('agent has a report');
      response.end();
    });
  if (MODE !== 'deaf') await new Promise((resolve) => server.listen(PORT, HOST, resolve));
  if (MODE === 'passive') console.log('agent listens');
  const subscription = { schemaVersion: SCHEMA, types: ['platform', 'function', ...(MODE ? [] : ['extension'])],
    buffering: { timeoutMs: MODE ? 25 : 30000 }, destination: { protocol: PROTOCOL, URI: `http://sandbox.localdomain:${PORT}/in` } };
  for (const repeated of [false, true]) if ((await api('PUT', API, id, subscription)).body !== 'OK') process.exit(1);
  for (;;) {
    const { body: { eventType, requestId } } = await api('GET', 'event/next', id);
    if (eventType === 'SHUTDOWN') process.exit(console.log('received', JSON.stringify(events)));
    while (!events.some(({ type, record }) => type === 'platform.runtimeDone' && record.requestId === requestId)) await pause(10);
  }
})();"""
HANDLER = """exports.handler = async (event, context) => {
  console.log('two\\nlines');
  if (event.pathParameters.rest === 'exit') process.exit(4);
  if (event.pathParameters.rest === 'hang') await require('timers/promises').setTimeout(1e6);
  return [context.awsRequestId];
}"""


def subscribed(isolation: str = "bubblewrap", settings: dict[str, Any] | None = None, **variables: str) -> FunctionNode:
    environment = {"HOST": "sandbox.localdomain" if isolation == "bubblewrap" else "127.0.0.1", "PORT": str(free_port()),
                   "API": "/2022-07-01/telemetry", "PROTOCOL": "HTTP", "SCHEMA": "2022-12-13", **variables}
    function = {**NODE, "layers": ["layer"], "environment": environment, "concurrency": {"max": 1}, **(settings or {})}
    return FunctionNode({"f": function}, {"src/index.js": HANDLER, "layer/extensions/agent": AGENT}, isolation)


def received(node: FunctionNode) -> tuple[list[str], dict[str, list[Any]]]:
    """The types of the events that the agent had when it was shut down, and their records by type."""
    node.wait_for("received [")
    events = json.loads(re.search(r"received (\[.*)", node.process.output)[1])
    types = [event["type"].removeprefix("platform.") for event in events if event["type"] != "extension"]
    return types, {event["type"]: [other["record"] for other in events if other["type"] == event["type"]] for event in events}


class Telemetry(unittest.TestCase):
    def test_all_events_arrive_once_and_in_order_although_a_batch_is_refused(self) -> None:
        with subscribed() as node:
            (call,) = node.result()
            self.assertEqual(node.call("/f/exit").status, 500)
            types, records = received(node)
        self.assertEqual(types, ["initStart", "extension", "telemetrySubscription", "initRuntimeDone", "initReport",
                                 *["start", "function", "runtimeDone", "report"] * 2])
        self.assertEqual(records["extension"], ["agent starts\n"])
        self.assertEqual(records["function"][0].split("\t")[1:], [call, "INFO", "two\nlines\n"])
        self.assertEqual([(done["status"], done.get("errorType")) for done in records["platform.runtimeDone"]],
                         [("success", None), ("error", "Runtime.ExitError")])
        self.assertEqual(set(records["platform.report"][0]["metrics"]),
                         {"durationMs", "billedDurationMs", "memorySizeMB", "maxMemoryUsedMB", "initDurationMs"})

    def test_the_logs_api_has_its_own_schema_and_tcp_carries_lines(self) -> None:
        with subscribed("none", {"timeout": "1s"}, API="/2020-08-15/logs/", SCHEMA="2021-03-18", PROTOCOL="TCP") as node:
            self.assertEqual(node.call("/f/hang").status, 500)
            types, records = received(node)
        self.assertEqual(types, ["extension", "logsSubscription", "start", "function", "fault", "runtimeDone", "end", "report"])
        self.assertEqual(records["platform.runtimeDone"][0]["status"], "timeout")

    def test_processes_share_a_port_and_json_lines_arrive_as_objects(self) -> None:
        with subscribed(settings={"log_format": "json", "concurrency": {"min": 2, "max": 2}}, MODE="passive") as node:
            wait_until(lambda: node.process.output.count("agent listens") == 2, "both agents listen", 60)
            node.result()
            node.wait_for("agent has a report")
            node.call("/f/exit")
            _, records = received(node)
        self.assertEqual(records["function"][0]["message"], "two\nlines")
        self.assertNotIn("extension", records)

    def test_another_program_on_the_port_gets_nothing(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as other, subscribed(MODE="deaf", PORT=str(other.getsockname()[1])) as node:
            node.result()
            node.wait_for("cannot deliver telemetry to the extension")
            other.setblocking(False)
            self.assertRaises(BlockingIOError, other.accept)

    def test_an_extension_that_follows_each_call_rules_out_concurrent_calls(self) -> None:
        with subscribed(settings={"concurrency": {"max": 1, "per_process": 8}}) as node:
            self.assertNotEqual(node.result(), node.result())
            node.wait_for("an extension registers for INVOKE")
