// The answers of a zone, and the limit on responses.
import Runtime
import Testing

@testable import DNS

struct ZoneTests {
  private let addresses: [SocketAddress] = (1...20).map { SocketAddress(ipv4: 0xC000_0200 + $0, port: 0) }
  private var random: SeededRandom = SeededRandom(seed: 1)

  private mutating func answer(_ name: DomainName, _ type: RecordType, challenges: [DomainName: [String]] = [:]) -> [RecordData]? {
    let zone = Zone(
      name: DomainName("api.test"), ttl: 5, nameservers: [DomainName("ns.api.test")], addresses: addresses,
      nameserverAddresses: [addresses[0]])
    return zone.answer(name, type: type.rawValue, challenges: challenges, random: &random)?.map(\.data)
  }

  @Test mutating func aLargeClusterIsServedInSelectionsThatCoverIt() {
    let answers: [[RecordData]] = (0..<50).map { _ in answer(DomainName("api.test"), .a) ?? [] }
    #expect(answers.allSatisfy { $0.count == Zone.addressesMax })
    #expect(addresses.allSatisfy { address in answers.contains { $0.contains(.address(address)) } })
    #expect(answer(DomainName("NS.api.test."), .a) == [.address(addresses[0])])
  }

  @Test mutating func aDotInsideALabelDoesNotEnterTheZone() {
    #expect(answer(DomainName(wire: [5] + Array("x.api".utf8) + [4] + Array("test".utf8) + [0]), .a) == nil)
  }

  @Test mutating func challengesOfOtherZonesShareTheZonesOwnName() {
    let challenges: [DomainName: [String]] = [
      DomainName("api.test"): ["a"], DomainName("other.test"): ["b"], DomainName("x.api.test"): ["c"],
    ]
    #expect(answer(DomainName("_acme-challenge.api.test"), .text, challenges: challenges) == [.text("a"), .text("b")])
    #expect(answer(DomainName("_ACME-challenge.x.api.test"), .text, challenges: challenges) == [.text("c")])
  }

  @Test func aNetworkGetsItsRateAndHalfOfTheRestIsTruncated() {
    var limiter = ResponseRateLimiter(key: KeyedHash.Key(low: 1, high: 2))
    func decisions(atSecond second: UInt64) -> [ResponseRateLimiter.Decision] {
      addresses.prefix(6).map { limiter.decide($0, rate: 2, now: MonotonicTime(nanoseconds: second * 1_000_000_000)) }
    }
    #expect(decisions(atSecond: 10) == [.send, .send, .truncate, .drop, .truncate, .drop])
    #expect(decisions(atSecond: 11) == [.send, .send, .truncate, .drop, .truncate, .drop])
  }
}
