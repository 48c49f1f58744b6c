// Functions that misbehave get Lambda's errors, and the next call works.
import AWSWire
import Runtime
import Testing

@testable import Functions

@Suite(.serialized) struct FailureTests {
  static let source = """
    const kept = [];
    exports.handler = (event) => ({
      ok: async () => 'ok',
      exit: () => process.exit(0),
      exit3: () => process.exit(3),
      kill: () => process.kill(process.pid, 'SIGKILL'),
      spin: () => { for (;;); },
      leak: () => new Promise(() => setInterval(() => kept.length < 40 && kept.push(Buffer.alloc(8 << 20, 1)), 2)),
      huge: async () => 'x'.repeat(100 << 20),
      largest: async () => 'x'.repeat(6291556 - 2),
      tooLarge: async () => 'x'.repeat(6291556 - 1),
      uncaught: () => new Promise(() => setTimeout(() => { throw new TypeError('late') })),
      unhandled: () => new Promise(() => { Promise.reject(new Error('lost')); setTimeout(() => {}, 9999) }),
    })[event]();
    """

  @Test(arguments: bothIsolations) func exitsAreReported(isolation: Isolation) throws {
    let test = try TestHost(isolation)
    let function = try test.node(FailureTests.source)
    let exit = try function.call(#""exit""#)
    #expect(exit.errorType == "Runtime.ExitError")
    #expect(exit.errorMessage == "RequestId: \(exit.requestID) Error: Runtime exited without providing a reason")
    #expect(try function.call(#""exit3""#).errorMessage.hasSuffix("Runtime exited with error: exit status 3"))
    #expect(try function.call(#""kill""#).errorMessage.hasSuffix("Runtime exited with error: signal: killed"))
    #expect(test.status(function)?.lastError == "Runtime.ExitError: Runtime exited with error: signal: killed")
    #expect(try function.call(#""ok""#).json == "ok")
  }

  @Test func uncaughtErrorsEndTheCallAndTheProcess() throws {
    let test = try TestHost()
    let function = try test.node(FailureTests.source)
    #expect(try function.call(#""uncaught""#).errorType == "TypeError")
    #expect(try function.call(#""unhandled""#).errorType == "Runtime.UnhandledPromiseRejection")
    #expect(eventually { test.recorder["exited"] == 2 })
  }

  @Test(arguments: bothIsolations) func aHangingFunctionTimesOutAndIsKilled(isolation: Isolation) throws {
    let test = try TestHost(isolation)
    let result = try test.node(FailureTests.source) { $0.timeoutMilliseconds = 250 }.call(#""spin""#)
    #expect(result.errorType == "Sandbox.Timedout")
    #expect(result.errorMessage == "RequestId: \(result.requestID) Error: Task timed out after 0.25 seconds")
    #expect(test.hasLogged("Status: timeout"))
    #expect(eventually { test.recorder["exited"] == 1 })
  }

  @Test(arguments: bothIsolations) func aLeakingFunctionIsKilled(isolation: Isolation) throws {
    let test = try TestHost(isolation)
    let function = try test.node(FailureTests.source)
    #expect(try function.call(#""leak""#).errorType == "Runtime.OutOfMemory")
    #expect(test.hasLogged("Max Memory Used: 128 MB"))
    #expect(try function.call(#""ok""#).json == "ok")
  }

  @Test func memoryOfChildProcessesCounts() throws {
    let test = try TestHost()
    let function = try test.python(
      """
      import subprocess, sys
      def handler(event, context):
          subprocess.run([sys.executable, "-c", "import signal; kept = b'x' * (160 << 20); signal.pause()"])
      """)
    #expect(try function.call().errorType == "Runtime.OutOfMemory")
  }

  @Test func payloadsAreLimitedAsAtAWS() throws {
    let test = try TestHost()
    let function = try test.node(FailureTests.source) { $0.memoryBytes = 2 << 30 }
    #expect(try function.call(#""largest""#).payload.count == 6_291_556)
    #expect(try function.call(#""tooLarge""#).errorType == "Function.ResponseSizeTooLarge")
    #expect(try function.call(#""huge""#).errorMessage == "Response payload size exceeded maximum allowed payload size (6291556 bytes).")
    let padded = Array(#""ok""#.utf8) + [UInt8](repeating: 0x20, count: 6_291_456 - 4)
    #expect(try function.invokeAndWait(FunctionRequest(payload: padded)).result().json == "ok")
    #expect(function.invokeAndWait(FunctionRequest(payload: padded + [0x20])) == [.rejected(.payloadTooLarge)])
  }

  @Test(arguments: [
    ("index.handler", "throw new RangeError('x')", "RangeError"),
    ("index.handler", "const = 1", "Runtime.UserCodeSyntaxError"),
    ("index.handler", "require('absent')", "Runtime.ImportModuleError"),
    ("index.other", "", "Runtime.HandlerNotFound"),
    ("../index.handler", "", "Runtime.MalformedHandlerName"),
    ("index.handler", "process.exit(2)", "Runtime.ExitError"),
  ])
  func nodeFailsAtStart(handler: String, source: String, type: String) throws {
    let test = try TestHost()
    #expect(try test.node(source) { $0.handler = handler }.call().errorType == type)
    #expect(test.hasLogged("INIT_REPORT") && test.recorder["began"] == 1 && test.recorder["failed"] == 1)
  }

  @Test func pythonFailsAtStartAndOnResultsThatAreNotJSON() throws {
    let test = try TestHost()
    #expect(try test.python("import absent").call().errorType == "Runtime.ImportModuleError")
    #expect(try test.python("def handler(event, context): return object()").call().errorType == "Runtime.MarshalError")
  }

  @Test func aHangAtStartFailsAllWaitingCalls() throws {
    let test = try TestHost { $0.limits.initMilliseconds = 100 }
    let function = try test.deploy("provided.al2", ["bootstrap": "#!/bin/sh\nexec tail -f /dev/null"]) { $0.timeoutMilliseconds = 100 }
    for call in (0..<3).map({ _ in test.start(function) }) { #expect(try call.wait().result().errorType == "Sandbox.Timedout") }
  }

  @Test func repeatedFailuresAtStartBackOffAndRecover() throws {
    let test = try TestHost()
    let function = try test.deploy("provided.al2", ["bootstrap": "#!/bin/sh\nexit 1"])
    for _ in 0..<50 { #expect(try function.call().errorType == "Runtime.ExitError") }
    #expect((3..<25).contains(test.recorder["started"]))
    Files.write(TestHost.bootstrap(#"post "$id/response" -d 1"#), to: function.deployment.codeFolder! + "/bootstrap", mode: 0o755)
    #expect(try eventually { try function.call().text == "1" })
  }

  @Test func onlyTheFirstResponseCountsAndItNeedNotBeJSON() throws {
    let test = try TestHost()
    let script = TestHost.bootstrap(#"post wrong/response -d 0; post "$id/response" -d "{not $event"; post "$id/response" -d 2"#)
    let function = try test.deploy("provided.al2", ["bootstrap": script]) { $0.concurrencyMax = 1 }
    #expect(try function.call("1").text == "{not 1")
    #expect(try function.call("2").text == "{not 2")
    #expect(test.lines.filter { $0.hasPrefix("posted") }.prefix(3) == ["posted 400", "posted 202", "posted 400"])
  }

  @Test func aResponseThatBreaksOffIsAnError() throws {
    let test = try TestHost()
    let function = try test.node(
      """
      exports.handler = (event, context) => new Promise(() => {
        setInterval(() => {}, 1000);
        const socket = require('net').connect(process.env.AWS_LAMBDA_RUNTIME_API.split(':')[1], '127.0.0.1');
        const path = `/2018-06-01/runtime/invocation/${context.awsRequestId}/response`;
        socket.end(`POST ${path} HTTP/1.1\\r\\nHost: a\\r\\nContent-Length: 9\\r\\n\\r\\n1`);
      });
      """)
    #expect(try function.call().errorType == "Runtime.TruncatedResponse")
  }

  @Test func aFloodOfLogsIsDropped() throws {
    let test = try TestHost()
    let script = TestHost.bootstrap(#"yes 'a line of the flood' | head -c 50000000; post "$id/response" -d 1"#)
    #expect(try test.deploy("provided.al2", ["bootstrap": script]).call().text == "1")
    #expect(test.hasLogged("LOGS_DROPPED") && test.lines.count < 2_000_000)
  }
}
