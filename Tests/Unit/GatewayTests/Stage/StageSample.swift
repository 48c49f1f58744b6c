// Owns what the tests of stages share: a stage out of a document's text, and requests to it without a socket.
import APIModel
import Runtime
import Testing

@testable import Gateway

/// One API with one stage, `dev`, or `$default` for an HTTP API.
struct StageSample {
  let sites: DeployedSites
  let plan: StagePlan

  /// - Parameter document: an OpenAPI document as JSON.
  init(
    _ document: String, _ kind: APIDefinition.Kind = .rest, variables: NamedValues<String> = [:], remapsHeaders: Bool = true,
    accessLog: String? = nil, execution: ExecutionLogging? = nil
  ) throws {
    let definition = try Sample.definition(document, kind)
    var stage = StageDefinition(name: kind == .rest ? "dev" : "$default")
    stage.variables = variables
    (stage.remapsHeaders, stage.accessLog, stage.execution) = (remapsHeaders, accessLog, execution)
    plan = try APICompiler(pools: ["stock"]).compile(stage, of: definition, StageSample.identity(stage.name))
    sites = DeployedSites(apis: [DeployedAPI(name: "Pets", hosts: [], stages: [DeployedStage(plan)])])
  }

  static func identity(_ stage: String) -> StageIdentity {
    StageIdentity(apiID: "a1b2c3", apiName: "Pets", stage: stage, accountID: "000000000000", deploymentID: "d4e5f6")
  }

  static let origin = RequestOrigin(
    id: (1, 2), trace: (3, 4), time: WallTime(secondsSinceEpoch: 1_767_225_600), client: "192.0.2.7", port: 8443, isSecure: true)

  /// `GET /dev/pets?page=1`, then field lines.
  static func request(_ line: String, _ fields: [String] = []) throws -> RequestText {
    let words = line.split(separator: " ").map(String.init)
    let fields = fields.map { field in
      let parts = field.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
      return MessageField(String(parts[0]), String(parts[1].drop { $0 == " " }))
    }
    return try RequestText(method: words[0], target: words[1], host: "api.test", fields: fields)
  }

  func invocation(_ line: String, _ fields: [String] = [], body: String = "") throws -> Invocation {
    let request = try StageSample.request(line, fields)
    guard case .stage(let match) = sites.match(request, at: 0, draw: 0) else { throw NoStage(line: line) }
    let invocation = match.invocation(request, StageSample.origin)
    invocation.body = Array(body.utf8)[...]
    return invocation
  }

  private struct NoStage: Error { let line: String }
}

extension StageStep {
  /// What goes to the backend; nil where the gateway answers.
  var sent: BackendRequest? { if case .send(let request) = self { request } else { nil } }
  var answer: StageAnswer? { if case .answer(let answer) = self { answer } else { nil } }
}

extension BackendRequest {
  var lines: [String] {
    String(decoding: head, as: UTF8.self).split(separator: "\r\n", omittingEmptySubsequences: false).dropLast(2).map(String.init)
  }
  var text: String { String(decoding: body, as: UTF8.self) }
}

extension StageAnswer {
  var text: String { String(decoding: body, as: UTF8.self) }

  subscript(name: String) -> String? {
    let name = Array(name.utf8)[...]
    let values = fields.filter { $0.isNamed(name) }.map { String(decoding: $0.value, as: UTF8.self) }
    return values.isEmpty ? nil : values.joined(separator: ", ")
  }
}
