// Tracks what a template has put into a function's record, so that an update removes that and nothing else.
import APIModel
import CloudFormation
import Runtime

/// A version, an alias, a URL or a statement of the function's policy.
struct DeclaredPart {
  enum Kind: String { case aliases, versions, urls, statements }
  let name: String
  /// Whether it stays after it has left the template.
  let isRetained: Bool

  init(_ name: String, isRetained: Bool) { (self.name, self.isRetained) = (name, isRetained) }

  /// The logical id of the `AWS::Lambda::Permission` behind `SID` or `QUALIFIER SID`.
  static func permissionID(ofStatement name: String) -> String { String(name.split(separator: " ").last ?? "").replacing("-", with: ".") }
}

extension FunctionRecord {
  func declared(_ kind: DeclaredPart.Kind) -> [String] { declaredParts[kind.rawValue] ?? [] }

  /// - Returns: the names of the parts that have left the template and are to be removed.
  mutating func declare(_ parts: [DeclaredPart], as kind: DeclaredPart.Kind) -> Set<String> {
    let gone: Set<String> = Set(declared(kind)).subtracting(parts.map(\.name))
    let removable: Set<String> = Set(parts.map(\.name)).subtracting(parts.filter(\.isRetained).map(\.name))
    declaredParts[kind.rawValue] = removable.isEmpty ? nil : removable.sorted()
    return gone
  }

  mutating func declare(aliases: [DeclaredPart], versions: [DeclaredPart]) {
    for name in declare(aliases, as: .aliases) { remove(qualifier: name) }
    for number in declare(versions, as: .versions) where !aliasedVersions.contains(number) { remove(qualifier: number) }
  }

  mutating func declare(urls: [DeclaredPart]) { for slot in declare(urls, as: .urls) { self.urls[slot] = nil } }

  mutating func declare(statements: [DeclaredPart]) throws {
    let revoked: Set<String> = declare(statements, as: .statements)
    for policy in policies where !revoked.isEmpty {
      try setPolicy(of: policy.name, policy.value.filter { !revoked.contains("\(policy.name) \($0.id)") })
    }
  }
}

extension StackOperation {
  /// A function that outlives its place in the stack loses the URLs, permissions, aliases and versions that are not retained with it.
  /// - Parameter next: nil if the stack is deleted.
  func removeParts(ofRetained resources: [OwnedResource], _ retention: StackRetention, next: StackPlan?) throws {
    for resource in resources where resource.kind == .record && resource.name.hasPrefix(FunctionRecord.prefix) {
      guard let id = retention.claims[resource.text], retention.keeps(id, next: next),
        !retention.keeps(removed: id.split(separator: ".").dropLast().joined(separator: "."), next: next),
        try client.call.store.read(resource.name) != nil
      else { continue }
      try change(function: String(resource.name.dropFirst(FunctionRecord.prefix.count))) { record in
        let kept: [String] = record.declared(.statements).filter {
          retention.keeps(DeclaredPart.permissionID(ofStatement: $0), next: next)
        }
        try record.declare(statements: kept.map { DeclaredPart($0, isRetained: true) })
        // The record does not have the `UpdateReplacePolicy` of the other parts, so a replaced function keeps them.
        guard next?[id] == nil else { return }
        record.declare(urls: [])
        record.declare(aliases: [], versions: [])
      }
    }
  }

  /// Changes a function of the stack. It claims nothing, so the `DeletionPolicy` of a part does not apply to the function.
  func change(function name: String, _ edit: (inout FunctionRecord) throws -> Void) throws {
    try journal.write(FunctionRecord.prefix + name) { stored in
      guard var record = stored.map(FunctionRecord.init(json:)) else {
        throw ControlError.resourceNotFound("There is no function \(name).")
      }
      try edit(&record)
      return record.json
    }
  }
}

extension StackPlan.Resource {
  var isRetained: Bool { policies.deletion?.hasPrefix("Retain") == true }
}
