// The rules for rate limits, including that a request's cost fits into each limit that applies to it.
import APIModel
import Gossip
import Runtime

extension ConfigurationRules {
  public func throttles(_ checker: inout ConfigurationChecker) {
    let account = check(root, &checker) ?? []
    for api in root.sections("apis") { throttles(of: api, account, &checker) }
  }

  /// - Parameter account: limits that count whatever stands here.
  public func throttles(of api: ConfigurationSection, _ account: [ConfigurationSection] = [], _ checker: inout ConfigurationChecker) {
    let wide = check(api, &checker) ?? []
    for (_, route) in api.routeEntries { check(route, instead: wide, account, &checker) }
    for member in api["stages"]?.map ?? [] {
      guard let stage = member.value.section else { continue }
      let narrow = check(stage, &checker) ?? wide
      for member in stage["methods"]?.map ?? [] {
        if let method = member.value.section { check(method, instead: narrow, account, &checker) }
      }
    }
  }

  /// - Parameters:
  ///   - wider: the limits of what has none of its own.
  ///   - account: those that count whatever stands here.
  private func check(
    _ section: ConfigurationSection, instead wider: [ConfigurationSection], _ account: [ConfigurationSection],
    _ checker: inout ConfigurationChecker
  ) {
    let limits = (check(section, &checker) ?? wider) + account
    guard let cost = section["cost"], let count = cost.integer, count > 1 else { return }
    if limits.isEmpty { return checker.warn(cost.mark, cost.path, "has no effect: nothing limits these requests") }
    for limit in limits {
      guard let burst = ConfigurationRules.burst(limit), count > burst else { continue }
      checker.fault(cost.mark, cost.path, "is more than `\(limit.path)` ever lets through at once (\(burst)): no request would pass")
    }
  }

  public func checkLimits(_ section: ConfigurationSection, _ checker: inout ConfigurationChecker) { _ = check(section, &checker) }

  /// The limits of a section; nil where it says nothing of them.
  private func check(_ section: ConfigurationSection, _ checker: inout ConfigurationChecker) -> [ConfigurationSection]? {
    guard section["throttle"] != nil else { return nil }
    let limits = section.sections("throttle")
    for limit in limits { check(limit: limit, &checker) }
    return limits
  }

  private func check(limit: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    var seen: Set<String> = []
    for value in limit["by"]?.list ?? [] {
      guard let text = value.text, !seen.insert(text).inserted else { continue }
      checker.fault(value.mark, value.path, "`\(Shown.text(text))` is listed twice")
    }
    for key in ["ipv4_prefix", "ipv6_prefix"] where !seen.contains("client") {
      if let value = limit[key], value.given { checker.fault(value.mark, value.path, "has no effect without `client` in `by`") }
    }
    guard limit["concurrent"] == nil else { return check(concurrent: limit, &checker) }
    if limit["rate"] == nil { checker.fault(limit.mark, limit.path, "has neither `rate` nor `concurrent`") }
    let isWindow = limit.text("algorithm") == "sliding_window"
    if isWindow, let burst = limit["burst"] {
      checker.fault(burst.mark, burst.path, "belongs to `token_bucket`; remove it, since a sliding window has no burst")
    }
    guard let rate = limit["rate"], let value = rate.text.flatMap({ try? Throttle(rate: $0) }), let burst = ConfigurationRules.burst(limit)
    else {
      return
    }
    if CounterPolicy(isWindow ? .slidingWindow : .bucket, limit: value.units, period: value.period, burst: UInt32(burst)) == nil {
      checker.fault(rate.mark, rate.path, "is too slow: the bucket must refill within 52 days; raise the rate")
    }
  }

  private func check(concurrent limit: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    for key in ["rate", "burst", "algorithm"] {
      guard let value = limit[key], value.given else { continue }
      checker.fault(value.mark, value.path, "cannot be used with `concurrent`, which is not a rate limit")
    }
  }

  /// What a limit lets through at once; nil where it is not sound, or where a request counts for one whatever it costs.
  public static func burst(_ limit: ConfigurationSection) -> Int? {
    guard let rate = limit.text("rate").flatMap({ try? Throttle(rate: $0) }) else { return nil }
    return limit.text("algorithm") == "sliding_window" ? Int(rate.units) : limit["burst"]?.integer ?? Int(rate.burst)
  }
}
