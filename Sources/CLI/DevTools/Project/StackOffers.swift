// The values that one template of a project has for the others.
import CloudFormation
import Runtime

struct StackOffers {
  /// Exports, parameters in Parameter Store as `ssm:NAME`, and outputs as the Serverless Framework's `cf:STACK.OUTPUT`.
  /// Also functions as `function:NAME`, and outputs as `output:name` and `output:stackname`, for a parameter of that name.
  private var values: [String: String]
  /// The exports whose names start with the stack's name, by the rest. That name is often chosen only at deployment.
  private var endings: [Substring: String] = [:]
  /// What follows the stack's name in the names of its functions.
  private let functionEndings: [Substring]

  init(_ inventory: StackInventory, stack: String) {
    values = inventory.exports
    functionEndings = inventory.resources.compactMap(\.functionName).filter { $0.hasPrefix(stack + "-") }.map { $0.dropFirst(stack.count) }
    for (name, value) in values where name.hasPrefix(stack) { endings[name.dropFirst(stack.count)] = value }
    for (name, value) in inventory.outputs { values["cf:\(stack).\(name)"] = value }
    for (name, value) in inventory.outputs where !inventory.parameters.contains(where: { $0.name == name }) {
      for prefix in ["", stack.filter(\.isLetter)] { values["output:" + (prefix + name).lowercased()] = value }
    }
    for name in inventory.resources.compactMap(\.functionName) { values["function:" + name] = name }
    for key in inventory.layers.keys { values[key] = key }
    for entry in inventory.resources where entry.type == "AWS::SSM::Parameter" {
      guard let name = entry.properties["Name"]?.stringValue, let value = entry.properties["Value"] else { continue }
      values["ssm:" + name] = value.stringValue ?? value.text()
    }
  }

  func exactValue(_ name: String) -> String? { values[name] }

  /// The name under which this stack would have that function.
  func stackName(declaring function: some StringProtocol) -> String? {
    functionEndings.filter { function.hasSuffix($0) }.map(\.count).max().map { String(function.dropLast($0)) }
  }

  /// The stacks that have a value of this name. If there are none, the only one that would export it under another stack name.
  /// - Parameter own: the index of the stack that needs it.
  static func find(_ name: String, among stacks: [StackOffers], for own: Int? = nil) -> [(index: Int, value: String)] {
    func matches(_ value: (StackOffers) -> String?) -> [(index: Int, value: String)] {
      stacks.indices.compactMap { index in value(stacks[index]).map { (index, $0) } }
    }
    let exact: [(index: Int, value: String)] = matches { $0.values[name] }
    if name.hasPrefix("output:") { return exact.count == 1 ? exact : [] }
    guard exact.isEmpty, !["ssm:", "env:", "secretsmanager:", "layer:"].contains(where: name.hasPrefix) else { return exact }
    if name.hasPrefix("function:") { return matches { $0.stackName(declaring: name) }.filter { $0.index != own } }
    return name.indices.filter { "-:".contains(name[$0]) }.map { start in matches { $0.endings[name[start...]] }.filter { $0.index != own }
    }.first { $0.count == 1 } ?? []
  }
}
