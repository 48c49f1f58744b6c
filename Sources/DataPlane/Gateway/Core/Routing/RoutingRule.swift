// A routing rule of a custom domain (API Gateway developer guide, "Routing rules to connect API stages to a custom domain name").
import APIModel
import Proxy

public struct RoutingRule: Sendable {
  private let condition: RouteCondition
  private let basePath: BasePathTable
  private let stripsBasePath: Bool
  let api: Int
  /// Nil if the next segment of the path names the stage.
  let stage: Int?

  /// - Parameter basePath: without slashes around it; empty for any path.
  public init(_ condition: RouteCondition, basePath: String, stripsBasePath: Bool, api: Int, stage: Int?) throws(BasePathFaults) {
    self.basePath = try BasePathTable([(basePath, 0)])
    (self.condition, self.stripsBasePath, self.api, self.stage) = (condition, stripsBasePath, api, stage)
  }

  /// - Returns: where the API's part of the path begins; nil if the rule does not match.
  // SAFETY: the head has been parsed, so it is well-formed. It is only read.
  func match(_ path: ByteView, head: UnsafeRawBufferPointer) -> Int? {
    guard let found = basePath.match(path.start, path.count), let start = head.baseAddress else { return nil }
    let text = HeadText(.init(mutating: start.assumingMemoryBound(to: UInt8.self)), count: head.count, capacity: head.count)
    guard condition.holds(query: ByteView(path.start, 0), text) else { return nil }
    return stripsBasePath ? found.rest : 0
  }
}
