// Finds a mistyped command or option in a command line that has failed, and suggests the nearest.
import ArgumentParser
import Foundation
import Runtime

struct TypedCommand {
  /// The part of ArgumentParser's help dump that names a command's options.
  private struct HelpDump: Decodable {
    struct Name: Decodable {
      let kind: String
      let name: String
    }
    struct Parameter: Decodable { let names: [Name]? }
    struct Command: Decodable { let arguments: [Parameter]? }

    let command: Command
  }

  /// The innermost command that was spelled correctly, and the arguments after it.
  private let command: any ParsableCommand.Type
  private let rest: [String]

  init(_ arguments: [String]) {
    var found: any ParsableCommand.Type = Tidegate.self
    var words: ArraySlice<String> = arguments.dropFirst(arguments.first == "help" ? 1 : 0)
    while let word = words.first, let next = found.configuration.subcommands.first(where: { $0._commandName == word }) {
      found = next
      words.removeFirst()
    }
    command = found
    rest = Array(words.prefix { $0 != "--" })
  }

  var commandSuggestion: String? {
    guard let word = rest.first, !word.hasPrefix("-") else { return nil }
    var known: [String] = command.configuration.subcommands.filter { $0.configuration.shouldDisplay }.map { $0._commandName }
    if command is Tidegate.Type { known.append("help") }
    return TypedCommand.suggestion(for: word, kind: "command", among: known)
  }

  /// ArgumentParser's own suggestion is lost when the typo also leaves a required option unset.
  private var optionSuggestion: String? {
    let owner: any ParsableCommand.Type = command.configuration.defaultSubcommand ?? command
    guard let dump = try? JSONDecoder().decode(HelpDump.self, from: Data(owner._dumpHelp().utf8)) else { return nil }
    let names: [HelpDump.Name] = (dump.command.arguments ?? []).flatMap { $0.names ?? [] }
    let known: [String] = names.filter { $0.kind == "long" }.map { "--" + $0.name } + ["--version"]
    for argument in rest where argument.hasPrefix("-") {
      let word: String = String(argument.prefix { $0 != "=" })
      if word.count > 2, let found = TypedCommand.suggestion(for: word, kind: "option", among: known) { return found }
    }
    return nil
  }

  /// A usage error in which the typo, if there is one, replaces the cause that ArgumentParser names.
  func explaining(_ message: String) -> String {
    guard let suggestion = commandSuggestion ?? optionSuggestion, let usage = message.range(of: "\nUsage: ", options: .backwards) else {
      return message
    }
    return "Error: \(suggestion)\(message[usage.lowerBound...])"
  }

  private static func suggestion(for word: String, kind: String, among known: [String]) -> String? {
    guard !word.isEmpty, !known.contains(word) else { return nil }
    let meant: String? = NearMiss.nearest(to: word, among: known) ?? known.first { $0.hasPrefix(word) }
    return meant.map { "Unknown \(kind) '\(word)'. Did you mean '\($0)'?" }
  }
}
