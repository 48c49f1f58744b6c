// The arguments of `tidegate events` and `tidegate schedules`.
import ArgumentParser
import Commands

struct EventsCommand: ParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "events", abstract: "List, retry or delete the asynchronous calls of a running cluster.",
    discussion: "Example: tidegate events retry --function Orders",
    subcommands: [ListEvents.self, RetryEvents.self, DeleteEvents.self], defaultSubcommand: ListEvents.self)
}

struct EventSelection: ParsableArguments {
  @Argument(help: "The id of one event.") var id: String?
  @Option(help: ArgumentHelp("The events of this function.", valueName: "name")) var function: String?

  func requireOne() throws { if id == nil && function == nil { throw ValidationError("Pass the id of an event, or --function.") } }
}

struct ListEvents: ParsableCommand {
  enum State: String, EnumerableFlag {
    case waiting, failed

    static func help(for value: State) -> ArgumentHelp? { ArgumentHelp("Only \(value.rawValue) events.") }
  }

  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "list", abstract: "Print the newest waiting and failed events, or one event with its payload.")
  @OptionGroup var options: ConfigurationOption
  @OptionGroup var selection: EventSelection
  @Flag var state: State?
  @Option(help: "How many to show, at most 1000.") var limit: Int = 100
  @Flag(help: "Print JSON.") var json: Bool = false

  func run() throws {
    let filter: [String: String?] = ["id": selection.id, "function": selection.function, "state": state?.rawValue, "limit": String(limit)]
    throw ExitCode(EventCommands.list(filter, configuration: options.runningFile, json: json))
  }
}

struct RetryEvents: ParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(commandName: "retry", abstract: "Run failed events again.")
  @OptionGroup var options: ConfigurationOption
  @OptionGroup var selection: EventSelection

  func validate() throws { try selection.requireOne() }

  func run() throws {
    throw ExitCode(
      EventCommands.change(["id": selection.id, "function": selection.function], deletes: false, configuration: options.runningFile))
  }
}

struct DeleteEvents: ParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(commandName: "delete", abstract: "Delete failed events.")
  @OptionGroup var options: ConfigurationOption
  @OptionGroup var selection: EventSelection
  @Flag(help: "Delete waiting events instead.") var waiting: Bool = false

  func validate() throws { try selection.requireOne() }

  func run() throws {
    let filter: [String: String?] = ["id": selection.id, "function": selection.function, "state": waiting ? "waiting" : nil]
    throw ExitCode(EventCommands.change(filter, deletes: true, configuration: options.runningFile))
  }
}

struct SchedulesCommand: ParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "schedules", abstract: "List or fire the schedules of a running node.",
    discussion: "Example: tidegate schedules run Nightly",
    subcommands: [ListSchedules.self, RunSchedule.self], defaultSubcommand: ListSchedules.self)
}

struct ListSchedules: ParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "list", abstract: "Print each schedule with its last and next time.")
  @OptionGroup var options: ConfigurationOption
  @Flag(help: "Print JSON.") var json: Bool = false

  func run() throws { throw ExitCode(EventCommands.schedules(configuration: options.runningFile, json: json)) }
}

struct RunSchedule: ParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "run", abstract: "Fire a schedule now, in addition to its own times.")
  @OptionGroup var options: ConfigurationOption
  @Argument(help: "The name or id of a schedule, or the name of its function.") var schedule: String

  func run() throws { throw ExitCode(EventCommands.run(schedule: schedule, configuration: options.runningFile)) }
}
