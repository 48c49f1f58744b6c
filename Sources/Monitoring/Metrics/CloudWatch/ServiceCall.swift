// Owns a call of this node to a service: a POST over the same engine that requests go by, signed where AWS wants it.
import AWSWire
import Config
import Gateway
import Proxy
import Runtime

struct ServiceCall: Sendable {
  /// Bytes of a body from which it is worth packing, as AWS's SDKs have it (`request_min_compression_size_bytes`).
  private static let packedFrom = 10_240

  var path: String
  /// All but `Content-Length`.
  var fields: [(name: String, value: String)]
  var body: [UInt8]

  /// The body by gzip where it is long, else as it is.
  static func packed(_ body: [UInt8]) -> [UInt8] {
    body.count >= packedFrom ? body.withUnsafeBytes { Compressor(.gzip)?.finish($0) } ?? body : body
  }

  /// - Parameters:
  ///   - upstream: its index in the snapshot, where it must be called `name`: a reload may have moved it.
  ///   - isAwaited: whether a node that drains waits for it.
  ///   - onHead: called with the response's head before `completion`.
  ///   - completion: called once, on any thread, with nil where no whole answer came.
  func post(
    by workers: [Worker], upstream: Int, named name: String, within nanoseconds: UInt64, isAwaited: Bool = true,
    onHead: (@Sendable (UnsafeRawBufferPointer) -> Void)? = nil,
    _ completion: @escaping @Sendable ((status: Int, body: [UInt8])?) -> Void
  ) {
    guard let worker = workers.first else { return completion(nil) }
    worker.post { worker in
      let call = WholeAnswer(bytesMax: 1 << 20, completion)
      call.onHead = onHead
      let fields = fields + [("Content-Length", "\(body.count)")]
      let head = "POST \(path) HTTP/1.1\r\n" + fields.map { "\($0.name): \($0.value)\r\n" }.joined() + "\r\n"
      let plan = call.plan(upstream: Int32(upstream))
      let fetch = body.withUnsafeBytes {
        worker.fetchAlone(Array(head.utf8), body: $0, by: plan, named: name, isAwaited: isAwaited, call)
      }
      guard let fetch else { return call.end(.internalError, worker) }
      if !call.hasEnded { call.alarm = worker.after(nanoseconds) { call.giveUp(fetch, worker) } }
    }
  }
}

extension ServiceCall {
  /// A call of an operation of AWS's, in JSON.
  /// - Parameters:
  ///   - operation: `X-Amz-Target`
  ///   - service: as signatures name it.
  init(
    _ settings: Configuration.CloudWatch, _ credentials: AWSCredentials, operation: String, service: String, body: [UInt8],
    at time: WallTime
  ) {
    let packed = ServiceCall.packed(body)
    var fields = [
      (name: "Host", value: settings.endpoint.authority), (name: "Content-Type", value: "application/x-amz-json-1.0"),
      (name: "X-Amz-Target", value: operation),
    ]
    if packed != body { fields.append((name: "Content-Encoding", value: "gzip")) }
    let signed = SignedRequest(method: "POST", path: "/", query: "", fields: fields, body: packed)
    fields += SignatureV4().sign(signed, with: credentials, region: settings.region, service: service, at: time)
    self.init(path: "/", fields: fields, body: packed)
  }
}
