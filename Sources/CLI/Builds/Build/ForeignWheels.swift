// Replaces, under `dev`, the compiled packages of a Python function or layer that cannot load on this machine.
import Foundation
import Functions
import Runtime

/// A layer is often installed for another processor or Python, or committed without its `.so` files.
struct ForeignWheels {
  let builder: PythonBuilder

  /// The folder with the same releases for this machine, if any are needed.
  /// - Parameter isCode: whether it is a function's own folder. `tidegate_own_code.py` then searches the result first.
  func replacements(in layer: String, isCode: Bool) throws -> [String] {
    let folders: [String] = isCode ? [layer] : [layer + "/python", "\(layer)/python/lib/\(builder.runtime)/site-packages"]
    let pins: [String] = folders.flatMap { folder in
      ForeignWheels.releases(in: folder).filter { isForeign($0, in: folder) }
    }.map { $0.dropLast(".dist-info".count).replacingOccurrences(of: "-", with: "==") }.filter(PythonRequirements.isPinned)
    guard !pins.isEmpty else { return [] }
    let place: String = Shown.text(BuildFiles.shown(layer))
    if let file = ProjectCommands.fileNamingIndex(in: builder.context) {
      builder.context.note(
        "warning: the libraries in \(place) cannot load here; install them again yourself, "
          + "because \(Shown.text(BuildFiles.shown(file))) names another package index")
      return []
    }
    let installer: PythonInstaller = try builder.installer()
    let title: String = pins.joined(separator: " ")
    let folder: String = try builder.context.install(title, kind: "python", key: [installer.python.abi, isCode ? "first" : "alone"] + pins)
    {
      try installer.install(["--no-deps", "--only-binary=:all:"] + pins, into: $0, from: "/")
      if isCode { try BuildFiles.write("", to: $0 + "/.precedes-code") }
    }
    // A private package may share its name and version with a stranger's. Unpacking a wheel has run none of its code.
    guard Set(ForeignWheels.identities(in: folder)).isSubset(of: folders.flatMap(ForeignWheels.identities)) else {
      builder.context.note(
        "warning: the libraries in \(place) cannot load here; install them again yourself, "
          + "because the index has another author or summary for one of these: \(title)")
      return []
    }
    builder.context.note("warning: the libraries in \(place) cannot load here, so they are replaced; check that they fit Lambda: \(title)")
    return [folder]
  }

  /// A folder for each installed package that a copy in the code would hide, if that copy has its modules but not its libraries.
  func installedCopies(hiddenBy code: String, in folder: String) throws -> [String] {
    try BuildFiles.names(in: folder).filter { BuildFiles.exists("\(code)/\($0)/__init__.py") }.compactMap { name in
      let files: [String] = (try? BuildFiles.list("\(folder)/\(name)"))?.entries.map(\.path) ?? []
      let absent: [String] = files.filter { !BuildFiles.exists("\(code)/\(name)/\($0)") }
      guard absent.contains(where: { $0.hasSuffix(".so") }), absent.count * 2 < files.count else { return nil }
      // Libraries can be optional, and the project may rely on its edits or on its release.
      let isKept: Bool = builder.context.once(["copy", code, folder, name]) {
        canImport(name, from: [code, folder])
          && files.contains { $0.hasSuffix(".py") && lines(of: "\(code)/\(name)/\($0)") != lines(of: "\(folder)/\(name)/\($0)") }
      }
      if isKept { return nil }
      builder.context.note("warning: the code's copy of \(Shown.text(name)) lacks libraries for this Python, so the installed one is used")
      return try builder.context.cache.entry("python", key: ["first", folder, name]) {
        try BuildFiles.link("\($0)/\(name)", to: "\(folder)/\(name)")
        try BuildFiles.write("", to: $0 + "/.precedes-code")
      }
    }
  }

  private func lines(of file: String) -> [Substring]? { BuildFiles.text(file)?.split(whereSeparator: \.isNewline) }

  private func canImport(_ name: String, from folders: [String]) -> Bool {
    guard let python = builder.interpreter else { return true }
    let probe: String = "import signal, sys; signal.alarm(30); sys.path += sys.argv[2:]; __import__(sys.argv[1])"
    return (try? ExternalCommand([python.executable, "-I", "-S", "-B", "-c", probe, name] + folders).run()) != nil
  }

  private static func releases(in folder: String) -> [String] { BuildFiles.names(in: folder).filter { $0.hasSuffix(".dist-info") } }

  /// For each package, the lines of its metadata that are the same on every platform.
  private static func identities(in folder: String) -> [Set<Substring>] {
    releases(in: folder).map { name in
      let lines: [Substring] = (BuildFiles.text("\(folder)/\(name)/METADATA") ?? "").lowercased().split(whereSeparator: \.isNewline)
      return Set(lines.filter { line in ["name:", "version:", "summary:", "author:", "author-email:"].contains { line.hasPrefix($0) } })
    }
  }

  private func isForeign(_ name: String, in folder: String) -> Bool {
    // Other wheels have no libraries, or did not come from an index.
    guard let tags = BuildFiles.text("\(folder)/\(name)/WHEEL"), ["-manylinux", "-macosx", "-win"].contains(where: { tags.contains($0) }),
      !BuildFiles.exists("\(folder)/\(name)/direct_url.json"), let python = builder.interpreter
    else { return false }
    let processor: String = python.abi.contains("aarch64") ? "aarch64" : "x86_64"
    if tags.range(of: "-(cp3\(python.minor)m?|abi3|none)-manylinux\\w*\(processor)", options: .regularExpression) == nil { return true }
    let files: [String] = (BuildFiles.text("\(folder)/\(name)/RECORD") ?? "").components(separatedBy: [",", "\r", "\n"])
    return files.first { $0.hasSuffix(".so") && !$0.contains("test") }.map { !BuildFiles.exists("\(folder)/\($0)") } ?? false
  }
}
