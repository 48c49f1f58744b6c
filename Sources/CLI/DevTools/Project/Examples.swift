// `tidegate init --example`: copies one of the examples that are installed with the program.
import Builds
import Commands
import Foundation
import Functions
import Runtime

public enum Examples {
  /// In a package, or in the source tree above the build folder.
  private static var folder: String? {
    let program: String = BuildFiles.parent((try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? "/")
    return ["/../share/tidegate/examples", "/../../../examples"].map { program + $0 }.first { BuildFiles.isFolder($0 + "/notes") }
  }

  /// Creates the folder `name` in the current one.
  /// - Returns: the exit code.
  public static func copy(_ name: String) -> Int32 {
    do throws(FunctionError) {
      guard let folder else { throw FunctionError("this installation has no examples; the wheel and the Debian package have them") }
      let names: [String] = BuildFiles.names(in: folder).filter { BuildFiles.isFolder("\(folder)/\($0)") }
      guard names.contains(name) else {
        throw FunctionError("there is no example \(Shown.text(name)); choose one of \(names.joined(separator: ", "))")
      }
      guard !BuildFiles.exists(name) else { throw FunctionError("\(name) already exists and was not changed; use another folder") }
      try BuildFiles.attempt("create \(name)") { try copy(from: "\(folder)/\(name)", to: name) }
    } catch {
      NodeCommands.complain("tidegate: \(error)")
      return 1
    }
    print("Wrote \(name)/. Next:\n\n  cd \(name)\n  " + commands(for: name).joined(separator: "\n  "))
    return 0
  }

  /// The commands that start an example. Its tidegate.yaml may list them, indented, in the comment at the top.
  private static func commands(for name: String) -> [String] {
    guard let configuration = BuildFiles.text(name + "/tidegate.yaml") else { return ["tidegate dev"] }
    let indented: String = "#   "
    let comment: [String] = configuration.components(separatedBy: "\n").prefix { $0.hasPrefix("#") }
    let listed: [String] = comment.filter { $0.hasPrefix(indented) }.map { String($0.dropFirst(indented.count)) }
    return listed.isEmpty ? ["tidegate run"] : listed
  }

  /// The copies belong to the user and are writable, whatever the package's files are.
  private static func copy(from source: String, to target: String) throws {
    guard BuildFiles.isFolder(source) else {
      return try Data(contentsOf: URL(fileURLWithPath: source)).write(to: URL(fileURLWithPath: target))
    }
    try BuildFiles.makeFolder(target)
    for name in BuildFiles.names(in: source) where !["__pycache__", "var"].contains(name) {
      try copy(from: "\(source)/\(name)", to: "\(target)/\(name)")
    }
  }
}
