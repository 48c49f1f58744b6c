import Runtime
import Testing

@testable import Node
@testable import Proxy
@testable import Telemetry

@Suite("what AWS's clients say and hear")
struct AWSWireTests {
  static let values: [AWSValue] = [
    .null, .bool(true), .integer(0), .integer(23), .integer(24), .integer(-1), .integer(-300), .integer(.max), .integer(.min),
    .number(1.5), .number(-0.1), .text(""), .text("Größe"), .moment(1_700_000_000.5), .list([]), .list([1, "a"].map { $0 }),
    .members([AWSMember("a", .list([.members([])])), AWSMember("b", .null)]),
  ]

  @Test("CBOR reads back what it wrote", arguments: values)
  func binaryRoundTrip(_ value: AWSValue) throws { #expect(try AWSValue(cbor: value.cbor) == value) }

  // RFC 8949, appendix A.
  @Test(
    "CBOR of others is read",
    arguments: [
      ("1903e8", AWSValue.integer(1000)), ("3903e7", .integer(-1000)), ("f93c00", .number(1)), ("f90001", .number(5.960464477539063e-8)),
      ("fa47c35000", .number(100_000)), ("f4", .bool(false)), ("c11a514b67b0", .moment(1_363_896_240)), ("64f0908591", .text("𐅑")),
      ("7f657374726561646d696e67ff", .text("streaming")), ("9f018202039f0405ffff", .list([.integer(1), .list([2, 3]), .list([4, 5])])),
      ("bf61610161629f0203ffff", .members([AWSMember("a", 1), AWSMember("b", .list([2, 3]))])), ("f97c00", .number(.infinity)),
      ("", .members([])),
    ])
  func binaryOfOthers(_ hex: String, _ value: AWSValue) throws { #expect(try AWSValue(cbor: bytes(hex)) == value) }

  @Test("broken CBOR is refused", arguments: ["18", "61", "a1", "a10102", "ff", "1c", "9f", "0000", "fc", "5b7fffffffffffffff", "7f01ff"])
  func brokenBinary(_ hex: String) { #expect(throws: CBORFault.self) { try AWSValue(cbor: bytes(hex)) } }

  @Test("what lies too deep is refused, not followed")
  func deepBinary() { #expect(throws: CBORFault.self) { try AWSValue(cbor: [UInt8](repeating: 0x81, count: 100_000)) } }

  @Test("forms have lists and structures in their names")
  func forms() {
    let form = AWSValue(
      form: "Action=GetMetricStatistics&Dimensions.member.2.Name=b&Dimensions.member.1.Name=a%20b&Dimensions.member.1.Value=x+y&Empty=")
    #expect(form["Action"] == "GetMetricStatistics")
    #expect(form["Dimensions"]?.elements.count == 2)
    #expect(form["Dimensions"]?.elements[0] == .members([AWSMember("Name", "a b"), AWSMember("Value", "x y")]))
    #expect(form["Empty"] == "")
  }

  @Test("XML has members, entries and no raw markup")
  func xml() {
    var text = ""
    let value = AWSValue.members([
      AWSMember("L", .list(["a<b"])), AWSMember("M", .map([AWSMember("p99", .number(1.5))])), AWSMember("T", .moment(0)),
      AWSMember("N", .null),
    ])
    value.xml("R", to: &text)
    #expect(
      text == "<R><L><member>a&lt;b</member></L><M><entry><key>p99</key><value>1.5</value></entry></M><T>1970-01-01T00:00:00.000Z</T></R>")
  }

  @Test(
    "times come in every form",
    arguments: [
      ("2016-10-03T23:00:00Z", 1_475_535_600.0), ("2016-10-03T23:00:00.5Z", 1_475_535_600.5), ("2016-10-04T01:00:00+02:00", 1_475_535_600),
      ("2016-10-03T18:30:00-0430", 1_475_535_600), ("2016-10-03T23:00:00", 1_475_535_600), ("2016-10-03", 1_475_452_800), ("17", 17),
      ("2000-02-29T00:00:00Z", 951_782_400),
    ])
  func times(_ text: String, _ seconds: Double) { #expect(AWSValue.text(text).seconds == seconds) }

  @Test("what is no time is none", arguments: ["", "yesterday", "2016-13-03T00:00:00Z", "2016-10-03T", "2016-10-03T25", "0999-01-01"])
  func noTimes(_ text: String) { #expect(AWSValue.text(text).seconds == nil) }

  private func bytes(_ hex: String) -> [UInt8] {
    let digits = Array(hex)
    return stride(from: 0, to: digits.count, by: 2).map { UInt8(String(digits[$0...$0 + 1]), radix: 16)! }
  }
}

extension AWSValue: ExpressibleByIntegerLiteral {
  public init(integerLiteral value: Int64) { self = .integer(value) }
}
