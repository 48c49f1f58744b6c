// Keeps the metrics of REST APIs apart when their titles differ only in characters that CloudWatch's `ApiName` cannot contain.
import APIModel

/// The series of a set of deployed APIs. `ApiName` is a title's ASCII characters, as at AWS. If that makes different titles equal,
/// each title that lost characters gets its API's id appended.
struct SeriesNames {
  /// The titles of the REST APIs, by the name that they are reduced to.
  private var titles: [String: Set<String>] = [:]

  init(_ plans: [StagePlan]) {
    for plan in plans where plan.kind == .rest && plan.webSocket == nil {
      titles[TrafficSeries(plan.identity, kind: plan.kind).api, default: []].insert(plan.identity.apiName)
    }
  }

  /// Whether the API's series can get another name because of another API's title.
  static func isReduced(_ api: DeployedAPI) -> Bool {
    api.plans.contains { $0.kind == .rest && TrafficSeries($0.identity, kind: .rest).api != $0.identity.apiName }
  }

  func series(of plan: StagePlan, operation: String? = nil) -> TrafficSeries {
    if plan.webSocket != nil {
      return TrafficSeries(kind: .webSocket, api: plan.identity.apiID, stage: plan.identity.stage, operation: operation)
    }
    let plain = TrafficSeries(plan.identity, kind: plan.kind, operation: operation)
    guard plan.kind == .rest, plain.api != plan.identity.apiName, titles[plain.api, default: []].count > 1 else { return plain }
    let name: String = plain.api + (plain.api.hasSuffix(" ") ? "" : " ") + "(\(plan.identity.apiID))"
    return TrafficSeries(kind: .rest, api: name, stage: plain.stage, operation: operation)
  }
}
