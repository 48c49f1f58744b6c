// The steps in which a rollout shifts traffic, read from the name of a CodeDeploy deployment configuration.

struct TrafficSchedule: Equatable {
  /// CodeDeploy's limit for a deployment of a function: two days.
  static let secondsMax: Int = 172_800

  /// The new version's share after each step. The last is 100.
  let percents: [Int]
  /// The time between two steps.
  let seconds: Int

  /// Reads `AllAtOnce`, `Canary10Percent5Minutes` and `Linear10PercentEvery1Minute`, with any numbers and also with `Seconds`.
  init?(type: String) {
    var rest: Substring = type.trimmingPrefix("CodeDeployDefault.Lambda")
    if rest == "AllAtOnce" {
      (percents, seconds) = ([100], 0)
      return
    }
    func number(after word: String) -> Int? {
      guard rest.hasPrefix(word) else { return nil }
      let digits: Substring = rest.dropFirst(word.count).prefix(while: \.isNumber)
      rest = rest[digits.endIndex...]
      return Int(digits)
    }
    let isLinear: Bool = rest.hasPrefix("Linear")
    let units: [Substring: Int] = ["Minute": 60, "Minutes": 60, "Second": 1, "Seconds": 1]
    guard let percent = number(after: isLinear ? "Linear" : "Canary"), (1...99).contains(percent),
      let count = number(after: isLinear ? "PercentEvery" : "Percent"), (1...TrafficSchedule.secondsMax).contains(count),
      let unit = units[rest]
    else { return nil }
    percents = (isLinear ? Array(stride(from: percent, to: 100, by: percent)) : [percent]) + [100]
    seconds = count * unit
    if seconds * (percents.count - 1) > TrafficSchedule.secondsMax { return nil }
  }
}
