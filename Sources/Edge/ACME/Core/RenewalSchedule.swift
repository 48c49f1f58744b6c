// Decides when a certificate is renewed, when renewal information is fetched, and how long to wait after a failure.
import Runtime

extension CertificateRecord {
  public enum Work: Equatable, Sendable {
    case order
    case fetchAdvice
  }

  private static let hour: Int64 = 3_600
  private static let shortLifetime: Int64 = 10 * 24 * hour
  private static let retryDelayMax: Int64 = 6 * hour
  private static let retryAfterMax: Int64 = 7 * 24 * hour
  private static let adviceInterval: Int64 = 6 * hour
  private static let adviceIntervalMax: Int64 = 12 * hour

  /// The authority's advice, else with a third of the lifetime left, or half of a lifetime under ten days. Nil without a certificate.
  public var renewAt: Int64? {
    guard let issued else { return nil }
    // A backdated certificate must not be due on arrival, or the cluster would order without pause.
    let start: Int64 = max(issued.notBefore, issued.receivedAt)
    let lifetime: Int64 = issued.notAfter - start
    guard let advised = advice?.renewAt else { return issued.notAfter - lifetime / (lifetime < Self.shortLifetime ? 2 : 3) }
    return min(advised, issued.notAfter - lifetime / 10)
  }

  /// - Parameter skipsBackoff: an operator has asked for another attempt.
  public func work(at now: Int64, skipsBackoff: Bool = false) -> Work? {
    if order != nil || renewAt ?? now <= now {
      let earliest: Int64 = failure.map { skipsBackoff ? $0.blockedUntil : $0.retryAt } ?? now
      return earliest <= now ? .order : nil
    }
    return issued?.renewalID != nil && advice?.checkAt ?? now <= now ? .fetchAdvice : nil
  }

  /// The delay starts at `firstDelay` and grows fourfold. While the old certificate is valid, several more attempts fit before its end.
  public mutating func fail(_ error: ACMEError, node: String, firstDelay: Int64, now: Int64) {
    let count: Int = (failure?.count ?? 0) + 1
    var delay: Int64 = min(min(firstDelay, Self.retryDelayMax) << (2 * min(count - 1, 10)), Self.retryDelayMax)
    if let issued { delay = min(delay, max(firstDelay, abs(issued.notAfter - now) / 8)) }
    let blockedUntil: Int64 = now + min(error.retryAfter ?? 0, Self.retryAfterMax)
    failure = Failure(
      count: count, message: error.description, retryAt: max(now + delay, blockedUntil), blockedUntil: blockedUntil, node: node)
  }

  /// Takes a new certificate. Advice is not fetched before `firstDelay` has passed, which bounds the rate of orders.
  public mutating func complete(_ certificate: Issued, firstDelay: Int64) {
    (issued, order, failure) = (certificate, nil, nil)
    advice = Advice(renewAt: nil, checkAt: certificate.receivedAt + firstDelay)
  }

  /// - Parameter window: nil if the authority gave none. Earlier advice then stays in force.
  public mutating func follow(window: ClosedRange<Int64>?, retryAfter: Int64?, firstDelay: Int64, now: Int64) {
    // RFC 9773 §4.2 asks for a random point in the window. A hash picks the same one at each check and on each node.
    let point: Int64? = window.map { $0.lowerBound + Int64(StableHash.hash(issued?.renewalID ?? name) % UInt64($0.count)) }
    let interval: Int64 = min(max(retryAfter ?? Self.adviceInterval, firstDelay), Self.adviceIntervalMax)
    advice = Advice(renewAt: point ?? advice?.renewAt, checkAt: now + interval)
  }
}
