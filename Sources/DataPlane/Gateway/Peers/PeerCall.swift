// A question to one other node that no client stands behind: sent by a worker, answered whole or not at all within its time. What is asked
// is the caller's.
import Proxy
import Runtime

extension CacheService {
  /// The other nodes that live, as requests reach them.
  public var peerNodes: [CacheMember] { placement.map { ($0.members + $0.leaving).filter { $0.endpoint != nil } } ?? [] }

  /// Asks another node about itself.
  ///
  /// - Parameters:
  ///   - bytesMax: of the answer's body; a longer one is no answer.
  ///   - nanoseconds: how long the answer may take.
  ///   - current: the caller's own worker, if it is one. The request is then sent, and the completion called, on that thread.
  ///   - hasSubstitute: whether another node can do the job, so that the request should fail as soon as this one is suspected.
  ///   - completion: called once, on any thread, with status and body; with nil where no whole answer came.
  public func ask(
    _ node: CacheMember, _ message: NodeMessage, about: String, body: [UInt8] = [], bytesMax: Int, within nanoseconds: UInt64,
    on current: Worker? = nil, hasSubstitute: Bool = false,
    _ completion: @escaping @Sendable (_ answer: (status: Int, body: [UInt8])?) -> Void
  ) {
    let question = PeerQuestion(
      to: node.node, definitions: 0, client: SocketAddress(ipv4: 0x7f00_0001, port: 0), isSecure: true, listenerPort: 0)
    var head = Array("\(message.rawValue) / HTTP/1.1\r\nHost: peer\r\n".utf8) + question.lines
    if !body.isEmpty { head += Array("Content-Length: \(body.count)\r\n".utf8) }
    head += Array("\(NodeMessage.aboutField): \(about)\r\n\r\n".utf8)
    let text = head
    let send: @Sendable (Worker) -> Void = { [self] worker in
      let call = WholeAnswer(bytesMax: bytesMax, completion)
      call.waitsForSuspect = !hasSubstitute
      let fetch = node.endpoint.flatMap { endpoint in
        body.withUnsafeBytes { worker.fetchAlone(text, body: $0, by: peers, pinned: endpoint, call) }
      }
      guard let fetch else { return call.end(.internalError, worker) }
      if !call.hasEnded { call.alarm = worker.after(nanoseconds) { call.giveUp(fetch, worker) } }
    }
    if let current { send(current) } else if !copies.sender.onWorker(send) { completion(nil) }
  }
}
