// The options of `tidegate tail`.
import ArgumentParser
import Commands

struct Tail: ParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "tail", abstract: "Print the requests of all nodes as they end, until Ctrl-C.",
    discussion: """
      Under `tidegate dev` every request is recorded. Elsewhere this starts a capture, which is audited, masks credentials, and ends with \
      the command. It follows a running capture that records what you ask for; otherwise it needs --replace.

      Example: tidegate tail --status 5xx
      """)
  @OptionGroup var options: ConfigurationOption
  @Option(help: ArgumentHelp("Only this API, by name or id.", valueName: "name")) var api: String?
  @Option(help: ArgumentHelp("Only this stage.", valueName: "name")) var stage: String?
  @Option(help: ArgumentHelp("Only this route, such as 'GET /pets/{id}'.", valueName: "key")) var route: String?
  @Option(help: "Only this HTTP method.") var method: String?
  @Option(help: ArgumentHelp("Only paths that begin like this.", valueName: "prefix")) var path: String?
  @Option(help: "Only this status: 401, 5xx or errors.") var status: String?
  @Option(help: "Exit after this many seconds. A capture's default is 300.") var seconds: Int?
  @Option(name: [.customShort("n"), .long], help: "Exit after this many requests. A capture's default is 100.") var count: Int?
  @Flag(help: "Also record bodies, events and results, and print them. Implies --verbose.") var bodies: Bool = false
  @Flag(name: .shortAndLong, help: "Also print each request's steps, headers, function calls and log lines.") var verbose: Bool = false
  @Flag(help: "Replace a running capture and its records.") var replace: Bool = false
  @Flag(help: "Print each request in detail as one line of JSON.") var json: Bool = false

  func run() throws {
    let filters: [String: String?] = ["api": api, "stage": stage, "route": route, "method": method, "path": path, "status": status]
    let tail: RequestTail = RequestTail(
      filters: filters.compactMapValues(\.self), seconds: seconds, count: count, bodies: bodies,
      form: json ? .json : verbose || bodies ? .detail : .line)
    if let fault = tail.fault { throw ValidationError(fault) }
    throw ExitCode(tail.run(configuration: options.runningFile, replaces: replace))
  }
}
