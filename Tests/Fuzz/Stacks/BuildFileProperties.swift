// Fuzzes what a build reads beside the template: makefiles, shell scripts, project files, TOML files and `package.patterns`.
import APIModel
import Glibc

@testable import Builds

enum BuildFileProperties {
  /// The first line of the input names its kind. An input of another kind is ignored.
  static func check(_ input: [UInt8]) {
    guard let end = input.firstIndex(of: 0x0A) else { return }
    let kind: String = String(decoding: input[..<end], as: UTF8.self)
    let body: [UInt8] = Array(input[(end + 1)...])
    switch kind {
    case "Makefile", "build.sh":
      withFile(named: kind, holding: body, checkScript)
      withFile(named: "README.md", holding: body + Array("\n\n$ pip install top\n".utf8), checkCommands)
    case "samconfig.toml": withFile(named: kind, holding: body, checkTOML)
    case "layer.tar": withFile(named: kind, holding: body, ImageProperties.checkLayer)
    case "image.json": withFile(named: kind, holding: body, ImageProperties.checkDocument)
    case "patterns": checkPatterns(body.split(separator: 0x0A).map { String(decoding: $0, as: UTF8.self) })
    case "pom.xml": checkModules(String(decoding: body, as: UTF8.self))
    case "App.csproj": checkReferences(String(decoding: body, as: UTF8.self))
    case "Gemfile": checkGems(String(decoding: body, as: UTF8.self))
    case "webpack.config.js": withFile(named: kind, holding: body, SourceProperties.checkWebpack)
    case "main.go": withFile(named: kind, holding: body, SourceProperties.checkGo)
    case "go.mod": withFile(named: kind, holding: body, checkGoModule)
    case "package-lock.json": withFile(named: kind, holding: body, checkNodeLock)
    case "setup.py": withFile(named: kind, holding: body, SourceProperties.checkPython)
    case "requirements.txt": withFile(named: kind, holding: body, SourceProperties.checkRequirements)
    case "index.js": SourceProperties.checkNode(String(decoding: body, as: UTF8.self))
    case "output": SourceProperties.checkOutput(body.split(separator: 0x0A).map { String(decoding: $0, as: UTF8.self) })
    default: break
    }
  }

  private static func withFile(named name: String, holding bytes: [UInt8], _ body: (String) -> Void) {
    guard let folder = TemporaryFolder(prefix: "fuzz") else { fatalError("cannot create a temporary folder") }
    let path: String = folder.path + "/" + name
    let file: Int32 = creat(path, 0o600)
    require(write(file, bytes, bytes.count) == bytes.count, "cannot write \(path)")
    _ = close(file)
    withExtendedLifetime(folder) { body(path) }
  }

  /// No variable, folder or target carries over from one script to the next, so a second copy adds nothing.
  private static func checkScript(_ path: String) {
    let home: String = BuildFiles.parent(path)
    let program: ProgramSource = ProgramSource(
      path: home + "/api/main.go", folder: home + "/api", kind: .go(files: [], tags: nil), usesLambda: true)
    let once: BuildScripts = BuildScripts(among: [path])
    let twice: BuildScripts = BuildScripts(among: [path, path])
    for artifact in ["build-Api", home + "/bin/bootstrap", home + "/api.zip"] {
      let first: [ProgramSource] = once.programs(making: artifact, among: [program])
      let second: [ProgramSource] = twice.programs(making: artifact, among: [program])
      require(first.count == second.count && first.allSatisfy { second.contains($0) }, "a second reading changes \(artifact)")
    }
  }

  private static func checkCommands(_ path: String) {
    let context: BuildContext = BuildContext(root: BuildFiles.parent(path), sessionFolder: nil, progress: { _ in })
    let calls: [ProjectCommands.Command] = ProjectCommands.of(context).calls(of: "pip", "install")
    // A byte order mark changes what the added bytes mean.
    guard BuildFiles.text(path)?.hasSuffix("top\n") == true else { return }
    require(calls.last?.arguments == ["top"], "earlier text hides a command")
  }

  private static func checkGoModule(_ path: String) {
    let home: String = BuildFiles.parent(path)
    let context: BuildContext = BuildContext(root: home, sessionFolder: nil, progress: { _ in })
    let program: ProgramSource = ProgramSource(path: home + "/main.go", folder: home, kind: .go(files: [], tags: nil), usesLambda: true)
    context.allowsUnlocked = true
    guard let repaired = try? GoModule(of: program, context: context).repairedManifest() else { return }
    try? BuildFiles.write(repaired, to: path)
    let again: String? = try? GoModule(of: program, context: context).repairedManifest()
    require(again == nil || again == BuildFiles.text(path), "a repaired go.mod needs another repair")
  }

  private static func checkNodeLock(_ path: String) {
    let lock: NodeLock? = NodeLock(in: BuildFiles.parent(path), declared: nil, members: [])
    if let lock, let package = InstalledPackage("left", inYarnArchive: "left-npm-1.0.0-0123456789.zip/node_modules/left") {
      require(lock.allows(package) || !lock.mentions(#""left@1.0.0""#), "a locked version is refused")
      require(!lock.allows(package) || lock.mentions("left"), "an absent package is allowed")
      require(!lock.lists("left") || lock.mentions("left"), "an absent package is listed")
    }
    for server in lock?.servers ?? [] {
      require(server.count { $0 == "/" } <= 2 && !server.contains { $0 == "\"" }, "a server has a path, or text after its address")
    }
  }

  private static func checkModules(_ pom: String) {
    let commented: String = "<!-- <module>old</module> -->\n" + pom
    require(JavaModule.moduleNames(in: commented) == JavaModule.moduleNames(in: pom), "a comment changes the modules")
  }

  private static func checkReferences(_ project: String) {
    guard let runtime = LambdaRuntime("dotnet8") else { fatalError("dotnet8 is not a runtime") }
    let extended: String = project + "\n<ProjectReference Include='..\\B.csproj'/>"
    require(DotnetBuilder.references(in: extended, runtime).last == "../B.csproj", "earlier text hides a reference")
  }

  /// The text serves as a Gemfile and as its lock file.
  private static func checkGems(_ text: String) {
    require(RubyBuilder.withoutRubyVersion(text + "\r\nruby '3'").hasSuffix("# ruby '3'"), "earlier text hides the version of Ruby")
    let portable: Set<String> = RubyBuilder.versions(in: text + "\n    a-b (1.0)")
    require(!portable.isEmpty && portable == RubyBuilder.versions(in: text + "\r\n    a-b (1.0-java)"), "a platform changes a version")
  }

  private static func checkTOML(_ path: String) {
    do { _ = try TOMLFile.read(path) } catch {
      require("\(error)".utf8.starts(with: BuildFiles.shown(path).utf8), "the error does not name the file")
    }
  }

  /// The first line is a path, and the others are patterns. Nothing is copied, since a pattern can name any folder.
  private static func checkPatterns(_ lines: [String]) {
    func parts(_ line: String) -> [String] { line.split(whereSeparator: { $0 == "/" }).map { String($0) } }
    let path: [String] = parts(lines.first ?? "")
    let patterns: [String] = Array(lines.dropFirst())
    if let expanded = try? PackagePatterns(patterns, in: "/service") {
      require(expanded.inputs.count <= 1_000, "the patterns expand past their limit")
    }
    for pattern in patterns.map(parts) where !pattern.isEmpty {
      let matches: Bool = PackagePatterns.matches(pattern, path)
      require(PackagePatterns.matches(["a"] + pattern, ["a"] + path) == matches, "a common folder changes the match")
      require(!matches || PackagePatterns.matches(["**"] + pattern, ["a", "b"] + path), "`**` does not skip folders")
    }
  }
}
