// Holds the ports of the local AWS server, and installs and starts the server when the first connection arrives.
import ACME
import AWSWire
import Foundation
import Functions
import Runtime

/// An application that calls no AWS service never pays for the server. One that has died is started by the next connection.
public final class LocalServer: Sendable {
  private struct State: Sendable {
    var settings: JSONValue
    var process: ServiceProcess?
    var data: ProjectData?
    var isStopping: Bool = false
    var failure: String?
  }

  /// Programs/server/emulator.py depends on this exact version. ops/setup installs the same for the tests.
  private static let packages: [String] = ["ministack==1.5.33", "cryptography"]
  private static let retryDelay: Duration = .seconds(60)

  public let plain: LoopbackSocket
  /// For connections to AWS's own host names.
  let secure: LoopbackSocket
  /// The certificate and key that sign for `secure`. Functions must trust it before the server starts, and after it restarts.
  private let authority: String
  private let programFolder: String
  let dataFolder: String
  private let report: @Sendable (String) -> Void
  private let state: Locked<State>
  private let running: DispatchGroup = DispatchGroup()
  private let client: HTTPClient = HTTPClient()

  /// - Parameter settings: what Programs/server/settings.py reads.
  /// - Parameter failure: what `install` returned.
  init(
    settings: JSONValue, programFolder: String, dataFolder: String, failure: String?, avoiding isReserved: (UInt16) -> Bool,
    report: @escaping @Sendable (String) -> Void
  ) throws {
    // Applications store URLs of objects and queues, so the port should outlast a restart.
    plain = try LoopbackSocket(preferring: BuildFiles.text(dataFolder + "/port").flatMap { UInt16($0) } ?? 0, avoiding: isReserved)
    secure = try LoopbackSocket(avoiding: isReserved)
    authority = try X509Documents.authority(for: AWSTarget.domains)
    (self.programFolder, self.dataFolder, self.report) = (programFolder, dataFolder, report)
    state = Locked(State(settings: settings.setting("port", JSONValue(plain.port)), failure: failure))
    Thread.detachNewThread { [self] in supervise() }
  }

  /// Installs the server ahead of its start, while Ctrl-C still ends this process at once.
  /// - Returns: why that failed.
  public static func install(report: @escaping (String) -> Void) -> String? {
    do { _ = try python(report) } catch { return warn(of: error, report) }
    return nil
  }

  private static func python(_ report: @escaping (String) -> Void) throws -> String {
    try ProcessInfo.processInfo.environment["TIDEGATE_MINISTACK_PYTHON"].map { BuildFiles.absolute($0) }
      ?? PythonInstaller.environment(with: packages, minorMin: 10, progress: report) + "/bin/python"
  }

  private static func warn(of error: any Error, _ report: (String) -> Void) -> String {
    let reason: String = "cannot start the local AWS server: \(error)"
    let step: String = FailureAdvice.text(forFullDisk: reason) ?? "to use a server that you run yourself, set AWS_ENDPOINT_URL"
    report("warning: \(reason); calls to AWS services fail; \(step)")
    return reason
  }

  var authorityCertificate: String {
    authority.firstRange(of: "-----END CERTIFICATE-----\n").map { String(authority[..<$0.upperBound]) } ?? ""
  }
  /// Whether the last attempt to start failed. That has been reported.
  public var hasFailed: Bool { state.withLock { $0.failure != nil } }
  /// Whether it has run for this project, now or earlier.
  public var hasData: Bool { BuildFiles.exists(dataFolder + "/state") || state.withLock { $0.process != nil } }
  /// The folder with its data, once it has started.
  public var lockedFolder: String? { state.withLock { $0.data?.folder } }

  public func set(_ name: String, _ value: JSONValue) {
    state.withLock { state in
      state.settings = state.settings.setting(name, value)
      try? BuildFiles.write(state.settings.text(), to: programFolder + "/settings.json")
    }
  }

  /// Calls an operation of `control` in the server's program, and waits for the result.
  public func call(_ operation: String, _ argument: JSONValue) throws(FunctionError) -> JSONValue {
    let request = HTTPClient.Request(
      method: "POST", url: "\(plain.url)/_tidegate/\(operation)", fields: [("Connection", "close")], body: argument.serialized(),
      timeout: .seconds(900), bodyBytesMax: 16 << 20)
    let response: HTTPClient.Response
    do throws(AWSFailure) { response = try client.sendAndWait(request) } catch { throw FunctionError(error.description) }
    let result: JSONValue = (try? JSONValue.parse(response.body, limits: JSONLimits(bytesMax: request.bodyBytesMax))) ?? .null
    guard response.status == 200 else { throw FunctionError(result["message"]?.stringValue ?? "status \(response.status)") }
    return result
  }

  /// Returns when the server has saved its data.
  public func stop() {
    state.withLock { state in
      state.isStopping = true
      state.process?.requestStop()
    }
    _ = running.wait(timeout: .now() + .seconds(60))
    client.shutdown()
  }

  private func supervise() {
    var failed: MonotonicTime = SystemTime().monotonic()
    while !LoopbackSocket.readable([plain.descriptor, secure.descriptor]).isEmpty, !state.withLock({ $0.isStopping }) {
      if let reason = state.withLock({ $0.failure }), SystemTime().monotonic() - failed < LocalServer.retryDelay {
        if let (connection, _) = secure.accept() { close(connection) }
        guard let (connection, _) = plain.accept() else { continue }
        _ = LoopbackSocket.head(from: connection)
        LoopbackSocket.refuse(connection, reason)
        close(connection)
        continue
      }
      do { try run() } catch {
        let reason: String = LocalServer.warn(of: error, report)
        state.withLock { $0.failure = reason }
        failed = SystemTime().monotonic()
      }
    }
  }

  /// Returns when a server that did start has ended.
  private func run() throws {
    let inherited: [String: String] = ProcessInfo.processInfo.environment
    let python: String = try LocalServer.python(report)
    let data: ProjectData = try state.withLock { $0.data } ?? lockData()
    for (name, text) in ServerProgram.files { try BuildFiles.write(text, to: "\(programFolder)/\(name)") }
    set("data", .string(data.folder))
    try BuildFiles.write(String(plain.port), to: data.folder + "/port")
    let logPath: String = data.folder + "/server.log"
    let log: Int32 = open(logPath, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
    defer { close(log) }
    var environment: [String: String] = LocalAWS.testKeys.merging(["HOME": programFolder, "TMPDIR": programFolder, "LANG": "C.UTF-8"]) {
      $1
    }
    let isRemote: Bool = state.withLock { $0.settings["upstream"]?.stringValue != nil }
    for name in ["PATH", "LD_LIBRARY_PATH"] + (isRemote ? Array(LocalAWS.testKeys.keys) + ["AWS_SESSION_TOKEN", "AWS_CA_BUNDLE"] : []) {
      environment[name] = inherited[name] ?? environment[name]
    }
    // Where `pip install --user` puts the wheel's extra. A virtual environment ignores it.
    environment["PYTHONUSERBASE"] = inherited["PYTHONUSERBASE"] ?? inherited["HOME"].map { $0 + "/.local" }
    environment["TIDEGATE_AUTHORITY"] = authority
    running.enter()
    defer { running.leave() }
    let process: ServiceProcess = try ServiceProcess(
      [python, programFolder + "/server.py"], environment: environment,
      descriptors: [log, plain.descriptor, secure.descriptor, data.lock])
    state.withLock { state in
      (state.process, state.failure) = (process, nil)
      if state.isStopping { process.requestStop() }
    }
    var wasReady: Bool = false
    process.wait { if $0 == "ready" { wasReady = true } else { report($0) } }
    guard !state.withLock({ $0.isStopping }) else { return }
    guard wasReady else { throw FunctionError("\(BuildFiles.text(logPath)?.split(separator: "\n").last ?? "it ended") (see \(logPath))") }
    report("warning: the local AWS server ended; the next call starts it again with the data that it saved last")
    Thread.sleep(forTimeInterval: 1)
  }

  private func lockData() throws(FunctionError) -> ProjectData {
    let data: ProjectData
    do throws(FunctionError) { data = try ProjectData(locking: dataFolder) } catch {
      report("warning: \(error); this process starts with empty resources, and their data ends with it")
      data = try ProjectData(locking: programFolder + "/data")
    }
    state.withLock { $0.data = data }
    return data
  }
}
