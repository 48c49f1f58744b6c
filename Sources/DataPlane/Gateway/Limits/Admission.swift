// Owns what stands between a request and its route, in AWS's order (API Gateway developer guide, "Throttle requests to your REST APIs"): an
// API key, the limits of the usage plan that it comes with, those of the route, of its stage and of all APIs, and last the plan's quota, so
// that nothing is taken off a quota for a request that is refused.
import APIModel
import Proxy
import Runtime

/// How far a request has come.
struct Passage {
  enum Post: UInt8 { case plan, route, quota, through }

  var post = Post.plan
  /// The limits of the usage plan that admits the request.
  var grant: CompiledUsagePlan.Grant = CompiledUsagePlan.Grant()
  var tally: ThrottleTally
}

enum AdmissionStep {
  case pass
  case refuse(Fault)
  /// Another node decides about a key: `Admission.ask` asks it.
  case ask(key: UInt64, decider: UInt64)
}

/// What a route asks of requests.
///
/// SAFETY: (@unchecked Sendable) written by `init` and only read afterwards.
final class Admission: @unchecked Sendable {
  private let gate: Unmanaged<KeyGate>?
  private let throttle: Unmanaged<ThrottlePlan>?
  private let cost: UInt32
  private let metrics: LimitMetrics

  init(_ gate: KeyGate?, _ throttle: ThrottlePlan?, cost: UInt32, _ metrics: LimitMetrics) {
    self.gate = gate.map { .passRetained($0) }
    self.throttle = throttle.map { .passRetained($0) }
    self.cost = cost
    self.metrics = metrics
  }

  deinit {
    gate?.release()
    throttle?.release()
  }

  /// Records the caller's API key in the exchange.
  ///
  /// - Returns: the usage plan that admits the key, or -1.
  func usagePlan(of key: ByteView?, _ request: RequestView, in keys: Unmanaged<KeyTable>) -> Int32 {
    gate?._withUnsafeGuaranteedRef { gate in keys._withUnsafeGuaranteedRef { $0.admit(key, request, at: gate) } } ?? -1
  }

  func countRefusedKey(_ request: RequestView) { request.worker.cells.add(metrics.keyRefused) }

  /// Where a request begins its way through the limits.
  func begin(_ request: RequestView, usagePlan: Int32, in keys: Unmanaged<KeyTable>) -> Passage {
    var passage = Passage(tally: ThrottleTally(cost: cost, keys: keys, gate: gate))
    guard usagePlan >= 0, let gate else { return passage }
    passage.grant = gate._withUnsafeGuaranteedRef { gate in keys._withUnsafeGuaranteedRef { $0.plans[Int(usagePlan)].grant(at: gate) } }
    // A caller whose quota is used up takes nothing from the limits that all share.
    if passage.grant.quota?._withUnsafeGuaranteedRef({ $0.isExhausted(request, cost: cost, keys) }) == true { passage.post = .quota }
    return passage
  }

  /// Goes on with a request from where it has come to.
  func judge(_ request: RequestView, _ passage: inout Passage) -> AdmissionStep {
    while passage.post != .through {
      if let plan = plan(passage) {
        switch plan._withUnsafeGuaranteedRef({ $0.judge(request, &passage.tally) }) {
        case .pass: break
        case .refuse: return .refuse(fault(passage))
        case .ask(let key, let decider): return .ask(key: key, decider: decider)
        }
      }
      advance(&passage)
    }
    request.worker.cells.add(metrics.allowed)
    return .pass
  }

  /// Asks the node that decides about a key.
  ///
  /// - Parameter completion: called once, on any thread.
  func ask(
    _ decider: UInt64, about key: UInt64, _ passage: Passage, _ request: RequestView,
    completion: @escaping @Sendable (RateVerdict) -> Void
  ) {
    request.worker.cells.add(metrics.asked)
    plan(passage)?._withUnsafeGuaranteedRef { $0.ask(decider, about: key, passage.tally, completion: completion) }
  }

  /// Records that node's verdict.
  ///
  /// - Returns: why the request is refused, or nil if it goes on.
  func record(_ verdict: RateVerdict, about key: UInt64, _ passage: inout Passage, _ request: RequestView) -> Fault? {
    let isRefused = plan(passage)?._withUnsafeGuaranteedRef { $0.refuses(verdict, key, request, &passage.tally) } ?? false
    return isRefused ? fault(passage) : nil
  }

  private func plan(_ passage: Passage) -> Unmanaged<ThrottlePlan>? {
    switch passage.post {
    case .plan: passage.grant.throttle
    case .route: throttle
    case .quota: passage.grant.quota
    case .through: nil
    }
  }

  private func advance(_ passage: inout Passage) {
    passage.tally.count = 0
    switch passage.post {
    case .plan: passage.post = .route
    case .route: passage.post = .quota
    case .quota, .through: passage.post = .through
    }
  }

  private func fault(_ passage: Passage) -> Fault { passage.post == .quota ? .quotaExceeded : .throttled }
}

/// Compiles what stands before routes.
struct AdmissionCompiler {
  private let limiters: RateLimiters?
  private let account: [RateLimit]

  /// - Parameter account: limits of all APIs together, asked after those of a route.
  init(_ limiters: RateLimiters?, account: [RateLimit]) {
    self.limiters = limiters
    self.account = account
  }

  /// Whether there are limits that apply to all APIs.
  var hasSharedLimits: Bool { !account.isEmpty }

  /// - Parameters:
  ///   - names: what the route's API is called.
  ///   - stage: nil for an API without stages.
  ///   - route: its key, `GET /pets/{id}`.
  /// - Returns: nil where nothing stands before it, or nobody keeps limits.
  func admission(_ rules: AdmissionRules, _ names: [String], stage: String?, route: String) -> Admission? {
    guard let limiters else { return nil }
    let limits = AdmissionCompiler.ordered(rules.limits) + AdmissionCompiler.ordered(account)
    let throttle = limits.isEmpty ? nil : ThrottlePlan(limits, limiters)
    let gate = rules.needsKey ? KeyGate(names, stage: stage, route: route, keyScope: rules.keyScope) : nil
    return throttle == nil && gate == nil ? nil : Admission(gate, throttle, cost: rules.cost, limiters.metrics)
  }

  /// Those of single clients first: what one of them is refused takes nothing from what all share.
  private static func ordered(_ limits: [RateLimit]) -> [RateLimit] {
    limits.filter { !$0.subjects.isEmpty } + limits.filter(\.subjects.isEmpty)
  }
}
