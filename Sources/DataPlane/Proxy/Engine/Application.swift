// The interface between the HTTP engine and the application that routes requests. The application is published as part of an immutable
// Snapshot, and a request uses the snapshot that it started with until it ends.
import Glibc
import Runtime

/// Where and how a request is forwarded. It is compiled with the routes and read for each request.
public struct ForwardPlan {
  /// Index of the upstream in the snapshot.
  public var upstream: Int32
  /// The timeout of the whole request in nanoseconds, or 0 for the upstream's timeout.
  public var requestTimeout: UInt64
  /// The `Host` header for the upstream, or nil for the one in the upstream's options. It must live as long as the snapshot.
  public var host: UnsafePointer<UInt8>?
  public var hostCount: Int
  /// Sends the request head unchanged. The engine adds no forwarding headers, because the application has written them.
  public var isVerbatim = false
  /// Ignores the upstream's first-byte timeout, so that the response head may take all of `requestTimeout`.
  public var isPatient = false
  /// Decides which requests go first when the upstream is overloaded.
  public var priority = RequestPriority.normal
  /// Edits the request head before each attempt. It must live as long as the snapshot.
  public var editor: Unmanaged<MessageEditor>?
  /// They must live as long as the snapshot.
  public var rules: UnsafePointer<AttemptRules>?

  public init(upstream: Int32, requestTimeout: UInt64 = 0, host: UnsafePointer<UInt8>? = nil, hostCount: Int = 0) {
    self.upstream = upstream
    self.requestTimeout = requestTimeout
    self.host = host
    self.hostCount = hostCount
  }
}

/// What to do with a request.
public enum Step {
  case forward(UnsafePointer<ForwardPlan>)
  /// Send a response that was serialized when the snapshot was compiled.
  case answer(UnsafePointer<ReadyResponse>)
  /// Send a stored response. Its bytes must stay valid until this iteration of the event loop ends.
  case stored(StoredAnswer)
  /// The application has taken over the request with `RequestView.hold` and will respond later.
  case held
  /// Hand the whole request to the snapshot's local handler (admin, origin).
  case local
  case fault(Fault)
}

/// A response that was serialized when the snapshot was compiled: an HTTP/1 head without framing, and a body.
public struct ReadyResponse {
  public let head: UnsafePointer<UInt8>
  public let headCount: Int
  public let body: UnsafePointer<UInt8>
  public let bodyCount: Int

  public init(head: UnsafePointer<UInt8>, headCount: Int, body: UnsafePointer<UInt8>, bodyCount: Int) {
    self.head = head
    self.headCount = headCount
    self.body = body
    self.bodyCount = bodyCount
  }
}

/// The request head that `Application.decide` receives.
public struct RequestView {
  /// What the offsets of `head` refer to: the exchange's copy of the head, which `replaceFields` may change.
  @inline(__always) var base: Bytes { exchange.pointee.head.start - head.pointee.start }
  let head: UnsafeMutablePointer<MessageHead>
  public let exchange: ExchangeRef
  let owner: Unmanaged<Worker>
  /// The bytes that were received after the head. It is empty except in the first view of an HTTP/1 request.
  var following: ByteView = ByteView(StaticString("").utf8Start, 0)

  /// The path without its query ("/" for an empty one).
  @inline(__always) public var path: ByteView {
    head.pointee.pathCount == 0
      ? ByteView(StaticString("/").utf8Start, 1) : ByteView(base + head.pointee.path, head.pointee.pathCount)
  }
  @inline(__always) public var method: ByteView { ByteView(base + head.pointee.start, head.pointee.methodCount) }
  @inline(__always) public var authority: ByteView { ByteView(base + head.pointee.authority, head.pointee.authorityCount) }
  @inline(__always) public var listener: Int { exchange.listener }
  @inline(__always) public var worker: Worker { owner.takeUnretainedValue() }
  @inline(__always) public var knownMethod: Method { head.pointee.method }
  /// The query with its question mark, or an empty view.
  @inline(__always) public var query: ByteView {
    ByteView(base + head.pointee.path + head.pointee.pathCount, head.pointee.queryCount)
  }
  /// The port of the listener that accepted the request.
  @inline(__always) public var listenerPort: UInt16 { exchange.pointee.downstream!.pointee.listenerPort }
  @inline(__always) public var isSecure: Bool {
    exchange.pointee.downstream!.pointee.tls != nil || exchange.pointee.downstream!.pointee.isSecure
  }
  /// Whether the request has header fields that affect caching (`FieldID.caching`).
  @inline(__always) public var hasCachingFields: Bool { head.pointee.has(FieldID.caching) }
  /// Whether `Connection` names other header fields. The origin never sees those, so a response must not be selected by them.
  @inline(__always) public var namesFields: Bool { head.pointee.has(FieldID.named) }
  /// True if no body remains to be read and the request asks for no protocol upgrade.
  @inline(__always) public var isPlain: Bool { exchange.pointee.requestIsComplete && !exchange.pointee.wantsUpgrade }
  /// Makes the engine call `Application.responding` for this request.
  @inline(__always) public func watchResponse() { exchange.pointee.watchesResponse = true }
  /// The value of `Content-Length`, or a negative number without that header.
  @inline(__always) public var contentLength: Int { head.pointee.contentLength }
  @inline(__always) public func setRoute(_ route: Int32) { exchange.pointee.route = route }
  /// - Parameter number: the nonzero handle of the request's concurrency-limit slots. `Application.finished` releases them.
  @inline(__always) public func setPlaces(_ number: UInt64) { exchange.pointee.places = number }
  /// - Parameter number: identifies the meter that `Application.finished` updates for this request.
  @inline(__always) public func setMeter(_ number: Int32) { exchange.pointee.meter = number }
  @inline(__always) public func setCaller(_ caller: Int32) { exchange.pointee.caller = caller }
  /// Lets the application find `holder` when it accounts for the exchange (`ExchangeRef.holder`).
  public func setHolder(_ holder: AnyObject) { exchange.replaceHolder(with: holder) }
}

/// Decides how each request is handled. It is a base class and not a protocol, so that a call needs no reference counting.
///
/// SAFETY: (@unchecked Sendable) a subclass holds only what it compiled before it was published, and never changes it.
open class Application: @unchecked Sendable {
  public init() {}

  /// Called once for each request head, on the worker's thread; must not block or allocate.
  open func decide(_ request: RequestView) -> Step { .fault(.routeNotFound) }

  /// The name of a route index that `decide` set, for logs and metrics.
  open func routeName(_ route: Int32) -> String { "" }

  /// The route's name as bytes that live as long as the application. It needs no allocation or reference counting.
  open func routeText(_ route: Int32) -> ByteView { ByteView(StaticString("").utf8Start, 0) }

  /// The name of a caller that `decide` set, for logs.
  open func callerName(_ caller: Int32) -> String { "" }

  /// The execution log's complete lines for an exchange that has ended, or nil if there are none.
  open func executionLines(_ exchange: ExchangeRef) -> [UInt8]? { nil }

  /// Called with the head of a response that `RequestView.watchResponse` asked for, before the client gets it.
  open func responding(_ exchange: ExchangeRef, _ response: ByteView, status: Int, _ worker: Worker) {}

  /// Called when a request that `RequestView.nameItself` was called for fails before its response has begun.
  ///
  /// - Returns: whether the application has responded. If not, the engine sends its own error.
  open func respond(to fault: Fault, _ exchange: ExchangeRef, _ worker: Worker) -> Bool { false }

  /// Called when an exchange has ended, on the worker's thread.
  open func finished(_ exchange: ExchangeRef, _ worker: Worker) {}

  /// Handles a request for which `decide` returned `.local`.
  open func handle(_ request: LocalRequest, _ reply: LocalReply) { reply.send(LocalResponse(status: 404)) }
}

/// Is notified of every exchange that has ended, for metrics and logs. Like Application, it is a base class to avoid reference counting.
///
/// SAFETY: (@unchecked Sendable) all workers call it concurrently, so a subclass keeps mutable state per worker or behind a lock.
open class ExchangeObserver: @unchecked Sendable {
  public init() {}

  /// Called on the worker's thread when the last byte of the response was sent, or the exchange was aborted. It must not block.
  open func exchangeEnded(_ exchange: ExchangeRef, _ worker: Worker, _ application: Application) {}

  /// Like `exchangeEnded`, for a request that another node forwarded on behalf of its client.
  open func peerExchangeEnded(_ exchange: ExchangeRef, _ worker: Worker, _ application: Application) {}
}

/// Everything that a worker needs to serve, immutable and shared by all workers.
public final class Snapshot: Sendable {
  public let application: Application
  public let upstreams: [UpstreamOptions]
  public let pushed: PushedUpstreams
  public let listeners: [ListenerOptions]
  public let limits: Limits
  public let forwarding: ForwardingOptions
  /// Increases with each published snapshot.
  public let revision: UInt64

  public init(
    application: Application, upstreams: [UpstreamOptions], listeners: [ListenerOptions], limits: Limits,
    forwarding: ForwardingOptions, revision: UInt64, pushed: PushedUpstreams = PushedUpstreams()
  ) {
    self.pushed = pushed
    self.application = application
    self.upstreams = upstreams
    self.listeners = listeners
    self.limits = limits
    self.forwarding = forwarding
    self.revision = revision
  }
}

/// One worker's reference to a snapshot. It is released when a newer snapshot is current and the last request that uses it has ended.
struct LiveSnapshot {
  let snapshot: Unmanaged<Snapshot>
  let application: Unmanaged<Application>
  /// This worker's pools, in the order of the snapshot's upstreams.
  let pools: UnsafeMutablePointer<UpstreamPoolRef>
  let poolCount: Int
  var exchanges = 0
  var isCurrent = true
}
