// Parses a test file of `tidegate test`, and reports each error with its location.
import APIModel
import AWSWire
import Config
import Gateway
import Runtime

struct StageTestReader {
  private let document: DefinitionDocument
  private var faults: [(pointer: DocumentPointer, message: String)] = []

  /// Reads a file.
  ///
  /// - Throws: every fault at once, or the first one of a text that is no YAML.
  static func read(_ path: String) throws(StageTestFaults) -> StageTest {
    let document: DefinitionDocument
    switch NamedFile.read(path, bytesMax: DefinitionDocument.bytesMax) {
    case .failure(let refusal): throw StageTestFaults(lines: ["\(path): \(refusal.reason)"])
    case .success(let bytes):
      do throws(DefinitionFileFault) { document = try DefinitionFile.document(bytes, file: path) } catch {
        throw StageTestFaults(lines: [error.description])
      }
    }
    var reader = StageTestReader(document: document)
    let test = reader.test()
    guard let test, reader.faults.isEmpty else { throw StageTestFaults(lines: reader.lines) }
    return test
  }

  private init(document: DefinitionDocument) { self.document = document }

  private var lines: [String] {
    zip(faults, document.positions(faults.map(\.pointer))).map { fault, position in
      let place = position.map { "\(document.file):\($0.line):\($0.column)" } ?? document.file
      return "\(place): \(fault.pointer.tokens.isEmpty ? "" : "\(fault.pointer): ")\(fault.message)"
    }
  }

  private mutating func fail(_ pointer: DocumentPointer, _ message: String) { faults.append((pointer, message)) }

  // MARK: the file's parts

  private mutating func test() -> StageTest? {
    let root = DocumentPointer()
    let keys = ["api", "resource", "parameters", "values", "protocol", "basepath", "stage", "variables", "cases"]
    guard let members = members(document.root, root, keys) else { return nil }
    var (variables, stack): ([String: String], Configuration.Stack) = ([:], Configuration.Stack(name: "test", template: ""))
    for (name, value) in fields(members["parameters"], root.appending("parameters")) { stack.parameters[name] = value }
    for (name, value) in fields(members["values"], root.appending("values")) { stack.values[name] = value }
    let resource = text(members["resource"], root.appending("resource"))
    var stage = StageDefinition(name: text(members["stage"], root.appending("stage")) ?? "test")
    for (name, value) in fields(members["variables"], root.appending("variables")) {
      (stage.variables[name], variables[name]) = (value ?? "", value ?? "")
    }
    let word = text(members["protocol"], root.appending("protocol"))
    let flavour = word.flatMap { APISettings.Flavour(rawValue: $0) }
    if word != nil && flavour == nil { fail(root.appending("protocol"), "a protocol is rest or http") }
    let basePath = DefinitionImportOptions.BasePath(rawValue: text(members["basepath"], root.appending("basepath")) ?? "ignore")
    if basePath == nil { fail(root.appending("basepath"), "write ignore, prepend or split") }
    let path = text(members["api"], root.appending("api"))
    if members["api"] == nil { fail(root, "`api` is missing: the OpenAPI document that is tested") }
    var cases: [StageTest.Case] = []
    let list = members["cases"]?.arrayValue ?? []
    if list.isEmpty { fail(members["cases"] == nil ? root : root.appending("cases"), "there are no `cases`, a list") }
    let positions = document.positions(list.indices.map { root.appending("cases").appending($0) })
    for (index, value) in list.enumerated() {
      if let one = self.case(value, root.appending("cases").appending(index), positions[index]) { cases.append(one) }
    }
    guard let path else { return nil }
    stack.template = NamedFile.resolve(path, besides: document.file)
    return StageTest(
      api: stack.template, flavour: flavour, basePath: basePath ?? .ignore, stage: stage, cases: cases, stack: stack, resource: resource,
      namesStage: members["stage"] != nil, variables: variables)
  }

  private mutating func `case`(_ value: JSONValue, _ pointer: DocumentPointer, _ position: DocumentPosition?) -> StageTest.Case? {
    guard let members = members(value, pointer, ["name", "request", "backend", "function", "expect"]) else { return nil }
    let request = self.request(members["request"] ?? .object([]), pointer.appending("request"))
    var backend: StageAnswer?
    if let value = members["backend"] { backend = response(value, pointer.appending("backend")) }
    let function = members["function"].flatMap { result($0, pointer.appending("function")) }
    guard let expected = members["expect"] else {
      fail(pointer, "`expect` is missing; a case without it cannot fail")
      return nil
    }
    let expectation = self.expected(expected, pointer.appending("expect"))
    guard let request, let expectation else { return nil }
    let name = text(members["name"], pointer.appending("name")) ?? "\(request.method) \(request.target)"
    return StageTest.Case(name: name, position: position, request: request, backend: backend, function: function, expected: expectation)
  }

  private mutating func request(_ value: JSONValue, _ pointer: DocumentPointer) -> StageTest.Request? {
    guard let members = members(value, pointer, ["method", "path", "headers", "body", "json"]) else { return nil }
    guard let target = text(members["path"], pointer.appending("path")), target.hasPrefix("/") else {
      fail(pointer, "`path` is missing or does not begin with a slash; write it without the stage")
      return nil
    }
    let method = text(members["method"], pointer.appending("method")) ?? "GET"
    return StageTest.Request(method: method.uppercased(), target: target, message: message(members, pointer))
  }

  private mutating func response(_ value: JSONValue, _ pointer: DocumentPointer) -> StageAnswer? {
    guard let members = members(value, pointer, ["status", "headers", "body", "json"]) else { return nil }
    let status = self.status(members["status"], pointer.appending("status")) ?? 200
    let message = message(members, pointer)
    return StageAnswer(status: status, fields: message.fields, body: message.body[...])
  }

  private mutating func result(_ value: JSONValue, _ pointer: DocumentPointer) -> FunctionResult? {
    guard let members = members(value, pointer, ["result", "error"]) else { return nil }
    guard members.count == 1, let payload = members["result"] ?? members["error"] else {
      fail(pointer, "a function has either a `result` or an `error`")
      return nil
    }
    let error = members["error"]?.stringValue.map { JSONValue.object([JSONMember("errorMessage", .string($0))]) }
    return FunctionResult(payload: (error ?? payload).serialized(), isFunctionError: members["error"] != nil, requestID: "test")
  }

  private mutating func call(_ value: JSONValue, _ pointer: DocumentPointer) -> StageTest.Call? {
    guard let members = members(value, pointer, ["name", "event"]) else { return nil }
    return StageTest.Call(name: text(members["name"], pointer.appending("name")), event: members["event"])
  }

  private mutating func expected(_ value: JSONValue, _ pointer: DocumentPointer) -> StageTest.Expected? {
    guard let members = members(value, pointer, ["status", "headers", "body", "json", "backend", "function"]) else { return nil }
    if value.objectValue?.isEmpty ?? false {
      fail(pointer, "nothing is expected; name a `status`, `headers`, a `body`, `json`, a `backend` or a `function`")
    }
    var expected = StageTest.Expected(
      status: status(members["status"], pointer.appending("status")), content: content(members, pointer))
    if let value = members["backend"],
      let sent = self.members(value, pointer.appending("backend"), ["method", "url", "headers", "body", "json"])
    {
      let place = pointer.appending("backend")
      expected.backend = StageTest.Sent(
        method: text(sent["method"], place.appending("method")), url: text(sent["url"], place.appending("url")),
        content: content(sent, place))
    }
    expected.function = members["function"].flatMap { call($0, pointer.appending("function")) }
    return expected
  }

  private mutating func message(_ members: [String: JSONValue], _ pointer: DocumentPointer) -> StageTest.Message {
    let content = content(members, pointer)
    var fields = content.fields.map { MessageField($0.name, $0.value ?? "") }
    let body: [UInt8]
    switch content.body {
    case nil: return StageTest.Message(fields: fields, body: [])
    case .text(let text): body = Array(text.utf8)
    case .json(let value):
      body = value.serialized()
      let type = MessageField("Content-Type", "application/json")
      if !fields.contains(where: { $0.isNamed(type.name) }) { fields.append(type) }
    }
    return StageTest.Message(fields: fields + [MessageField("Content-Length", String(body.count))], body: body)
  }

  private mutating func content(_ members: [String: JSONValue], _ pointer: DocumentPointer) -> StageTest.Content {
    var content = StageTest.Content(fields: fields(members["headers"], pointer.appending("headers")))
    switch (members["body"], members["json"]) {
    case (nil, nil): break
    case (nil, let value?): content.body = .json(value)
    case (let value?, nil): content.body = text(value, pointer.appending("body")).map { .text($0) }
    case (_?, _?): fail(pointer.appending("json"), "`json` cannot be used with `body`; set only one of them")
    }
    return content
  }

  // MARK: values

  private mutating func members(_ value: JSONValue, _ pointer: DocumentPointer, _ known: [String]) -> [String: JSONValue]? {
    guard let members = value.objectValue else {
      fail(pointer, "a mapping is expected; known here: \(known.joined(separator: ", "))")
      return nil
    }
    var result: [String: JSONValue] = [:]
    for member in members {
      if !known.contains(member.name) {
        let near = NearMiss.nearest(to: member.name, among: known).map { "did you mean `\($0)`?" }
        let hint = near ?? "known here: \(known.joined(separator: ", "))"
        fail(pointer.appending(member.name), "`\(Shown.text(member.name))` is not known; \(hint)")
      } else if result.updateValue(member.value, forKey: member.name) != nil {
        fail(pointer.appending(member.name), "`\(member.name)` appears twice")
      }
    }
    return result
  }

  /// Numbers and truth values too, as they are written.
  private mutating func text(_ value: JSONValue?, _ pointer: DocumentPointer) -> String? {
    guard let value else { return nil }
    if let text = value.stringValue ?? value.numberText ?? value.boolValue.map({ $0 ? "true" : "false" }) { return text }
    fail(pointer, "a text is expected\(pointer.tokens.last == "body" ? "; use `json` for other values" : "")")
    return nil
  }

  private mutating func status(_ value: JSONValue?, _ pointer: DocumentPointer) -> Int? {
    guard let value else { return nil }
    if let status = value.intValue, (200...599).contains(status) { return Int(status) }
    fail(pointer, "a status is 200 to 599")
    return nil
  }

  /// Names with texts; a null is kept as one.
  private mutating func fields(_ value: JSONValue?, _ pointer: DocumentPointer) -> [(name: String, value: String?)] {
    guard let value else { return [] }
    guard let members = value.objectValue else {
      fail(pointer, "a mapping of names to strings is expected")
      return []
    }
    return members.map { member in (member.name, member.value.isNull ? nil : text(member.value, pointer.appending(member.name))) }
  }
}
