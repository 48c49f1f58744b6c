// What a compiled API knows about functions. It tells whether the API can be kept when functions change.
import APIModel
import AWSWire
import Functions

struct FunctionBindings: Sendable {
  /// A function as one revision of a stack has it.
  struct Pinned: Sendable {
    let function: PackagedFunction
    let invoker: any FunctionInvoker
    let slot: FunctionSlot
  }

  /// By name: the functions of its stack that the API calls.
  var pinned: [String: Pinned] = [:]
  /// The functions of the configuration file that it calls on this node.
  var filed: [any FunctionInvoker] = []
  /// What the file declared under each name that was looked up outside the stack.
  var lookups: [String: FunctionNames.Declaration] = [:]
  /// The names of the functions that it calls at AWS.
  var remoteNames: Set<String> = []
  /// The names of all functions in its revision.
  var stackNames: Set<String> = []
  /// Whether a route was compiled to an error, because its function cannot run.
  var hasFailures: Bool = false

  /// The functions on this node that the API calls.
  var local: [any FunctionInvoker] { pinned.isEmpty ? filed : filed + pinned.sorted { $0.key < $1.key }.map(\.value.invoker) }
  /// The names that an uploaded function must not take.
  var reservedNames: Set<String> { remoteNames.union(stackNames) }

  /// Whether every name still means what it meant when the API was compiled.
  func hold(with names: FunctionNames) -> Bool { lookups.allSatisfy { names[$0.key] == $0.value } }

  /// Makes the routes call this revision's functions. Call it when the revision is published.
  func activate() { for entry in pinned.values { entry.slot.point(at: entry.invoker) } }
}
