// The node's durable queue of asynchronous calls. docs/internals/async.md describes the design.
import AWSWire
import Catalog
import Dispatch
import Records
import Runtime

/// Any thread may use it. Only the methods for stopping block.
public final class AsyncCalls: Sendable {
  public struct Status: Sendable {
    public var counts: [FunctionID: EventCounts] = [:]
    /// Events of other nodes.
    public var copies: Int = 0
    /// This node's events for which it has found no second node.
    public var uncopied: Int = 0
    public var diskFailure: String?
  }

  let driver: AsyncDriver

  /// Loads the stored events. It writes nothing.
  public init(disk: any RecordDisk, catalog: SharedCatalog, records: RecordReplica) throws {
    driver = try AsyncDriver(disk: disk, catalog: catalog, firings: FiringRecords(records))
  }

  /// Call it when the node has its identity. No event runs before `setPaused(false)`.
  public func start(_ environment: any AsyncEnvironment) { driver.start(environment) }

  /// At most a quarter of a second old.
  public var status: Status { driver.status.withLock { $0 } }

  public func counts() -> [FunctionID: EventCounts] { status.counts }

  /// - Parameter completion: gets status 202 when the event is stored.
  public func submit(_ request: FunctionRequest, to function: FunctionID, completion: @escaping @Sendable (FunctionEvent) -> Void) {
    var event: AsyncEvent = AsyncEvent(id: .random(), function: function)
    (event.qualifier, event.traceID) = (request.qualifier, request.traceID.flatMap { $0.utf8.count <= 256 ? $0 : nil })
    event.tenantID = request.tenantID
    driver.submit(event, payload: request.payload, completion: completion)
  }

  /// Lists, retries or deletes events on all nodes.
  public func list(_ query: EventQuery, completion: @escaping @Sendable (EventListing) -> Void) {
    let environment: (any AsyncEnvironment)? = driver.environment
    let membership: RecordMembership? = environment?.membership
    let results: Locked<[(node: String, result: JSONValue?)]> = Locked((membership?.missing ?? []).map { ($0, JSONValue.null) })
    let (group, body): (DispatchGroup, [UInt8]) = (DispatchGroup(), query.json.serialized())
    @Sendable func add(_ response: [UInt8]?, from node: String) {
      results.withLock { $0.append((node, try? JSONValue.parse(response ?? [], limits: JSONLimits(bytesMax: .max)))) }
      group.leave()
    }
    for peer in membership?.peers ?? [] {
      group.enter()
      environment?.send(.query, body, to: peer.id) { response in
        if case .done(let bytes) = response { add(bytes, from: peer.name) } else { add(nil, from: peer.name) }
      }
    }
    group.enter()
    respond(to: .query, body) { add($0, from: membership?.own.name ?? "") }
    group.notify(queue: DispatchQueue(label: "event-query")) { completion(EventListing(results.withLock { $0 }, limit: query.limit)) }
  }

  /// - Parameter completion: gets nil if the request failed.
  public func respond(to request: EventRequest, _ body: [UInt8], completion: @escaping @Sendable ([UInt8]?) -> Void) {
    driver.post { [driver] queue in
      guard let queue else { return completion(nil) }
      switch request {
      case .copies:
        guard let message = try? EventMessage.decode(body) else { return completion(nil) }
        queue.receive(message) { completion($0.encoded) }
      case .query:
        guard let query = (try? JSONValue.parse(body)).flatMap(EventQuery.init(json:)) else { return completion(nil) }
        let result: JSONValue = query.run(on: queue, node: driver.environment?.membership.own.name ?? "", now: driver.now)
        queue.flush()
        completion(query.action == .list || queue.diskFailure == nil ? result.serialized() : nil)
      }
    }
  }

  // MARK: stopping

  /// A paused node still accepts and copies events.
  public func setPaused(_ isPaused: Bool) { driver.post { $0?.runner.isPaused = isPaused } }

  /// Whether no call, claim or delivery is in flight.
  public var isIdle: Bool { driver.read { $0.runner.isIdle } ?? true }

  /// Asks the other nodes to take this node's events and copies. Call it until it returns true.
  public func handOver() -> Bool {
    driver.read { queue in
      queue.replication.isLeaving = true
      return queue.replication.isHandedOver
    } ?? true
  }

  /// The disk is not used after this.
  public func close() { driver.close() }
}

extension EventID {
  static func random() -> EventID {
    var generator: SystemRandomNumberGenerator = SystemRandomNumberGenerator()
    return EventID(using: &generator)
  }
}
