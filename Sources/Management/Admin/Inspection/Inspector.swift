// What the admin API needs from the node to show and try single requests, functions and stacks.
import APIModel
import Catalog
import Gateway
import Proxy
import Runtime

/// Methods without a completion handler may block, so call them from `AdminSource.offload`.
public protocol Inspector: Sendable {
  var recorder: RequestRecorder { get }
  /// For recorded requests and function logs. Nil under `tidegate dev`, which masks nothing there.
  var mask: DataMask? { get }
  /// Whether this is `tidegate dev` with its built-in AWS server.
  var hasLocalData: Bool { get }
  var triggers: [CatalogEntry<FunctionTrigger>] { get }

  /// Applies a `CaptureOrder` on all nodes.
  func distribute(_ order: CaptureOrder, _ completion: @escaping @Sendable ([NodeView]) -> Void)
  /// Responds to a POST of a path that `isProbe`, or to `/local-data` with its parameters as the body.
  func probe(_ path: AdminPath, _ body: JSONValue, _ completion: @escaping @Sendable (LocalResponse) -> Void)
  /// The response to `/functions/state`.
  func functionStates() -> JSONValue
  /// The latest lines, oldest first: of all nodes if they have a log store, else of this one.
  func log(ofFunction name: String, _ completion: @escaping @Sendable ([String]) -> Void)
  /// - Parameter name: selects stacks, and adds their resources, outputs and events.
  func stacks(named name: String?) -> [JSONValue]
  /// Without details. It may have more than the first `count` stacks whose names follow `last`.
  func stacks(after last: String, count: Int) -> [JSONValue]
  /// The response to `/waf`.
  func webACLs() -> JSONValue
  /// The response to `/waf/samples`.
  func sampledRequests(of arn: String?, metric: String?) -> JSONValue
  /// A served stage as an OpenAPI document, without its integrations.
  func document(apiID: String, stage: String) -> JSONValue?
}
