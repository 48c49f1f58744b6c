"""Lambda extensions: the order of the phases, failures, and what the Extensions API refuses."""
import json
import re
import unittest
from typing import Any

from function_node import ISOLATIONS, NODE, FunctionNode

CLIENT = """
const fs = require('fs'), { setTimeout: pause } = require('timers/promises'), notes = require('os').tmpdir() + '/notes';
const note = (value) => fs.appendFileSync(notes, JSON.stringify(value) + '\\n');
const api = (method, path, headers, body) => new Promise((resolve) => {
  const url = new URL(path, `http://${process.env.AWS_LAMBDA_RUNTIME_API}/2020-01-01/extension/`);
  require('http').request(url, { method, headers }, async (response) => resolve({
    status: response.statusCode, body: await require('stream/consumers').json(response),
    id: { 'Lambda-Extension-Identifier': response.headers['lambda-extension-identifier'] } })).end(JSON.stringify(body));
});
const register = (name, ...events) =>
  api('POST', 'register', { 'Lambda-Extension-Name': name, 'Lambda-Extension-Accept-Feature': 'accountId' }, { events });
"""
AGENT = "#!/usr/bin/env node" + CLIENT + """(async () => {
  const mode = process.env.MODE;
  if (mode === 'exit') process.exit(3);
  await pause(100);
  note(['registering', '_HANDLER' in process.env]);
  const { id, body } = await register('an agent', 'INVOKE', 'SHUTDOWN');
  const report = (phase) => api('POST', `${phase}/error`, { ...id, 'Lambda-Extension-Function-Error-Type': 'Extension.NoKey' }, {});
  if (mode === 'init') return report('init');
  await pause(100);
  note(body);
  for (;;) {
    const { body: event } = await api('GET', 'event/next', id);
    if (event.eventType === 'SHUTDOWN') return console.log(`shutdown: ${event.shutdownReason}`);
    if (mode === 'report') return report('exit');
    await pause(mode === 'hang' ? 1e6 : 100);
    note(event);
  }
})();"""
HANDLER = CLIENT + """
const atStart = fs.readFileSync(notes, 'utf8').split('\\n')[0];
process.on('SIGTERM', () => console.log('runtime got SIGTERM'));
exports.handler = async ({ pathParameters: { rest } }, context) => {
  if (rest === 'exit') process.exit(4);
  if (rest === 'hang') await pause(1e6);
  return { atStart, notes: fs.readFileSync(notes, 'utf8').trim().split('\\n').map((line) => JSON.parse(line)),
           id: context.awsRequestId, trace: process.env._X_AMZN_TRACE_ID };
};"""
FILES = {"src/index.js": HANDLER, "layer/extensions/an agent": AGENT, "layer/extensions/README": "not a program"}


def extended(mode: str = "", **settings: Any) -> dict[str, Any]:
    return {**NODE, "layers": ["layer"], "environment": {"MODE": mode}, "concurrency": {"max": 1}, **settings}


class External(unittest.TestCase):
    def test_an_extension_goes_through_lambdas_phases(self) -> None:
        for isolation in ISOLATIONS:
            with self.subTest(isolation), FunctionNode({"f": extended()}, FILES, isolation) as node:
                first, second = node.result(), node.result()
                self.assertEqual(json.loads(first["atStart"]), ["registering", False])
                self.assertEqual(first["notes"][1], {"functionName": "f", "functionVersion": "$LATEST", "handler": "index.handler",
                                                     "accountId": "000000000000"})
                event = second["notes"][2]
                self.assertEqual([event["eventType"], event["requestId"], event["tracing"]["value"]],
                                 ["INVOKE", first["id"], first["trace"]])
                node.wait_for("is not executable")
                self.assertEqual(node.call("/f/exit").status, 500)
                node.wait_for("shutdown: failure")
                self.assertEqual(node.call().status, 200)

    def test_the_runtime_is_stopped_before_the_extension_learns_why(self) -> None:
        with FunctionNode({"f": extended(idle="100ms"), "slow": extended(timeout="1s")}, FILES, "bubblewrap") as node:
            node.result()
            node.wait_for("shutdown: spindown")
            self.assertEqual(re.findall("got SIGTERM|shutdown: ", node.process.output), ["got SIGTERM", "shutdown: "])
            self.assertEqual(node.call("/slow/hang").status, 500)
            node.wait_for("shutdown: timeout")

    def test_a_failing_extension_fails_the_call(self) -> None:
        with FunctionNode({"f": extended("exit"), "init": extended("init"), "report": extended("report")}, FILES) as node:
            for name, kind in (("f", "Crash"), ("init", "InitError"), ("report", "ExitError")):
                self.assertEqual(node.call(f"/{name}/hang").status, 500)
                node.wait_for(f"Error Type: Extension.{kind}")

    def test_a_hanging_extension_does_not_hold_the_response_and_its_process_is_replaced(self) -> None:
        with FunctionNode({"f": extended("hang", timeout="3s")}, FILES) as node:
            self.assertEqual([node.call().status, node.call().status], [200, 200])
            node.wait_for("has not requested its next event")


class Internal(unittest.TestCase):
    def test_the_runtime_registers_its_own_extension_and_bad_requests_are_refused(self) -> None:
        source = "const require = (await import('module')).createRequire(import.meta.url);" + CLIENT + """
        const { id } = await register('own', 'INVOKE');
        const refused = [await register('own'), await register(''), await register('other', 'SHUTDOWN'),
          await api('POST', 'register', { 'Lambda-Extension-Name': 'other' }, 1), await api('GET', 'event/next'),
          await api('GET', 'event/next', { 'Lambda-Extension-Identifier': 'x' }), await api('POST', 'init/error', id),
          await api('PUT', '/2022-07-01/telemetry', id, {})];
        for (let count = 1; count < 10; count++) api('GET', 'event/next', (await register(`idle${count}`)).id);
        refused.push(await register('eleventh'));
        const event = api('GET', 'event/next', id);
        process.on('SIGTERM', () => console.log('runtime got SIGTERM'));
        export const handler = async (_, context) => {
          const isOwn = (await event).body.requestId === context.awsRequestId;
          api('GET', 'event/next', id);
          return [isOwn, ...[...refused, await register('late')].map(({ status, body }) => `${status} ${body.errorType}`)];
        };"""
        with FunctionNode({"f": {**NODE, "idle": "100ms"}}, {"src/index.mjs": source}, "bubblewrap") as node:
            self.assertEqual(node.result(), [
                True, "403 Extension.InvalidExtensionState", "403 Extension.InvalidExtensionName", "403 Extension.InvalidEventType",
                "403 InvalidRequestFormat", "403 Extension.MissingExtensionIdentifier", "403 Extension.UnknownExtensionIdentifier",
                "403 Extension.MissingHeader", "400 Telemetry.ValidationError", "403 Extension.TooManyExtensions",
                "403 Extension.RegistrationClosed"])
            node.wait_for("was refused: schemaVersion must be")
            node.wait_for("runtime got SIGTERM")
