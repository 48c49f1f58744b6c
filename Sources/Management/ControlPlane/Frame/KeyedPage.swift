// One page of a listing. Its token holds the key of the last item, so adding or deleting items between calls skips and repeats none.
import Runtime

public struct KeyedPage<Item> {
  /// In the order of their keys' bytes.
  public let items: [Item]
  /// Nil on the last page.
  public let token: String?

  /// Returns nil if `token` is not one of ours. An empty token starts the listing.
  /// - Parameter key: unique within the listing.
  public init?(_ all: [Item], after token: String?, size: Int, isDescending: Bool = false, key: (Item) -> String) {
    func precedes(_ left: [UInt8], _ right: [UInt8]) -> Bool {
      isDescending ? right.lexicographicallyPrecedes(left) : left.lexicographicallyPrecedes(right)
    }
    var rest: [(key: [UInt8], item: Item)] = all.map { (key: Array(key($0).utf8), item: $0) }
    if let token, !token.isEmpty {
      guard let last = PageWindow.key(in: token) else { return nil }
      rest.removeAll { !precedes(last, $0.key) }
    }
    rest.sort { precedes($0.key, $1.key) }
    let page: ArraySlice<(key: [UInt8], item: Item)> = rest.prefix(size)
    items = page.map { $0.item }
    self.token = rest.count > size ? page.last.map { "k_" + Base64Text.urlString($0.key) } : nil
  }
}

extension String {
  /// A number with leading zeros, so that keys sort as their numbers do.
  public init(sortable number: some BinaryInteger) {
    self.init(UInt64(clamping: number), width: 20)
  }
}
