// Runs a command of `--setup`, which is usually the AWS CLI or a Python script that loads data.
import CPrograms
import Foundation
import Functions
import Runtime

public struct SetupCommand {
  private let text: String
  private let variables: [String: String]

  public init(_ text: String, variables: [String: String]) {
    self.text = text
    self.variables = variables
  }

  /// A failure is reported as a warning.
  public func run(in context: BuildContext) {
    var command: ExternalCommand = ExternalCommand(["/bin/sh", "-c", text], adding: variables)
    do {
      // The shell gets these, so that the command can override them: `DATABASE=local lambda-python migrate.py`.
      if text.contains(SetupPython.name) { command.environment.merge(try SetupPython.handlerVariables(in: context)) { $1 } }
      if let folder = try aliases(context) { command.environment["PATH"]? += ":" + folder }
      command.environment["TIDEGATE_FALLBACK_PATH"] = try absentSDK(context)
    } catch { context.progress("warning: \(error)") }
    context.progress("$ \(command)")
    do throws(FunctionError) { try command.run { context.progress("  " + $0) } } catch {
      let step: String? = self.step(for: "\(error)")
      context.progress("warning: the set-up command failed: \(error)" + (step.map { "; " + $0 } ?? ""))
    }
  }

  private func step(for error: String) -> String? {
    if error.contains("No module named") {
      let other: String = "use a Python that has the module, as in `uv run --with PACKAGE`"
      return text.contains(SetupPython.name)
        ? "for a module of another function, begin the command with PYTHONPATH=$PYTHONPATH:FOLDER; or \(other)"
        : "for the functions' packages, write --setup '\(SetupPython.name) SCRIPT'; or \(other)"
    }
    if error.range(of: "(?i)already ?(exists|owned)|(Username|Resource)Exists", options: .regularExpression) != nil {
      return "it has probably run before, and local data survives a restart, so ignore this or leave out this --setup"
    }
    if error.range(of: "(?i)no such file or dir", options: .regularExpression) != nil {
      return "create that file, or correct its path, which starts in the folder where you run `dev`"
    }
    return FailureAdvice.text(for: error)
  }

  /// A folder with `lambda-python`, and with `python` and `aws` for systems that lack them. A link would lose a virtual environment.
  private func aliases(_ context: BuildContext) throws -> String? {
    var commands: [String: String] = ExternalCommand.locate("python").isEmpty ? ["python": "exec python3"] : [:]
    if text.contains(SetupPython.name) { commands[SetupPython.name] = try SetupPython.command(in: context) ?? "exec python3" }
    do { commands["aws"] = try absentCLI(context) } catch { context.progress("warning: \(error)") }
    guard let folder = context.sessionFolder.map({ $0 + "/setup" }), !commands.isEmpty else { return nil }
    for (name, command) in commands {
      try BuildFiles.write("#!/bin/sh\n\(command) \"$@\"\n", to: "\(folder)/\(name)")
      chmod("\(folder)/\(name)", 0o700)
    }
    return folder
  }

  /// The shell command that runs the AWS CLI from the cache, if it is needed and PATH lacks it.
  private func absentCLI(_ context: BuildContext) throws -> String? {
    guard ExternalCommand.locate("aws").isEmpty, callsCLI else { return nil }
    let builder: PythonBuilder = PythonBuilder(runtime: "python3", context: context)
    let python: String = try builder.installer().python.executable
    let arguments: [String] = [python, "-c", String(cString: tg_program_aws_cli), try builder.install(["awscli"])]
    return "exec " + arguments.map(ExternalCommand.quoted).joined(separator: " ")
  }

  /// Whether the command calls `aws`, or a script or makefile that it names does.
  private var callsCLI: Bool {
    let quoted: [String] = text.components(separatedBy: CharacterSet(charactersIn: "'\""))
    let words: [String] = quoted + quoted.flatMap { $0.components(separatedBy: CharacterSet(charactersIn: " \n;&|()")) }
    let named: Set<String> = Set(words.map { $0 == "make" ? "Makefile" : $0 })
    func hasCall(_ code: String?) -> Bool {
      code?.range(of: #"(?<![\w./-])aws( +|["'], *["'])[a-z-]"#, options: .regularExpression) != nil
    }
    // The command may change its folder first.
    let paths: [String] = named + named.filter(BuildFiles.isFolder).flatMap { folder in named.map { "\(folder)/\($0)" } }
    return hasCall(text) || paths.contains { BuildFiles.isFile($0) && hasCall(BuildFiles.text($0)) }
  }

  /// A folder with boto3, if the command runs Python and `python3` lacks it. The hook searches it after Python's own packages.
  private func absentSDK(_ context: BuildContext) throws -> String? {
    let hasHook: Bool = variables["TIDEGATE_AWS_REDIRECT"] != nil
    guard hasHook, text.range(of: #"(^|[\s;&|])python[\d.]*\s|\.py\b"#, options: .regularExpression) != nil else { return nil }
    guard (try? ExternalCommand(["python3", "-c", "import boto3"]).run()) == nil else { return nil }
    return try PythonBuilder(runtime: "python3", context: context).install(["boto3"])
  }
}
