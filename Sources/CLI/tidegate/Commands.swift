// The commands and their options, with the texts of `--help`.
import ArgumentParser
import Commands
import DevTools
import Node
import OriginService
import Runtime

/// Give each command a `commandName`. Otherwise ArgumentParser derives it by reflection, which delays every start.
struct Tidegate: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "tidegate",
    abstract: "A self-hosted API gateway.",
    discussion: """
      Exit codes: 0 success, 1 failed to start or refused, 2 forced by a second signal, 3 draining cut off requests.
      Signals to a running node: TERM or INT drains (a second one forces an exit), HUP reloads, USR1 reopens the logs, USR2 \
      upgrades the binary.
      """,
    version: Version.text,
    groupedSubcommands: HelpGroup.all.map { CommandGroup(name: $0.name, subcommands: $0.commands) })
}

struct ConfigurationOption: ParsableArguments {
  @Option(name: [.customShort("c"), .customLong("config")], help: ArgumentHelp("The configuration file.", valueName: "file"))
  var file = "tidegate.yaml"
}

struct Run: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "run", abstract: "Run a node.",
    discussion: """
      A small master process opens the sockets and supervises one serving process. If that process crashes, the master restarts it on the \
      same sockets within a second and writes a crash report to the node's data folder.

      Example: tidegate run --config tidegate.yaml
      """)
  @OptionGroup var options: ConfigurationOption

  func run() throws { throw ExitCode(NodeCommands.run(configuration: options.file)) }
}

struct Serve: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "serve", abstract: "The serving process; started by `run`.", shouldDisplay: false)
  @OptionGroup var options: ConfigurationOption

  @Flag(help: .hidden) var development: Bool = false

  func run() throws { throw ExitCode(development ? DevCommand.serve() : Server.run(configuration: options.file)) }
}

struct Validate: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "validate", abstract: "Check a configuration file with the same checks as `run` and `reload`.",
    discussion: """
      Prints every error with its file, line and key path. Exit code 0: the configuration is valid.

      Example: tidegate validate --config tidegate.yaml
      """)
  @OptionGroup var options: ConfigurationOption
  @Flag(name: .shortAndLong, help: "Print only errors.")
  var quiet = false

  func run() throws { throw ExitCode(NodeCommands.validate(configuration: options.file, quiet: quiet)) }
}

struct Reload: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "reload", abstract: "Reload a running node's configuration and deploy changed OpenAPI documents to all nodes.",
    discussion: """
      Connects to the admin address in the configuration file. An invalid file changes nothing: its errors are printed and the exit code \
      is 1. The exit code is also 1 if another node deployed the same API at the same time. A document that has not changed since its \
      last deployment is not deployed again.

      Example: tidegate reload --wait 5s
      """)
  @OptionGroup var options: ConfigurationOption
  @Flag(help: "Deploy documents even if they are unchanged or another node has deployed a newer revision.") var force = false
  @Option(help: ArgumentHelp("How long to wait for the other nodes, at most 5s.", valueName: "duration")) var wait: String?
  @Flag(help: "Print JSON.") var json = false

  func run() throws { throw ExitCode(NodeCommands.reload(configuration: options.file, force: force, wait: wait, json: json)) }
}

struct DeploymentsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "deployments", abstract: "List the deployed APIs and the nodes that serve them.",
    discussion: """
      Connects to the admin address in the configuration file.

      Example: tidegate deployments --json
      """)
  @OptionGroup var options: ConfigurationOption
  @Flag(help: "Print JSON.") var json = false

  func run() throws { throw ExitCode(NodeCommands.deployments(configuration: options.file, json: json)) }
}

struct Healthcheck: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "healthcheck", abstract: "Check whether a running node is ready (exit code 0 or 1), for container health checks.",
    discussion: "Example: tidegate healthcheck --config tidegate.yaml")
  @OptionGroup var options: ConfigurationOption

  func run() throws { throw ExitCode(NodeCommands.healthcheck(configuration: options.file)) }
}

struct Members: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "members", abstract: "List the nodes of the cluster as a running node sees them.",
    discussion: """
      Connects to the admin address in the configuration file. States: alive, suspect, dead, left.

      Example: tidegate members --json
      """,
    subcommands: [ForgetMember.self])
  @OptionGroup var options: ConfigurationOption
  @Flag(help: "Print JSON.") var json = false

  func run() throws { throw ExitCode(NodeCommands.members(configuration: options.file, json: json)) }
}

struct Leave: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "leave", abstract: "Make a running node leave its cluster.",
    discussion: """
      The node keeps serving on its own until it is restarted. To stop a node, send it TERM: it drains, then leaves.

      Example: tidegate leave --config tidegate.yaml
      """)
  @OptionGroup var options: ConfigurationOption

  func run() throws { throw ExitCode(NodeCommands.leave(configuration: options.file)) }
}

struct Purge: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "purge", abstract: "Purge the response cache on all nodes.",
    discussion: """
      Connects to the admin address in the configuration file. Prints the nodes that have applied the purge and those that are pending. \
      Pending nodes are alive but slow, and still receive the purge. A node that is down applies it before it serves from its cache \
      again. Exit code 0: purged.

      Example: tidegate purge --tag products
      """)
  @OptionGroup var options: ConfigurationOption
  @Option(help: "Purge this URL: http://host/path?query. Write // instead of http:// for both schemes.") var url: String?
  @Option(help: "Purge all URLs with this prefix.") var prefix: String?
  @Option(help: "Purge all responses with this tag in Cache-Tag or Surrogate-Key.") var tag: String?
  @Flag(help: "Purge the whole cache.") var all = false
  @Flag(help: "Mark entries stale instead of removing them. They are revalidated before they are served again.") var soft = false
  @Option(help: ArgumentHelp("How long to wait for the other nodes, at most 5s.", valueName: "duration")) var wait: String?
  @Flag(help: "Print JSON.") var json = false

  private var wishes: [NodeCommands.PurgeWish] {
    [url.map { .url($0) }, prefix.map { .prefix($0) }, tag.map { .tag($0) }, all ? .all : nil].compactMap { $0 }
  }

  func validate() throws {
    if wishes.count != 1 { throw ValidationError("specify what to purge: exactly one of --url, --prefix, --tag and --all") }
  }

  func run() throws {
    throw ExitCode(NodeCommands.purge(configuration: options.file, wishes[0], soft: soft, wait: wait, json: json))
  }
}

struct CacheCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "cache", abstract: "Inspect the response cache of a running node.",
    discussion: "Example: tidegate cache inspect http://localhost:8080/products", subcommands: [InspectCache.self])
}

struct InspectCache: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "inspect", abstract: "Print the cache entries for a URL, without bodies, and the node that owns them.",
    discussion: """
      Connects to the admin address in the configuration file. Each node shows its own entries; the first node in the ranking is the \
      owner. If the route's `key.headers` or the response's Vary lists headers, pass the request's values with `--header`.
      """)
  @OptionGroup var options: ConfigurationOption
  @Argument(help: "http://host/path?query") var url: String
  @Option(name: [.customShort("H"), .customLong("header")], help: "A request header, 'Name: value'; may be repeated.")
  var headers: [String] = []
  @Flag(help: "Print JSON.") var json = false

  func run() throws {
    throw ExitCode(NodeCommands.inspectCache(configuration: options.file, url: url, headers: headers, json: json))
  }
}

struct Keys: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "keys", abstract: "Generate a key, or list the ids of the keys in use.",
    discussion: """
      To rotate cluster keys without downtime, edit every node's file three times: add the new key after the old one, move it first, \
      then remove the old key. Run `tidegate reload` after each step.

      Example: tidegate keys generate
      """,
    subcommands: [ListKeys.self, GenerateKey.self, ShowStorageKeys.self])
}

struct ListKeys: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "list", abstract: "Print the ids of a running node's cluster keys. The first key encrypts.")
  @OptionGroup var options: ConfigurationOption
  @Flag(help: "Print JSON.") var json = false

  func run() throws { throw ExitCode(NodeCommands.keys(configuration: options.file, json: json)) }
}

struct GenerateKey: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "generate", abstract: "Print a new key for `cluster.keys` or `node.storage_keys`.")

  func run() throws { throw ExitCode(NodeCommands.generateKey()) }
}

struct ShowStorageKeys: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "storage", abstract: "Show how the data folder is encrypted, and which storage keys it still needs.",
    discussion: "The exit code is 1 if the folder does not match `node.storage_keys`. The node may be running or stopped.")
  @OptionGroup var options: ConfigurationOption

  func run() throws { throw ExitCode(StorageKeysCommand.run(configuration: options.file)) }
}

struct OriginCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "origin", abstract: "Run a small HTTP backend for testing.",
    discussion: """
      Paths: /get, /anything, /status/{code}, /delay/{seconds}, /bytes/{n}, /stream/{n}, /cache/{seconds}, /headers, /health, and a \
      WebSocket echo at /ws. The X-Origin header of every response identifies the backend.

      Example: tidegate origin --listen 127.0.0.1:9002
      """)
  @Option(name: .shortAndLong, help: ArgumentHelp("The address to listen on.", valueName: "address"))
  var listen = "127.0.0.1:9001"
  @Flag(name: .shortAndLong, help: "Do not print the address.")
  var quiet = false

  func run() throws { throw ExitCode(OriginServer.run(listen: listen, quiet: quiet)) }
}

struct VersionCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "version", abstract: "Print the version and the commit.",
    discussion: "Example: tidegate version")

  func run() { print(Version.text) }
}

struct Completions: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "completions", abstract: "Print a completion script for your shell.",
    discussion: "Example: tidegate completions bash > /etc/bash_completion.d/tidegate")
  @Argument(help: "bash, zsh or fish.")
  var shell: String

  func run() throws {
    guard let kind = CompletionShell(rawValue: shell) else { throw ValidationError("unknown shell `\(shell)`; use bash, zsh or fish") }
    print(Tidegate.completionScript(for: kind))
  }
}
