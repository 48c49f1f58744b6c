// The time and the decision of each pipeline step of one request.
import Proxy

struct StepTimeline {
  /// In nanoseconds, as all times here.
  let start: UInt64
  private let planned: StepList
  private let details: [PipelineStep: String]
  private var begun: [(step: PipelineStep, time: UInt64)] = []
  /// When the response began.
  private var end: UInt64?
  private var integrationStatus: Int?

  init(_ planned: StepList, details: [PipelineStep: String], at now: UInt64) {
    (self.planned, self.details, start) = (planned, details, now)
  }

  mutating func begin(_ step: PipelineStep, at now: UInt64) { if end == nil { begun.append((step, now)) } }

  /// - Parameter status: nil for a function's result.
  /// - Returns: how long the integration took.
  mutating func integrationResponded(status: Int?, at now: UInt64) -> UInt64 {
    if begun.last?.step != .mapResponse { begin(.mapResponse, at: now) }
    integrationStatus = status
    return now &- (begun.dropLast().last?.time ?? start)
  }

  mutating func end(at now: UInt64) { end = end ?? now }

  /// - Parameter reason: why the gateway responded with an error of its own; empty if it did not.
  func decided(status: Int, reason: String, cache: CacheOutcome, apiKey: String?, functionFailure: String?) -> [RecordedRequest.Step] {
    // A function's exception becomes an error only when its response is mapped.
    let failed: Int? = functionFailure == nil ? nil : begun.firstIndex { $0.step == .integrate }
    let passed: [RecordedRequest.Step] = begun.enumerated().map { index, each in
      let isLast: Bool = index == begun.count - 1
      let duration: UInt64 = (isLast ? end ?? each.time : begun[index + 1].time) &- each.time
      let failure: String? = index == failed ? functionFailure : failed == nil && isLast && !reason.isEmpty ? reason : nil
      let decision: String =
        switch each.step {
        case .cache: cache == .hit ? "hit" : cache == .miss ? "miss; fetched the response" : "not cacheable"
        case _ where isLast: "responded with \(status)"
        case .firewall, .authorize, .accessPolicy: "allowed"
        case .apiKey: "accepted the key \(apiKey ?? "")"
        case .throttle: "within the limits"
        case .validate: "valid"
        case .integrate: "returned \(integrationStatus.map(String.init) ?? "a result")"
        case .routeRules, .cors, .setHeaders, .mirror, .readBody, .mapRequest, .mapResponse, .account: "done"
        }
      return RecordedRequest.Step(
        name: each.step.name, detail: details[each.step] ?? "", nanoseconds: duration, decision: failure ?? decision,
        hasFailed: failure != nil)
    }
    // The cache step calls the integration itself.
    if begun.last?.step == .cache && cache != .hit { return passed }
    let rest: [PipelineStep] = planned.all.filter { step in
      step.rawValue <= PipelineStep.integrate.rawValue && begun.last.map { step.rawValue > $0.step.rawValue } ?? true
    }
    return passed + rest.map { RecordedRequest.Step(name: $0.name, detail: details[$0] ?? "", nanoseconds: 0, decision: "not reached") }
  }
}
