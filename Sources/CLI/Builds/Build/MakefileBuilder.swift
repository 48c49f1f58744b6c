// Runs the target `build-LOGICALID` for a function or a layer with `BuildMethod: makefile`.
import CloudFormation
import Foundation
import Functions

struct MakefileBuilder {
  let source: BuildRecipe.Source
  let template: String
  let context: BuildContext

  /// Like `sam build`, it runs make in a copy of the source, unless the template sets `WorkingDirectory`.
  /// - Parameter python: comes first on PATH, so that the recipe's pip installs for the interpreter that runs the function.
  func build(python: PythonInterpreter?) throws -> BuildProduct {
    let project: String = folder("ProjectRootDirectory") ?? source.path
    let home: String = folder("ContextPath") ?? source.path
    guard let makefile = ["Makefile", "makefile", "GNUmakefile"].map({ "\(home)/\($0)" }).first(where: BuildFiles.exists) else {
      throw FunctionError("\(BuildFiles.shown(home)) has no Makefile")
    }
    let working: String? = folder("WorkingDirectory")
    let identity: [String] = ["make", makefile, project, working ?? "", source.id, python?.abi ?? "", python?.executable ?? ""]
    let text: String = (BuildFiles.text(makefile) ?? "").replacing(#/(?m)^[ \t]*#.*/#, with: "")
    let known: [String] = [project, makefile] + MakefileBuilder.variables(in: text)
    let output: String = try context.result(of: identity, inputs: known, skipping: ["target"]) { output in
      let outside: [String] = outsideSources(of: project, text: text, startingIn: working ?? home) + [working].compactMap { $0 }
      context.inputs.formUnion(outside)
      guard let scratch = TemporaryFolder(prefix: "tidegate-build") else { throw FunctionError("cannot create a temporary folder") }
      if working == nil { try BuildFiles.copySource(project, to: scratch.path) }
      var command: ExternalCommand = ExternalCommand(
        ["make", "-f", makefile, "build-" + source.id], in: working ?? scratch.path, adding: ["ARTIFACTS_DIR": output])
      // Under a parent make, make prints "Entering directory" lines, which would end up in the error of a failed build.
      command.environment["MAKELEVEL"] = nil
      command.environment["GNUMAKEFLAGS", default: ""] += " --no-print-directory"
      if let python {
        command.environment["PATH"] = try folders(of: python).joined(separator: ":") + ":" + (command.environment["PATH"] ?? "")
      }
      if let go = try nativeGo() { command.environment["PATH"] = go + ":" + (command.environment["PATH"] ?? "") }
      let sources: [String] = ([project, makefile] + outside).map {
        BuildFiles.fingerprint($0, skipping: BuildContext.generatedNames.union(["target"]))
      }
      try withExtendedLifetime(scratch) { _ = try context.rememberingFailure(identity + sources) { try context.run(command) } }
      if !outside.isEmpty { context.acceptOwnEdits() }
      guard !BuildFiles.names(in: output).isEmpty else { throw FunctionError("its target has put no file into $(ARTIFACTS_DIR)") }
      return outside
    }
    return BuildProduct(folder: output)
  }

  /// The environment variables that a makefile may read, as inputs of its build.
  private static func variables(in text: String) -> [String] {
    let names: Set<Substring> = Set(text.matches(of: #/\$[$({]{1,2}([A-Z][A-Z0-9_]{0,99})/#).map(\.1))
    return names.subtracting(["PATH", "PWD", "OLDPWD"]).map { BuildContext.variablePrefix + $0 }
  }

  /// What the project's links lead to, and the paths such as `../shared` in the makefile's text.
  private func outsideSources(of project: String, text: String, startingIn start: String) -> [String] {
    let named: [String] = text.matches(of: #/(?:\.\./){1,9}\w[\w./-]*/#).map { BuildFiles.absolute(String($0.0), in: start) }
    let linked: [String] = ((try? BuildFiles.list(project, skipping: BuildContext.generatedNames))?.entries ?? []).compactMap { entry in
      guard case .link(let target) = entry.kind else { return nil }
      return BuildFiles.absolute(target, in: BuildFiles.parent("\(project)/\(entry.path)"))
    }
    return Set(named + linked).filter { !$0.hasPrefix(project + "/") && $0 != "/" && BuildFiles.exists($0) }.sorted()
  }

  /// The folders for PATH. The `python3` and `pip` beside an interpreter such as /usr/bin/python3.12 may be of another version.
  private func folders(of python: PythonInterpreter) throws -> [String] {
    let home: String = BuildFiles.parent(python.executable)
    guard BuildFiles.name(python.executable).hasPrefix("python3."),
      (try? ExternalCommand([python.executable, "-c", "import pip"]).run()) != nil
    else { return [home] }
    let launchers: String = try context.cache.entry("python", key: ["launchers", python.executable]) { folder in
      for (name, options) in [("python", ""), ("python3", ""), ("pip", " -m pip"), ("pip3", " -m pip")] {
        try BuildFiles.write("#!/bin/sh\nexec \(ExternalCommand.quoted(python.executable))\(options) \"$@\"\n", to: "\(folder)/\(name)")
        chmod("\(folder)/\(name)", 0o755)
      }
    }
    return [launchers, home]
  }

  /// A folder with a `go` that compiles for this machine, although the recipe sets GOARCH.
  private func nativeGo() throws -> String? {
    guard let go = ExternalCommand.locate("go").first else { return nil }
    return try context.cache.entry("go", key: [go]) { folder in
      try BuildFiles.write(
        "#!/bin/sh\nunset GOOS GOARCH\nexec \(ExternalCommand.quoted(BuildFiles.absolute(go))) \"$@\"\n", to: folder + "/go")
      chmod(folder + "/go", 0o755)
    }
  }

  private func folder(_ name: String) -> String? {
    source.metadata[name]?.stringValue.map { BuildFiles.absolute($0, in: BuildFiles.parent(BuildFiles.absolute(template))) }
  }
}
