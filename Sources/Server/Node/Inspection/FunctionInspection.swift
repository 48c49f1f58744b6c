// The processes of this node's functions, and an operator's test call.
import APIModel
import AWSWire
import Admin
import Catalog
import Functions
import Gateway
import Proxy
import Runtime

struct FunctionInspection {
  let registry: FunctionRegistry?
  let functions: CatalogTable<CatalogFunction>

  func states(mask: DataMask?) -> [JSONValue] {
    (registry?.status() ?? []).map { status in
      [
        "name": .string(status.name), "processes": JSONValue(status.processes), "busy": JSONValue(status.busy),
        "queued": JSONValue(status.queued), "cold_starts": JSONValue(status.coldStarts),
        "last_cold_start_ms": status.lastInitNanoseconds.map { JSONValue($0 / 1_000_000) } ?? .null,
        "last_error": status.lastError.map { .string(mask?.text($0) ?? $0) } ?? .null,
      ]
    }
  }

  /// Blocks until the function has returned.
  func invoke(_ call: JSONValue) -> LocalResponse {
    let (name, qualifier): (String, String?) = (call[text: "name"] ?? "", call[text: "qualifier"])
    guard let registry, let entry = functions.claims(name).first(where: { call[text: "origin"] ?? $0.origin.label == $0.origin.label }),
      entry.value.version(qualifier ?? CatalogFunction.latest) != nil
    else { return .message(404, "There is no function \(Shown.text(name + (qualifier.map { ":" + $0 } ?? ""))); /functions lists them.") }
    var request: FunctionRequest = FunctionRequest(payload: (call["event"] ?? [:]).serialized())
    request.qualifier = qualifier
    let start: MonotonicTime = SystemTime().monotonic()
    switch registry.invokeAndWait(FunctionID(name, from: entry.origin), request).last {
    case .completed(let result):
      return AdminViews.response([
        "failed": .bool(result.isFunctionError), "request_id": .string(result.requestID),
        "body": RecordedBody(result.payload, isStored: true).json(mask: nil),
        "duration_ms": JSONValue(SystemTime().monotonic().nanoseconds(since: start) / 1_000_000),
      ])
    case .rejected(.throttled): return .message(429, "The function's queue is full.")
    case .rejected(.unavailable(let reason)), .rejected(.service(_, _, let reason)):
      return .message(503, "The function cannot run: \(reason)")
    case _: return .message(503, "The call had no result.")
    }
  }
}
