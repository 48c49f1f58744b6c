// Finds the Python of a given version, or the nearest one that this machine has.
import Foundation
import Functions

struct PythonInterpreter: Codable {
  /// The folder on PATH through which the function host finds the interpreters that the builder chose.
  static let launcherFolderName: String = "chosen-interpreters"
  private static let probe: String =
    "import sys, sysconfig; print('python', sys.version_info[1], sysconfig.get_config_var('SOABI'), sys.executable)"

  let executable: String
  /// 12 for Python 3.12.
  let minor: Int
  /// Identifies which compiled packages fit.
  let abi: String

  var version: String { "3.\(minor)" }

  /// Nil if the program does not run, like the shim of a version that is not selected.
  init?(program: String) {
    guard BuildFiles.exists(program), let output = try? ExternalCommand([program, "-I", "-c", PythonInterpreter.probe]).run(),
      let words = output.split(separator: "\n").last(where: { $0.hasPrefix("python ") })?.split(separator: " ", maxSplits: 3),
      words.count == 4, let minor = Int(words[1])
    else { return nil }
    (self.minor, abi, executable) = (minor, String(words[2]), String(words[3]))
  }

  /// The `python3` of PATH.
  static var standard: PythonInterpreter? { first(of: ExternalCommand.locate("python3")) }

  /// Looks on PATH, and among the installations of pyenv and uv.
  static func installed(minor: Int) -> PythonInterpreter? {
    let environment: [String: String] = ProcessInfo.processInfo.environment
    let home: String = environment["HOME"] ?? NSHomeDirectory()
    let managers: [(folder: String, prefix: String)] = [
      ((environment["PYENV_ROOT"] ?? home + "/.pyenv") + "/versions", ""),
      (environment["UV_PYTHON_INSTALL_DIR"] ?? (environment["XDG_DATA_HOME"] ?? home + "/.local/share") + "/uv/python", "cpython-"),
      (BuildCache().folder + "/interpreters", "cpython-"),
    ]
    let managed: [String] = managers.flatMap { folder, prefix in
      BuildFiles.names(in: folder).filter { $0.hasPrefix("\(prefix)3.\(minor).") }.reversed().map { "\(folder)/\($0)/bin/python3" }
    }
    return first(of: ExternalCommand.locate("python3.\(minor)") + managed)
  }

  /// That version if it is installed or uv can download it. Otherwise the closest one, and of two the newer.
  static func nearest(minor: Int, progress: (String) -> Void) -> PythonInterpreter? {
    if let exact = installed(minor: minor) { return exact }
    if minor >= 8, let uv = ExternalCommand.locate("uv").first {
      progress("Downloading Python 3.\(minor) with uv")
      let variables: [String: String] = ["UV_PYTHON_INSTALL_DIR": BuildCache().folder + "/interpreters", "UV_PYTHON_INSTALL_BIN": "0"]
      _ = try? ExternalCommand([uv, "python", "install", "3.\(minor)"], in: "/", adding: variables).run { progress("  " + $0) }
    }
    for other in [minor] + (1...8).flatMap({ [minor + $0, minor - $0] }) where other >= 7 {
      if let found = installed(minor: other) { return found }
    }
    return standard
  }

  static func first(of programs: [String]) -> PythonInterpreter? {
    for program in programs where BuildFiles.name(BuildFiles.parent(program)) != launcherFolderName {
      if let found = PythonInterpreter(program: program) { return found }
    }
    return nil
  }
}
