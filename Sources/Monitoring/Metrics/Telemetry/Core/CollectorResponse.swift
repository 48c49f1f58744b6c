// Interprets a collector's HTTP response (OTLP specification, "OTLP/HTTP Response").
import Cache
import Runtime

enum CollectorResponse {
  /// A longer `Retry-After` is shortened, so that one bad response cannot stop the export for good.
  private static let delaySecondsMax: Int64 = 3600

  /// The `partialSuccess` of a successful response. It has a message but nothing rejected if the collector only warns.
  static func partialSuccess(in body: [UInt8]) -> (rejected: UInt64, message: String)? {
    guard let partial = (try? JSONValue.parse(body))?["partialSuccess"] else { return nil }
    // Protobuf's JSON form writes 64-bit integers as strings, and parsers accept both.
    let number: JSONValue? = partial["rejectedSpans"] ?? partial["rejectedDataPoints"]
    let rejected: UInt64 = (number?.stringValue ?? number?.numberText).flatMap { UInt64($0) } ?? 0
    let message: String = partial["errorMessage"]?.stringValue ?? ""
    return rejected == 0 && message.isEmpty ? nil : (rejected, String(message.unicodeScalars.prefix(300)))
  }

  /// Reads `Retry-After`, which is a number of seconds or a date (RFC 9110 §10.2.3).
  static func retryDelay(_ head: HeadFields, now: WallTime) -> Duration? {
    guard let value = head.first("retry-after"), !value.isEmpty else { return nil }
    let present: Int64 = Int64(now.secondsSinceEpoch)
    let seconds: Int64? =
      value.allSatisfy { (0x30...0x39).contains($0) }
      ? Int64(String(decoding: value, as: UTF8.self)) ?? .max : HTTPDate.parse(value, now: present).map { $0 - present }
    return seconds.map { .seconds(min(max($0, 1), delaySecondsMax)) }
  }
}
