// Sends an operator's change straight to every live node and collects their confirmations. Gossip spreads the change in any case; this
// exists so that the response can say who has it.
import Admin
import Dispatch
import Gateway
import Gossip
import Runtime

public struct ChangeDelivery: Sendable {
  /// How a peer responds. The raw value is the HTTP status.
  public enum Confirmation: Int, Sendable {
    case stored = 200
    case appliedOnly = 507
    case missing = 503
  }

  /// Nanoseconds for one message.
  private static let timeout: UInt64 = 3_000_000_000
  /// The link to a node that has just joined takes a moment to exist.
  private static let attemptsMax: Int = 3
  private static let retryPause: DispatchTimeInterval = .milliseconds(50)
  private static let entriesPerMessage: Int = 1_000

  let cache: CacheService
  let messages: [ChangeMessage]

  public init(cache: CacheService, messages: [ChangeMessage]) {
    self.cache = cache
    self.messages = messages
  }

  public static func messages(for entries: [RegisterEntry]) -> [ChangeMessage] {
    stride(from: 0, to: entries.count, by: entriesPerMessage).map { .keys(Array(entries[$0...].prefix(entriesPerMessage))) }
  }

  /// - Parameter completion: called once, on any thread, with `receipt` completed by what `peers` have confirmed.
  public func send(to peers: [MemberStatus], receipt: ChangeReceipt, _ completion: @escaping @Sendable (ChangeReceipt) -> Void) {
    if peers.isEmpty || messages.isEmpty { return completion(receipt) }
    let result = Locked(receipt)
    let group = DispatchGroup()
    for peer in peers {
      group.enter()
      send(from: 0, to: peer, attempt: 1, soFar: .stored) { confirmation in
        result.withLock { receipt in
          if confirmation == .missing { receipt.awaited.append(peer.record.name) } else { receipt.applied.append(peer.record.name) }
          if confirmation == .stored { receipt.isStoredOnPeer = true }
        }
        group.leave()
      }
    }
    group.notify(queue: .global()) {
      var receipt = result.withLock { $0 }
      receipt.applied.sort()
      receipt.awaited.sort()
      completion(receipt)
    }
  }

  private func send(
    from index: Int, to peer: MemberStatus, attempt: Int, soFar: Confirmation, _ completion: @escaping @Sendable (Confirmation) -> Void
  ) {
    guard peer.record.constants.confirmsChanges else { return completion(.missing) }
    guard index < messages.count else { return completion(soFar) }
    let deadline = DispatchTime.now() + .nanoseconds(Int(ChangeDelivery.timeout))
    let next: @Sendable (Confirmation) -> Void = { confirmation in
      if confirmation == .missing && (attempt == ChangeDelivery.attemptsMax || .now() >= deadline) { return completion(.missing) }
      // Off the worker's thread, because the next message is encoded there.
      DispatchQueue.global().asyncAfter(deadline: .now() + (confirmation == .missing ? ChangeDelivery.retryPause : .seconds(0))) {
        guard confirmation != .missing else { return send(from: index, to: peer, attempt: attempt + 1, soFar: soFar, completion) }
        send(from: index + 1, to: peer, attempt: 1, soFar: confirmation == .stored ? soFar : confirmation, completion)
      }
    }
    guard let link = cache.peerNodes.first(where: { $0.node == StableHash.avalanche(peer.id.value) }) else { return next(.missing) }
    cache.ask(link, .change, about: "", body: messages[index].bytes, bytesMax: 4_096, within: ChangeDelivery.timeout) { answer in
      next(answer.flatMap { Confirmation(rawValue: $0.status) } ?? .missing)
    }
  }
}
