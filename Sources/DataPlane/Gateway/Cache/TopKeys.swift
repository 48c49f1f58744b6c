// Which keys a worker is asked for most: the space-saving sketch (Metwally, Agrawal and El Abbadi, "Efficient Computation of Frequent and
// Top-k Elements in Data Streams", ICDT 2005), fed by a sample of the hits, in which the past counts for less and less. Pure.

struct TopKeys {
  private struct Item {
    var hash: UInt64
    var key: [UInt8]
    var count: Int
  }

  static let itemsMax = 128
  /// One hit in so many is looked at, but each of the first `wholeMax`: a node with little to do shows something too.
  static let sampling: UInt32 = 32
  static let wholeMax: UInt32 = 1024
  /// Samples after which all counts are halved.
  private static let epoch = 1 << 14

  private var items: [Item] = []
  private var noted = 0

  /// A key was asked for.
  /// - Parameters:
  ///   - hash: of the key.
  ///   - key: taken only where it is new here.
  mutating func note(_ hash: UInt64, _ key: () -> [UInt8]) {
    noted += 1
    if noted % TopKeys.epoch == 0 { for i in items.indices { items[i].count /= 2 } }
    if let known = items.firstIndex(where: { $0.hash == hash }) {
      items[known].count += 1
    } else if items.count < TopKeys.itemsMax {
      items.append(Item(hash: hash, key: key(), count: 1))
    } else if let least = items.indices.min(by: { items[$0].count < items[$1].count }) {
      items[least] = Item(hash: hash, key: key(), count: items[least].count + 1)
    }
  }

  /// Keys with their shares of the samples, in no order.
  var all: [(key: [UInt8], count: Int)] { items.map { ($0.key, $0.count) } }
}
