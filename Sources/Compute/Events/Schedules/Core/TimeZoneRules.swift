// A time zone's offsets from UTC, from a TZif file (RFC 9636). libc can use only one zone in a process.
import APIModel
import Runtime

struct TimeZoneRules: Sendable {
  /// `Mm.w.d/time`: the `week`th `weekday` of `month`, where 5 means the last.
  private struct YearlyChange {
    let month: Int
    let week: Int
    let weekday: Int
    let seconds: Int

    init?(_ text: Substring) {
      let parts: [Substring] = text.dropFirst().split(separator: "/")
      let date: [Int] = (parts.first ?? "").split(separator: ".").compactMap { UInt8($0).map(Int.init) }
      guard text.first == "M", date.count == 3, let time = parts.count == 2 ? TimeZoneRules.seconds(parts[1]) : 7_200 else { return nil }
      (month, week, weekday, seconds) = (date[0], date[1], date[2], time)
    }

    func local(in year: Int) -> Int {
      let calendar: CalendarMonth = CalendarMonth(year, month)
      let offset: Int = (weekday + 7 - calendar.weekday(of: 1)) % 7 + 7 * (week - 1)
      return (calendar.firstDay + (offset < calendar.length ? offset : offset - 7)) * 86_400 + seconds
    }
  }

  private var transitions: [(time: Int, offset: Int)] = []
  /// These apply from the last transition on.
  private var standard: Int = 0
  private var daylight: (offset: Int, start: YearlyChange, end: YearlyChange)?

  /// UTC.
  init() {}

  init?(file: [UInt8]) {
    func integer(_ offset: Int, _ size: Int) -> Int {
      let bits: Int = file.dropFirst(offset).prefix(size).reduce(0) { $0 << 8 | Int($1) }
      return size == 4 ? Int(Int32(truncatingIfNeeded: bits)) : bits
    }
    /// §3.1: the header's counts decide the size of the data block.
    func end(ofBlock start: Int, timeBytes: Int) -> Int {
      [1, 1, timeBytes + 4, timeBytes + 1, 6, 1].enumerated().reduce(start + 44) {
        $0 + abs(integer(start + 20 + 4 * $1.offset, 4)) * $1.element
      }
    }
    let header: Int = end(ofBlock: 0, timeBytes: 4)
    let (count, data, footer): (Int, Int, Int) = (abs(integer(header + 32, 4)), header + 44, end(ofBlock: header, timeBytes: 8))
    guard footer < file.count, file[header...].starts(with: "TZif".utf8) else { return nil }
    transitions = [(Int.min, integer(data + 9 * count, 4))]
    for index in 0..<count {
      transitions.append((integer(data + 8 * index, 8), integer(data + 9 * count + 6 * Int(file[data + 8 * count + index]), 4)))
    }
    // §3.3: a POSIX rule such as `CET-1CEST,M3.5.0,M10.5.0/3` or `<+03>-3`. Its offsets count westwards.
    let parts: [Substring] = String(decoding: file[footer...].dropFirst().dropLast(), as: UTF8.self).split(separator: ",")
    let offsets: [Int] = (parts.first ?? "").split(separator: "<").flatMap { piece in
      (piece.contains(">") ? piece.drop { $0 != ">" }.dropFirst() : piece).split(whereSeparator: \.isLetter).compactMap(
        TimeZoneRules.seconds)
    }
    standard = offsets.first.map { -$0 } ?? transitions[count].offset
    guard parts.count == 3 else { return }
    guard let start = YearlyChange(parts[1]), let end = YearlyChange(parts[2]) else {
      // zic writes other forms only for daylight saving time that never ends.
      standard = transitions[count].offset
      return
    }
    daylight = (offsets.count == 2 ? -offsets[1] : standard + 3_600, start, end)
  }

  /// The seconds by which the zone's clocks are ahead of UTC at a Unix time.
  func offset(at time: Int) -> Int {
    if let index = transitions.lastIndex(where: { $0.time <= time }), index + 1 < transitions.count { return transitions[index].offset }
    guard let daylight else { return standard }
    let year: Int = CivilTime(WallTime(secondsSinceEpoch: UInt64(clamping: time + standard))).year
    let (start, end): (Int, Int) = (daylight.start.local(in: year) - standard, daylight.end.local(in: year) - daylight.offset)
    return (start < end ? start <= time && time < end : time < end || start <= time) ? daylight.offset : standard
  }

  /// The first Unix time at which the zone's clocks show `local`. Nil if they skip it.
  func time(showing local: Int) -> Int? {
    [local - 86_400, local + 86_400].map { local - offset(at: $0) }.filter { $0 + offset(at: $0) == local }.min()
  }

  /// `[+-]h[:mm[:ss]]`
  private static func seconds(_ text: Substring) -> Int? {
    let parts: [Int] = text.split(separator: ":").compactMap { Int16($0).map { abs(Int($0)) } }
    return parts.isEmpty ? nil : zip(parts, [3_600, 60, 1]).reduce(0) { $0 + $1.0 * $1.1 } * (text.first == "-" ? -1 : 1)
  }
}
