// The services of a `serverless-compose.yml`, and the parameters that it passes to them.
import APIModel
import Builds
import CloudFormation
import Foundation
import Functions
import Runtime

/// `dependsOn` needs no handling, because resources are created as soon as their values are known.
struct ComposedService: Codable, Sendable {
  private static let countMax: Int = 100

  let name: String
  let file: String
  /// A value may have `${SERVICE.OUTPUT}`, `${sls:stage}` and `${env:NAME, 'default'}`.
  let parameters: [String: String]
  /// Those of `stages`, which `${param:NAME}` refers to.
  let shared: [String: String]

  static func all(in file: String, options: ProjectOptions, warn: (String) -> Void) throws -> [ComposedService] {
    let root: JSONValue = try options.document(file).root
    func check(_ section: JSONValue, known: Set<String>) {
      for member in section.members where !known.contains(member.name) { warn("\(file): `\(Shown.text(member.name))` has no effect here") }
    }
    check(root, known: ["services", "name", "stages"])
    let entries: [JSONMember] = root[at: "services"].members
    guard (1...countMax).contains(entries.count) else {
      throw FunctionError("\(file): `services` must be a map of 1 to \(countMax) services")
    }
    func texts(_ members: [JSONMember]) -> [String: String] {
      Dictionary(members.filter { $0.value != .null }.map { ($0.name, $0.value.stringValue ?? $0.value.text()) }) { $1 }
        .filter { options.parameters[$0.key] == nil }
    }
    let shared: [JSONMember] = ["default", options.parameters["stage"] ?? "dev"].flatMap {
      root[at: "stages"][at: $0][at: "params"].members
    }
    return try entries.map { entry in
      check(entry.value, known: ["path", "config", "params", "dependsOn"])
      let subject: String = "\(file): the service \(Shown.text(entry.name))"
      guard let path = entry.value[text: "path"] else { throw FunctionError("\(subject) has no `path`") }
      let folder: String = BuildFiles.absolute(path, in: BuildFiles.parent(BuildFiles.absolute(file)))
      let names: [String] = entry.value[text: "config"].map { [$0] } ?? ProjectOptions.serviceFiles + ["template.yaml", "template.yml"]
      guard let found = names.map({ BuildFiles.absolute($0, in: folder) }).first(where: BuildFiles.exists) else {
        throw FunctionError("\(subject) has no \(Shown.text(names[0])) in \(Shown.text(path)); correct its `path`")
      }
      let parameters: [String: String] = texts(shared + entry.value[at: "params"].members)
      return ComposedService(name: entry.name, file: BuildFiles.shown(found), parameters: parameters, shared: texts(shared))
    }
  }

  /// The entries for the stack's `values`, without those that refer to something unknown.
  /// - Parameter outputs: by `SERVICE.OUTPUT`.
  func values(options: ProjectOptions, outputs: [String: String]) -> [(String, String)] {
    func value(of reference: String, isNested: Bool) -> String? {
      if let quote = reference.first, "'\"".contains(quote) { return String(reference.dropFirst().prefix { $0 != quote }) }
      if Double(reference) != nil || Bool(reference) != nil { return reference }
      if ["sls:stage", "opt:stage"].contains(reference) { return options.parameters["stage"] ?? "dev" }
      let key: String = String(reference.drop { $0 != ":" }.dropFirst())
      if reference.hasPrefix("param:") {
        return options.parameters[key] ?? (shared[key] ?? parameters[key]).flatMap { isNested ? nil : resolved($0, isNested: true) }
      }
      guard reference.hasPrefix("env:") else { return outputs[reference] }
      return options.values[reference] ?? options.environment[key] ?? ProcessInfo.processInfo.environment[key]
    }
    func resolved(_ text: String, isNested: Bool) -> String? {
      let parts: [String] = text.components(separatedBy: "${")
      var result: String = parts[0]
      for part in parts.dropFirst() {
        guard let end = part.firstIndex(of: "}") else { return nil }
        let commas: Int = part[..<end].prefix { !"'\"".contains($0) }.count { $0 == "," }
        let choices: [String] = part[..<end].split(separator: ",", maxSplits: commas).map { $0.trimmingCharacters(in: .whitespaces) }
        // A default must not hide a source that is not read here, such as a file.
        let first: String? = choices.first {
          value(of: $0, isNested: isNested) != nil || !["env:", "param:"].contains(where: $0.hasPrefix)
        }
        guard let first, let found = value(of: first, isNested: isNested) else { return nil }
        result += found + part[end...].dropFirst()
      }
      return result
    }
    return parameters.compactMap { name, text in resolved(text, isNested: false).map { ("param:" + name, $0) } }
  }
}
