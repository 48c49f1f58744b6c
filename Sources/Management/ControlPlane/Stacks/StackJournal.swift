// Stores the progress of a stack's operation in the same transactions as its changes, so that it can be interrupted anywhere.
import Runtime

/// It lives for one attempt, on one thread. Every write fails once the lease is lost.
final class StackJournal {
  /// Adds to a service's transaction. It runs again if the transaction does.
  private typealias Entry = @Sendable (RecordTransaction) throws -> Void

  private final class Slot: Sendable { let entry: LockedCallback<Entry> = LockedCallback() }

  var stack: StackRecord
  /// Without a guard, so that the outcome can be stored whatever the deployer may do.
  let records: RecordStore
  /// For the changes to resources.
  let deployerRecords: RecordStore
  private var stored: JSONValue
  private let slot: Slot

  /// - Parameter store: the deployer's view.
  init(_ stack: StackRecord, store: RecordStore, lease: HeldLease) {
    let slot = Slot()
    (self.stack, stored, self.slot) = (stack, stack.json, slot)
    records = store.unguarded.fenced(by: lease)
    deployerRecords = store.fenced(by: lease) { transaction in try slot.entry.function?(transaction) }
  }

  /// Stores the stack if it has changed.
  func save() throws { if stack.json != stored { try save { _ in } } }

  /// - Parameter also: runs in the same transaction.
  func save(also: (RecordTransaction) -> Void) throws {
    try records.change(stack.key) { transaction in
      transaction.write(stack.key, stack.json)
      also(transaction)
    }
    stored = stack.json
  }

  /// Ends the operation.
  func finish(_ event: StackStatus.Event, reason: String?, also: (RecordTransaction) -> Void = { _ in }) throws {
    stack.advance(event, reason: reason)
    stack.steps = nil
    try save { transaction in
      transaction.delete(StackOrder.prefix + stack.name)
      for key in transaction.keys(prefix: RolloutRecord.prefix(ofStack: stack.name)) { transaction.delete(key) }
      for key in transaction.keys(prefix: UndoStep.prefix(ofStack: stack.name)) { transaction.delete(key) }
      also(transaction)
    }
  }

  /// Creates or changes a record that belongs to the stack.
  func write(_ key: String, _ change: (JSONValue?) throws -> JSONValue) throws {
    let resource = OwnedResource(.record, key)
    let isOwned: Bool = stack.owned.contains(resource)
    stack = try deployerRecords.change(key) { (transaction: RecordTransaction) throws -> StackRecord in
      let old: JSONValue? = try transaction.read(key)
      guard isOwned || old == nil else {
        throw ControlError.conflict("The \(key.replacing("/", with: " ")) exists already, outside this stack.")
      }
      let new: JSONValue = try change(old)
      if new != old { transaction.write(key, new) }
      if let old, old != new {
        let step: UndoStep = UndoStep(.record, key, old: old)
        try step.store(forStack: stack.name, in: transaction)
        if key.hasPrefix(FunctionRecord.prefix) { try FunctionUndo.note(step, new: new, stack: stack.name, in: transaction) }
      }
      var owner: StackRecord = stack
      owner.add(resource)
      if owner.json != stored { transaction.write(owner.key, owner.json) }
      return owner
    }
    stored = stack.json
  }

  /// Runs a call that changes a resource.
  func change(undo: UndoStep?, _ call: () throws -> Void) throws {
    try run(call) { [name = stack.name] in try undo?.store(forStack: name, in: $0) }
  }

  /// Runs a call that creates a resource whose name is known.
  func create(_ resource: OwnedResource, _ call: () throws -> Void) throws { try edit(during: call) { stack, _ in stack.add(resource) } }

  /// Runs a call that creates a resource and chooses its id.
  /// - Parameter note: gets the record that the call writes under `prefix`.
  func create(under prefix: String, _ call: () throws -> Void, note: @escaping @Sendable (inout StackRecord, JSONValue) -> Void) throws {
    try edit(during: call) { stack, transaction in
      if let bytes = transaction.changes.first(where: { $0.key.hasPrefix(prefix) })?.bytes { note(&stack, try RecordGuard.parse(bytes)) }
    }
  }

  /// The stack gives up the name at once, or a later attempt could delete what another call has created under it.
  func delete(_ resource: OwnedResource, _ client: StackClient) throws {
    try edit(during: { try resource.delete(client) }) { stack, transaction in
      // A usage plan is edited before it is deleted.
      if resource.kind != .gateway || transaction.changes.contains(where: { $0.bytes == nil }) { stack.remove(resource) }
    }
    stack.remove(resource)
  }

  private func edit(
    during call: () throws -> Void, _ edit: @escaping @Sendable (inout StackRecord, RecordTransaction) throws -> Void
  ) throws {
    try save()
    let outcome: Result<Void, any Error> = Result {
      try run(call) { [stored, saved = stack] transaction in
        var stack: StackRecord = saved
        try edit(&stack, transaction)
        if stack.json != stored { transaction.write(stack.key, stack.json) }
      }
    }
    // A call can fail after its change was stored.
    stored = try records.read(stack.key) ?? stored
    stack = StackRecord(json: stored)
    try outcome.get()
  }

  private func run(_ call: () throws -> Void, adding added: @escaping Entry) throws {
    slot.entry.set(added)
    defer { slot.entry.set(nil) }
    try call()
  }
}
