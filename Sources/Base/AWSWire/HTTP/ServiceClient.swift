// An HTTP client for AWS services: the proxy's engine on a thread of its own, started by the first request.
import CEpoll
import Dispatch
import Glibc
import Proxy
import Runtime

/// One request and its response. Methods run on the client's thread, except `finish` if that thread is not available.
protocol ServiceOperation: AnyObject, Sendable {
  func makeRequest() throws(AWSFailure) -> ServiceRequest
  /// While true, no more of the body is read. Call `ServiceClient.resume` when it becomes false.
  var isBlocked: Bool { get }
  func receive(head: ServiceResponse)
  /// Throwing aborts the exchange.
  func receive(body: UnsafeRawBufferPointer) throws(AWSFailure)
  /// Called exactly once, last.
  func finish(_ failure: AWSFailure?)
}

/// Can be used from any thread.
final class ServiceClient: Sendable {
  private struct State: Sendable {
    var running: (pools: ServicePools, thread: pthread_t)?
    var isShutDown: Bool = false
  }

  static let shutDown: AWSFailure = AWSFailure("the node is shutting down")

  private let tls: TLSClientOptions
  private let serverName: String?
  private let denied: [AddressRange]
  private let state: Locked<State> = Locked(State())

  init(tls: TLSClientOptions, serverName: String? = nil, denying denied: [AddressRange] = []) {
    self.tls = tls
    self.serverName = serverName
    self.denied = denied
  }

  func start(_ operation: any ServiceOperation) {
    // Posting under the lock puts the request ahead of a concurrent shutdown, which then fails it.
    let failure: AWSFailure? = state.withLock { state in
      if state.isShutDown { return ServiceClient.shutDown }
      if state.running == nil {
        do { state.running = try startThread() } catch { return AWSFailure("cannot start the client for AWS: \(error)") }
      }
      state.running?.pools.post { $0.start(operation) }
      return nil
    }
    if let failure { operation.finish(failure) }
  }

  /// Closes the operation's connection, if it is in flight.
  func cancel(_ operation: any ServiceOperation) { pools?.post { $0.cancel(operation) } }

  func resume(_ operation: any ServiceOperation) { pools?.post { $0.resume(operation) } }

  /// Blocks until the whole response has arrived. Never call it on a worker.
  func sendAndWait(_ request: ServiceRequest, bodyBytesMax: Int = 1 << 20) throws(AWSFailure) -> ServiceResponse {
    let operation = BufferedOperation(request, bodyBytesMax: bodyBytesMax)
    start(operation)
    return try operation.wait()
  }

  /// Fails the operations in flight and waits for the thread to end.
  func shutdown() {
    let running: (pools: ServicePools, thread: pthread_t)? = state.withLock { state in
      state.isShutDown = true
      return state.running.take()
    }
    guard let running else { return }
    running.pools.post { $0.stop() }
    pthread_join(running.thread, nil)
  }

  private var pools: ServicePools? { state.withLock { $0.running?.pools } }

  // SAFETY: the reference that is passed to the thread is released by the thread, or here if there is none.
  private func startThread() throws -> (pools: ServicePools, thread: pthread_t) {
    let pools = try ServicePools(tls: tls, serverName: serverName, denying: denied)
    let reference: Unmanaged<ServicePools> = .passRetained(pools)
    var thread = pthread_t()
    let result: Int32 = pthread_create(
      &thread, nil,
      { argument in
        _ = tg_name_thread("aws-client")
        Unmanaged<ServicePools>.fromOpaque(argument!).takeRetainedValue().run()
        return nil
      }, reference.toOpaque())
    guard result == 0 else {
      reference.release()
      throw SystemFault(call: "pthread_create", code: result)
    }
    return (pools, thread)
  }
}

extension HTTPClient {
  /// - Parameter denied: addresses that are not called if a host name resolves to them.
  public convenience init(tls: TLSClientOptions = TLSClientOptions(), denying denied: [AddressRange]) {
    self.init(sharing: ServiceClient(tls: tls, denying: denied))
  }
}

/// SAFETY: (@unchecked Sendable) `response` and `failure` are written before the semaphore is signalled and read after the wait.
private final class BufferedOperation: ServiceOperation, @unchecked Sendable {
  let isBlocked: Bool = false
  private let request: ServiceRequest
  private let bodyBytesMax: Int
  private let done: DispatchSemaphore = DispatchSemaphore(value: 0)
  private var response: ServiceResponse?
  private var failure: AWSFailure?

  init(_ request: ServiceRequest, bodyBytesMax: Int) { (self.request, self.bodyBytesMax) = (request, bodyBytesMax) }

  func makeRequest() -> ServiceRequest { request }

  func receive(head: ServiceResponse) { response = head }

  func receive(body: UnsafeRawBufferPointer) throws(AWSFailure) { try response?.append(body, limit: bodyBytesMax) }

  func finish(_ failure: AWSFailure?) {
    self.failure = failure
    done.signal()
  }

  func wait() throws(AWSFailure) -> ServiceResponse {
    done.wait()
    if let failure { throw failure }
    guard let response else { throw AWSFailure("\(request.endpoint.origin) sent no response") }
    return response
  }
}
