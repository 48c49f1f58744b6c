// Runs a request through a program's rules. Each worker has one evaluator, whose buffers it reuses.
import APIModel
import Proxy
import Runtime

/// Which rate-based rules have counted a request, and with what result.
public struct RateDecisions: Sendable {
  private var decided: UInt64 = 0
  private var exceeded: UInt64 = 0

  public init() {}

  public mutating func record(_ index: Int, isExceeded: Bool) {
    decided |= 1 << UInt64(index)
    if isExceeded { exceeded |= 1 << UInt64(index) }
  }

  public func isExceeded(_ index: Int) -> Bool? { decided & (1 << UInt64(index)) == 0 ? nil : exceeded & (1 << UInt64(index)) != 0 }
}

public final class WAFEvaluator {
  /// After a wait, the caller evaluates the request again from the start.
  public enum Outcome {
    case decided(WAFVerdict)
    case needsBody
    /// `RateCounter` returned nil.
    case needsRate
  }

  /// Counts the request under a key of one of `WebACLProgram.rateLimits`. It returns whether the limit is exceeded, or nil to wait.
  public typealias RateCounter = (_ index: Int, _ key: UInt64) -> Bool?

  var state: ConditionState = ConditionState()
  private(set) var matches: [WAFMatch] = []

  public init() {}

  /// - Parameter secret: keys the hashes of the values that rate-based rules count by.
  public func evaluate(_ request: WAFRequest, with program: WebACLProgram, secret: KeyedHash.Key, count: RateCounter) -> Outcome {
    state.begin(request, program)
    if !matches.isEmpty { matches.removeAll(keepingCapacity: true) }
    let rules: UnsafeMutableBufferPointer<CompiledRule> = program.compiled
    var (next, groupEnd, scope): (Int, Int, Truth) = (0, 0, .yes)
    while next < rules.count {
      let index: Int = next
      next += 1
      if let gate = rules[index].gate, state.parts.rulesOut(gate.source, traits: gate.traits, bytesMin: gate.bytesMin) { continue }
      guard var truth = state.test(rule: rules[index].condition, secret, count) else {
        return state.parts.needsBody ? .needsBody : .needsRate
      }
      if let end = rules[index].groupEnd {
        (groupEnd, scope) = (end, truth)
        if truth == .no { next = end }
        continue
      }
      if index < groupEnd { truth = truth.and(scope) }
      if truth == .no { continue }
      let rule: CompiledRule = rules[index]
      for label in rule.labels { state.add(label: label, truth) }
      if truth == .unknown && rule.action == .allow { continue }
      let action: WAFMatch.Action = rule.groupOnlyCounts || rule.action == .block && program.environment.countsOnly ? .count : rule.action
      matches.append(
        WAFMatch(
          rule: index, action: action, ruleAction: rule.action, reachedMatchLimit: truth == .unknown, detail: state.matchDetail,
          rateKey: state.rateKey(of: rule.condition)))
      if action != .count {
        return .decided(WAFVerdict(program: program, isBlocked: action == .block, terminatingRule: index, evaluator: self))
      }
      // The override applies to the group's result, so its first terminating rule still ends the group.
      if rule.groupOnlyCounts && rule.action != .count && truth == .yes { next = groupEnd }
    }
    let isBlocked: Bool = program.acl.defaultAction.kind == .block && !program.environment.countsOnly
    return .decided(WAFVerdict(program: program, isBlocked: isBlocked, terminatingRule: nil, evaluator: self))
  }
}
