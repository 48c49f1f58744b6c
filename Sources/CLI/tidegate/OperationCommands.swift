// The commands for upgrades, backups and the demo, with the texts of `--help`.
import ArgumentParser
import Commands
import DevTools

struct Upgrade: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "upgrade", abstract: "Switch a running node to a newly installed binary, without closing its sockets.",
    discussion: """
      Install the new binary at the path from which the node was started, then run this command or send the node USR2. The new binary \
      first checks the configuration and the data folder. If it then fails to become ready, the previous one is started again. \
      Exit code 0: the new binary serves.

      Example: tidegate upgrade --config tidegate.yaml
      """)
  @OptionGroup var options: ConfigurationOption

  func run() throws { throw ExitCode(UpgradeCommand.run(configuration: options.file)) }
}

/// Earlier releases run this command of their successor, so its name and options must not change.
struct CheckUpgrade: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "check-upgrade", abstract: "Check that this binary can take over a node.", shouldDisplay: false)
  @OptionGroup var options: ConfigurationOption

  func run() throws { throw ExitCode(UpgradeCommand.check(configuration: options.file)) }
}

struct Backup: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "backup", abstract: "Write an archive of the cluster's deployments, function code, keys, quota usage and certificates.",
    discussion: """
      Run it on the machine of any one node; it reads that node's data folder and does not disturb the node. The archive holds secrets. \
      The configuration file, the cache, the metrics history and waiting asynchronous events are not in it. The command prints how \
      current the archive is, and fails if the node is cut off from its cluster or behind it.

      Example: tidegate backup backup.zip
      """)
  @OptionGroup var options: ConfigurationOption
  @Argument(help: "The zip file to create.") var archive: String
  @Flag(help: "Write the archive anyway if the node is cut off or behind, as after the loss of a majority.") var allowStale: Bool = false

  func run() throws { throw ExitCode(BackupCommand.run(configuration: options.file, archive: archive, allowsStale: allowStale)) }
}

struct Restore: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "restore", abstract: "Restore a backup into the data folder of a stopped node.",
    discussion: """
      Restore on one node and start it, then start the others with empty data folders. A damaged archive is refused before anything \
      changes.

      Example: tidegate restore backup.zip --verify
      """)
  @OptionGroup var options: ConfigurationOption
  @Argument(help: "A file that `tidegate backup` wrote.") var archive: String
  @Flag(help: "Move existing stores into a subfolder instead of refusing.") var replace: Bool = false
  @Flag(help: "Only check the archive. Needs no configuration.") var verify: Bool = false
  @Flag(help: "Start with triggers and schedules paused, until `tidegate resume`.") var pauseTriggers: Bool = false

  func validate() throws { if verify && pauseTriggers { throw ValidationError("--verify restores nothing, so it cannot pause triggers.") } }

  func run() throws {
    throw ExitCode(
      RestoreCommand.run(configuration: options.file, archive: archive, replaces: replace, onlyVerifies: verify, pauses: pauseTriggers))
  }
}

struct Resume: ParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "resume", abstract: "Resume the triggers and schedules that a restore has paused, on all nodes.",
    discussion: "Example: tidegate resume --config tidegate.yaml")
  @OptionGroup var options: ConfigurationOption

  func run() throws { throw ExitCode(RecordCommands.resume(configuration: options.file)) }
}

struct ForgetMember: ParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "forget", abstract: "Remove a dead node from the cluster for good.",
    discussion: "Run it on any one node. A node that is alive is refused, and one that starts again under this name joins as usual.")
  @OptionGroup var options: ConfigurationOption
  @Argument(help: "The node's name.") var name: String

  func run() throws { throw ExitCode(RecordCommands.forget(member: name, configuration: options.file)) }
}

struct Recover: ParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "recover", abstract: "Make a cluster take changes again after most of its voters are lost for good.",
    discussion: """
      Run it on one surviving node while all survivors run. Changes that had not reached them are lost; the command prints the time of \
      the last one that is kept. It refuses if the cluster has a leader. Do not use it if the other nodes are only cut off.

      Example: tidegate recover --config tidegate.yaml
      """)
  @OptionGroup var options: ConfigurationOption

  func run() throws { throw ExitCode(RecordCommands.recover(configuration: options.file)) }
}

struct Demo: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "demo", abstract: "Run a cluster of three nodes and two backends on this machine, until Ctrl-C.",
    discussion: """
      Everything listens on 127.0.0.1, and all files are in a temporary folder. If a port is taken, another one is used.

      Example: tidegate demo
      """)

  @Flag(help: .hidden) var asFunction: Bool = false

  func run() throws { throw ExitCode(asFunction ? DemoFunction.run() : DemoCommand.run()) }
}
