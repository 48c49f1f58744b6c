// What the builders of all languages share during one pass over a stack.
import Foundation
import Functions

public final class BuildContext {
  /// Installed packages and the output of other tools. Edits in them start no build.
  static let generatedNames: Set<String> = ["node_modules", "cdk.out", ".serverless"]
  /// Marks an input that is an environment variable.
  static let variablePrefix: String = "env:"

  let cache: BuildCache = BuildCache()
  /// The absolute path of the project. Only its workspace or module is looked for above it.
  let root: String
  /// A folder that lasts as long as `dev` or `invoke` runs. Nil for a production build.
  let sessionFolder: String?
  let progress: (String) -> Void
  /// Lets a production build use other versions than a lock file names.
  var allowsUnlocked: Bool = false
  var remembersFailures: Bool = true
  /// Each repeats an installation on another thread, and returns whether its index works again.
  var retries: [@Sendable () -> Bool] = []
  public private(set) var notices: [String] = []
  /// How many installations have started in this pass.
  private(set) var installations: Int = 0
  /// The files and folders whose edits call for another pass.
  public var inputs: Set<String> = []
  /// The Python requirements that could not be installed in this pass, each as its manifest and its name.
  var failedRequirements: Set<[String]> = []
  /// Functions often share their code, so each answer is computed once in a pass.
  private var answers: [[String]: Any] = [:]
  /// The errors of this pass's failed builds, by their folder in the cache.
  private var failures: [String: any Error] = [:]

  /// Each stores the current fingerprints for a result of this pass.
  private var refreshers: [() -> Void] = []

  public var watchedPaths: [String] { inputs.filter { !$0.hasPrefix(BuildContext.variablePrefix) }.sorted() }
  var isProduction: Bool { sessionFolder == nil }

  public init(root: String, sessionFolder: String?, progress: @escaping (String) -> Void) {
    (self.root, self.sessionFolder, self.progress) = (root, sessionFolder, progress)
  }

  public func note(_ message: String) { if !notices.contains(message) { notices.append(message) } }

  /// For a warning that may explain a failure. A production build that fails prints no notices.
  func noteAtOnce(_ message: String) { if isProduction { once(["note", message]) { progress(message) } } else { note(message) } }

  func once<Value>(_ key: [String], _ compute: () throws -> Value) rethrows -> Value {
    if let known = answers[key] as? [Value] { return known[0] }
    let value: Value = try compute()
    answers[key] = [value]
    return value
  }

  /// Runs a step without which the function may still work. Its failure stops only a production build.
  func tolerating<Value>(_ step: () throws -> Value) throws -> Value? {
    do { return try step() } catch {
      if isProduction { throw error }
      // An installation that is repeated without development packages finds the registry unreachable again.
      let warning: String = "warning: \(error)"
      let start: String? = warning.range(of: "npm error code ENOTCACHED").map { String(warning[..<$0.upperBound]) }
      let isRepeated: Bool = start.map { start in notices.contains { $0.hasPrefix(start) } } ?? false
      if !isRepeated { note(warning) }
      return nil
    }
  }

  /// Call this before using other versions than the project has locked. It stops a production build, unless the user has waived that.
  func departFromLock(_ problem: String) throws(FunctionError) {
    if isProduction, !allowsUnlocked { throw FunctionError("\(problem), or pass --allow-unlocked to accept other versions") }
    note("warning: \(problem). Until then, versions may differ from the locked ones")
  }

  /// Prints a command, and runs it with its output shown.
  @discardableResult
  func run(_ command: ExternalCommand, shows: (String) -> Bool = { _ in true }) throws -> String {
    let program: String = command.arguments[0]
    guard program.contains("/") || !ExternalCommand.locate(program).isEmpty else {
      throw FunctionError("`\(program)` is not on PATH; install it")
    }
    progress("$ \(command)")
    return try command.run { if shows($0) { progress("  " + $0) } }
  }

  /// An entry of the cache that needs the network. A failure is not repeated at each edit.
  /// - Parameter title: completes "cannot install".
  func install(_ title: String, kind: String, key: [String], fill: (String) throws -> Void) throws -> String {
    try rememberingFailure(key, prefix: "cannot install \(title): ") {
      try cache.entry(kind, key: key) {
        progress("Installing \(title)")
        installations += 1
        try fill($0)
      }
    }
  }

  /// Under `dev`, a step that has failed with this key throws the same error again without running.
  func rememberingFailure(_ key: [String], prefix: String = "", _ step: () throws -> String) throws -> String {
    let failure: String? = remembersFailures ? sessionFolder.map { "\($0)/failures/\(cache.digest(key))" } : nil
    if let message = failure.flatMap(BuildFiles.text) { throw FunctionError(message) }
    do { return try step() } catch {
      let message: String = "\(prefix)\(error)"
      if let failure, !message.contains(FailureAdvice.fullDisk) { try? BuildFiles.write(message, to: failure) }
      throw FunctionError(message)
    }
  }

  public static func forgetFailures(ofSession folder: String) { try? FileManager.default.removeItem(atPath: folder + "/failures") }

  // MARK: Build results

  private struct Record: Codable {
    var folder: String
    var inputs: [String]
    var fingerprints: [String]

    func save(in slot: String) throws {
      try BuildFiles.write(String(decoding: JSONEncoder().encode(self), as: UTF8.self), to: slot + "/last.json")
    }
  }

  private func remember(_ record: Record, in slot: String, skipping skipped: Set<String>) {
    refreshers.append {
      let names: Set<String> = skipped.union(BuildContext.generatedNames)
      let current: [String] = zip(record.inputs, record.fingerprints).map { path, earlier in
        path.hasPrefix(BuildContext.variablePrefix) ? earlier : BuildFiles.fingerprint(path, skipping: names)
      }
      try? Record(folder: record.folder, inputs: record.inputs, fingerprints: current).save(in: slot)
    }
  }

  /// - Returns: a descriptor to close at the end of the turn, or -1 for a read-only cache, whose results can still be used.
  func waitForTurn(at path: String) -> Int32 {
    let message: String = "Waiting for another tidegate process that builds the same code; if you have suspended one, resume or stop it"
    return (try? cache.lock(path) { progress(message) }) ?? -1
  }

  /// For a build that writes into the project. Without this, its own output would count as an edit, and it would run forever.
  func acceptOwnEdits() {
    answers = answers.filter { $0.key.first != "fingerprint" }
    for refresh in refreshers { refresh() }
  }

  /// The output folder of a build, which runs again only if one of its inputs has changed. A production build always runs.
  /// - Parameter identity: what is built, and with which options.
  /// - Parameter build: fills a new folder, and returns the inputs that it has found besides `known`.
  func result(
    of identity: [String], inputs known: [String], skipping skipped: Set<String> = [], build: (String) throws -> [String]
  ) throws -> String {
    let slot: String = cache.path("results", key: identity + [String(isProduction)])
    func fingerprint(_ path: String) -> String {
      if path.hasPrefix(BuildContext.variablePrefix) {
        return getenv(String(path.dropFirst(BuildContext.variablePrefix.count))).map { cache.digest([String(cString: $0)]) } ?? ""
      }
      // A listing is read again after the build. Otherwise one that adds a new name each time would run forever.
      if BuildFiles.isListing(path) { return BuildFiles.fingerprint(path, skipping: BuildContext.generatedNames) }
      return once(["fingerprint", path] + skipped.sorted()) {
        BuildFiles.fingerprint(path, skipping: skipped.union(BuildContext.generatedNames))
      }
    }
    // A build removes the other folders of its slot, so it must not overlap with another one.
    let lock: Int32 = waitForTurn(at: slot)
    defer { close(lock) }
    let last: Record? = BuildFiles.text(slot + "/last.json").flatMap { try? JSONDecoder().decode(Record.self, from: Data($0.utf8)) }
    inputs.formUnion(known + (last?.inputs ?? []))
    // Fingerprints are taken before the build, so that an edit during the build leads to another one.
    for path in known { _ = fingerprint(path) }
    if let last, last.inputs.map(fingerprint) == last.fingerprints, Set(known).isSubset(of: last.inputs), BuildFiles.isFolder(last.folder),
      !isProduction || answers[[slot]] != nil
    {
      remember(last, in: slot, skipping: skipped)
      return last.folder
    }
    // Functions often share a layer, a module or an image, and a build that has failed for one would fail for all.
    if let failure = failures[slot] { throw failure }
    let folder: String = "\(slot)/\(String(UInt64.random(in: .min ... .max), radix: 36))"
    do {
      try BuildFiles.makeFolder(folder)
      let all: [String] = Set(known + (try build(folder))).sorted()
      inputs.formUnion(all)
      let record: Record = Record(folder: folder, inputs: all, fingerprints: all.map(fingerprint))
      try record.save(in: slot)
      remember(record, in: slot, skipping: skipped)
    } catch {
      BuildFiles.remove(folder)
      failures[slot] = error
      throw error
    }
    answers[[slot]] = true
    // The result before this one stays, because a process may still be running in it.
    for name in BuildFiles.names(in: slot) where name != "last.json" && ![folder, last?.folder].contains("\(slot)/\(name)") {
      BuildFiles.remove("\(slot)/\(name)")
    }
    return folder
  }
}
