// The admin paths for recorded requests, test calls, function processes, stacks and OpenAPI documents.
import APIModel
import Gateway
import Proxy
import Runtime

struct InspectionAPI: Sendable {
  static let listedMax: Int = 1_000
  static let readOnlyRefusal: String = "Recorded requests and function logs may hold clients' data, so read-only callers cannot see them."

  let source: any AdminSource
  private var inspector: any Inspector { source.inspector }

  func answer(_ path: AdminPath, _ format: AdminFormat, _ request: LocalRequest) -> AdminApplication.Answer {
    let (body, query): (JSONValue, String) = ((try? JSONValue.parse(request.body)) ?? [:], request.query.replacing("+", with: "%20"))
    if path == .localData {
      let parameters: [String: String] = InspectionAPI.dataSelection { AdminPath.value(of: $0, in: query) }
      let selection: JSONValue = .object(parameters.map { JSONMember($0.key, .string($0.value)) })
      return .later { inspector.probe(path, selection, $0) }
    }
    if path.isProbe {
      return InspectionSchemas.fault(in: body, of: path).map { .now(.message(400, $0)) } ?? .later { inspector.probe(path, body, $0) }
    }
    return .later { send in
      source.offload {
        if path.changes { changeCapture(path, body, send) } else { send(read(path, format) { AdminPath.value(of: $0, in: query) }) }
      }
    }
  }

  /// The parameters of `/local-data` that a query has.
  static func dataSelection(_ parameter: (String) -> String?) -> [String: String] {
    var selection: [String: String] = [:]
    for each in InspectionSchemas.parameters(of: .localData) { selection[each.name] = parameter(each.name) }
    return selection
  }

  /// The part of a probe's body that the audit log gets: no headers, no query and no payload.
  static func audited(_ body: [UInt8]) -> [UInt8] {
    var shown: JSONValue = (try? JSONValue.parse(body))?.picking(["method", "url", "kind", "name", "qualifier"]) ?? [:]
    shown[text: "url"] = shown[text: "url"].map { String($0.prefix { $0 != "?" }) }
    return shown.serialized()
  }

  /// Why `/requests` refuses a query.
  static func fault(inQuery query: String) -> String? {
    do { _ = try selection { AdminPath.value(of: $0, in: query) } } catch { return error.reason }
    return nil
  }

  private static func selection(_ parameter: (String) -> String?) throws(Capture.Refusal) -> (filter: Capture, limit: Int) {
    guard let limit = Int(parameter("limit") ?? "100"), (1...listedMax).contains(limit) else {
      throw Capture.Refusal(reason: "/requests accepts limit=1 to \(listedMax).")
    }
    return (try Capture(filters: parameter), limit)
  }

  private func read(_ path: AdminPath, _ format: AdminFormat, _ parameter: (String) -> String?) -> LocalResponse {
    switch path {
    case .requests: return requests(format, parameter)
    case .functionStates: return AdminViews.response(inspector.functionStates(), format)
    case .firewall: return AdminViews.response(inspector.webACLs(), format)
    case .firewallSamples: return AdminViews.response(inspector.sampledRequests(of: parameter("arn"), metric: parameter("metric")), format)
    case .stacks: return AdminViews.response(["stacks": .array(inspector.stacks(named: parameter("name")))], format)
    case _:
      let stages: [ServedStageView] = ServedStageView.all(source.stages(), api: parameter("api"), stage: parameter("stage"))
      guard stages.count == 1, let document = stages[0].document(from: inspector, host: "localhost") else {
        return .message(404, "?api= and ?stage= must select one stage of an HTTP or REST API; /stages lists them.")
      }
      return AdminViews.response(document)
    }
  }

  private func requests(_ format: AdminFormat, _ parameter: (String) -> String?) -> LocalResponse {
    let (filter, limit): (Capture, Int)
    do { (filter, limit) = try InspectionAPI.selection(parameter) } catch { return .message(400, error.reason) }
    let (id, function): (String?, String?) = (parameter("id"), parameter("function"))
    // The status is read first, so that a capture that is reported as ended comes with its last record.
    let status: JSONValue = inspector.recorder.status
    let records: [RecordedRequest] = inspector.recorder.records.filter { record in
      filter.selects(record.subject) && filter.selects(outcomeOf: record) && [nil, record.id, record.requestID].contains(id)
        && function.map(record.hasCall) ?? true
    }
    let mask: DataMask? = records.isEmpty ? nil : inspector.mask
    let views: [RecordView] = records.prefix(id == nil ? limit : 1).map { RecordView($0, mask: mask) }
    return AdminViews.response(
      ["recording": status, "requests": .array(views.map { id == nil ? $0.summary : $0.detail })], format)
  }

  private func changeCapture(_ path: AdminPath, _ body: JSONValue, _ send: @escaping @Sendable (LocalResponse) -> Void) {
    let order: CaptureOrder
    do { order = try CaptureOrder(path, body) } catch { return send(.message(400, error.reason)) }
    if case .start(let capture) = order {
      if inspector.recorder.recordsEverything { return send(.message(409, "`tidegate dev` records every request; it needs no capture.")) }
      if let refusal = unservedName(in: capture) { return send(.message(404, refusal)) }
    }
    inspector.distribute(order) { views in
      let applied: [String] = views.filter { $0.response?.status == 200 }.map(\.node)
      let unreached: [String] = Set(views.map(\.node) + source.receipt(for: .purge).unreached).subtracting(applied).sorted()
      send(
        AdminViews.response([
          "recording": inspector.recorder.status, "applied": JSONValue(strings: applied), "unreached": JSONValue(strings: unreached),
        ]))
    }
  }

  /// A capture with a misspelled name would record nothing and look as if there were no requests.
  private func unservedName(in capture: Capture) -> String? {
    var routes: [RecordedRequest.Subject] = source.routeOutlines().map(\.subject)
    for name in ["api", "stage", "route"] {
      guard let wanted = capture.filters[name] else { continue }
      func names(_ route: RecordedRequest.Subject) -> [String] {
        name == "api" ? route.apiNames : [name == "stage" ? route.stage : route.route].compactMap(\.self)
      }
      let known: [String] = Set(routes.flatMap(names)).sorted()
      routes.removeAll { !names($0).contains(wanted) }
      guard routes.isEmpty else { continue }
      let near: String = NearMiss.nearest(to: wanted, among: known).map { " Did you mean \"\($0)\"?" } ?? ""
      return "`\(name)`: this node serves no \"\(Shown.text(wanted))\".\(near)"
    }
    return nil
  }
}
