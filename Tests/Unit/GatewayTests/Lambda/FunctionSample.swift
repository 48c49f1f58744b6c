// Stages with one function route, for tests that need no running function.
import APIModel
import AWSWire
import Runtime
import Testing

@testable import Gateway

/// An API whose route `ANY /{rest+}` calls the function `hello`.
struct FunctionSample {
  static let uri: String = "arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/hello/invocations"

  private let sites: DeployedSites
  private let prefix: String

  /// - Parameters:
  ///   - version: the payload format of an HTTP API. Nil gives a REST API.
  ///   - members: further members of the integration.
  ///   - root: further members of the document.
  init(
    _ version: String? = nil, type: String = "aws_proxy", uri: String = FunctionSample.uri, _ members: String = "", root: String = "",
    stage: String? = nil, variables: NamedValues<String> = [:]
  ) throws {
    let all = [
      #""type":"\#(type)","httpMethod":"POST","uri":"\#(uri)""#, version.map { #""payloadFormatVersion":"\#($0)""# } ?? "", members,
    ]
    let integration = all.filter { !$0.isEmpty }.joined(separator: ",")
    let operation = #"{"responses":{"200":{},"404":{}},"x-amazon-apigateway-integration":{\#(integration)}}"#
    let text = Sample.openAPI(#""/{rest+}":{"x-amazon-apigateway-any-method":\#(operation)}"#, root)
    var definition = StageDefinition(name: stage ?? (version == nil ? "dev" : "$default"))
    definition.variables = variables
    let plan = try APICompiler(pools: [], functions: .offline).compile(
      definition, of: try Sample.definition(text, version == nil ? .rest : .http), StageSample.identity(definition.name))
    sites = DeployedSites(apis: [DeployedAPI(name: "Pets", hosts: [], stages: [DeployedStage(plan)])])
    prefix = definition.name == "$default" ? "" : "/\(definition.name)"
  }

  func invocation(_ target: String = "/a", _ fields: [String] = [], body: [UInt8] = []) throws -> Invocation {
    let request = try StageSample.request("POST \(prefix)\(target)", fields)
    var found: StageMatch?
    if case .stage(let match) = sites.match(request, at: 0, draw: 0) { found = match }
    let invocation = try #require(found).invocation(request, StageSample.origin)
    invocation.body = body[...]
    return invocation
  }

  func call(_ target: String = "/a", _ fields: [String] = [], body: [UInt8] = []) throws -> FunctionRequest {
    try #require(try invocation(target, fields, body: body).begin().sent?.function)
  }

  func event(_ target: String = "/a", _ fields: [String] = [], body: [UInt8] = []) throws -> JSONValue {
    try JSONValue.parse(try call(target, fields, body: body).payload)
  }

  /// What the client gets if the function returns `result`.
  func response(_ result: String, _ fields: [String] = [], isError: Bool = false) throws -> StageAnswer {
    let invocation = try invocation("/a", fields)
    _ = invocation.begin()
    return invocation.answer(toWhole: StageAnswer(FunctionResult(payload: Array(result.utf8), isFunctionError: isError, requestID: "r-1")))
  }
}
