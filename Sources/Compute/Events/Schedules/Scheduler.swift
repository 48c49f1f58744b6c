// Fires the catalog's schedules through the queue of asynchronous calls.
import APIModel
import AWSWire
import Catalog
import Dispatch
import Runtime

/// Any thread but a worker may use it.
public final class Scheduler: Sendable {
  public typealias Entry = CatalogEntry<FunctionTrigger>

  public enum Observation: Sendable {
    /// Reported once, until the reason changes.
    case cannotFire(reason: String)
    /// Reported every second for as long as the catalog has the schedule.
    case completed(Entry)
  }

  private struct Item: Sendable {
    let entry: Entry
    let schedule: FunctionSchedule
    let key: String
    let timetable: Result<Timetable, TriggerError>

    var function: FunctionID { FunctionID(entry.value.function, from: entry.origin) }
  }

  private struct State: Sendable {
    var items: [Item] = []
    /// The catalog's versions and the hour. Time zones are read again every hour.
    var source: [Int] = []
    var observer: (@Sendable (Observation) -> Void)?
    var failure: String?
  }

  private let driver: AsyncDriver
  private let thread: DispatchQueue = DispatchQueue(label: "schedules")
  private let state: Locked<State> = Locked(State())

  public init(_ calls: AsyncCalls) { driver = calls.driver }

  /// Until then, schedules fire only with `fire`.
  public func start(observer: @escaping @Sendable (Observation) -> Void) {
    state.withLock { $0.observer = observer }
    thread.async { [self] in tick(FiringPlanner()) }
  }

  public func stop() { state.withLock { $0.observer = nil } }

  /// Why the last attempt to fire failed, while a time is still due.
  public var failure: String? { state.withLock { $0.failure } }

  /// The schedules that have this id, name, function or `FUNCTION/NAME`. A name comes before a function.
  public func find(_ text: String) -> [Entry] {
    let all: [Entry] = items.map(\.entry)
    let named: [Entry] = all.filter { [$0.id, $0.value.name, "\($0.value.function)/\($0.value.name)"].contains(text) }
    return named.isEmpty ? all.filter { $0.value.function == text } : named
  }

  /// Fires once, in addition to the schedule's own times.
  /// - Parameter completion: gets the event's id.
  public func fire(_ entry: Entry, completion: @escaping @Sendable (Result<String, FunctionRejection>) -> Void) {
    guard let item = items.first(where: { $0.entry.id == entry.id }) else {
      return completion(.failure(.unavailable(reason: "it was deleted")))
    }
    submit(item, nil, completion)
  }

  /// For `GET /schedules`.
  public func listing() -> [JSONValue] {
    let (logs, now, isStarted): ([String: FiringLog], Int, Bool) = (driver.firings.logs, now, state.withLock { $0.observer != nil })
    func text(_ time: Int) -> String { WallTime(secondsSinceEpoch: UInt64(clamping: time)).rfc3339 }
    return items.map { item in
      let (trigger, log): (FunctionTrigger, FiringLog) = (item.entry.value, logs[item.key] ?? FiringLog(anchor: now, cursor: now))
      let next: Int? = try? item.timetable.get().pending(log, now: now)
      var row: JSONValue = [
        "id": .string(trigger.id), "name": .string(trigger.name), "function": .string(trigger.function),
        "origin": .string(item.entry.origin.label), "expression": .string(item.schedule.expression),
        "time_zone": .string(item.schedule.timeZone ?? "UTC"),
      ]
      row[text: "state"] = !trigger.isEnabled ? "disabled" : !isStarted ? "on_request" : next == nil ? "completed" : "enabled"
      row[text: "last"] = log.claims.keys.max().map(text)
      row[text: "next"] = trigger.isEnabled && isStarted ? next.map(text) : nil
      if case .failure(let error) = item.timetable { return row.merging(["state": "blocked", "reason": .string(error.description)]) }
      return row
    }
  }

  private var now: Int { driver.now / 1_000 }

  private var items: [Item] {
    state.withLock { state in
      let (triggers, functions): (CatalogTable<FunctionTrigger>, CatalogTable<CatalogFunction>) = driver.catalog.read {
        ($0.triggers, $0.functions)
      }
      let source: [Int] = [triggers.version, functions.version, now / 3_600]
      guard exchange(&state.source, with: source) != source else { return state.items }
      var zones: [String: TimeZoneRules] = [:]
      state.items = triggers.entries.compactMap { entry in
        guard let schedule = entry.value.schedule else { return nil }
        let timetable: Result<Timetable, TriggerError> = Result { () throws(TriggerError) in
          if let blocker = entry.value.blocker { throw TriggerError("State", blocker) }
          guard functions[entry.value.function, from: entry.origin]?.version(entry.value.qualifier ?? CatalogFunction.latest) != nil else {
            throw TriggerError("Target", "its function does not exist on this node")
          }
          let name: String = schedule.timeZone ?? "UTC"
          let zone: TimeZoneRules = if let known = zones[name] { known } else { try TimeZoneRules(named: name) }
          zones[name] = zone
          return try Timetable(schedule, zone: zone)
        }
        return Item(entry: entry, schedule: schedule, key: FiringLog.key(id: entry.id, schedule), timetable: timetable)
      }
      return state.items
    }
  }

  private func tick(_ previous: FiringPlanner) {
    guard let observer = state.withLock({ $0.observer }) else { return }
    // The records stay as they are, so that missed times catch up as they do after an outage.
    if driver.catalog.read({ $0.areTriggersPaused }) {
      return thread.asyncAfter(deadline: .now() + .seconds(1)) { [self] in tick(FiringPlanner()) }
    }
    var planner: FiringPlanner = previous
    let (records, now): (FiringRecords, Int) = (driver.firings, now)
    let enabled: [String: Item] = Dictionary(items.filter(\.entry.value.isEnabled).map { ($0.key, $0) }) { first, _ in first }
    let plan: FiringPlanner.Plan = planner.step(
      enabled.compactMapValues { try? $0.timetable.get() }, logs: records.logs, now: now, isLeader: records.replica.isLeader)
    do {
      if !plan.edits.isEmpty { try records.apply(plan.edits, now: now) }
      planner.didApply(plan.edits)
      // A node that is cut off would otherwise collect proposals that cannot win.
      if !plan.firings.isEmpty { try records.replica.requireCurrent() }
      for case (let firing, let item?) in plan.firings.map({ ($0, enabled[$0.key]) }) {
        submit(item, firing) { [self] in if case .failure(let error) = $0 { report("\(item.function.name): \(error.reason)") } }
      }
      if !planner.hasDueTimes { report(nil) }
      for case let item? in plan.completed.map({ enabled[$0] }) { observer(.completed(item.entry)) }
    } catch { report("\(error)") }
    thread.asyncAfter(deadline: .now() + .milliseconds(1_005 - driver.now % 1_000)) { [self, planner] in tick(planner) }
  }

  private func report(_ failure: String?) {
    let observer: (@Sendable (Observation) -> Void)? = state.withLock {
      exchange(&$0.failure, with: failure) == failure ? nil : $0.observer
    }
    if let failure { observer?(.cannotFire(reason: failure)) }
  }

  private func submit(_ item: Item, _ firing: Firing?, _ completion: @escaping @Sendable (Result<String, FunctionRejection>) -> Void) {
    var event: AsyncEvent = AsyncEvent(id: .random(), function: item.function)
    (event.qualifier, event.firing) = (item.entry.value.qualifier, firing)
    let time: WallTime = WallTime(secondsSinceEpoch: UInt64(clamping: firing?.time ?? now))
    driver.submit(event, payload: ScheduledEvent(item.schedule, time: time, id: "\(event.id)").payload) {
      completion($0.result.map(\.requestID))
    }
  }
}

extension TimeZoneRules {
  init(named name: String) throws(TriggerError) {
    guard let rules = try TimeZoneFile.read(name).map(TimeZoneRules.init(file:)) ?? TimeZoneRules() else {
      throw TriggerError("ScheduleExpressionTimezone", "the file of the time zone \(name) is damaged; reinstall the package tzdata")
    }
    self = rules
  }
}
