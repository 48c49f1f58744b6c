import Dispatch
import Runtime
import Testing

@testable import ControlPlane

private final class Events: Sendable {
  private let all: Locked<[(name: String, lease: MemoryBudget.Lease?)]> = Locked([])

  var names: [String] { all.withLock { $0.map(\.name) } }
  func lease(at index: Int) -> MemoryBudget.Lease? { all.withLock { $0[index].lease } }
  func add(_ name: String, holding lease: MemoryBudget.Lease? = nil) { all.withLock { $0.append((name, lease)) } }
}

@Suite struct MemoryBudgetTests {
  private let budget = MemoryBudget(capacity: 20 << 20, reserved: 4 << 20, timeout: .seconds(600))

  @Test func largeReservationsWaitInOrderAndSmallOnesPassThem() {
    var first: MemoryBudget.Lease? = budget.reserveNow(10 << 20)
    let granted = Events()
    for (name, bytes) in [("everything", 99 << 20), ("would fit", 2 << 20), ("small", 1 << 20)] {
      budget.reserve(bytes) { granted.add(name, holding: name == "small" ? nil : $0) }
    }
    #expect(first != nil && granted.names == ["small"])
    first = nil
    #expect(granted.names == ["small", "everything"])
    #expect(budget.reserveNow(1 << 20) != nil)
    granted.lease(at: 1)?.resize(to: 0)
    #expect(granted.names == ["small", "everything", "would fit"])
  }

  @Test func aReservationThatWaitsTooLongFails() {
    let budget = MemoryBudget(capacity: 20 << 20, reserved: 4 << 20, timeout: .milliseconds(1))
    let (held, failed) = (budget.reserveNow(16 << 20), DispatchSemaphore(value: 0))
    budget.reserve(2 << 20) { if $0 == nil { failed.signal() } }
    #expect(failed.wait(timeout: .now() + .seconds(60)) == .success)
    withExtendedLifetime(held) {}
  }
}

@Suite struct BodyPoolTests {
  private func time(_ seconds: UInt64) -> MonotonicTime { MonotonicTime(nanoseconds: seconds * 1_000_000_000) }

  @Test func theSlowestBodyOfTheLargestClientGivesWay() {
    let pool = BodyPool(capacity: 3 << 20, bodiesMax: 3, evicts: true)
    let evicted = Events()
    func admit(_ name: String, from client: String, at seconds: UInt64) -> BodyPool.Ticket? {
      pool.admit(from: client, at: time(seconds)) { evicted.add(name) }
    }
    let tickets = [admit("deployer", from: "a", at: 0), admit("fast", from: "b", at: 1), admit("slow", from: "b", at: 2)]
    #expect(tickets[1]?.grow(to: 1 << 20, at: time(3)) == true)
    #expect(admit("new", from: "b", at: 9) != nil)
    #expect(evicted.names == ["slow"])
    #expect(tickets[2]?.grow(to: 1, at: time(9)) == false)
  }

  @Test func aPoolThatDoesNotEvictRefusesUntilABodyEnds() {
    let pool = BodyPool(capacity: 100, bodiesMax: 10, evicts: false)
    var ticket: BodyPool.Ticket? = pool.admit(from: "a", at: time(0)) {}
    #expect(ticket?.grow(to: 95, at: time(0)) == true)
    let refused: BodyPool.Ticket? = pool.admit(from: "a", at: time(0)) {}
    #expect(refused == nil)
    ticket = nil
    let admitted: BodyPool.Ticket? = pool.admit(from: "a", at: time(0)) {}
    #expect(admitted != nil)
  }

  @Test func omittedAuditLinesAreCountedInTheNextOne() {
    let limiter = AuditLimiter()
    let ofOne: [Int] = (0..<107).compactMap { _ in limiter.admit("a", at: time(1)) }
    #expect(ofOne.count == 100)
    #expect(limiter.admit("b", at: time(2)) == 7)
    let ofMany: [Int] = (0..<1_000).compactMap { limiter.admit("c\($0)", at: time(3)) }
    #expect(ofMany.count == 399)
    #expect(limiter.admit("a", at: time(61)) != nil)
  }
}
