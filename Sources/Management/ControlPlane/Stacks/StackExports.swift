// The exports and imports of stacks. An export that another stack imports cannot be changed or removed.
import CloudFormation
import Runtime

/// An operation stores the names that it will export and import in its steps before it checks, so concurrent operations see each other.
struct StackExports {
  let client: StackClient

  /// Also those outside the deployer's scope.
  private func stacks(besides name: String) throws -> [StackRecord] {
    try client.call.store.unguarded.readAll(prefix: StackRecord.prefix).map(StackRecord.init(json:)).filter { $0.name != name }
  }

  private func shown(_ stack: StackRecord) -> String { client.call.deployer.isInScope(stack.name) ? stack.name : "another stack" }

  /// Release 0.2.0 did not store a stack's imports.
  private func imports(of stack: StackRecord) throws -> [String] {
    try (stack.steps?.imports ?? []) + (stack.imports ?? StackPlan.appliedOutline(of: stack, client)?.imports ?? [])
  }

  /// The names of the stacks in the deployer's scope that import a value.
  func importers(of name: String) throws -> [String] {
    try stacks(besides: "").filter { try client.call.deployer.isInScope($0.name) && imports(of: $0).contains(name) }.map(\.name)
  }

  /// - Parameter plan: nil if the stack is deleted.
  func requireChangeable(_ stack: StackRecord, to plan: StackPlan?) throws {
    if let conflict = try conflicts(of: stack, with: plan).first { throw ControlError.validation(conflict) }
  }

  func conflicts(of stack: StackRecord, with plan: StackPlan?) throws -> [String] {
    let (old, new): ([String: String], [String: String]) = (stack.exports, plan?.definition.outline.exports ?? [:])
    // A value with the address of an API depends on the node that deployed it, so the template's own value is compared too.
    let written: [String: String] = stack.writtenExports
    let served: [String: String] = plan?.exports(client.call.scope) ?? [:]
    let changed: Set<String> = Set(old.keys.filter { new[$0] == nil || new[$0] != written[$0] && served[$0] != old[$0] })
    let added: Set<String> = Set(new.keys).subtracting(old.keys)
    // An expansion with problems may have lost exports.
    let checksChanges: Bool = !changed.isEmpty && plan?.problems.isEmpty != false
    guard checksChanges || !added.isEmpty else { return [] }
    var conflicts: [String] = []
    for other in try stacks(besides: stack.name) {
      for name in added.intersection(Array(other.exports.keys) + (other.steps?.exports ?? [])).sorted() {
        conflicts.append("Export with name \(name) is already exported by \(shown(other))")
      }
      for name in changed.intersection(checksChanges ? try imports(of: other) : []).sorted() {
        conflicts.append("Export \(name) cannot be \(new[name] == nil ? "deleted" : "updated") as it is in use by \(shown(other))")
      }
    }
    return conflicts
  }

  /// Their stack may have changed between the expansion and the moment when the imports were stored.
  func requireUnchanged(importsOf plan: StackPlan, by stack: StackRecord) throws {
    guard !plan.imports.isEmpty else { return }
    let current: [String: String] = try StackRecord.sharedValues(in: client.call.store, besides: stack.name).exports
    if let name = plan.imports.filter({ current[$0.key] != $0.value }).keys.min() {
      throw ControlError.validation("Export \(name) was changed or deleted during this operation. Deploy the stack again.")
    }
  }
}
