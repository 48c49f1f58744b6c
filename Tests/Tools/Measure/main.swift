// What single steps of a request cost, without sockets: nanoseconds and allocations each. `measure` prints all rows, `measure NAME` those
// whose name begins so; `measure --budgets` ends with 1 where a step takes more allocations or instructions than it may.
import AllocationCount
import Gateway
import Glibc
import Runtime

if CommandLine.arguments.contains("--budgets") {
  let dear = try Steps.all().filter { !$0.keepsBudget() }
  exit(dear.isEmpty ? 0 : 1)
} else {
  let wanted = CommandLine.arguments.dropFirst().first ?? ""
  for step in try Steps.all() where step.name.hasPrefix(wanted) { step.measure() }
  if Publishing.name.hasPrefix(wanted) { try Publishing.measure() }
}

/// Something to do again and again.
struct Step {
  let name: String
  let what: String
  /// The most allocations of one turn.
  let budget: Double
  /// The most instructions of one turn; nil: they are not counted.
  var instructionsMax: UInt64?
  let run: () -> Void

  /// Allocations of one turn, once all is there that is made on first use.
  func allocations() -> Double {
    for _ in 0..<200 { run() }
    let before = tg_allocation_count()
    for _ in 0..<100 { run() }
    return Double(tg_allocation_count() - before) / 100
  }

  func keepsBudget() -> Bool {
    let allocations = allocations()
    print("\(name.padding(to: 12)) \(allocations) allocations, \(budget) allowed")
    guard let instructionsMax else { return allocations <= budget }
    tg_instructions_begin()
    run()
    let instructions = tg_instructions_end()
    print("\(name.padding(to: 12)) \(instructions == 0 ? "uncounted" : "\(instructions)") instructions, \(instructionsMax) allowed")
    return allocations <= budget && instructions <= instructionsMax
  }

  /// The median of 15 runs of some 20 ms each, and the allocations of one turn.
  func measure() {
    let clock = SystemTime()
    func time(_ turns: Int) -> UInt64 {
      let start = clock.monotonic().nanoseconds
      for _ in 0..<turns { run() }
      return clock.monotonic().nanoseconds - start
    }
    let once = max(time(200) / 200, 1)
    let turns = max(Int(20_000_000 / once), 10)
    let samples = (0..<15).map { _ in Double(time(turns)) / Double(turns) }.sorted()
    let allocations = allocations()
    let name = self.name.padding(to: 12)
    print("\(name) \(String(Int(samples[7].rounded())).padding(to: 8, left: true)) ns  \(allocations) allocations  \(what)")
  }
}

extension String {
  func padding(to count: Int, left: Bool = false) -> String {
    let space = String(repeating: " ", count: max(0, count - self.count))
    return left ? space + self : self + space
  }
}
