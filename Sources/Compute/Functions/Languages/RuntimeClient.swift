// Builds the program that calls Java and .NET handlers. `tidegate build` adds it to a function; for other code, the node builds it.
import APIModel
import CPrograms
import Foundation
import Runtime

/// For Java: AWS's runtime interface client and our transport for it. For .NET: our bootstrap.
public struct RuntimeClient: Sendable {
  /// Built functions contain this file. Give it a new number if `EventPipe` or `ChannelDecoder` changes its format.
  static let javaFileName: String = "tidegate-bootstrap-1.jar"
  /// The version is fixed, because LambdaBootstrap.java calls two methods that are not public.
  private static let javaProject: String = """
    <project><modelVersion>4.0.0</modelVersion><groupId>tidegate</groupId><artifactId>client</artifactId><version>1</version>
    <packaging>pom</packaging><dependencies><dependency><groupId>com.amazonaws</groupId>
    <artifactId>aws-lambda-java-runtime-interface-client</artifactId><version>2.10.1</version></dependency></dependencies></project>
    """

  private let runtime: LambdaRuntime
  private let toolchain: Toolchain

  public var title: String { isJava ? "AWS's runtime client for Java" : "the bootstrap for .NET" }
  /// Differs between clients that cannot replace each other.
  public var key: String {
    let hash: UInt64 = StableHash.hash(source + (isJava ? RuntimeClient.javaProject : toolchain.versionText))
    return "\(isJava ? "java" : "dotnet")-client-\(String(hash, radix: 36))"
  }

  private var isJava: Bool { runtime.family == .java }
  private var source: String { String(cString: isJava ? tg_program_java_bootstrap : tg_program_dotnet_bootstrap) }

  public init(_ runtime: LambdaRuntime, toolchain: Toolchain) {
    self.runtime = runtime
    self.toolchain = toolchain
  }

  /// A .NET handler without `::` names a program that contains its own client.
  public static func isNeeded(by runtime: LambdaRuntime, handler: String) -> Bool {
    runtime.family == .java || runtime.family == .dotnet && handler.contains("::")
  }

  static func dotnetFileName(major: Int) -> String { "tidegate-bootstrap-net\(major).dll" }

  /// - Parameter maven: the command that runs Maven. Nil means the one on PATH.
  public func build(into folder: String, maven: [String]? = nil, host: FunctionHostOptions? = nil) throws(FunctionError) {
    let tools: Toolchain = try Toolchain.find(runtime, compiles: true, searchPath: host?.searchPath)
    let work: String = try Files.makeUniqueFolder(prefix: folder + "/work-")
    defer { Files.remove(work) }
    Files.write(source, to: work + (isJava ? "/LambdaBootstrap.java" : "/LambdaBootstrap.cs"), mode: 0o644)
    let steps: [[String]] = isJava ? try javaSteps(tools, maven: maven, in: work) : [try compileDotnet(tools)]
    for arguments in steps {
      // Maven's wrapper looks for its settings from the working folder upwards.
      let wrapper: String? = arguments.first { $0.hasSuffix("/mvnw") }
      var command: ExternalCommand = tools.command(arguments, in: wrapper.map(Files.parent) ?? work)
      command.timeoutSeconds = 300
      if let host { command.isStopping = host.isStopping }
      try command.runReportingErrors()
    }
    for name in Files.names(in: folder) where !Files.isFolder("\(folder)/\(name)") { chmod("\(folder)/\(name)", 0o644) }
    chmod(folder, 0o755)
  }

  private func javaSteps(_ jdk: Toolchain, maven: [String]?, in work: String) throws(FunctionError) -> [[String]] {
    guard let maven = maven ?? ExternalCommand.locate("mvn").first.map({ [$0] }) else {
      throw FunctionError("`mvn` is not on PATH; install it (apt-get install maven)")
    }
    Files.write(RuntimeClient.javaProject, to: work + "/pom.xml", mode: 0o644)
    let release: [String] = jdk.version == [8] ? [] : ["--release", "8"]
    return [
      maven + ["-B", "-q", "-f", work + "/pom.xml", "dependency:copy-dependencies", "-DoutputDirectory=" + Files.parent(work)],
      ["javac", "-J-XX:TieredStopAtLevel=1", "-nowarn", "-cp", "../*", "-d", "."] + release + ["LambdaBootstrap.java"],
      ["jar", "cf", "../" + RuntimeClient.javaFileName, "com"],
    ]
  }

  /// The compiler is called directly, which needs no NuGet source and is several times faster than a project.
  private func compileDotnet(_ sdk: Toolchain) throws(FunctionError) -> [String] {
    func versions(in folder: String, prefix: String = "") -> [String] {
      Files.names(in: folder).filter { $0.hasPrefix(prefix) }.sorted { $0.compare($1, options: .numeric) == .orderedDescending }
        .map { "\(folder)/\($0)" }
    }
    let major: Int = toolchain.version[0]
    let packs: [String] = versions(in: sdk.home + "/packs/Microsoft.NETCore.App.Ref").map { $0 + "/ref/net\(major).0" }
    let frameworks: [String] = packs + versions(in: toolchain.home + "/shared/Microsoft.NETCore.App", prefix: "\(major).")
    let compilers: [String] = versions(in: sdk.home + "/sdk").map { $0 + "/Roslyn/bincore/csc.dll" }
    guard major >= 6, let framework = frameworks.first(where: Files.isFolder), let csc = compilers.first(where: { Files.mode($0) != nil })
    else { throw FunctionError("\(sdk.home) has no SDK for .NET 6 or newer; install one (\(runtime.installCommand))") }
    let references: [String] = Files.names(in: framework).filter { $0.hasPrefix("System.") && $0.hasSuffix(".dll") }.map { "-r:" + $0 }
    let output: String = "-out:../" + RuntimeClient.dotnetFileName(major: major)
    return [sdk.executable, csc, "-nologo", "-optimize", "-deterministic", "-lib:" + framework, output, "LambdaBootstrap.cs"] + references
  }
}

/// The clients that a node has built.
struct InstalledClients: Sendable {
  private static let retryDelay: Duration = .seconds(30)

  private let options: FunctionHostOptions
  private var failures: [String: (error: FunctionError, time: MonotonicTime)] = [:]

  init(_ options: FunctionHostOptions) { self.options = options }

  /// The folder appears by a rename, so it is complete even if another node builds it at the same time.
  mutating func folder(of client: RuntimeClient, retry: @escaping @Sendable () -> Void) throws(FunctionError) -> String {
    let tools: String = try Files.makeFolder(options.toolsFolder ?? options.stateFolder)
    let folder: String = "\(tools)/\(client.key)"
    if Files.isFolder(folder) { return folder }
    if let last = failures[folder], SystemTime().monotonic() - last.time < InstalledClients.retryDelay { throw last.error }
    let work: String = try Files.makeWorkFolder(in: tools)
    defer { Files.remove(work) }
    if failures[folder] == nil { options.warn("installing \(client.title) into \(folder); this happens once") }
    do throws(FunctionError) {
      try client.build(into: work, host: options)
      guard rename(work, folder) == 0 || Files.isFolder(folder) else { throw FunctionError("cannot create \(folder)") }
      return folder
    } catch {
      let failure = FunctionError("cannot install \(client.title): \(error); the output of `tidegate build` needs no installation")
      failures[folder] = (failure, SystemTime().monotonic())
      options.retryLater(FailedInstallation(folder: folder, problem: "some functions cannot run: \(failure)", retry: retry))
      throw failure
    }
  }
}

extension ExternalCommand {
  /// Maven marks these lines as errors, but they name no cause.
  private static let mavenNoise: [String] = [
    "Some problems were encountered", "The build could not read", "COMPILATION ERROR", "re-run Maven", "Re-run Maven",
    "For more information about", "[ERROR] [Help ",
  ]

  /// Like `run`, but a failure quotes the first errors. Maven, Gradle and MSBuild end their output with general advice.
  public func runReportingErrors(progress: (String) -> Void = { _ in }) throws(FunctionError) {
    var errors: [String] = []
    var isCause: Bool = false
    do {
      try run { raw in
        // Debian's Maven resets the colour even in batch mode.
        let line: String = raw.replacingOccurrences(of: " [0m", with: "")
        guard !["", "[ERROR]"].contains(line.trimmingCharacters(in: .whitespaces)) else { return }
        let isError: Bool = isCause || ["[ERROR] ", "[FATAL] ", ": error"].contains { line.contains($0) } || line.hasPrefix("e: ")
        let isNoise: Bool = ExternalCommand.mavenNoise.contains { line.contains($0) }
        if isError, !isNoise, errors.count < 2 { errors.append(String(line.prefix(400))) }
        isCause = line.hasPrefix("* What went wrong")
        progress(line)
      }
    } catch { throw errors.isEmpty ? error : FunctionError(errors.joined(separator: " ")) }
  }
}
