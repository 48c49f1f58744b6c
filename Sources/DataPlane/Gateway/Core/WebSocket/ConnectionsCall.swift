// Reads the method and path of a call to `@connections`, and writes its responses.
import Runtime

/// A call that is not authorized yet.
struct ConnectionsCall: Equatable {
  struct Refusal: Error, Equatable {
    let status: Int
    /// The exception's name in AWS's SDKs.
    let type: String
    let message: String

    static let gone = Refusal(status: 410, type: "GoneException", message: "The connection is gone")

    static func badRequest(_ message: String) -> Refusal { Refusal(status: 400, type: "BadRequestException", message: message) }

    var answer: StageAnswer {
      let body: [UInt8] = JSONValue.object([JSONMember("message", .string(message))]).serialized()
      return StageAnswer(status: status, fields: [ConnectionsCall.jsonType, MessageField("x-amzn-ErrorType", type)], body: body[...])
    }
  }

  private static let root: [UInt8] = Array("@connections".utf8)
  private static let groups: [UInt8] = Array("groups".utf8)
  private static let jsonType: MessageField = MessageField("Content-Type", "application/json")
  private static let pageSizeDefault: Int = 100

  let method: String
  /// The decoded segments after `@connections`.
  let segments: [ArraySlice<UInt8>]

  /// Nil for a path outside `@connections`.
  ///
  /// - Parameter path: without the stage. An encoded slash also separates segments, so that SDKs can name groups.
  init?(method: String, path: ArraySlice<UInt8>) {
    var all: [ArraySlice<UInt8>] = PercentEncoding.decoded(path).split(separator: UInt8(ascii: "/"))
    // Backends put the stage into their endpoint, even the one that needs no place in paths.
    if all.first?.elementsEqual("$default".utf8) == true { all.removeFirst() }
    guard all.first?.elementsEqual(ConnectionsCall.root) == true else { return nil }
    all.removeFirst()
    (self.method, segments) = (method, all)
  }

  /// The call's ARN.
  ///
  /// - Parameter prefix: the ARN up to the slash after the stage.
  func resource(after prefix: [UInt8]) -> String {
    var arn = TextBuffer(capacity: prefix.count + 96)
    arn.append(prefix)
    arn.append(ArraySlice(method.utf8))
    arn.append("/@connections")
    for segment in segments {
      arn.append(UInt8(ascii: "/"))
      arn.append(segment)
    }
    return String(decoding: arn.bytes, as: UTF8.self)
  }

  /// How AWS's documentation and error messages also end the ARN of a call for one connection.
  var otherResources: [String] { segments.count == 1 ? [method + "/@connections/{connectionId}", method + "/@connections"] : [] }

  func command(stage: StageKey, query: ArraySlice<UInt8>) throws(Refusal) -> ConnectionCommand {
    var command = ConnectionCommand(action: .post, stage: stage)
    let isGroup: Bool = segments.count > 1 && segments[0].elementsEqual(ConnectionsCall.groups)
    switch (isGroup, segments.count, method) {
    case (false, 1, "POST"): break
    case (false, 1, "GET"): command.action = .describe
    case (false, 1, "DELETE"): command.action = .close
    case (false, 0, "GET"), (true, 2, "GET"): command.action = .list
    case (true, 2, "POST"): command.action = .broadcast
    case (true, 3, "POST"), (true, 3, "PUT"): command.action = .join
    case (true, 3, "DELETE"): command.action = .leave
    default: throw .badRequest("@connections has no such call")
    }
    if isGroup {
      guard segments[1].count <= ConnectionCommand.groupBytesMax, let name = String(validating: segments[1], as: UTF8.self) else {
        throw .badRequest("The name of a group has at most \(ConnectionCommand.groupBytesMax) bytes of UTF-8")
      }
      command.group = name
    }
    if command.action == .list { try readPage(QueryText.parameters(query) ?? [], into: &command) }
    if !command.action.isClusterWide, let id = segments.last { command.connection = try ConnectionsCall.connection(id) }
    return command
  }

  /// An id that could be one of AWS's is gone, not malformed: tables may still hold such ids after a migration.
  private static func connection(_ text: ArraySlice<UInt8>) throws(Refusal) -> ConnectionID {
    if let id = ConnectionID(text) { return id }
    if text.count == 16, text.last == UInt8(ascii: "=") { throw .gone }
    throw .badRequest("Invalid connectionId: \(Shown.text(String(decoding: text, as: UTF8.self)))")
  }

  /// One more connection than the page holds is fetched, to learn whether another page follows.
  private func readPage(_ query: [MessageField], into command: inout ConnectionCommand) throws(Refusal) {
    let size: Int? = query.value("maxResults").map(ASCII.integer) ?? ConnectionsCall.pageSizeDefault
    guard let size, (1...ConnectionCommand.pageSizeMax).contains(size) else {
      throw .badRequest("maxResults must be from 1 to \(ConnectionCommand.pageSizeMax)")
    }
    command.limit = size + 1
    guard let token = query.value("nextToken") else { return }
    command.connection = ConnectionID(token)
    if command.connection == nil { throw .badRequest("nextToken must be the one of the previous page") }
  }

  // MARK: Responses

  static func answer(to command: ConnectionCommand, _ result: CommandResult) -> StageAnswer {
    switch result.status {
    case .done: break
    case .gone: return Refusal.gone.answer
    case .tooManyGroups: return Refusal.badRequest("The connection is in too many groups; leave one first").answer
    case .unreachable: return Refusal(status: 503, type: "ServiceUnavailableException", message: "A node did not respond; try again").answer
    }
    let body: JSONValue
    switch command.action {
    case .post, .join: return StageAnswer(status: 200, fields: [], body: [])
    case .close, .leave: return StageAnswer(status: 204, fields: [], body: [])
    case .broadcast: body = ["delivered": JSONValue(result.count)]
    case .describe: body = result.connections.first.map(json) ?? .null
    case .list:
      let page: ArraySlice<ConnectionSummary> = result.connections.prefix(command.limit - 1)
      var members: [JSONMember] = [JSONMember("count", JSONValue(result.count)), JSONMember("items", .array(page.map(json)))]
      if page.count < result.connections.count, let last = page.last { members.append(JSONMember("nextToken", text(last.record.id))) }
      body = .object(members)
    }
    return StageAnswer(status: 200, fields: [jsonType], body: body.serialized()[...])
  }

  private static func text(_ id: ConnectionID) -> JSONValue { .string(String(decoding: id.text, as: UTF8.self)) }

  private static func json(_ connection: ConnectionSummary) -> JSONValue {
    func timestamp(_ milliseconds: UInt64) -> JSONValue { .string(WallTime(nanoseconds: milliseconds * 1_000_000).rfc3339) }
    let record: ConnectionRecord = connection.record
    return [
      "connectionId": text(record.id), "connectedAt": timestamp(record.connectedAtMilliseconds),
      "lastActiveAt": timestamp(connection.lastActiveAtMilliseconds), "groups": .array(connection.groups.map { .string($0) }),
      "identity": ["sourceIp": .string(record.sourceIP), "userAgent": .string(record.userAgent ?? "")],
    ]
  }
}
