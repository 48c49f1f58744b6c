// Counts the series on each memory page of the metric cells, so that a page without any can go back to the kernel.
import Glibc

struct MetricPages: Sendable {
  private static let cellsPerPage: Int = sysconf(Int32(_SC_PAGESIZE)) / MemoryLayout<UInt64>.stride

  private var seriesByPage: [Int: Int] = [:]

  mutating func occupy(_ first: Int32, count: Int) {
    for page in MetricPages.pages(first, count) { seriesByPage[page, default: 0] += 1 }
  }

  /// Returns the cells of the pages that no series uses any more, or nil if there are none.
  /// Only the first and the last page can be shared, so the unused pages are adjacent.
  mutating func vacate(_ first: Int32, count: Int) -> Range<Int>? {
    var unused: [Int] = []
    for page in MetricPages.pages(first, count) {
      seriesByPage[page, default: 0] -= 1
      if seriesByPage[page] == 0 {
        seriesByPage[page] = nil
        unused.append(page)
      }
    }
    guard let low = unused.first, let high = unused.last else { return nil }
    return low * MetricPages.cellsPerPage..<(high + 1) * MetricPages.cellsPerPage
  }

  private static func pages(_ first: Int32, _ count: Int) -> ClosedRange<Int> {
    Int(first) / cellsPerPage...(Int(first) + count - 1) / cellsPerPage
  }
}
