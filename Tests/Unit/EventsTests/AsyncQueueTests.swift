// Asynchronous calls and schedules in a simulated cluster.
import APIModel
import AWSWire
import Foundation
import RecordSimulation
import Runtime
import Testing

@testable import Events

@Suite struct AsyncQueueTests {
  static let seeds = 1...(ProcessInfo.processInfo.environment["TIDEGATE_SEEDS"].flatMap { UInt64($0) } ?? 1)

  let error = FunctionResult(payload: Array(#"{"errorMessage":"no"}"#.utf8), isFunctionError: true, requestID: "")

  @Test(arguments: seeds) func aScheduleFiresSixtyTimesInAnHourOfFaults(seed: UInt64) throws {
    let world = SimulatedEvents(nodes: 3, seed: seed)
    let cluster = world.cluster
    var schedule = FunctionSchedule(.events, arn: "", expression: "cron(* * * * ? *)")
    schedule.end = SimulatedEvents.origin + 3_599
    world.schedules["firing/a"] = try Timetable(schedule, zone: TimeZoneRules())
    world.run(seconds: 20)
    var faults = 0
    while cluster.now < 3_540_000 {
      // Each fault begins while a firing is stored, copied, claimed or run, and usually hits the node that does it.
      cluster.run(for: 60_000 - (cluster.now + 31_000) % 60_000)
      cluster.run(for: 6_000) { world.processes.contains { $0?.queue.store.live.count ?? 0 > 0 } }
      for address in 0..<9 { world.submit(on: address % 3) }
      cluster.run(for: cluster.pick(0...(cluster.chance(0.7) ? 30 : 150)))
      let node = (cluster.chance(0.7) ? cluster.leader : nil) ?? cluster.nodes[Int(cluster.pick(0...2))]
      let (victim, kind) = (node.address, faults % 8)
      switch kind {
      case 0, 1: world.cutPower(victim)
      case 2: for address in 0..<3 { world.cutPower(address) }
      case 3: cluster.pause(node)
      case 4: cluster.network.isCut = { ($0 == victim) != ($1 == victim) }
      case 5: cluster.network.isCut = { sender, _ in sender == victim }
      case 6: (cluster.network.lossRate, cluster.network.delay) = (0.3, 1...400)
      default: node.failsWrites = true
      }
      world.run(seconds: cluster.pick(1...(cluster.chance(0.2) ? 150 : 40)))
      (cluster.network, node.failsWrites, faults) = (.init(), false, faults + 1)
      cluster.resume(node)
      for address in 0..<3 where world.processes[address] == nil { world.start(address, wiped: kind == 1) }
      world.run(seconds: 15)
    }
    world.run(seconds: 120)
    let firings = Dictionary(world.runs.map { ($0.event.id, $0.event.firing?.time) }) { first, _ in first }.values.compactMap { $0 }
    print("seed \(seed): \(faults) faults, \(firings.count) firings, \(world.runs.count { $0.event.firing != nil }) completed runs of them")
    #expect(firings.sorted() == (0..<60).map { SimulatedEvents.origin + 30 + 60 * $0 })
    #expect(world.accepted.count > 200 && world.accepted.subtracting(world.runs.map(\.event.id)) == [])
    #expect(world.stored.filter { !$0.isCopy }.isEmpty)
  }

  /// A lone event costs one request and a sync on each side. Events that arrive during a request share the next one.
  @Test(arguments: [(25, 300), (1, 50)]) func eventsShareRequestsAndSyncs(gap: Int, requestsMax: Int) {
    let world = SimulatedEvents(nodes: 3)
    world.policy.concurrency = 200
    world.cluster.network.delay = 5...5
    for _ in 0..<200 {
      world.submit(on: 0)
      world.cluster.run(for: UInt64(gap))
    }
    world.run(seconds: 1)
    #expect(world.runs.count == 200 && world.stored.isEmpty)
    #expect(world.requests <= requestsMax)
    #expect(world.syncs <= 2 * requestsMax)
  }

  @Test func aReturningNodeDoesNotRunWhatOthersTookOver() {
    let world = SimulatedEvents(nodes: 3)
    world.processes[0]?.queue.runner.isPaused = true
    for _ in 0..<20 { world.submit(on: 0) }
    world.cluster.run(for: 1_000) { world.accepted.count == 20 }
    world.cutPower(0)
    world.run(seconds: 14)
    #expect(world.runs.isEmpty)
    world.run(seconds: 4)
    #expect(Set(world.runs.map(\.event.id)) == world.accepted)
    world.start(0)
    world.run(seconds: 20)
    #expect(world.runs.count == 20 && world.stored.isEmpty)
  }

  @Test func eventsSurviveTheLossOfEveryDiskInTurn() {
    let world = SimulatedEvents(nodes: 3)
    world.result = .failure(.throttled)
    for address in 0..<30 { world.submit(on: address % 3) }
    for address in 0..<3 {
      world.run(seconds: 20)
      world.cutPower(address)
      world.start(address, wiped: true)
    }
    world.run(seconds: 20)
    #expect(world.stored.count == 60 && Set(world.stored.filter { !$0.isCopy }.map(\.id)) == world.accepted)
  }

  @Test(arguments: [0, 1]) func nothingIsAcceptedWhileADiskRefusesIt(full: Int) {
    let world = SimulatedEvents(nodes: 2)
    world.cluster.nodes[full].failsWrites = true
    world.submit(on: 0)
    world.run(seconds: 12)
    #expect(world.accepted.isEmpty && world.refusals.count == 1)
    world.cluster.nodes[full].failsWrites = false
    world.run(seconds: 1)
    world.submit(on: 0)
    world.run(seconds: 3)
    #expect(world.accepted.count == 1 && world.runs.count == 1 && world.stored.isEmpty)
  }

  @Test func errorsAreRetriedAfterOneAndTwoMinutesAndThenReported() {
    let world = SimulatedEvents(nodes: 1)
    (world.result, world.policy.settings.onFailure, world.policy.settings.deadLetter) = (.success(error), "bus", "queue")
    world.submit(on: 0)
    world.run(seconds: 30)
    world.processes[0] = SimulatedProcess(world, world.cluster.nodes[0])
    world.run(seconds: 200)
    #expect(world.runs.map(\.second) == [0, 60, 180])
    #expect(world.reports.map(\.target) == ["bus", "queue"] && world.reports.first?.record.response == error.payload)
    #expect(world.stored.map(\.condition) == [.retriesExhausted] && world.stored.map(\.error) == ["no"])
  }

  @Test func throttlesBackOffUntilTheMaximumAge() {
    let world = SimulatedEvents(nodes: 1)
    (world.result, world.policy.settings.ageMaxSeconds) = (.failure(.throttled), 60)
    world.submit(on: 0)
    world.run(seconds: 61)
    #expect(world.runs.count == 6 && world.stored.map(\.condition) == [.ageExceeded] && world.stored.map(\.attempts) == [0])
    #expect([1, 2, 9, 10, 1_000].map(AsyncPolicy.backoff) == [1_000, 2_000, 256_000, 300_000, 300_000])
  }

  @Test func anUndeliveredSuccessIsSentAgainWithoutAnotherRun() {
    let world = SimulatedEvents(nodes: 1)
    (world.policy.settings.onSuccess, world.deliveryFailure) = ("queue", DeliveryFailure("down", isTransient: true))
    world.submit(on: 0)
    world.run(seconds: 600)
    #expect(world.reports.count == AsyncLimits.deliveryAttempts && world.stored.map(\.deliveryError) == ["down"])
    world.deliveryFailure = nil
    for event in world.stored { world.processes[0]?.queue.runner.runAgain(event) }
    world.run(seconds: 1)
    #expect(world.reports.count == AsyncLimits.deliveryAttempts + 1 && world.runs.count == 1 && world.stored.isEmpty)
  }

  @Test func onlyTheNewestFailedEventsAreKept() {
    let world = SimulatedEvents(nodes: 1)
    world.policy.concurrency = 0
    for count in [5, AsyncLimits.failedEvents] {
      world.accepted = []
      for _ in 0..<count { world.submit(on: 0) }
      world.run(seconds: 1)
    }
    #expect(Set(world.stored.map(\.id)) == world.accepted && world.accepted.count == AsyncLimits.failedEvents && world.runs.isEmpty)
  }

  @Test func theHeapAgreesWithATable() {
    var (random, heap, table) = (SeededRandom(seed: 1), TimeQueue(), [EventID: Int]())
    let ids = (0..<40).map { _ in EventID(using: &random) }
    for _ in 0..<3_000 {
      let id = (random.below(3) == 0 ? heap.first?.id : nil) ?? ids[Int(random.below(40))]
      table[id] = random.below(3) == 0 ? nil : Int(random.below(100))
      heap.set(id, to: table[id])
      #expect(heap.first?.time == table.values.min() && heap.count == table.count)
    }
  }

  @Test func aMessageIsReadWholeOrRefused() throws {
    var event = AsyncEvent(id: .random(), function: .init("job", from: .stack("shop")))
    (event.firing, event.superseded, event.reports, event.qualifier) = (Firing(key: "k", time: 9), [7], [.deadLetter], "live")
    let bytes = EventMessage(sender: 1, copies: [.init(event: event, payload: [1], response: [])]).encoded
    #expect(try EventMessage.decode(bytes).copies.map(\.event) == [event])
    for length in bytes.indices { #expect(throws: ByteReadError.self) { try EventMessage.decode(Array(bytes[..<length])) } }
  }
}
