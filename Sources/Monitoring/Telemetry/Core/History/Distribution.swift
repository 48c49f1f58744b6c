// Owns the counts of a histogram as a minute keeps them: only of the cells that have some, so that they take little on disk and between
// nodes. Which values a cell stands for is HistogramLayout's to say. Pure.
import Runtime

/// How often values occurred.
public struct Distribution: Hashable, Sendable {
  public struct Cell: Hashable, Sendable {
    public var index: UInt16
    public var count: UInt64
  }

  /// In the order of their values.
  public private(set) var cells: [Cell] = []
  /// Of the values themselves, exactly.
  public private(set) var sum: UInt64 = 0

  public init() {}

  public init(_ snapshot: HistogramSnapshot) {
    // Most cells are empty. Without optimization, an iterator would make this loop many times slower.
    let counts: [UInt64] = snapshot.total == 0 ? [] : snapshot.counts
    let end: Int = counts.count
    var index: Int = 0
    while index < end {
      if counts[index] != 0 { cells.append(Cell(index: UInt16(truncatingIfNeeded: index), count: counts[index])) }
      index += 1
    }
    sum = snapshot.sum
  }

  public var total: UInt64 { cells.reduce(0) { $0 &+ $1.count } }

  public mutating func record(_ value: UInt64, in layout: HistogramLayout) {
    let index: UInt16 = UInt16(truncatingIfNeeded: layout.index(of: value))
    var (low, high): (Int, Int) = (0, cells.count)
    while low < high {
      let middle: Int = (low + high) / 2
      if cells[middle].index < index { low = middle + 1 } else { high = middle }
    }
    if low < cells.count, cells[low].index == index { cells[low].count &+= 1 } else { cells.insert(Cell(index: index, count: 1), at: low) }
    sum &+= value
  }

  public mutating func add(_ other: Distribution) {
    sum &+= other.sum
    if cells.isEmpty {
      cells = other.cells
    } else if !other.cells.isEmpty {
      cells = combined(with: other) { $0 &+ $1 }
    }
  }

  /// What has been counted since an earlier look at the same cells.
  public func since(_ earlier: Distribution) -> Distribution {
    var result = Distribution()
    result.sum = sum &- earlier.sum
    result.cells = combined(with: earlier) { $0 >= $1 ? $0 &- $1 : 0 }
    return result
  }

  /// Both lists walked as one.
  private func combined(with other: Distribution, _ count: (UInt64, UInt64) -> UInt64) -> [Cell] {
    var result: [Cell] = []
    result.reserveCapacity(max(cells.count, other.cells.count))
    var (i, k) = (0, 0)
    while i < cells.count || k < other.cells.count {
      let mine = i < cells.count ? cells[i].index : .max
      let theirs = k < other.cells.count ? other.cells[k].index : .max
      let index = min(mine, theirs)
      let sum = count(mine == index ? cells[i].count : 0, theirs == index ? other.cells[k].count : 0)
      if sum != 0 { result.append(Cell(index: index, count: sum)) }
      if mine == index { i += 1 }
      if theirs == index { k += 1 }
    }
    return result
  }

  // MARK: bytes

  /// The most cells that are believed.
  private static let cellsMax = 8192

  public func encode(to writer: inout ByteWriter) {
    writer.writeVarint(sum)
    writer.writeVarint(UInt64(cells.count))
    var next: UInt16 = 0
    for cell in cells {
      writer.writeVarint(UInt64(cell.index &- next))
      writer.writeVarint(cell.count)
      next = cell.index &+ 1
    }
  }

  public init(from reader: inout ByteReader) throws(ByteReadError) {
    sum = try reader.readVarint()
    let count = try reader.readVarint()
    guard count <= Distribution.cellsMax else { throw .overLimit(at: reader.position) }
    cells.reserveCapacity(Int(count))
    var next: UInt64 = 0
    for _ in 0..<count {
      let (gap, times) = (try reader.readVarint(), try reader.readVarint())
      guard gap < Distribution.cellsMax, next + gap < Distribution.cellsMax, times > 0 else { throw .notAllowed(at: reader.position) }
      cells.append(Cell(index: UInt16(next + gap), count: times))
      next += gap + 1
    }
  }
}
