// Routes the requests of the Lambda Runtime API (version 2018-06-01) to the process that sent them.
import Proxy
import Runtime

/// SAFETY: (@unchecked Sendable) only the supervisor's worker runs this application, so its state belongs to that thread.
final class RuntimeAPI: Application, @unchecked Sendable {
  static let listenerName: String = "runtime-api"

  private static let nextPath: [UInt8] = Array("/2018-06-01/runtime/invocation/next".utf8)
  private static let initErrorPath: [UInt8] = Array("/2018-06-01/runtime/init/error".utf8)
  private static let invocationPrefix: [UInt8] = Array("/2018-06-01/runtime/invocation/".utf8)
  private static let responseSuffix: [UInt8] = Array("/response".utf8)
  private static let errorSuffix: [UInt8] = Array("/error".utf8)

  private var processes: [SocketAddress: FunctionProcess] = [:]
  private var serial: UInt64 = 0

  /// Connections have no deadlines of their own, because each process has one.
  func snapshot(upstreams: [UpstreamOptions]) -> Snapshot {
    var limits: Limits = Limits()
    (limits.headTimeout, limits.bodyTimeout, limits.idleTimeout) = (0, 0, 0)
    // awslambdaric sends up to 1 MB of stack trace in a header. This is the most that the engine accepts.
    limits.headBytesMax = 256 << 10
    limits.shortensLongFields = true
    return Snapshot(
      application: self, upstreams: upstreams, listeners: [ListenerOptions(address: RuntimeAPI.listenerName, port: 0, http2: false)],
      limits: limits, forwarding: ForwardingOptions(via: ""), revision: 1)
  }

  /// Returns a loopback address that no other process has had. The engine reports it as the peer of this process's connections.
  func register(_ process: FunctionProcess) -> SocketAddress {
    serial += 1
    let identity: SocketAddress = SocketAddress(ipv4: 0x7f00_0000 | UInt32(serial >> 16 & 0xff_ffff), port: UInt16(serial & 0xffff))
    processes[identity] = process
    return identity
  }

  func unregister(_ identity: SocketAddress) { processes[identity] = nil }

  override func decide(_ request: RequestView) -> Step {
    guard let process = processes[request.exchange.peerAddress] else { return .fault(.draining) }
    request.nameItself()
    let path: UnsafeBufferPointer<UInt8> = UnsafeBufferPointer(start: request.path.start, count: request.path.count)
    let reply: LocalReply = request.hold()
    if request.knownMethod == .get && request.isWhole && path.elementsEqual(RuntimeAPI.nextPath) {
      process.requestEvent(reply)
    } else if !path.starts(with: RuntimeAPI.invocationPrefix), let call = ExtensionRequest(request) {
      call.receive(reply, isWhole: request.isWhole, for: process)
    } else {
      var call: LocalCall?
      let kind: ResponseUpload.Kind = request.knownMethod == .post ? kind(of: path, for: process, call: &call) : .refused(.unknownPath)
      ResponseUpload(kind, call, request, reply, process).start(isWhole: request.isWhole)
    }
    return .held
  }

  private func kind(of path: UnsafeBufferPointer<UInt8>, for process: FunctionProcess, call: inout LocalCall?) -> ResponseUpload.Kind {
    guard path.starts(with: RuntimeAPI.invocationPrefix) else {
      guard path.elementsEqual(RuntimeAPI.initErrorPath) else { return .refused(.unknownPath) }
      return process.state == .starting ? .initError : .refused(.invalidState)
    }
    let rest: Slice<UnsafeBufferPointer<UInt8>> = path.dropFirst(RuntimeAPI.invocationPrefix.count)
    let slash: Int = rest.firstIndex(of: UInt8(ascii: "/")) ?? rest.endIndex
    let isResult: Bool = rest[slash...].elementsEqual(RuntimeAPI.responseSuffix)
    guard isResult || rest[slash...].elementsEqual(RuntimeAPI.errorSuffix) else { return .refused(.unknownPath) }
    let requestID: String = String(decoding: rest[..<slash], as: UTF8.self)
    guard let running = process.calls.first(where: { $0.requestID == requestID }) else { return .refused(.invalidRequestID) }
    guard running.upload == nil else { return .refused(.invalidState) }
    call = running
    return isResult ? .result : .error
  }
}

/// An error response of the Runtime API.
enum RuntimeRefusal {
  case unknownPath, invalidRequestID, invalidState, tooLarge
}

extension LocalReply {
  func refuse(_ refusal: RuntimeRefusal) {
    let (status, type, message): (Int, String, String) =
      switch refusal {
      case .unknownPath: (404, "NotFound", "The Runtime API has no such method and path")
      case .invalidRequestID: (400, "InvalidRequestID", "Invalid request ID")
      case .invalidState: (403, "InvalidStateTransition", "The request is not allowed in the runtime's current state")
      case .tooLarge: (413, "RequestEntityTooLarge", "Exceeded maximum allowed payload size")
      }
    refuse(status: status, type, message)
  }

  /// `type` and `message` must need no escapes in JSON.
  func refuse(status: Int = 403, _ type: String, _ message: String) {
    send(LocalResponse(status: status, json: #"{"errorMessage":"\#(message)","errorType":"\#(type)"}"#))
  }

  /// Sends a response whose head is already formatted, without framing and without the empty line.
  func send(status: Int, head: [UInt8], body: [UInt8]) {
    head.withUnsafeBufferPointer { head in
      body.withUnsafeBufferPointer { body in
        guard let start = head.baseAddress else { return }
        send(
          StoredAnswer(
            status: status, head: start, headCount: head.count, added: start, addedCount: 0, body: body.baseAddress ?? start,
            bodyCount: body.count))
      }
    }
  }
}
