// The steps of the request pipeline, and the list of those that one route has.

/// A step of the pipeline. Requests pass the steps in this order. Each is implemented by the file of its name in `Pipeline/Steps`.
public enum PipelineStep: UInt8, CaseIterable, Sendable {
  case routeRules
  case firewall
  case accessPolicy
  case cors
  case authorize
  case apiKey
  case throttle
  case setHeaders
  case mirror
  case readBody
  case validate
  case cache
  case mapRequest
  case integrate
  /// Runs when the integration responds.
  case mapResponse
  /// Runs when the exchange has ended.
  case account

  /// As `tidegate explain` prints it.
  public var name: String {
    switch self {
    case .routeRules: "route rules"
    case .firewall: "firewall"
    case .accessPolicy: "access policy"
    case .cors: "cors"
    case .authorize: "authorize"
    case .apiKey: "api key"
    case .throttle: "throttle"
    case .setHeaders: "set headers"
    case .mirror: "mirror"
    case .readBody: "read body"
    case .validate: "validate"
    case .cache: "cache"
    case .mapRequest: "map request"
    case .integrate: "integrate"
    case .mapResponse: "map response"
    case .account: "account"
    }
  }
}

/// Steps in pipeline order. A bit per step, so that an absent step costs nothing.
struct StepList: Equatable, Sendable {
  private var bits: UInt32 = 0

  init(_ steps: [PipelineStep] = []) {
    for step in steps { insert(step) }
  }

  mutating func insert(_ step: PipelineStep, if isNeeded: Bool = true) {
    if isNeeded { bits |= 1 << UInt32(step.rawValue) }
  }

  func contains(_ step: PipelineStep) -> Bool { bits & 1 << UInt32(step.rawValue) != 0 }

  @inline(__always)
  var first: PipelineStep? { PipelineStep(rawValue: UInt8(truncatingIfNeeded: bits.trailingZeroBitCount)) }

  @inline(__always)
  mutating func removeFirst() { bits &= bits &- 1 }

  /// The steps from `step` on.
  func suffix(from step: PipelineStep) -> StepList {
    var rest = self
    rest.bits &= ~0 << UInt32(step.rawValue)
    return rest
  }

  var all: [PipelineStep] { PipelineStep.allCases.filter(contains) }
}
