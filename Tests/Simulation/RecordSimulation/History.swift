// Checks that what clients saw is linearizable: that the operations can be put into one order, which respects real time and in which each
// of them does what it would do on a single copy. The search is that of Wing and Gong, with Lowe's cache of visited states.

/// Operations on a few numbered registers, which all hold 0 at first.
package struct History {
  package struct Operation {
    /// Positions in one sequence of all starts and ends. The end is `Int.max` if the client never learned the outcome.
    package var start: Int
    package var end: Int
    /// What a read returned, or what a change required.
    package var expected: [Int: Int]
    package var writes: [Int: Int]
    /// The client was told that an expectation did not hold, so nothing was written.
    package var isConflict: Bool

    package init(start: Int, end: Int, expected: [Int: Int] = [:], writes: [Int: Int] = [:], isConflict: Bool = false) {
      (self.start, self.end, self.expected, self.writes, self.isConflict) = (start, end, expected, writes, isConflict)
    }

    /// Nil if the operation cannot have happened in this state.
    fileprivate func applied(to state: [Int]) -> [Int]? {
      guard expected.allSatisfy({ state[$0.key] == $0.value }) != isConflict else { return nil }
      var next: [Int] = state
      for (register, value) in writes where !isConflict { next[register] = value }
      return next
    }
  }

  private struct Position: Hashable {
    /// All operations before this offset are placed, except those in `open`.
    var frontier: Int
    var open: [Int]
    var state: [Int]
  }

  private let operations: [Operation]
  private let registerCount: Int

  /// Every operation has to be placed. Leave out those that had no effect and returned nothing.
  package init(_ operations: [Operation], registerCount: Int) {
    (self.operations, self.registerCount) = (operations.sorted { $0.start < $1.start }, registerCount)
  }

  /// Nil if the history is linearizable. Otherwise it describes where the longest order ends.
  package var violation: String? {
    let origin: Position = Position(frontier: 0, open: [], state: Array(repeating: 0, count: registerCount))
    var (stack, visited, furthest): ([Position], Set<Position>, Position) = ([origin], [], origin)
    while var position = stack.popLast() {
      // An operation can come next if it began before every unplaced operation ended.
      var horizon: Int = position.open.map { operations[$0].end }.min() ?? .max
      while position.frontier < operations.count && operations[position.frontier].start < horizon {
        horizon = min(horizon, operations[position.frontier].end)
        position.open.append(position.frontier)
        position.frontier += 1
      }
      if position.open.isEmpty { return nil }
      guard visited.insert(position).inserted else { continue }
      if position.frontier - position.open.count >= furthest.frontier - furthest.open.count { furthest = position }
      let moves: [Position] = position.open.compactMap { offset in
        operations[offset].applied(to: position.state).map {
          Position(frontier: position.frontier, open: position.open.filter { $0 != offset }, state: $0)
        }
      }
      // Placing an operation that writes nothing never rules out an order, so no alternative needs to be tried.
      let passive: Int? = position.open.first {
        (operations[$0].isConflict || operations[$0].writes.isEmpty) && operations[$0].applied(to: position.state) != nil
      }
      stack += passive.map { offset in moves.filter { !$0.open.contains(offset) } } ?? moves.reversed()
    }
    return "with the registers at \(furthest.state), none of these can come next: \(furthest.open.map { operations[$0] })"
  }
}
