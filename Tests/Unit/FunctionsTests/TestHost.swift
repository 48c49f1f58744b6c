// A FunctionHost in a temporary folder that records its logs, warnings and metric events.
import APIModel
import AWSWire
import Foundation
import Proxy
import Runtime
import Testing

@testable import Functions

typealias Isolation = FunctionHostOptions.Isolation
let bothIsolations: [Isolation] = [.bubblewrap, .none]

/// Waits for a condition that nothing announces. The deadline is far beyond what a loaded machine needs.
func eventually(_ condition: () throws -> Bool) rethrows -> Bool {
  let deadline = Date(timeIntervalSinceNow: 60)
  while try !condition() {
    if Date() > deadline { return false }
    _ = DispatchSemaphore(value: 0).wait(timeout: .now() + .milliseconds(5))
  }
  return true
}

/// The processes of this machine whose command line contains `marker`.
func processes(marked marker: String) -> [String] {
  Files.names(in: "/proc").filter { Int($0) != nil && Files.text("/proc/\($0)/cmdline").contains(marker) }
}

final class Recorder: FunctionObserver {
  let lines = Locked([String]())
  let warnings = Locked([String]())
  private let counts = Locked([String: Int]())

  subscript(name: String) -> Int { counts.withLock { $0[name] ?? 0 } }
  private func count(_ name: String) { counts.withLock { $0[name, default: 0] += 1 } }

  func invocationBegan(function: String) { count("began") }
  func invocationEnded(function: String, durationNanoseconds: UInt64, failed: Bool) { count(failed ? "failed" : "succeeded") }
  func invocationThrottled(function: String) { count("throttled") }
  func processCountChanged(function: String, change: Int) { count(change > 0 ? "started" : "exited") }
}

final class TestHost {
  /// Python packages are installed once and reused by later runs.
  static let toolsFolder = Files.parent(Files.parent(Files.parent(Files.parent(#filePath)))) + "/var/test/function-tools"

  let folder: String
  let host: FunctionHost
  let recorder = Recorder()
  private let worker: Worker
  private var served: [LocalFunction] = []

  var lines: [String] { recorder.lines.withLock { $0 } }
  var warnings: [String] { recorder.warnings.withLock { $0 } }

  init(_ isolation: Isolation = .none, configure: (inout FunctionHostOptions) -> Void = { _ in }) throws {
    folder = try Files.makeUniqueFolder(prefix: "/tmp/tidegate-functions-")
    var options = FunctionHostOptions(isolation: isolation, stateFolder: folder + "/state")
    options.toolsFolder = TestHost.toolsFolder
    options.observer = recorder
    options.log = { [recorder] _, line in recorder.lines.withLock { $0.append(line) } }
    options.warn = { [recorder] text in recorder.warnings.withLock { $0.append(text) } }
    configure(&options)
    do {
      host = try FunctionHost(options)
    } catch {
      Files.remove(folder)
      throw error
    }
    worker = try Worker(WorkerOptions(index: 0, count: 1, seed: 1, cells: MetricCells(), metrics: EngineMetrics(MetricRegistry())))
    Thread.detachNewThread { [worker] in worker.run() }
  }

  deinit {
    host.shutdown()
    worker.post { $0.stop() }
    Files.remove(folder)
  }

  /// Writes files into a new folder. Those that start with `#!` are executable.
  func write(_ files: [String: String]) throws -> String {
    let root = try Files.makeUniqueFolder(prefix: folder + "/code-")
    chmod(root, 0o755)
    for (name, text) in files {
      _ = try Files.makeFolder(Files.parent("\(root)/\(name)"))
      try #require(Files.write(text, to: "\(root)/\(name)", mode: text.hasPrefix("#!") ? 0o755 : 0o644))
    }
    return root
  }

  /// Prepares a function and adds it to the active ones.
  func deploy(
    _ runtime: String?, _ files: [String: String], layers: [String: String]? = nil,
    configure: (inout FunctionDefinition) -> Void = { _ in }
  ) throws -> LocalFunction {
    var definition = FunctionDefinition(name: "f\(served.count)")
    (definition.runtime, definition.handler, definition.timeoutMilliseconds) = (runtime, "index.handler", 60_000)
    configure(&definition)
    let function = try host.function(
      FunctionDeployment(definition: definition, codeFolder: write(files), layersFolder: layers.map(write), version: "1"))
    served.append(function)
    host.activate(served)
    return function
  }

  func node(_ source: String, configure: (inout FunctionDefinition) -> Void = { _ in }) throws -> LocalFunction {
    try deploy("nodejs20.x", ["index.js": source], configure: configure)
  }

  func python(_ source: String, configure: (inout FunctionDefinition) -> Void = { _ in }) throws -> LocalFunction {
    try deploy("python3.11", ["index.py": source], configure: configure)
  }

  /// A custom runtime in shell. `body` runs for each event, with `$id`, `$event` and the command `post PATH CURL-ARGUMENTS...`.
  static func bootstrap(_ body: String) -> String {
    #"""
    #!/bin/sh
    api="http://$AWS_LAMBDA_RUNTIME_API/2018-06-01/runtime"
    work=${TMPDIR:-/tmp}
    post() { target=$1; shift; curl -q -s -o /dev/null -w 'posted %{http_code}\n' "$api/invocation/$target" "$@"; }
    while event=$(curl -q -sf -D "$work/head" "$api/invocation/next"); do
      id=$(sed -n 's/^Lambda-Runtime-Aws-Request-Id: \([0-9a-f-]*\).*/\1/p' "$work/head")
      \#(body)
    done
    """#
  }

  /// Starts a call on a worker, as the gateway does.
  func start(_ function: LocalFunction, _ payload: String = "{}", mode: FunctionRequest.Mode = .buffered, paused: Bool = false) -> TestCall
  {
    let call = TestCall(worker: worker)
    call.onWorker {
      call.handle = function.invoke(FunctionRequest(payload: Array(payload.utf8), mode: mode), on: call.worker) { event in
        #expect(call.worker.isCurrent)
        call.received.withLock { $0.append(event) }
      }
      if paused { call.handle?.pause() }
    }
    return call
  }

  func status(_ function: LocalFunction) -> FunctionStatus? { host.status().first { $0.name == function.deployment.definition.name } }

  func hasLogged(_ text: String) -> Bool { lines.contains { $0.contains(text) } }
}

/// SAFETY: (@unchecked Sendable) `handle` is used only on the worker's thread.
final class TestCall: @unchecked Sendable {
  let worker: Worker
  let received = Locked([FunctionEvent]())
  var handle: (any FunctionCall)?

  init(worker: Worker) { self.worker = worker }

  var events: [FunctionEvent] { received.withLock { $0 } }

  func onWorker(_ work: @escaping @Sendable () -> Void) {
    let done = DispatchSemaphore(value: 0)
    worker.post { _ in
      work()
      done.signal()
    }
    done.wait()
  }

  func wait() throws -> [FunctionEvent] {
    try #require(eventually { events.last?.endsCall == true })
    return events
  }
}

extension [FunctionEvent] {
  func result() throws -> FunctionResult {
    guard count == 1, case .completed(let result) = self[0] else { throw FunctionError("expected one result, got \(prefix(3))") }
    return result
  }

  var streamedBytes: [UInt8] { flatMap { if case .streamData(let bytes) = $0 { bytes } else { [UInt8]() } } }
}

extension FunctionResult {
  var text: String { String(decoding: payload, as: UTF8.self) }
  var json: JSONValue { (try? JSONValue.parse(payload)) ?? .string("not JSON: \(text)") }
  var errorType: String? { isFunctionError ? json["errorType"]?.stringValue : nil }
  var errorMessage: String { json["errorMessage"]?.stringValue ?? "" }
}

extension LocalFunction {
  func call(_ payload: String = "{}") throws -> FunctionResult { try invokeAndWait(FunctionRequest(payload: Array(payload.utf8))).result() }
}
