// Matches routes with usage plans. Both sides are compiled by themselves, so a change of a plan rebuilds no route, and the reverse.
import APIModel
import Proxy
import Runtime

/// What usage plans can call a route that needs an API key. Names are compared by their hashes.
final class KeyGate: Sendable {
  /// Secret, so that nobody can choose a name that collides with another API's.
  private static let secret: KeyedHash.Key = {
    var random = SeededRandom.fromSystem()
    return KeyedHash.Key(low: random.next(), high: random.next())
  }()

  /// The API's name and id, without and with the stage.
  let targets: InlineArray<4, UInt64>
  let route: UInt64
  /// A plan's limit for a method counts separately in each API and stage. This text extends the limit's scope.
  let scope: String
  /// The hash of `scope`, which is the same on all nodes.
  let salt: UInt64
  /// Set if only the keys of one policy are admitted.
  let keyScope: KeyScope?

  /// - Parameters:
  ///   - names: the API's name, and its id if it has one.
  ///   - stage: nil for an API without stages.
  init(_ names: [String], stage: String?, route: String, keyScope: String? = nil) {
    self.keyScope = keyScope.map(KeyScope.init)
    let all: [UInt64] = (names + (stage.map { stage in names.map { "\($0)/\(stage)" } } ?? [])).map(KeyGate.hash)
    targets = InlineArray { all[$0 % all.count] }
    self.route = KeyGate.hash(route)
    scope = " of \(names[0])\(stage.map { "/\($0)" } ?? "")"
    salt = StableHash.hash(scope)
  }

  // SAFETY: the bytes are only hashed during the call.
  static func hash(_ name: String) -> UInt64 { Array(name.utf8).withUnsafeBytes { KeyedHash.hash($0, key: secret) } }
}

/// One version of a usage plan, as requests read it. Its key table calls `free`.
///
/// SAFETY: the buffers are written by `init` only.
struct CompiledUsagePlan {
  /// What a plan grants to the requests of one route.
  struct Grant: Sendable {
    var throttle: Unmanaged<ThrottlePlan>?
    var quota: Unmanaged<ThrottlePlan>?
  }

  /// Sorted hashes of the APIs and stages that it covers.
  private let targets: UnsafeMutableBufferPointer<UInt64>
  /// Sorted hashes of the routes that have their own limits, and those limits followed by the plan's.
  private let routes: UnsafeMutableBufferPointer<UInt64>
  private let routeThrottles: UnsafeMutableBufferPointer<Unmanaged<ThrottlePlan>>
  /// Whether each of `routes` has the hash of its stage added.
  private let differsByStage: Bool
  private let common: Grant

  init(_ plan: UsagePlan, _ limiters: RateLimiters) {
    func store<Element>(_ elements: [Element]) -> UnsafeMutableBufferPointer<Element> {
      let buffer = UnsafeMutableBufferPointer<Element>.allocate(capacity: elements.count)
      _ = buffer.initialize(from: elements)
      return buffer
    }
    var methods: [(route: UInt64, limits: [RateLimit])] = plan.methodLimits.map { (KeyGate.hash($0.key), $0.value) }
    for (api, limits) in plan.stageMethodLimits { methods += limits.map { (KeyGate.hash($0.key) &+ KeyGate.hash(api), $0.value) } }
    methods = methods.filter { !$0.limits.isEmpty }.sorted { $0.route < $1.route }
    differsByStage = !plan.stageMethodLimits.isEmpty
    targets = store(plan.apis.map(KeyGate.hash).sorted())
    routes = store(methods.map(\.route))
    routeThrottles = store(methods.map { .passRetained(ThrottlePlan($0.limits + plan.limits, perStage: $0.limits.count, limiters)) })
    common = Grant(
      throttle: plan.limits.isEmpty ? nil : .passRetained(ThrottlePlan(plan.limits, limiters)),
      quota: plan.quota.map { .passRetained(ThrottlePlan([$0], limiters)) })
  }

  func free() {
    for throttle in routeThrottles { throttle.release() }
    common.throttle?.release()
    common.quota?.release()
    targets.deallocate()
    routes.deallocate()
    routeThrottles.deallocate()
  }

  @inline(__always)
  func covers(_ gate: KeyGate) -> Bool {
    for at in gate.targets.indices where CompiledUsagePlan.index(of: gate.targets[at], in: targets) != nil { return true }
    return false
  }

  @inline(__always)
  func grant(at gate: KeyGate) -> Grant {
    var route: UInt64 = gate.route
    if differsByStage {
      for at in gate.targets.indices where CompiledUsagePlan.index(of: gate.targets[at], in: targets) != nil {
        route = gate.route &+ gate.targets[at]
      }
    }
    return CompiledUsagePlan.index(of: route, in: routes).map { Grant(throttle: routeThrottles[$0], quota: common.quota) } ?? common
  }

  @inline(__always)
  private static func index(of hash: UInt64, in sorted: UnsafeMutableBufferPointer<UInt64>) -> Int? {
    var (low, high): (Int, Int) = (0, sorted.count)
    while low < high {
      let middle: Int = (low &+ high) >> 1
      if sorted[middle] == hash { return middle }
      if sorted[middle] < hash { low = middle &+ 1 } else { high = middle }
    }
    return nil
  }
}
