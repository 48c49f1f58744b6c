// Concurrency, the queue, and the life of processes across deployments.
import APIModel
import AWSWire
import Glibc
import Runtime
import Testing

@testable import Functions

@Suite(.serialized) struct PoolTests {
  /// The event "wait" blocks until `release` is called. Every call returns its event and its process id.
  static let source = """
    exports.handler = async (event) => {
      while (event === 'wait' && !require('fs').existsSync('released')) await new Promise((resolve) => setTimeout(resolve, 5));
      console.log('handled', event);
      return [event, process.pid];
    };
    """

  func release(_ function: LocalFunction) { Files.write("", to: function.deployment.codeFolder! + "/released", mode: 0o644) }

  @Test func slowCallsScaleToTheMaximumThenQueueThenThrottle() throws {
    let test = try TestHost()
    let function = try test.node(PoolTests.source) { ($0.concurrencyMax, $0.queueMax) = (3, 2) }
    let calls = (0..<5).map { _ in test.start(function, #""wait""#) }
    #expect(try test.start(function).wait() == [.rejected(.throttled)])
    try #require(eventually { test.status(function)?.busy == 3 })
    #expect(test.status(function)?.queued == 2 && test.recorder["throttled"] == 1)
    calls[3].onWorker { calls[3].handle?.cancel() }
    #expect(eventually { test.status(function)?.queued == 1 })
    release(function)
    #expect(try Set([0, 1, 2, 4].map { try calls[$0].wait().result().json[1] }).count == 3)
    #expect(calls[3].events.isEmpty && test.recorder["began"] == 4 && test.recorder["started"] == 3)
  }

  /// With this many connections, the engine batches its reads and writes and may move them to io_uring.
  @Test func manyCallsEachGetTheirOwnResult() throws {
    let test = try TestHost()
    let function = try test.node("exports.handler = async (event) => event") {
      ($0.concurrencyMin, $0.concurrencyMax, $0.queueMax) = (6, 6, 5000)
    }
    let payloads = (0..<5000).map { "\"\($0)\(String(repeating: "é", count: $0 % 701 == 0 ? 100_000 : 1))\"" }
    let results = Locked([Int: FunctionEvent]())
    let starter = test.start(function)
    starter.onWorker {
      for (index, payload) in payloads.enumerated() {
        _ = function.invoke(FunctionRequest(payload: Array(payload.utf8)), on: starter.worker) { event in
          results.withLock { $0[index] = event }
        }
      }
    }
    try #require(eventually { results.withLock { $0.count } == payloads.count })
    let texts = try results.withLock { $0 }.sorted { $0.key < $1.key }.map { try [$0.value].result().text }
    #expect(zip(texts, payloads).count { $0 != $1 } == 0)
  }

  @Test func slowCallsInSequenceShareAProcess() throws {
    let test = try TestHost()
    let script = TestHost.bootstrap(#"timeout 0.1 tail -f /dev/null; post "$id/response" -d 1"#)
    let function = try test.deploy("provided.al2", ["bootstrap": script])
    // Each call arrives while the runtime is between its response and its next request.
    for _ in 0..<5 { #expect(try function.call().text == "1") }
    #expect(test.recorder["started"] < 4)
  }

  @Test func theQueueIsLimitedInBytesAndTime() throws {
    let test = try TestHost { $0.limits.queueBytesMax = 100 }
    let function = try test.node(PoolTests.source) { $0.concurrencyMax = 1 }
    _ = test.start(function, #""wait""#)
    try #require(eventually { test.status(function)?.busy == 1 })
    #expect(try test.start(function, String(repeating: "1", count: 101)).wait() == [.rejected(.throttled)])

    let impatient = try TestHost { $0.limits.queueWaitMilliseconds = 50 }
    let silent = try impatient.deploy("provided.al2", ["bootstrap": "#!/bin/sh\nexec tail -f /dev/null"])
    #expect(try impatient.start(silent).wait() == [.rejected(.throttled)])
    #expect(try impatient.start(impatient.node("") { $0.concurrencyMax = 0 }).wait() == [.rejected(.throttled)])
  }

  @Test func idleProcessesExpireDownToTheMinimumWhichIsReplaced() throws {
    let test = try TestHost()
    let function = try test.node(PoolTests.source) { ($0.concurrencyMin, $0.concurrencyMax, $0.idleMilliseconds) = (1, 2, 50) }
    try #require(eventually { test.status(function)?.processes == 1 })
    for _ in 0..<2 { _ = test.start(function, #""wait""#) }
    try #require(eventually { test.status(function)?.busy == 2 })
    release(function)
    try #require(eventually { test.recorder["exited"] == 1 && test.recorder["succeeded"] == 2 })
    let pid = try #require(try function.call().json[1]?.intValue)
    #expect(test.recorder["started"] == 2)
    kill(pid_t(pid), SIGKILL)
    #expect(eventually { test.recorder["started"] == 3 })
  }

  @Test func aReplacedFunctionFinishesItsCallsAndThenFreesItsFolder() throws {
    let test = try TestHost()
    var definition = FunctionDefinition(name: "old")
    (definition.runtime, definition.handler, definition.timeoutMilliseconds) = ("nodejs20.x", "index.handler", 60_000)
    let folder = try test.write(["index.js": PoolTests.source])
    do {
      let old = try test.host.function(FunctionDeployment(definition: definition, codeFolder: folder, layersFolder: nil, version: "1"))
      test.host.activate([old])
      let call = test.start(old, #""wait""#)
      try #require(eventually { test.status(old)?.busy == 1 })
      test.host.activate([])
      #expect(test.host.foldersInUse() == [folder])
      release(old)
      #expect(try call.wait().result().json[0] == "wait")
      #expect(try old.call("1").json[0] == 1)
    }
    #expect(eventually { test.host.foldersInUse().isEmpty })
    #expect(test.host.status().isEmpty && test.recorder["started"] == test.recorder["exited"])
  }

  @Test func shutdownRejectsRunningQueuedAndLaterCalls() throws {
    let test = try TestHost()
    let function = try test.node(PoolTests.source) { $0.concurrencyMax = 1 }
    let calls = (0..<2).map { _ in test.start(function, #""wait""#) }
    try #require(eventually { test.status(function)?.busy == 1 })
    test.host.shutdown()
    #expect(test.recorder["exited"] == 1 && Files.names(in: test.folder + "/state").isEmpty)
    for call in calls + [test.start(function)] { #expect(try call.wait() == [.rejected(Supervisor.stopping)]) }
  }
}
