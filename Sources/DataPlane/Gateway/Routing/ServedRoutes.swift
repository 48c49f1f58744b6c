// The routes of all APIs of a snapshot. They are compiled only for the APIs that the previous snapshot did not have in the same form.
import Proxy

/// What the end of a request needs to know about its route.
struct RouteRecord {
  let meter: TrafficMeter
  /// API and route key, such as `shop GET /products/{id}`.
  let name: ByteView
  let plan: UnsafeMutablePointer<RoutePlan>
}

/// A route keeps its number from snapshot to snapshot. The number of a removed route is free in the next snapshot at once, because a
/// request looks it up in the snapshot that it started with.
///
/// SAFETY: (@unchecked Sendable) written by `init` and only read afterwards. `apis` owns the records that `records` points to.
final class ServedRoutes: @unchecked Sendable {
  let environment: RouteEnvironment
  /// In the order of the sources.
  let apis: [APIRoutes]
  /// How many of them were compiled for this snapshot.
  let compiledCount: Int
  /// By route number.
  let records: UnsafeMutableBufferPointer<UnsafePointer<RouteRecord>?>
  private(set) var webSocketStages: [StageKey: WebSocketStage] = [:]
  private(set) var backendCaches: BackendCaches = BackendCaches()
  let groups: ServedGroups
  private var freeNumbers: [Int32]

  init(_ sources: [APIRoutes.Source], in environment: RouteEnvironment, after previous: ServedRoutes?, groups update: RouteGroupChanges) {
    var environment: RouteEnvironment = environment
    if let old = previous?.environment.services.access, old.checksAlike(environment.services.access) { environment.services.access = old }
    self.environment = environment
    var (reused, removed): ([APIRoutes?], [APIRoutes]) = previous?.match(sources) ?? (sources.map { _ in nil }, [])
    let names: SeriesNames = ServedRoutes.seriesNames(sources, reused)
    let changes: RouteEnvironment.Changes = environment.changes(since: previous?.environment ?? environment)
    for index in reused.indices {
      guard let api = reused[index], !api.isCurrent(in: environment, after: changes, names: names) else { continue }
      removed.append(api)
      reused[index] = nil
    }
    let changed: [Int] = reused.indices.filter { reused[$0] == nil }
    // Every API and stage gets its meter before any single route does.
    for series in changed.flatMap({ sources[$0].series(names) }) { _ = environment.meters?.meter(series) }
    let apis: [APIRoutes] = sources.indices.map { reused[$0] ?? APIRoutes(sources[$0], in: environment, names: names) }
    (self.apis, compiledCount) = (apis, changed.count)

    var groups: ServedGroups = previous?.groups ?? ServedGroups()
    let (addedGroups, removedGroups) = groups.apply(update, in: environment, after: changes)
    self.groups = groups

    let fresh: [PlanMemory] = changed.map { apis[$0].compiler.memory } + addedGroups.map(\.memory)
    let freed: [Int32] = removed.flatMap(\.compiler.memory.numbers) + removedGroups.flatMap(\.memory.numbers)
    let known: Int = previous?.records.count ?? 0
    freeNumbers = (previous?.freeNumbers ?? []) + freed
    let lacking: Int = max(0, fresh.reduce(0) { $0 + $1.records.count } - freeNumbers.count)
    freeNumbers += (known..<known + lacking).reversed().map(Int32.init)
    records = .allocate(capacity: known + lacking)
    records.initialize(repeating: nil)
    if let previous { _ = records.update(fromContentsOf: previous.records) }
    for number in freed { records[Int(number)] = nil }
    for memory in fresh {
      memory.number { record in
        let number: Int32 = freeNumbers.removeLast()
        records[Int(number)] = record
        return number
      }
    }

    if let previous { (webSocketStages, backendCaches) = (previous.webSocketStages, previous.backendCaches) }
    for api in removed {
      for key in api.compiler.webSocketStages.keys { webSocketStages[key] = nil }
      backendCaches.remove(api.compiler.integrations.backendCaches)
    }
    for index in changed {
      for (key, stage) in apis[index].compiler.webSocketStages { webSocketStages[key] = stage }
      backendCaches.add(apis[index].compiler.integrations.backendCaches)
    }
  }

  deinit { records.deallocate() }

  /// Those of the APIs in their order, then those of the route groups.
  var orderedRecords: [UnsafePointer<RouteRecord>] { apis.flatMap(\.compiler.memory.records) + groups.all.flatMap(\.memory.records) }

  /// For each source, the routes that this snapshot has for it; and the routes of the APIs that are gone.
  private func match(_ sources: [APIRoutes.Source]) -> (matched: [APIRoutes?], removed: [APIRoutes]) {
    var matched: [APIRoutes?] = sources.indices.map { $0 < apis.count && apis[$0].identity == sources[$0].identity ? apis[$0] : nil }
    var others: [ObjectIdentifier: APIRoutes] = [:]
    for index in apis.indices where index >= matched.count || matched[index] == nil { others[apis[index].identity] = apis[index] }
    for index in matched.indices where matched[index] == nil { matched[index] = others.removeValue(forKey: sources[index].identity) }
    return (matched, Array(others.values))
  }

  /// Titles are compared only if one of them loses characters, which is rare.
  private static func seriesNames(_ sources: [APIRoutes.Source], _ reused: [APIRoutes?]) -> SeriesNames {
    func deployed(_ index: Int) -> DeployedAPI? { if case .deployed(let api) = sources[index] { api } else { nil } }
    let isNeeded: Bool = sources.indices.contains { reused[$0]?.hasReducedTitle ?? deployed($0).map(SeriesNames.isReduced) ?? false }
    return SeriesNames(isNeeded ? sources.indices.compactMap(deployed).flatMap(\.plans) : [])
  }
}
