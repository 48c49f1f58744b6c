// Finds the source of code and documents that a template expects in a bucket, where the project's own script would upload it.
import APIModel
import Builds
import CloudFormation
import Foundation
import Runtime

struct RemoteCodeSearch {
  private let remoteCode: [String: StackInventory.RemoteCode]
  /// Of included files, definitions and nested templates.
  private let addresses: [String]
  private let template: String
  /// Absolute.
  private let folders: [String]

  /// - Parameter origin: the project's file that the template was generated from.
  init(_ stack: ProjectStack, origin: String?) {
    remoteCode = stack.inventory.remoteCode
    addresses = stack.missingNames.filter { $0.hasPrefix("s3://") || $0.hasPrefix("https://") && $0.contains(".amazonaws.com/") }
    template = BuildFiles.absolute(origin ?? stack.settings.template)
    let root: String = BuildFiles.shown(template) == template ? BuildFiles.parent(template) : BuildFiles.absolute(".")
    folders = max(remoteCode.count, addresses.count) == 0 ? [] : ProjectSearch.folders(below: root).paths.map { String($0.dropLast()) }
  }

  /// By logical id. Code that several folders could stand for is left out.
  var sources: [String: String] {
    Dictionary(uniqueKeysWithValues: remoteCode.compactMap { id, code in source(of: code, id: id).map { (id, $0) } })
  }

  /// By address: the only file of the project that has its name.
  var documents: [String: String] {
    var found: [String: String] = [:]
    for address in Set(addresses) {
      let name: String = BuildFiles.name(address)
      let files: [String] = folders.map { "\($0)/\(name)" }.filter { $0 != template && BuildFiles.exists($0) && !BuildFiles.isFolder($0) }
      let hasRival: Bool = addresses.contains { $0 != address && BuildFiles.name($0) == name }
      if files.count == 1, !hasRival { found[address] = files[0] }
    }
    return found
  }

  private func source(of code: StackInventory.RemoteCode, id: String) -> String? {
    let signs: [String] = RemoteCodeSearch.signs(of: code)
    let candidates: [String] = folders.filter { folder in signs.contains { BuildFiles.exists("\(folder)/\($0)") } }
    let names: [String] = (code.key.components(separatedBy: "/") + [id]).map(RemoteCodeSearch.stem)
    let named: [String] = candidates.filter { folder in
      let name: String = BuildFiles.name(folder)
      return names.contains(RemoteCodeSearch.stem(name == "src" ? BuildFiles.name(BuildFiles.parent(folder)) : name))
    }
    if named.count == 1 { return named[0] }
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
    return candidates.count == 1 && !hasRival ? candidates[0] : nil
  }

  /// The files of which the source folder has one.
  private static func signs(of code: StackInventory.RemoteCode) -> [String] {
    let isPython: Bool = code.runtime.hasPrefix("python")
    guard isPython || code.runtime.hasPrefix("nodejs") else { return [] }
    guard let handler = code.handler else { return [isPython ? "python" : "nodejs"] }
    let module: String = handler.split(separator: ".").dropLast().joined(separator: "/")
    return (isPython ? [".py", "/__init__.py"] : [".js", ".mjs", ".cjs", ".ts"]).map { module + $0 }
  }

  /// `GetOrderFunction`, `get-order-1.2.zip` and `get_order` have the same stem.
  private static func stem(_ name: String) -> String {
    name.lowercased().replacingOccurrences(of: #"[-_]v?\d+\.\d.*|\.zip$|function|lambda|[^a-z0-9]"#, with: "", options: .regularExpression)
  }
}
