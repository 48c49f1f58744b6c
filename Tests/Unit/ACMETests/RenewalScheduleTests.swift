// When certificates are renewed and failures are retried, and how the authority's times are read.
import Runtime
import Testing

@testable import ACME

struct RenewalScheduleTests {
  private static let day: Int64 = 86_400
  private static let start: Int64 = 2_000_000_000

  private func record(lifetime: Int64, backdatedBy backdating: Int64 = 0) -> CertificateRecord {
    var record = CertificateRecord(directory: "https://ca.test/dir", name: "a.test")
    let issued = CertificateRecord.Issued(
      pem: "pem", notBefore: Self.start - backdating, notAfter: Self.start + lifetime, receivedAt: Self.start, renewalID: "a.b")
    record.complete(issued, firstDelay: 15)
    return record
  }

  @Test(arguments: [(90 * day, 60 * day), (45 * day, 30 * day), (6 * day, 3 * day), (600, 300)])
  func renewalFollowsTheLifetime(lifetime: Int64, age: Int64) {
    #expect(record(lifetime: lifetime).renewAt == Self.start + age)
    #expect(record(lifetime: lifetime).work(at: Self.start + age - 1) != .order)
    #expect(record(lifetime: lifetime).work(at: Self.start + age) == .order)
  }

  @Test func aBackdatedCertificateIsNotDueOnArrival() { #expect(record(lifetime: 600, backdatedBy: 3_600).work(at: Self.start) == nil) }

  @Test func adviceMovesTheRenewalButNotPastTheExpiry() throws {
    var record: CertificateRecord = record(lifetime: 90 * Self.day)
    let window: ClosedRange<Int64> = (Self.start + Self.day)...(Self.start + 2 * Self.day)
    record.follow(window: window, retryAfter: 9 * Self.day, firstDelay: 15, now: Self.start)
    #expect(window.contains(try #require(record.renewAt)))
    #expect(record.advice?.checkAt == Self.start + Self.day / 2)
    record.follow(window: nil, retryAfter: nil, firstDelay: 15, now: Self.start)
    #expect(window.contains(try #require(record.renewAt)))
    record.follow(window: (Self.start + 99 * Self.day)...(Self.start + 100 * Self.day), retryAfter: nil, firstDelay: 15, now: Self.start)
    #expect(record.renewAt == Self.start + 81 * Self.day)
  }

  @Test func theDelayGrowsFourfoldAndShrinksNearTheExpiry() {
    var record: CertificateRecord = record(lifetime: 90 * Self.day)
    func fail(at now: Int64) -> Int64 {
      record.fail(ACMEError("down"), node: "n", firstDelay: 15, now: now)
      return (record.failure?.retryAt ?? 0) - now
    }
    #expect((0..<8).map { _ in fail(at: Self.start) } == [15, 60, 240, 960, 3_840, 15_360, 21_600, 21_600])
    #expect(fail(at: Self.start + 90 * Self.day - 800) == 100)
    #expect(CertificateRecord(json: record.json) == record)
  }

  @Test func timesAreReadInEachForm() {
    #expect(Timestamp.rfc3339("2033-05-18T03:33:20Z") == Self.start)
    #expect(Timestamp.rfc3339("2033-05-18T05:33:20.25+02:00") == Self.start)
    #expect(["", "2033-13-18T03:33:20Z", "2033-05-18T03:33:20", "99999999999999999999"].allSatisfy { Timestamp.rfc3339($0) == nil })
    #expect(Timestamp.retryAfter("Wed, 18 May 2033 03:35:20 GMT", now: Self.start) == 120)
    #expect(Timestamp.retryAfter("7", now: Self.start) == 7 && Timestamp.retryAfter("-7", now: Self.start) == nil)
  }
}
