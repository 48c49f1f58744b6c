// What a quota is, and what one member says of it. How much is left is QuotaBook's to say.
import Runtime

/// So many units from one day to another.
public struct QuotaTerms: Hashable, Sendable {
  public var limit: UInt32
  /// Days since 1970 in UTC: the first.
  public var firstDay: UInt32
  /// How many.
  public var days: UInt32

  public init(limit: UInt32, firstDay: UInt32, days: UInt32) {
    self.limit = limit
    self.firstDay = firstDay
    self.days = days
  }

  static let nanosecondsPerDay: UInt64 = 86_400_000_000_000

  /// When the next period begins, wall nanoseconds.
  var end: UInt64 { (UInt64(firstDay) + UInt64(days)) &* QuotaTerms.nanosecondsPerDay }
}

/// What one member has let through of a quota in a period, and what its operators have added. Both only grow, so that two tellings are
/// merged by their maxima.
public struct QuotaFact: Equatable, Sendable {
  public var key: UInt64
  public var firstDay: UInt32
  public var days: UInt32
  public var member: MemberID
  public var used: UInt64
  public var added: UInt64

  /// More is nobody's: of as many members as a quota has rows for, the sum is still a number.
  static let unitsMax: UInt64 = 1 << 48

  /// The most bytes of one.
  static let bytesMax = 8 + 5 + 5 + 8 + 10 + 10

  public init(key: UInt64, firstDay: UInt32, days: UInt32, member: MemberID, used: UInt64, added: UInt64) {
    self.key = key
    self.firstDay = firstDay
    self.days = days
    self.member = member
    self.used = used
    self.added = added
  }

  public func encode(into writer: inout ByteWriter) {
    writer.write(key)
    writer.writeVarint(UInt64(firstDay))
    writer.writeVarint(UInt64(days))
    writer.write(member.value)
    writer.writeVarint(used)
    writer.writeVarint(added)
  }

  public init(from reader: inout ByteReader) throws(ByteReadError) {
    key = try reader.readUInt64()
    let (first, count) = (try reader.readVarint(), try reader.readVarint())
    // Nobody's quota holds for longer than a year, or from a day that no clock has.
    guard first < 1 << 24, (1...366).contains(count) else { throw .overLimit(at: reader.position) }
    (firstDay, days) = (UInt32(first), UInt32(count))
    member = MemberID(try reader.readUInt64())
    (used, added) = (min(try reader.readVarint(), QuotaFact.unitsMax), min(try reader.readVarint(), QuotaFact.unitsMax))
  }
}

/// How much of a quota is used.
public struct QuotaLevel: Equatable, Sendable {
  public var used: UInt64
  /// By operators, beyond the limit.
  public var added: UInt64
  public var firstDay: UInt32
  public var days: UInt32
}
