// Finds compiled code that cannot load, because the node has another processor or another version of Python.
import APIModel
import Foundation
import Runtime

/// It lists a function's folders, so it blocks.
public struct NativeModules {
  /// Lambda's name for this processor, and ELF's `e_machine`.
  #if arch(arm64)
    private static let processor: (name: String, machine: UInt8) = ("arm64", 183)
  #else
    private static let processor: (name: String, machine: UInt8) = ("x86_64", 62)
  #endif
  /// Parts of the paths of modules that only make their packages faster, or that serve only development.
  private static let dispensable: [String] = [
    "speedups", "__mypyc", "/yaml/", "/_ruamel_yaml", "/wrapt/", "/sqlalchemy/", "/greenlet/", "/msgpack/", "/bson/", "/pymongo/",
    "/aiohttp/", "/multidict/", "/yarl/", "/frozenlist/", "/propcache/", "/google/_upb/", "/pvectorc", "/lazy_object_proxy/",
    "/coverage/", "/uvloop/", "/httptools/", "/watchfiles/", "venv/",
  ]

  /// The compiled files that the code probably needs. A name is relative to the code or the layers.
  private var files: [(name: String, path: String)] = []

  /// Describes the first file that cannot load, and the fix.
  /// - Parameter architecture: the one that the function declares.
  public static func problem(of function: LocalFunction, architecture: String) -> String? {
    let substitute: String? = function.pool.plan.substitutePython
    let isForeign: Bool = architecture != processor.name
    guard substitute != nil || isForeign, function.deployment.definition.image == nil else { return nil }
    let modules: NativeModules = NativeModules(in: [function.deployment.codeFolder, function.deployment.layersFolder])
    let wanted: String = Runtimes.pythonVersion(of: function.deployment.definition.runtime ?? "")
    var problems: [String] = []
    if isForeign, let file = modules.foreignFile() {
      problems.append(
        "\(Shown.text(file)) is compiled for another processor; set Architectures to \(processor.name) and run `sam build` again")
    }
    if let substitute, let file = modules.file(forPython: wanted, butNot: substitute) {
      problems.append(
        "this node runs it on Python \(substitute), which cannot load \(Shown.text(file)); install Python \(wanted) on every node, "
          + MachineCheck.installation(ofPython: wanted))
    }
    return problems.isEmpty ? nil : problems.joined(separator: "; also, ") + ", or remove the package if it is unused"
  }

  private init(in folders: [String?]) {
    for case let folder? in folders {
      let names: [String] = (try? FileManager.default.subpathsOfDirectory(atPath: folder)) ?? []
      for name in names.filter({ $0.hasSuffix(".so") || $0.hasSuffix(".node") || $0 == "bootstrap" }).sorted() {
        let path: String = "\(folder)/\(name)"
        // Python skips a module for another version or processor, and imports the source beside it.
        let source: String = "\(Files.parent(path))/\(Files.name(path).prefix { $0 != "." }).py"
        if Files.mode(source) == nil, !NativeModules.dispensable.contains(where: { "/\(name)".contains($0) }) { files.append((name, path)) }
      }
    }
  }

  /// Modules for macOS do not load at AWS either, so the code does without them.
  private func file(forPython wanted: String, butNot actual: String) -> String? {
    let tags: [String] = [wanted, actual].map { ".cpython-" + $0.filter(\.isNumber) }
    let names: Set<String> = Set(files.map(\.name))
    return names.filter { $0.contains(tags[0]) && $0.contains("-linux") && !names.contains($0.replacing(tags[0], with: tags[1])) }.min()
  }

  /// Nil if any file fits this node, because packages often bring builds for several processors.
  private func foreignFile() -> String? {
    var foreign: String?
    for file in files {
      let header: [UInt8] = Array((try? FileHandle(forReadingAtPath: file.path)?.read(upToCount: 20)) ?? Data())
      guard header.count == 20, header.starts(with: "\u{7F}ELF".utf8) else { continue }
      if header[18] == NativeModules.processor.machine { return nil }
      foreign = foreign ?? file.name
    }
    return foreign
  }
}
