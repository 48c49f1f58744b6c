// A set of address ranges with lookups in logarithmic time.
import Runtime

struct AddressSet {
  /// Sorted and disjoint.
  private var ranges: [AddressRange] = []

  init(_ all: [AddressRange]) {
    let sorted: [AddressRange] = all.sorted { $0.first == $1.first ? $0.prefixBits < $1.prefixBits : $0.first.rank < $1.first.rank }
    // Two CIDR blocks are either nested or disjoint.
    for range in sorted where ranges.last?.contains(range.first) != true { ranges.append(range) }
  }

  func contains(_ address: SocketAddress) -> Bool {
    var (low, high): (Int, Int) = (0, ranges.count)
    while low < high {
      let middle: Int = (low + high) / 2
      if address.rank < ranges[middle].first.rank { high = middle } else { low = middle + 1 }
    }
    return low > 0 && ranges[low - 1].contains(address)
  }
}

extension SocketAddress {
  fileprivate var rank: (Int, UInt64, UInt64) { (isIPv4 ? 0 : 1, high, low) }
}
