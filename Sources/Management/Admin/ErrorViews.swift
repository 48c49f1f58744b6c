// The response to `/errors`: samples of this node's latest error responses.
import Gateway
import Runtime

enum ErrorViews {
  static let samplesMax: Int = 100

  /// - Parameter query: may select an `api`, a `stage` and a `route`.
  static func errors(_ recent: RecentErrors, query: String) -> JSONValue {
    var selection = PageAddress()
    selection.api = AdminPath.value(of: "api", in: query)
    (selection.stage, selection.route) = (AdminPath.value(of: "stage", in: query), AdminPath.value(of: "route", in: query))
    let samples = recent.latest(samplesMax, where: selection.contains).map { sample -> JSONValue in
      [
        "time": .string(sample.time.rfc3339), "api": .string(sample.series.api), "stage": .string(sample.series.stage ?? ""),
        "route": sample.series.operation.map { .string($0) } ?? .null, "status": JSONValue(sample.status),
        "request": .string(sample.request),
        "reason": .string(sample.reason), "request_id": .string(sample.requestID), "client": .string(sample.client),
      ]
    }
    return ["errors": .array(samples)]
  }
}
