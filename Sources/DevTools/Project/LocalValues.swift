// Values that `tidegate dev` makes up where neither the user nor the local server has one.
import APIModel
import CloudFormation
import Foundation
import Runtime

/// They are for functions' variables and for data resources, not for an API's access rules.
struct LocalValues {
  private let inventory: StackInventory
  /// The logical ids of resources that exist neither in the gateway nor in the local server.
  private let foreign: Set<String>
  /// The attributes of those that `filling` has replaced.
  private(set) var replaced: Set<String> = []

  init(_ stack: ProjectStack) {
    inventory = stack.inventory
    foreign = Set(inventory.resources.filter { DataResource($0, stack: "") == nil }.map(\.logicalID))
  }

  /// For a parameter without a default. Nil if its value could decide who may call an API.
  func value(ofParameter name: String) -> String? {
    guard inventory.plainParameters.contains(name), let declaration = inventory.parameters.first(where: { $0.name == name })?.value,
      declaration["Type"]?.stringValue?.hasPrefix("AWS::SSM") != true
    else { return nil }
    if let first = declaration["AllowedValues"]?[0] ?? declaration["MinValue"] { return first.stringValue ?? first.text() }
    let lower: String = name.lowercased()
    if declaration["Type"] == "Number" { return "1" }
    if ["origin", "url"].contains(where: { lower.contains($0) }) { return "http://localhost" }
    return ["stage", "env"].contains { lower.contains($0) } ? "dev" : lower
  }

  /// A variable or a data resource's property, without markers for roles, log groups and resources that exist only at AWS.
  mutating func filling(_ value: JSONValue) -> JSONValue {
    switch value {
    case .array(let items): return .array(items.map { filling($0) })
    case .object(let members): return .object(members.map { JSONMember($0.name, filling($0.value)) })
    case .null, .bool, .number: return value
    case .string(var text):
      for name in MissingValue.names(in: text) {
        guard let known = inventory.derivedValues[name] ?? placeholder(name) else { continue }
        text = text.replacingOccurrences(of: MissingValue.marker(name), with: known)
      }
      return .string(text)
    }
  }

  private mutating func placeholder(_ name: String) -> String? {
    let owners: [String] = inventory.resources.map(\.logicalID).filter { name == $0 || name.hasPrefix($0 + ".") }
    guard let owner = owners.max(by: { $0.count < $1.count }), foreign.contains(owner) else { return nil }
    replaced.insert(name)
    // RFC 6761 §6.4: if it is used as a host name, it never resolves.
    return name.lowercased() + ".invalid"
  }
}
