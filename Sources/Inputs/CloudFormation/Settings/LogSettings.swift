// Reads the log groups of a template under `stacks:`. For an uploaded template, the control plane creates them.
import APIModel
import Runtime

struct LogSettings {
  private(set) var groups: [LogGroupDefinition] = []
  /// The names and ARNs of the groups, by the names of the missing values that stand for them.
  private var values: [String: String] = [:]

  /// A group whose name is unknown, or that the user has bound to an existing one, is reported as skipped.
  init(_ stack: Stack) {
    let expansion: Expansion = stack.expansion
    guard !expansion.inputs.isUploaded else { return }
    for group in stack.allResources where ["AWS::Logs::LogGroup", "Custom::LogRetention"].contains(group.type) {
      let isBound: Bool = [group.id, group.id + ".Arn"].contains { expansion[given: $0] != nil }
      guard !isBound, !group.existence.isFalse, group.doubts.isEmpty else { continue }
      let name: String? = group["LogGroupName"].isNull ? "\(expansion.inputs.stackName)-\(group.id)" : group["LogGroupName"].knownText
      guard let name, LogGroupDefinition.isName(name) else { continue }
      let given: Node = group["RetentionInDays"]
      let days: Int? = given.integer.flatMap { LogGroupDefinition.retentions.contains($0) ? $0 : nil }
      if days == nil && !given.isNull {
        group.warn(at: given, "its events do not expire, because RetentionInDays is not one of \(LogGroupDefinition.retentions)")
      }
      group.isUsed = true
      groups.append(LogGroupDefinition(name: name, retentionDays: days))
      values[group.id] = name
      values[group.id + ".Arn"] = "arn:\(expansion.partition):logs:\(expansion.region):\(expansion.account):log-group:\(name):*"
    }
  }

  /// The `DestinationArn` of an access log that refers to one of the groups.
  func destination(_ given: Node) -> String? {
    guard var arn = given.text else { return nil }
    for name in given.unresolved {
      guard let value = values[name] else { return nil }
      arn = arn.parts(separatedBy: MissingValue.marker(name)).joined(separator: value)
    }
    return arn
  }
}
