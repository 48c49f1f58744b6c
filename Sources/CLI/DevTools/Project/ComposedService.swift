// The services of a `serverless-compose.yml`, and the parameters that it passes to them.
import APIModel
import Builds
import CloudFormation
import Foundation
import Functions
import Runtime

/// `dependsOn` needs no handling, because resources are created as soon as their values are known.
struct ComposedService: Codable, Equatable, Sendable {
  private static let countMax: Int = 100
  private static let output: String = #"\$\{ *([\w-]+\.\w+) *(,[^${}]*)?\}"#
  /// A source that is not read here, such as SSM or a program. Its default must not hide that.
  private static let unreadSource: String = #"\$\{(?! *(env|opt|param|sls|aws|file|output)[:(])|\.[cm]?[jt]s['"]?\)"#

  let name: String
  let file: String
  let composeFile: String
  /// A value may have `${SERVICE.OUTPUT}` and the variables of a `serverless.yml`.
  let parameters: [String: String]
  /// Those of `stages`, which `${param:NAME}` refers to.
  let shared: [String: String]

  static func all(in file: String, options: ProjectOptions, context: BuildContext) throws -> [ComposedService] {
    let root: JSONValue = try options.document(file).root
    func check(_ section: JSONValue, known: Set<String>) {
      for member in section.members where !known.contains(member.name) {
        context.note("warning: \(file): `\(Shown.text(member.name))` has no effect here")
      }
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
      let candidates: [String] = names.map { BuildFiles.absolute($0, in: folder) }
      guard let found = candidates.first(where: BuildFiles.exists) else {
        context.inputs.formUnion(candidates)
        throw FunctionError("\(subject) has no \(Shown.text(names[0])) in \(Shown.text(path)); correct its `path` or `config`")
      }
      let parameters: [String: String] = texts(shared + entry.value[at: "params"].members)
      return ComposedService(
        name: entry.name, file: BuildFiles.shown(found), composeFile: file, parameters: parameters, shared: texts(shared))
    }
  }

  /// Version 4 of the framework loads these into the process that then reads each service.
  static func variables(besides file: String, options: ProjectOptions) -> [String: String] {
    options.service(DefinitionDocument(file: file, root: ["service": "compose", "provider": ["name": "aws"]]))?.dotEnv ?? [:]
  }

  /// In version 4, a service's own parameters win. Version 3 uses the package `@serverless/compose`, which overrides them.
  func effectiveParameters(_ options: ProjectOptions) -> [String: String] {
    guard !parameters.isEmpty, let root = options.service(in: file)?.resolved else { return parameters }
    let manifest: String = BuildFiles.text(BuildFiles.parent(BuildFiles.absolute(composeFile)) + "/package.json") ?? ""
    let major: Character? = root[at: "frameworkVersion"].text().first(where: \.isNumber)
    let listsVersion3: Bool = manifest.range(of: #"@serverless/compose|"serverless": ?"[~^]?3"#, options: .regularExpression) != nil
    if major.map({ $0 < "4" }) ?? listsVersion3 { return parameters }
    let stages: [String] = ["default", root[at: "provider"][text: "stage"] ?? "dev"]
    let own: [JSONValue] = stages.flatMap { [root[at: "params"][at: $0], root[at: "stages"][at: $0][at: "params"]] }
    return parameters.filter { name, _ in own.allSatisfy { $0[at: name] == .null } }
  }

  /// The entries for the stack's `values`, without those that refer to something unknown.
  /// - Parameter outputs: by `SERVICE.OUTPUT`.
  func values(options: ProjectOptions, outputs: [String: String]) -> [(String, String)] {
    func section(_ texts: [String: String]) -> JSONValue {
      let members: [JSONMember] = texts.map { name, written in
        let text: String = written.replacingOccurrences(of: ComposedService.output, with: #"\${output:$1}"#, options: .regularExpression)
        let isRead: Bool = text.range(of: ComposedService.unreadSource, options: .regularExpression) == nil
        return JSONMember(name, .string(isRead ? text : "${output:}"))
      }
      return .object(members)
    }
    let passed: JSONValue = section(effectiveParameters(options))
    var options: ProjectOptions = options
    options.parameters["stage"] = options.parameters["stage"] ?? "dev"
    for (name, value) in outputs { for key in [name, "output:" + name] { options.values[key] = value } }
    let known: JSONValue = section(parameters.merging(shared) { $1 })
    let root: JSONValue = ["service": "compose", "provider": ["name": "aws"], "params": ["default": known], "custom": passed]
    let resolved: [JSONMember] = options.service(DefinitionDocument(file: composeFile, root: root))?.resolved[at: "custom"].members ?? []
    return resolved.filter { $0.value != .null }.map { ("param:" + $0.name, $0.value.stringValue ?? $0.value.text()) }
      .filter { !MissingValue.occurs(in: $0.1) }
  }
}
