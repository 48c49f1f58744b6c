// What nodes ask each other about themselves, as requests with methods of their own on the peer link. What is answered is Node's; asking
// and answering is here. Questions hold between nodes that serve different things: that is what some are about.
import Cache
import Proxy
import Runtime

/// A question about another node.
public enum NodeMessage: String, Sendable {
  /// The bytes of a revision, by its digest.
  case revision = "TIDEGATE-REVISION"
  /// A piece of a stack's code or of an upload, by its digest and an offset.
  case code = "TIDEGATE-CODE"
  /// What the other node serves; about the number of an earlier answer, as soon as that is no longer true.
  case standing = "TIDEGATE-STANDING"
  /// What the other node has counted of requests, by minutes.
  case traffic = "TIDEGATE-TRAFFIC"
  /// What this node, which goes, has counted last; in the body, for the other node to keep.
  case lastTraffic = "TIDEGATE-LAST-TRAFFIC"
  /// How the other node is, as its admin listener tells it.
  case view = "TIDEGATE-VIEW"
  /// The other node is to log at this level, as an operator has asked for all.
  case logLevel = "TIDEGATE-LOG-LEVEL"
  /// An operator's change to API keys or quotas, in the body. The other node responds once it has applied the change and tried to store it.
  case change = "TIDEGATE-CHANGE"
  /// The other node is to drop its cached authorizer results. It is about the flush's id.
  case flushAuthorizers = "TIDEGATE-FLUSH-AUTHORIZERS"
  /// The other node is to refresh the session whose cookie is the body. It is about the authorizer's name.
  case refreshSession = "TIDEGATE-REFRESH-SESSION"
  /// A request between the record stores of the management APIs.
  case records = "TIDEGATE-RECORDS"
  /// The other node is to start or stop a capture of requests. It is about the operator's request, in Base64.
  case capture = "TIDEGATE-CAPTURE"
  /// A search in the other node's log store, in the body.
  case logs = "TIDEGATE-LOGS"
  /// A `SocketPeerMessage`, in the body.
  case webSocket = "TIDEGATE-WEBSOCKET"

  var hasBody: Bool {
    self == .logs || self == .webSocket || self == .lastTraffic || self == .change || self == .records || self == .refreshSession
  }

  /// What is asked about.
  static let aboutField: StaticString = "tidegate-about"
  static let bodyBytesMax = 64 << 20
}

/// Answers what other nodes ask about this one.
public protocol NodePeer: AnyObject, Sendable {
  /// Comes on a worker's thread, which it must not block.
  /// - Parameter completion: to be called once, on any thread.
  func answer(_ message: NodeMessage, about: String, body: [UInt8], _ completion: @escaping @Sendable (LocalResponse) -> Void)
}

extension GatewayApplication {
  /// - Returns: nil where it is no such question.
  @inline(never)
  func decideMessage(_ request: RequestView) -> Step? {
    guard let message = NodeMessage(rawValue: request.method.text), let answering else { return nil }
    let about = request.only(NodeMessage.aboutField)?.text ?? ""
    let reply = HeldQuestion(request.hold())
    let answer = { [services] in
      if message == .webSocket, let hub = services.webSockets?.hub {
        return hub.receive(reply.reply.takeRequestBody(), on: reply.worker) { reply.reply.send($0) }
      }
      answering.answer(message, about: about, body: reply.reply.takeRequestBody()) { response in
        reply.worker.post { _ in reply.reply.send(response) }
      }
    }
    reply.reply.bodyBytesMax = NodeMessage.bodyBytesMax
    if request.isWhole { answer() } else { reply.reply.whenWhole(answer) }
    return .held
  }
}

/// SAFETY: (@unchecked Sendable) the reply is used on its worker's thread alone; others only post to that worker.
private final class HeldQuestion: @unchecked Sendable {
  let reply: LocalReply
  let worker: Worker

  init(_ reply: LocalReply) {
    self.reply = reply
    worker = reply.worker
  }
}
