// Finds the real Node.js or Python behind PATH entries, which are often shims of a version manager.
import CPrograms
import Foundation
import Runtime

/// A program of the host that runs functions.
struct Interpreter: Sendable {
  enum Language: String, Sendable { case node, python }

  var executable: String
  /// "20" for Node.js, "3.11" for Python.
  var version: String = ""
  /// The files and folders that the sandbox must show. They are parts of the prefix, because a prefix can be a home folder.
  var paths: [String]
  /// The symbolic links between `executable` and the real file, by their path.
  var links: [String: String] = [:]
  /// Python: identifies which compiled packages fit.
  var abi: String = ""
  /// Python: the folders of those packages of `PythonPackages` that it already has, by package.
  var packageFolders: [String: String] = [:]

  private static let nodeProbe: String =
    "console.log(JSON.stringify({executable: process.execPath, version: process.versions.node.split('.')[0]}))"
  /// Without the first line, a file such as `json.py` in the working folder would be imported in place of Python's module.
  private static let pythonProbe: String = "import sys; sys.path[:] = filter(None, sys.path)\n" + String(cString: tg_program_python_probe)

  /// Describes a program that is no known interpreter, such as `java` or `dotnet`.
  init(program: String) {
    let real: String = Files.realPath(program) ?? program
    let folder: String = Files.parent(real)
    let isInBin: Bool = Files.name(folder) == "bin"
    let prefix: String = isInBin ? Files.parent(folder) : folder
    let parts: [String] = isInBin ? ["lib", "lib64"] : Files.name(real) == "dotnet" ? ["host", "shared"] : []
    executable = real
    paths = [real] + (parts + (isInBin && Files.name(real) == "java" ? ["conf"] : [])).map { "\(prefix)/\($0)" }
    // A program with several names, such as busybox, needs the one that it was called by.
    if Files.name(program) != Files.name(real) { follow(program) }
  }

  /// Runs `program` to ask where it is installed. Nil if it does not work, as with the shim of a version that is not selected.
  init?(probing program: String, _ language: Language) {
    var environment: [String: String] = ChildProcess.inheritedEnvironment
    // Extra certificates make Node.js start several times more slowly.
    for name in ["NODE_OPTIONS", "NODE_EXTRA_CA_CERTS", "PYTHONHOME", "PYTHONPATH"] { environment[name] = nil }
    let arguments: [String] = language == .node ? ["-e", Interpreter.nodeProbe] : ["-c", Interpreter.pythonProbe]
    // Version managers choose by the working folder.
    let inFolder: [String] = ["/bin/sh", "-c", #"cd "$0"; exec "$@""#, FileManager.default.currentDirectoryPath]
    let outcome: ChildProcess.Outcome = ChildProcess.run(inFolder + [program] + arguments, environment: environment, seconds: 30)
    guard outcome.succeeded, let line = outcome.output.split(separator: "\n").last(where: { $0.hasPrefix("{") }),
      let facts = try? JSONValue.parse(String(line)), let path = facts["executable"]?.stringValue,
      let version = facts["version"]?.stringValue
    else { return nil }
    self.init(program: path)
    self.version = version
    guard language == .python else { return }
    follow(path)
    abi = facts["abi"]?.stringValue ?? version
    for member in facts["packages"]?.objectValue ?? [] { packageFolders[member.name] = member.value.stringValue }
    let prefixes: [String] = facts["prefixes"]?.arrayValue?.compactMap(\.stringValue) ?? []
    paths += prefixes.flatMap { prefix in ["lib", "lib64", "ssl", "pyvenv.cfg"].map { "\(prefix)/\($0)" } } + packageFolders.values
  }

  /// Makes `path` the executable, with the links that lead from it to the real file.
  private mutating func follow(_ path: String) {
    executable = path
    var current: String = path
    while links.count < 40, let target = Files.linkTarget(current) {
      let next: String = target.hasPrefix("/") ? target : "\(Files.parent(current))/\(target)"
      let folder: String = Files.realPath(Files.parent(next)) ?? Files.parent(next)
      links[current] = "\(folder)/\(Files.name(next))"
      current = "\(folder)/\(Files.name(next))"
    }
    // The last path may differ from the real one by links among its folders.
    paths.append(current)
  }
}

/// Looks up interpreters and remembers those that work.
struct InterpreterFinder: Sendable {
  let searchPath: String
  private var known: [String: Interpreter] = [:]

  init(searchPath: String) { self.searchPath = searchPath }

  /// The first working program of this name on PATH, or the program at this absolute path.
  mutating func find(_ name: String, _ language: Interpreter.Language) -> Interpreter? {
    if let interpreter = known[name], Files.isExecutable(interpreter.executable) { return interpreter }
    for program in name.hasPrefix("/") ? [name] : Files.executables(named: name, in: searchPath) {
      guard let interpreter = Interpreter(probing: program, language) else { continue }
      known[name] = interpreter
      return interpreter
    }
    return nil
  }
}
