// What asynchronous calls need from their node.
import AWSWire
import Catalog
import Records

/// The kinds of requests between event stores.
public enum EventRequest: String, Sendable {
  case copies = "event-copies"
  case query = "event-query"
}

/// Its methods are called on any thread. Only `caller` may block, and each completion is called once.
public protocol AsyncEnvironment: Sendable {
  var membership: RecordMembership { get }
  /// A local function's ARN without its name.
  var functionARNPrefix: String { get }
  /// Has another node run `AsyncCalls.respond`.
  func send(_ request: EventRequest, _ body: [UInt8], to node: UInt64, completion: @escaping @Sendable (RecordResponse) -> Void)
  /// Runs the function now. An `Event` call gets here only after the queue was closed.
  func invoke(_ function: FunctionID, _ request: FunctionRequest, completion: @escaping @Sendable (FunctionEvent) -> Void)
  /// Calls AWS with what the function is allowed to use.
  func caller(for function: FunctionID, service: String, region: String?) throws -> ServiceCaller
  /// - Parameter function: empty if the observation concerns the node.
  func observe(_ observation: AsyncObservation, function: String)
}
