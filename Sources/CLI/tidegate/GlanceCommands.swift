// The commands that show a running cluster, with the texts of `--help`.
import ArgumentParser
import Commands

struct Status: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "status", abstract: "Print the cluster's status: nodes, endpoints, and the busiest routes of the last five minutes.",
    discussion: """
      Connects to the admin address in the configuration file. Exit code 0: all nodes and endpoints are healthy.

      Example: tidegate status --can-stop
      """)
  @OptionGroup var options: ConfigurationOption
  @Flag(help: "Only check whether this node can be stopped without endangering records or changes. Exit code 0: it can.")
  var canStop: Bool = false

  func run() throws {
    throw ExitCode(canStop ? RecordCommands.canStop(configuration: options.file) : NodeCommands.status(configuration: options.runningFile))
  }
}

struct Top: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "top", abstract: "Show the output of `status`, refreshed every second, until Ctrl-C.",
    discussion: """
      Uses color only on a terminal, and only if NO_COLOR is not set.

      Example: tidegate top --count 10
      """)
  @OptionGroup var options: ConfigurationOption
  @Option(name: .shortAndLong, help: ArgumentHelp("The time between refreshes.", valueName: "seconds")) var interval = 1.0
  @Option(name: [.customShort("n"), .customLong("count")], help: "Exit after this many refreshes.") var count: Int?

  func validate() throws {
    if !(0.1...3600).contains(interval) { throw ValidationError("--interval must be between 0.1 and 3600 seconds") }
    if let count, count < 1 { throw ValidationError("--count must be at least 1") }
  }

  func run() throws { throw ExitCode(NodeCommands.top(configuration: options.runningFile, seconds: interval, count: count)) }
}

struct Stats: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "stats", abstract: "Print the statistics of a running node, or of all nodes.",
    discussion: """
      Connects to the admin address in the configuration file.

      Example: tidegate stats --cluster
      """)
  @OptionGroup var options: ConfigurationOption
  @Flag(help: "Print the statistics of every node, by name.") var cluster = false
  @Flag(help: "Print JSON.") var json = false

  func run() throws { throw ExitCode(NodeCommands.stats(configuration: options.runningFile, cluster: cluster, json: json)) }
}

struct ListFunctions: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "functions", abstract: "List the functions of a running node, each with its origin.",
    discussion: """
      Connects to the admin address in the configuration file.

      Example: tidegate functions --json
      """)
  @OptionGroup var options: ConfigurationOption
  @Flag(help: "Print JSON.") var json = false

  func run() throws { throw ExitCode(NodeCommands.functions(configuration: options.runningFile, json: json)) }
}

struct ListKubernetes: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "kubernetes", abstract: "List the listeners, routes and backends that a running node serves from Kubernetes.",
    discussion: """
      Connects to the admin address in the configuration file.

      Example: tidegate kubernetes --search shop
      """)
  @OptionGroup var options: ConfigurationOption
  @Option(help: ArgumentHelp("List only routes and backends with this text in their name or host.", valueName: "text"))
  var search: String = ""
  @Flag(help: "Print JSON.") var json: Bool = false

  func run() throws { throw ExitCode(NodeCommands.kubernetes(configuration: options.runningFile, search: search, json: json)) }
}
