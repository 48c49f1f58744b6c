// A binary heap of events by time, from which any event can be removed in O(log n).

struct TimeQueue {
  /// `order` keeps events of the same time in the order of their insertion.
  private var items: [(time: Int, order: Int, id: EventID)] = []
  private var positions: [EventID: Int] = [:]
  private var insertions: Int = 0

  var count: Int { items.count }
  var first: (time: Int, id: EventID)? { items.first.map { ($0.time, $0.id) } }

  /// In no particular order.
  var ids: [EventID] { items.map(\.id) }

  func contains(_ id: EventID) -> Bool { positions[id] != nil }

  func first(dueBy now: Int) -> EventID? { first.flatMap { $0.time <= now ? $0.id : nil } }

  /// Inserts or moves the event. Nil removes it.
  mutating func set(_ id: EventID, to time: Int?) {
    if let index = positions[id] {
      if items[index].time == time { return }
      items.swapAt(index, items.count - 1)
      items.removeLast()
      positions[id] = nil
      if index < items.count { settle(index) }
    }
    guard let time else { return }
    insertions += 1
    items.append((time, insertions, id))
    settle(items.count - 1)
  }

  private func precedes(_ left: Int, _ right: Int) -> Bool {
    left < items.count && (items[left].time, items[left].order) < (items[right].time, items[right].order)
  }

  private mutating func settle(_ start: Int) {
    var index: Int = start
    while true {
      let (parent, child): (Int, Int) = ((index - 1) / 2, 2 * index + (precedes(2 * index + 2, 2 * index + 1) ? 2 : 1))
      let next: Int = precedes(index, parent) ? parent : precedes(child, index) ? child : index
      items.swapAt(index, next)
      positions[items[index].id] = index
      if next == index { return }
      index = next
    }
  }
}
