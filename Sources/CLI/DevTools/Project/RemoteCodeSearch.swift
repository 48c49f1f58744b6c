// Finds the source of code and documents that a template expects in a bucket, where the project's own script would upload it.
import APIModel
import Builds
import CloudFormation
import Foundation
import Runtime

struct RemoteCodeSearch {
  private let remoteCode: [String: StackInventory.RemoteCode]
  /// Of included files, definitions and nested templates.
  private let addresses: Set<String>
  /// The folder and the handler of each function whose code is known.
  private let taken: Set<String>
  private let template: String
  /// Absolute.
  private let folders: [String]

  /// - Parameter origin: the project's file that the template was generated from.
  init(_ stack: ProjectStack, origin: String?) {
    // Terraform's generator has searched the project, and only generated files are beside its template.
    remoteCode = stack.settings.template.hasSuffix("/terraform.template.json") ? [:] : stack.inventory.remoteCode
    addresses = stack.inventory.remoteDocuments
    taken = Set(stack.definition.recipes.compactMap { each in each.code.map { BuildFiles.absolute($0.path) + each.handler } })
    template = BuildFiles.absolute(origin ?? stack.settings.template)
    let root: String = BuildFiles.shown(template) == template ? BuildFiles.parent(template) : BuildFiles.absolute(".")
    folders = max(remoteCode.count, addresses.count) == 0 ? [] : ProjectTree.folders(below: root).paths.map { String($0.dropLast()) }
  }

  /// By logical id. Code that several folders could stand for is left out.
  var sources: [String: String] {
    Dictionary(uniqueKeysWithValues: remoteCode.compactMap { id, code in source(of: code, id: id).map { (id, $0) } })
  }

  /// By address: the only file that has its name, in the project or else below the template's folder.
  var documents: [String: String] {
    var found: [String: String] = [:]
    for address in addresses {
      let name: String = BuildFiles.name(address)
      var files: [String] = folders.map { "\($0)/\(name)" }.filter { $0 != template && BuildFiles.exists($0) && !BuildFiles.isFolder($0) }
      if files.count > 1 { files.removeAll { !$0.hasPrefix(BuildFiles.parent(template) + "/") } }
      if addresses.count == 1, MissingValue.names(in: name).contains(where: RemoteCodeSearch.namesDefinition) {
        files = ProjectOptions.documentFiles.map { BuildFiles.parent(template) + "/" + $0 }.filter(BuildFiles.exists)
      }
      let hasRival: Bool = addresses.contains { $0 != address && BuildFiles.name($0) == name }
      if files.count == 1, !hasRival { found[StackInventory.anyAddress(like: address)] = files[0] }
    }
    return found
  }

  /// Whether a parameter is called like `ApiDefinitionLocation`. The OpenAPI document beside the template then stands for it.
  private static func namesDefinition(_ parameter: String) -> Bool {
    parameter.range(of: "(?i)api.?(def|spec|doc)|openapi|swagger", options: .regularExpression) != nil
  }

  private func source(of code: StackInventory.RemoteCode, id: String) -> String? {
    let signs: [String] = RemoteCodeSearch.signs(of: code)
    let candidates: [String] = folders.filter { folder in signs.contains { BuildFiles.exists("\(folder)/\($0)") } }
    let names: [[String]] = (code.key.components(separatedBy: "/") + [id]).map(RemoteCodeSearch.words)
    let named: [String] = candidates.filter { BuildFiles.name($0) + ".zip" == BuildFiles.name(code.key) }
    if let folder = RemoteCodeSearch.best(of: candidates, for: names) ?? (named.count == 1 ? named[0] : nil) {
      return code.isStub && taken.contains(folder + (code.handler ?? "")) ? nil : folder
    }
    let files: [String] = folders.flatMap { folder in BuildFiles.names(in: folder).map { "\(folder)/\($0)" } }
    // A packaging script often renames each module to the one of the handler.
    if candidates.isEmpty, code.runtime.hasPrefix("python"), let function = code.handler?.split(separator: ".").last {
      let modules: [String] = files.filter { $0.hasSuffix(".py") && BuildFiles.text($0)?.contains("def \(function)(") == true }
      if let module = RemoteCodeSearch.best(of: modules, for: names) { return module }
    }
    // The builder replaces a Python layer that has not been packaged by the project's own modules and requirements.
    if candidates.isEmpty, code.handler == nil, code.runtime.hasPrefix("python") {
      let isNamed: Bool = code.key.hasSuffix(".zip") && !MissingValue.occurs(in: BuildFiles.name(code.key))
      let own: [String] = folders.filter {
        BuildFiles.name($0).lowercased().contains("layer") && BuildFiles.exists($0 + "/requirements.txt")
      }
      return (own.count == 1 ? own[0] : BuildFiles.parent(template)) + "/" + (isNamed ? BuildFiles.name(code.key) : id + ".zip")
    }
    // A function whose source is elsewhere must not get the code of another one.
    let hasRival: Bool = remoteCode.values.contains { $0.handler == code.handler && $0.key != code.key }
    if candidates.count == 1, !hasRival, !taken.contains(candidates[0] + (code.handler ?? "")) { return candidates[0] }
    let archives: [String] = files.filter { $0.hasSuffix(".zip") && BuildFiles.name($0) == BuildFiles.name(code.key) }
    return archives.count == 1 ? archives[0] : nil
  }

  /// The only path whose own name is one of `names`, or else whose words make up the longest part of one.
  private static func best(of paths: [String], for names: [[String]]) -> String? {
    let scores: [Int] = paths.map { path in
      let parts: [[String]] = BuildFiles.shown(path).components(separatedBy: "/").map(words).filter { !$0.isEmpty }
      guard let own = parts.last else { return 0 }
      if names.contains(where: { $0.joined() == own.joined() }) { return .max }
      return names.filter { Set(own).isSubset(of: $0) }.map { Set($0).intersection(parts.joined()).count }.max() ?? 0
    }
    guard let top = scores.max(), top > 0, scores.count(where: { $0 == top }) == 1 else { return nil }
    return scores.firstIndex(of: top).map { paths[$0] }
  }

  /// The files of which the source folder has one.
  private static func signs(of code: StackInventory.RemoteCode) -> [String] {
    let isPython: Bool = code.runtime.hasPrefix("python")
    guard isPython || code.runtime.hasPrefix("nodejs") else { return [] }
    guard let handler = code.handler else { return [isPython ? "python" : "nodejs"] }
    let module: String = handler.split(separator: ".").dropLast().joined(separator: "/")
    return (isPython ? [".py", "/__init__.py"] : [".js", ".mjs", ".cjs", ".ts"]).map { module + $0 }
  }

  /// `GetOrderFunction`, `get-order-1.2.zip` and `get_order` have the same words.
  private static func words(_ name: String) -> [String] {
    let gaps: String = #"(?<=[a-z])(?=[A-Z])|(?i:[-_]v?\d+\.\d.*|\.(zip|py)$)"#
    let filler: String = "functions?|lambdas?|handlers?|^(src|app|index|main)$|[^a-z0-9]"
    return name.replacingOccurrences(of: gaps, with: " ", options: .regularExpression).lowercased()
      .replacingOccurrences(of: filler, with: " ", options: .regularExpression).split(separator: " ").map { String($0) }
  }
}
