// Parses request rates, and the subjects by which a rate limit counts.
import APIModel
import Runtime

extension Throttle {
  private static let timeUnits: [(name: String, nanoseconds: UInt64)] = [
    ("s", 1_000_000_000), ("m", 60_000_000_000), ("h", 3_600_000_000_000), ("d", 86_400_000_000_000),
  ]

  /// Requests in a time: `1000` a second, `30/m` a minute, `0.5/s`.
  init(rate text: String) throws(Quantities.Refusal) {
    let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
    let unit = parts.count == 2 ? parts[1] : "s"
    guard let time = Throttle.timeUnits.first(where: { $0.name == unit })?.nanoseconds else {
      throw .init("`\(Shown.text(unit))` is not a unit for a rate; write `30/s`, `30/m`, `30/h` or `30/d`")
    }
    let value: Double
    do throws(Quantities.Refusal) { value = try Quantities.number(parts[0], in: 0...1_000_000_000) } catch {
      throw .init("a rate such as `1000`, `0.5` or `30/m` is expected: \(error.reason)")
    }
    guard value > 0 else { throw .init("a rate must be above 0; to reject all requests, remove the route") }
    self.init(rate: value, per: time)
  }
}

/// Whose requests a limit counts together.
struct LimitSubject: Equatable {
  let subject: RateLimit.Subject

  /// - Parameters:
  ///   - ipv4Bits: of a client's address.
  init(_ text: String, ipv4Bits: Int = 32, ipv6Bits: Int = 64) throws(Quantities.Refusal) {
    let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
    switch (parts[0], parts.count > 1 ? parts[1] : nil) {
    case ("client", nil): subject = .client(ipv4Bits: ipv4Bits, ipv6Bits: ipv6Bits)
    case ("api_key", nil): subject = .apiKey
    case ("header", let name?):
      if let refusal = TextForm.fieldName.refusal(of: name) { throw refusal }
      subject = .header(name.lowercased())
    case ("query", let name?) where !name.isEmpty: subject = .query(name)
    case ("claim", let name?) where !name.isEmpty: subject = .claim(name)
    case _: throw .init("`\(Shown.text(text))` is not known; write `client`, `api_key`, `header:NAME`, `query:NAME` or `claim:NAME`")
    }
  }
}
