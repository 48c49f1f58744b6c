// Connects the templates of a project as its deployment script would.
import APIModel
import Builds
import CloudFormation
import Config
import Node
import Runtime

struct StackLinks {
  let stacks: [ProjectStack]
  private let offers: [StackOffers]
  private(set) var warnings: [String] = []

  init(_ stacks: [ProjectStack]) {
    self.stacks = stacks
    offers = stacks.map(\.offers)
  }

  /// The stacks, each under the name that another one expects in the names of its functions.
  mutating func renamed() throws(DefinitionFileFault) -> [ProjectStack] {
    var result: [ProjectStack] = stacks
    let called: Set<String> = Set(stacks.flatMap(\.outsideFunctions))
    let absent: Set<String> = called.subtracting(stacks.flatMap(\.functionNames))
    for (index, stack) in stacks.enumerated() {
      // A stack that works under its name keeps it.
      guard stack.sam.stackName == nil, stack.definition.apis.isEmpty, called.isDisjoint(with: stack.functionNames) else { continue }
      let names: Set<String> = Set(absent.compactMap { offers[index].stackName(declaring: $0) })
      guard names.count == 1, let name = names.first, !result.contains(where: { $0.settings.name == name }) else { continue }
      var trial: ProjectStack = stack
      trial.settings.name = Configuration.Stack.plainName(name)
      try trial.expand()
      guard !absent.isDisjoint(with: trial.functionNames) else { continue }
      let file: String = Shown.text(trial.settings.template)
      // Stored data is found by the stack's name.
      if stack.inventory.resources.contains(where: { DataResource($0, stack: "") != nil }) {
        let step: String = "set stack_name in its samconfig.toml; resources that are named after the stack then start empty"
        warnings.append("another template expects \(file) to be the stack \(trial.settings.name); \(step)")
        continue
      }
      warnings.append("\(file) is served as the stack \(trial.settings.name), as another template expects")
      result[index] = trial
    }
    try StackLinks.distinguishExportedFunctions(in: &result)
    for name in Set(result.flatMap(\.functionNames)).sorted() {
      let files: [String] = result.filter { $0.functionNames.contains(name) }.map { Shown.text($0.settings.template) }
      guard files.count > 1 else { continue }
      warnings.append("\(files.joined(separator: " and ")) share the function name \(Shown.text(name)); rename a function or its service")
    }
    return result
  }

  /// An unnamed function is called after its logical id, so another stack cannot tell two with the same id apart by their outputs.
  private static func distinguishExportedFunctions(in stacks: inout [ProjectStack]) throws(DefinitionFileFault) {
    let counts: [String: Int] = Dictionary(stacks.flatMap(\.functionNames).map { ($0, 1) }, uniquingKeysWith: +)
    for (index, stack) in stacks.enumerated() {
      let exported: Set<Substring> = Set(stack.knownOutputs.values.flatMap { $0.split { ":/".contains($0) } })
      for function in stack.definition.functions where counts[function.logicalID, default: 0] > 1 {
        guard function.definition.name == function.logicalID, exported.contains(function.logicalID[...]) else { continue }
        stacks[index].settings.values[function.logicalID + ".NameSuffix"] = "\(index + 1)"
      }
      if stacks[index].settings != stack.settings { try stacks[index].expand() }
    }
  }

  /// What other stacks offer for the values that this one lacks. A value is nil until its resource exists.
  mutating func values(for stack: ProjectStack) -> [String: String?] {
    let own: Int? = stacks.firstIndex { $0.settings.name == stack.settings.name }
    let needs: [String: String] = stack.needs.merging(stack.blankLinks.map { ($0, $0) }) { known, _ in known }
    var values: [String: String?] = [:]
    for (name, source) in needs.sorted(by: <) where stack.settings.values[name] == nil {
      for scheme in stacks.compactMap({ $0.inventory.authorizers[name] }) { values[name + ".Scheme"] = scheme.text() }
      guard let wanted = stack.offerName(of: source), let offer = StackOffers.find(wanted, among: offers, for: own).first else { continue }
      let file: String = Shown.text(stacks[offer.index].settings.template)
      if offers[offer.index].exactValue(wanted) == nil, !wanted.hasPrefix("function:") {
        // A template that imports this export under its real name means another stack.
        let names: [String] = Array(needs.values) + stack.settings.values.keys
        let prefix: String = stacks[offer.index].settings.name
        let alike: [String] = names.filter { $0.hasPrefix(prefix) && wanted.hasSuffix($0.dropFirst(prefix.count)) }
        if alike.contains(where: { offers[offer.index].exactValue($0) == offer.value }) { continue }
        warnings.append("\(Shown.text(name)) gets the export of \(file) that differs only in its stack's name; set it with --value")
      }
      if wanted != source { warnings.append("the parameter \(Shown.text(name)) gets the output of \(file); set it with --parameter") }
      var provider: LocalValues = LocalValues(stacks[offer.index])
      let text: String = provider.filling(.string(offer.value)).stringValue ?? ""
      values.updateValue(MissingValue.occurs(in: text) ? nil : text, forKey: name)
      warnings += provider.warnings(for: "other stacks") { provider.serverStep(for: $0) != nil }
    }
    return values
  }
}
