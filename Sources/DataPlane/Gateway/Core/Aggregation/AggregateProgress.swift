// The state of one request to an aggregate: which parts may start, and the response that their results make.
import Runtime
import VTL

struct AggregateProgress {
  /// The member of the response that names the optional parts that have failed.
  static let errorsMember: String = "_errors"
  private static let jsonType: MessageField = MessageField("Content-Type", "application/json")

  private let plan: AggregatePlan
  private(set) var values: PlaceholderValues
  private var results: [ArraySlice<UInt8>?]
  /// By part, if any part is merged at the top level.
  private var parsed: [Int: JSONValue] = [:]
  private var failures: [(part: Int, failure: PartFailure)] = []
  /// One bit for each part.
  private var started: UInt64 = 0
  private var succeeded: UInt64 = 0
  private var failed: UInt64 = 0
  /// Whether the merged result may be cached: it is complete, and no backend has forbidden that.
  private(set) var isCacheable: Bool = true

  init(_ plan: AggregatePlan, _ invocation: Invocation) {
    self.plan = plan
    results = Array(repeating: nil, count: plan.parts.count)
    values = PlaceholderValues(
      invocation: invocation, body: plan.parsesBody ? try? JSONDocument(strict: Array(invocation.body)) : nil,
      results: plan.readParts == 0 ? [] : Array(repeating: nil, count: plan.parts.count))
  }

  /// The first required part that has failed.
  private var fatal: (part: Int, failure: PartFailure)? { failures.first { !plan.parts[$0.part].definition.isOptional } }

  /// Whether the response is decided. Parts may still be running if a required one has failed.
  var isFinished: Bool { (succeeded | failed).nonzeroBitCount == plan.parts.count || failed != 0 && fatal != nil }

  /// A part that can start now, which counts as started from here on.
  mutating func next() -> Int? {
    guard !isFinished,
      let index = plan.parts.indices.first(where: { started & 1 << $0 == 0 && plan.parts[$0].dependencies & ~succeeded == 0 })
    else { return nil }
    started |= 1 << index
    return index
  }

  mutating func succeed(_ part: Int, with result: PartResult) {
    guard (succeeded | failed) & 1 << part == 0 else { return }
    if plan.parts[part].definition.isMerged, result.json.first != UInt8(ascii: "{"), !ASCII.equals(result.json, "null") {
      return fail(part, .notJSON)
    }
    if plan.parts.contains(where: \.definition.isMerged) {
      guard let value = try? JSONValue.parse(Array(result.json)) else { return fail(part, .notJSON) }
      parsed[part] = value
    }
    succeeded |= 1 << part
    results[part] = result.json
    isCacheable = isCacheable && result.isCacheable
    if plan.readParts & 1 << part != 0 { values.results[part] = result.document ?? (try? JSONDocument(strict: Array(result.json))) }
  }

  /// The parts that wait for it fail too.
  mutating func fail(_ part: Int, _ failure: PartFailure) {
    guard (succeeded | failed) & 1 << part == 0 else { return }
    (started, failed, isCacheable) = (started | 1 << part, failed | 1 << part, false)
    failures.append((part, failure))
    for (index, other) in plan.parts.enumerated() where other.dependencies & 1 << part != 0 {
      fail(index, .dependency(plan.parts[part].definition.name))
    }
  }

  /// The route's deadline has passed.
  mutating func expire() {
    for part in plan.parts.indices where started & 1 << part != 0 { fail(part, .timeout) }
  }

  // MARK: the response

  /// The results in one object. Nil if a required part has failed.
  var merged: [UInt8]? {
    if failed != 0 && fatal != nil { return nil }
    if plan.parts.contains(where: \.definition.isMerged) { return flattened }
    var json: [UInt8] = []
    json.reserveCapacity(results.reduce(64) { $0 + ($1?.count ?? 0) + 32 })
    for (part, result) in zip(plan.parts, results) {
      json.append(json.isEmpty ? UInt8(ascii: "{") : UInt8(ascii: ","))
      json += part.memberName
      if let result { json += result } else { json += "null".utf8 }
    }
    if failed != 0 { json += Array(",\"\(AggregateProgress.errorsMember)\":".utf8) + errors.serialized() }
    json.append(UInt8(ascii: "}"))
    return json
  }

  /// Of members with one name, that of the part that is written last wins.
  private var flattened: [UInt8] {
    var (members, places): ([JSONMember], [String: Int]) = ([], [:])
    func add(_ member: JSONMember) {
      if let place = places[member.name] { return members[place] = member }
      places[member.name] = members.count
      members.append(member)
    }
    for (index, part) in plan.parts.enumerated() {
      let value: JSONValue = parsed[index] ?? .null
      for member in part.definition.isMerged ? value.objectValue ?? [] : [JSONMember(part.definition.name, value)] { add(member) }
    }
    if failed != 0 { add(JSONMember(AggregateProgress.errorsMember, errors)) }
    return JSONValue.object(members).serialized()
  }

  private var errors: JSONValue {
    .object(failures.sorted { $0.part < $1.part }.map { JSONMember(plan.parts[$0.part].definition.name, .string($0.failure.reason)) })
  }

  /// - Parameter merged: this request's `merged`, or a cached one.
  func response(_ merged: [UInt8]?) -> StageAnswer {
    let invocation: Invocation = values.invocation
    guard let merged else { return failure(invocation) }
    var answer: StageAnswer = StageAnswer(status: 200, fields: [AggregateProgress.jsonType], body: merged[...])
    if let template = plan.template, !render(template, into: &answer) { return invocation.failed(GatewayError(.default5XX, status: 500)) }
    if failed != 0 {
      let names: String = (errors.objectValue ?? []).map(\.name).joined(separator: ", ")
      answer.fields.removeAll { $0.isNamed("Cache-Control") }
      answer.fields += [MessageField("Tidegate-Incomplete", names), MessageField("Cache-Control", "no-store")]
    }
    return answer
  }

  private func failure(_ invocation: Invocation) -> StageAnswer {
    let (index, failure): (Int, PartFailure) = fatal ?? (0, .unavailable)
    let (name, status): (String, Int) = (plan.parts[index].definition.name, failure.status(isService: plan.parts[index].service != nil))
    let message: String = "the part \(name) failed: \(failure.reason)"
    if invocation.integrationError == nil { invocation.integrationError = message }
    let body: JSONValue = ["message": .string(message), "part": .string(name)]
    return StageAnswer(
      status: status, fields: [AggregateProgress.jsonType, MessageField("Cache-Control", "no-store")], body: body.serialized()[...])
  }

  private func render(_ template: Template, into answer: inout StageAnswer) -> Bool {
    let invocation: Invocation = values.invocation
    let rendered: RenderedTemplate
    do throws(RenderError) {
      rendered = try template.render(with: AnsweredInvocation(request: invocation, fields: [], body: answer.body), marksValues: true)
    } catch {
      invocation.integrationError = "the aggregate's template failed: \(error)"
      return false
    }
    for header in rendered.overrides.responseHeaders {
      let name: ArraySlice<UInt8> = Array(header.name.utf8)[...]
      guard FieldName.isToken(name), !FieldName.isOfConnection(name) else { continue }
      answer.fields.removeAll { $0.isNamed(name) }
      answer.fields += header.values.map { MessageField(name: name, value: FieldText.safe(Array($0.utf8)[...])[...]) }
    }
    if let status = rendered.overrides.responseStatus, (200...599).contains(status) { answer.status = status }
    let isJSON: Bool = answer.fields.value("Content-Type")?.starts(with: TemplateTable.defaultType) ?? true
    guard let body = isJSON ? ValueEscaping.json(rendered.bytes, values: rendered.values) : rendered.bytes else {
      invocation.integrationError = "the aggregate's template has printed a value outside a JSON string that is not one JSON value"
      return false
    }
    answer.body = body[...]
    return true
  }
}
