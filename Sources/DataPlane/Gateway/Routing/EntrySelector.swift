// Chooses among the entries of one route key, by `when` and by the weights of a `split`.
import APIModel
import Proxy

/// SAFETY: (@unchecked Sendable) written by `init` and only read afterwards. The plans live as long as the snapshot.
final class EntrySelector: RouteSelector, @unchecked Sendable {
  let plans: [RoutePlanRef]
  private let conditions: [RouteCondition?]
  private let shares: [RouteOptions.Share?]
  /// The targets of a split that a cookie can choose.
  private let sticky: [(cookie: AffinityCookie, plan: RoutePlanRef)]

  init(_ entries: [(plan: RoutePlanRef, options: RouteOptions)]) {
    (plans, conditions, shares) = (entries.map(\.plan), entries.map(\.options.condition), entries.map(\.options.share))
    sticky = plans.compactMap { plan in plan.pointee.withRoute(\.rules?.editor.affinity).map { ($0, plan) } }
  }

  func select(_ request: RequestView) -> RoutePlanRef? {
    for (cookie, plan) in sticky where cookie.endpoint(in: request.exchange.requestHead) != nil { return plan }
    let query = request.query.count > 0 ? ByteView(request.query.start + 1, request.query.count - 1) : request.query
    var draw: UInt64?
    for index in plans.indices {
      if let share = shares[index] {
        let bits = draw ?? request.worker.draw()
        draw = bits
        if !share.range.contains(Int(bits % UInt64(share.total))) { continue }
      }
      if conditions[index]?.holds(query: query, request) ?? true { return plans[index] }
    }
    return nil
  }
}
