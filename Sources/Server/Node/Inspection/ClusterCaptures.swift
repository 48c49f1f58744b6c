// Starts and stops captures on all nodes. Live nodes get an order directly. A node that has missed it ends its capture when gossip
// brings the news.
import APIModel
import Admin
import ClusterServices
import Gateway
import Observability
import Proxy
import Runtime

final class ClusterCaptures: Sendable {
  /// Its value has the number of the latest order, and whether that drops the records.
  private static let registerName: String = "capture"

  private let recorder: RequestRecorder
  private let mirror: RegisterMirror
  private let log: NodeLog
  /// The number of the latest order that this node knows. Numbers follow the clock, but always grow.
  private let latest: Locked<Int64> = Locked(0)

  init(_ recorder: RequestRecorder, mirror: RegisterMirror, log: NodeLog) {
    (self.recorder, self.mirror, self.log) = (recorder, mirror, log)
    mirror.observe { [weak self] in if $0 == ClusterCaptures.registerName { self?.catchUp() } }
  }

  /// - Returns: the message for the other nodes.
  func issue(_ order: CaptureOrder, at node: String) -> String {
    let number: Int64 = latest.withLock { latest in
      latest = max(latest + 1, Int64(SystemTime().wall().nanoseconds / 1_000_000))
      order.apply(to: recorder)
      return latest
    }
    let (path, body): (AdminPath, JSONValue) = order.request
    let news: JSONValue = ["number": JSONValue(number), "clear": body["clear"] ?? true]
    mirror.write(ClusterCaptures.registerName, news.serialized())
    return Base64Text.string(news.merging(["path": .string(path.rawValue), "body": body, "node": .string(node)]).serialized())
  }

  /// Responds to `TIDEGATE-CAPTURE` on the peer link. The sender's log names the operator.
  func follow(_ encoded: String) -> LocalResponse {
    guard let message = try? JSONValue.parse(Base64Text.decode(encoded) ?? []), let number = message["number"]?.intValue,
      let path = AdminPath(rawValue: message[text: "path"] ?? ""), let order = try? CaptureOrder(path, message[at: "body"])
    else { return LocalResponse(status: 400) }
    guard apply(order, number: number, if: >=) else { return LocalResponse(status: 409) }
    log.record(
      "an operator's request at another node",
      ["request": .string(path.rawValue), "asked": .string(message[at: "body"].text()), "at": message[at: "node"]])
    return LocalResponse(json: "{}")
  }

  private func catchUp() {
    guard let news = try? JSONValue.parse(mirror[ClusterCaptures.registerName] ?? []), let number = news["number"]?.intValue else { return }
    _ = apply(.stop(droppingRecords: news.isTrue("clear")), number: number, if: >)
  }

  private func apply(_ order: CaptureOrder, number: Int64, if isNew: (Int64, Int64) -> Bool) -> Bool {
    latest.withLock { latest in
      guard isNew(number, latest) else { return false }
      latest = number
      order.apply(to: recorder)
      return true
    }
  }
}
