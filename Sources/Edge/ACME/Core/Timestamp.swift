// Reads the times that an authority sends, as seconds since 1970.
import Runtime

enum Timestamp {
  private static let months: [Substring] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]

  /// `2027-01-02T03:04:05Z`, with an optional fraction, or an offset instead of `Z`.
  static func rfc3339(_ text: String) -> Int64? {
    let parts: [Int64] = text.prefix(19).split { "-T:t".contains($0) }.compactMap { Int64($0) }
    let zone: Substring = text.dropFirst(19).drop { $0 == "." || $0.isNumber }
    guard let local = seconds(parts) else { return nil }
    if zone == "Z" || zone == "z" { return local }
    let offset: [Int64] = zone.dropFirst().split(separator: ":").compactMap { Int64($0) }
    guard zone.count == 6, offset.count == 2, zone.first == "+" || zone.first == "-" else { return nil }
    return local - (zone.first == "+" ? 1 : -1) * (offset[0] * 3_600 + offset[1] * 60)
  }

  /// The seconds to wait that `Retry-After` states as a number or as a date (RFC 9110 §10.2.3).
  static func retryAfter(_ text: String, now: Int64) -> Int64? {
    if let seconds = UInt32(text) { return Int64(seconds) }
    let words: [Substring] = text.split { $0 == " " || $0 == ":" }
    guard words.count == 8, let month = months.firstIndex(of: words[2]) else { return nil }
    let parts: [Int64?] = [Int64(words[3]), Int64(month + 1), Int64(words[1])] + words[4...6].map { Int64($0) }
    return seconds(parts.compactMap { $0 }).map { max(0, $0 - now) }
  }

  /// - Parameter parts: year, month, day, hour, minute and second.
  static func seconds(_ parts: [Int64]) -> Int64? {
    let ranges: [ClosedRange<Int64>] = [0...9999, 1...12, 1...31, 0...23, 0...59, 0...60]
    guard parts.count == ranges.count, zip(ranges, parts).allSatisfy({ $0.contains($1) }) else { return nil }
    return WallTime.days(year: parts[0], month: parts[1], day: parts[2]) * 86_400 + parts[3] * 3_600 + parts[4] * 60 + parts[5]
  }
}
