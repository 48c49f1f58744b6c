// The command `build`, with the texts of `--help`.
import ArgumentParser
import Builds

struct Build: ParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "build", abstract: "Install the dependencies of a template's functions and compile them, for production.",
    discussion: """
      A node never builds. Run this on a machine with the nodes' architecture and interpreters, and name the output folder in the \
      stack's `build` key. Exit code 1: something could not be installed or compiled, and the earlier build is unchanged.

      Example: tidegate build template.yaml --output build
      """)
  @Argument(help: "A template, a serverless.yml or a cdk.out folder. By default, the one in the current folder.") var template: String?
  @Option(name: .shortAndLong, help: ArgumentHelp("Where to write. By default .tidegate/build beside the template.", valueName: "folder"))
  var output: String?
  @Option(name: .customLong("parameter"), help: ArgumentHelp("A value for a template parameter.", valueName: "name=value"))
  var parameters: [Assignment] = []
  @Option(name: .customLong("value"), help: ArgumentHelp("A value that is reported as missing.", valueName: "name=value"))
  var values: [Assignment] = []
  @Flag(help: "Warn, instead of failing, if a lock file cannot be followed.") var allowUnlocked: Bool = false
  @Option(help: ArgumentHelp("A function that you build yourself.", valueName: "logical-id")) var skip: [String] = []

  func run() throws {
    var command: BuildCommand = BuildCommand()
    (command.template, command.output) = (template, output)
    (command.project.parameters, command.project.values) = (Assignment.dictionary(parameters), Assignment.dictionary(values))
    command.allowsUnlocked = allowUnlocked
    command.skipped = skip
    throw ExitCode(command.run())
  }
}
