// Finds the properties without an effect in a resource whose section of `PropertyTable` is conditional.
import APIModel
import Runtime

/// For the reader or provisioner that has decided to create the resource here.
public enum IdleProperties {
  private static let namesMax: Int = 20

  /// - Parameter type: a resource type, which the path of an inner map may follow.
  public static func names(in properties: JSONValue, of type: String) -> [String] {
    let known: [String: PropertyTable.Property] = PropertyTable.shared.section(ofType: type)?.properties ?? [:]
    let idle: [String] = properties.members.filter { !$0.value.isNull }.map(\.name).filter { (name: String) -> Bool in
      guard let property = known[name], property.role != .noticed else { return true }
      return !property.words.isEmpty && !property.words.contains { properties[name] == JSONValue.string($0) }
    }
    return Array(idle.prefix(namesMax))
  }
}

extension Resource {
  /// - Parameter path: leads from the properties to `map`, such as `.Targets`.
  func warnOfIdleProperties(in map: Node, at path: String = "") {
    let inputs: TemplateInputs = expansion.inputs
    guard inputs.isUploaded || inputs.startsTriggers, !isBound, inputs.values[id] != "ignore" else { return }
    let known: [String] = PropertyTable.shared.section(ofType: type + path)?.names ?? []
    for name in IdleProperties.names(in: map.json, of: type + path) {
      let near: String? = known.contains(name) ? nil : NearMiss.nearest(to: name, among: known)
      warn(at: map[name], "\(Shown.text(name)) has no effect here" + (near.map { "; did you mean \($0)?" } ?? ""))
    }
  }
}
