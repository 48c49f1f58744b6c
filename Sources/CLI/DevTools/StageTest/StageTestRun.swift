// Runs a test of `tidegate test`. Each request passes through the stage without sockets, clocks or randomness, and the result is compared
// with the expectations.
import APIModel
import AWSWire
import Gateway
import Runtime

struct StageTestRun {
  private let sites: DeployedSites
  private let plan: StagePlan

  init(_ plan: StagePlan) {
    self.plan = plan
    sites = DeployedSites(apis: [DeployedAPI(name: plan.identity.apiName, hosts: [], stages: [DeployedStage(plan)])])
  }

  /// Where and when every request comes from, so that a test gives the same each time: 1 January 2026.
  private static let origin = RequestOrigin(
    id: (0, 0), trace: (0, 0), time: WallTime(secondsSinceEpoch: 1_767_225_600), client: "127.0.0.1", port: 80, isSecure: false)

  /// - Returns: what differs, a line each.
  func differences(_ test: StageTest.Case) -> [String] {
    let stage = plan.identity.stage
    let prefix = plan.kind == .http && stage == "$default" ? "" : "/\(stage)"
    let request: RequestText
    do {
      request = try RequestText(
        method: test.request.method, target: prefix + test.request.target, host: "\(plan.identity.apiID).execute-api.localhost",
        fields: test.request.message.fields)
    } catch { return ["the request: the gateway rejects it with \(error.status.code) \(error.message)"] }
    guard case .stage(let match) = sites.match(request, at: 0, draw: 0) else { return ["the request: its path leaves the stage"] }
    let invocation = match.invocation(request, StageTestRun.origin)
    invocation.body = test.request.message.body[...]
    switch invocation.begin() {
    case .answer(let answer):
      let unsent = "backend: nothing was sent to it; the gateway responded with \(answer.status) itself"
      let uncalled = "function: it was not called; the gateway responded with \(answer.status) itself"
      return (test.expected.backend == nil ? [] : [unsent]) + (test.expected.function == nil ? [] : [uncalled])
        + compare(answer, test.expected)
    case .send(let sent):
      if let call = sent.function { return differences(test, call, invocation) }
      if test.function != nil || test.expected.function != nil {
        return ["the route calls no function; use `backend` instead of `function`"]
      }
      let backend = match.operation.flatMap { match.plan.operations[$0].integration?.backend }.map { match.plan.backends[$0] }
      let differences = test.expected.backend.map { compare(sent, backend, $0) } ?? []
      guard let response = test.backend else { return differences + unanswered(test.expected) }
      return differences + compare(invocation.answer(toWhole: response), test.expected)
    }
  }

  private func differences(_ test: StageTest.Case, _ call: FunctionRequest, _ invocation: Invocation) -> [String] {
    if test.backend != nil || test.expected.backend != nil { return ["the route calls a function; use `function` instead of `backend`"] }
    var found: [String] = []
    let name = (invocation.operation?.integration?.function?.reference.name ?? "") + (call.qualifier.map { ":\($0)" } ?? "")
    if let wanted = test.expected.function?.name, wanted != name { found.append(differ("function name", wanted, name)) }
    if let wanted = test.expected.function?.event {
      let event = (try? JSONValue.parse(call.payload)) ?? .null
      found += compare(StageTestRun.part(of: event, namedIn: wanted), wanted, at: DocumentPointer(), "event ")
    }
    // An asynchronous call is acknowledged without a result.
    let acknowledgement = call.mode == .event ? FunctionResult(status: 202, payload: [], requestID: "test") : nil
    guard let result = acknowledgement ?? test.function else {
      let missing = "the function was called, and the case does not give its `result` or `error` under `function`"
      return found + unanswered(test.expected).map { _ in missing }
    }
    return found + compare(invocation.answer(toWhole: StageAnswer(result)), test.expected)
  }

  /// A value without the members that `wanted` does not name, at any depth.
  private static func part(of value: JSONValue, namedIn wanted: JSONValue) -> JSONValue {
    guard let members = value.objectValue, wanted.objectValue != nil else { return value }
    return .object(
      members.compactMap { member in wanted[member.name].map { JSONMember(member.name, part(of: member.value, namedIn: $0)) } })
  }

  private func unanswered(_ expected: StageTest.Expected) -> [String] {
    let expectsAnswer = expected.status != nil || !expected.content.fields.isEmpty || expected.content.body != nil
    return expectsAnswer ? ["the request went to the backend, and the case does not give its response under `backend`"] : []
  }

  // MARK: comparison

  private func compare(_ answer: StageAnswer, _ expected: StageTest.Expected) -> [String] {
    var found: [String] = []
    if let status = expected.status, status != answer.status { found.append(differ("status", String(status), String(answer.status))) }
    return found + compare(answer.fields, answer.body, expected.content, "")
  }

  private func compare(_ sent: BackendRequest, _ backend: Backend?, _ expected: StageTest.Sent) -> [String] {
    let text = BackendRequestText(sent)
    var found: [String] = []
    if let method = expected.method, method != text.method { found.append(differ("backend method", method, text.method)) }
    let url = text.url(of: backend)
    if let wanted = expected.url, wanted != url { found.append(differ("backend url", wanted, url)) }
    return found + compare(text.fields, sent.body, expected.content, "backend ")
  }

  private func compare(_ fields: [MessageField], _ body: ArraySlice<UInt8>, _ expected: StageTest.Content, _ side: String) -> [String] {
    var found: [String] = []
    for field in expected.fields {
      let name = Array(field.name.utf8)[...]
      let values = fields.filter { $0.isNamed(name) }.map { String(decoding: $0.value, as: UTF8.self) }
      let value = values.isEmpty ? nil : values.joined(separator: ", ")
      if value != field.value { found.append(differ("\(side)header \(field.name)", field.value ?? "none", value ?? "none")) }
    }
    let text = String(decoding: body, as: UTF8.self)
    switch expected.body {
    case nil: break
    case .text(let wanted): if wanted != text { found.append(differ("\(side)body", quoted(wanted), quoted(text))) }
    case .json(let wanted):
      guard let value = try? JSONValue.parse(Array(body)) else { return found + ["\(side)body: expected JSON, got \(quoted(text))"] }
      found += compare(value, wanted, at: DocumentPointer(), side)
    }
    return found
  }

  private func compare(_ value: JSONValue, _ wanted: JSONValue, at place: DocumentPointer, _ side: String) -> [String] {
    func differ(_ wanted: String, _ came: String) -> [String] { [self.differ("\(side)json \(place)", wanted, came)] }
    switch (wanted, value) {
    case (.array(let wanted), .array(let elements)):
      guard wanted.count == elements.count else { return differ("\(wanted.count) elements", "\(elements.count)") }
      return zip(elements, wanted).enumerated().flatMap { compare($1.0, $1.1, at: place.appending($0), side) }
    case (.object(let wanted), .object(let members)):
      let missing = wanted.filter { value[$0.name] == nil }.map {
        self.differ("\(side)json \(place.appending($0.name))", $0.value.text(), "nothing")
      }
      let more = members.filter { member in !wanted.contains { $0.name == member.name } }
        .map { self.differ("\(side)json \(place.appending($0.name))", "nothing", $0.value.text()) }
      let both = wanted.flatMap { member in
        value[member.name].map { compare($0, member.value, at: place.appending(member.name), side) } ?? []
      }
      return both + missing + more
    case (.number(let wanted), .number(let number)): return isEqual(wanted, number) ? [] : differ(wanted, number)
    default: return wanted == value ? [] : differ(wanted.text(), value.text())
    }
  }

  /// By value: 1.0 is 1.
  private func isEqual(_ left: String, _ right: String) -> Bool {
    if let left = Int64(left), let right = Int64(right) { return left == right }
    return left == right || Double(left) == Double(right)
  }

  private func differ(_ what: String, _ wanted: String, _ came: String) -> String {
    "\(what): expected \(Shown.text(wanted)), got \(Shown.text(came))"
  }

  private func quoted(_ text: String) -> String { JSONValue.string(text).text() }
}
