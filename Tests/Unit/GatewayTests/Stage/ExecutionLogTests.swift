import APIModel
import Runtime
import Testing

@testable import Gateway

@Suite("execution logs of stages")
struct ExecutionLogTests {
  private static let pets = """
    {"openapi":"3.0.1","info":{"title":"Pets","version":"1"},"paths":{"/pets/{id}":{"post":{
      "responses":{"200":{"description":"ok"}},
      "x-amazon-apigateway-integration":{"type":"http","httpMethod":"POST","uri":"https://pets.internal/v1/pets",
        "responses":{"default":{"statusCode":"200"}}}}},
      "/nowhere":{"get":{"responses":{"200":{"description":"ok"}},"x-amazon-apigateway-integration":{"type":"mock"}}}}}
    """
  private static let outcome = RequestOutcome(status: 200, received: 3, sent: 40, milliseconds: 12, backendMilliseconds: 7)
  private static let prefix = "2026-01-01T00:00:00.000Z API-Gateway-Execution-Logs_a1b2c3/dev "

  /// The events of a request to `POST /pets/7` without what stands in front of each.
  private func events(
    _ logging: ExecutionLogging, body: String = #"{"name":"Rex"}"#, fails: Bool = false
  ) throws -> [String]? {
    let sample = try StageSample(ExecutionLogTests.pets, execution: logging)
    let invocation = try sample.invocation(
      "POST /dev/pets/7?a=b", ["Content-Type: application/json", "Authorization: Bearer a-secret", "X-Api-Key: 0123456789abcdefghij"],
      body: body)
    guard invocation.begin().sent != nil else { throw NothingSent() }
    var answer = invocation.answer(status: 200, fields: [MessageField("Content-Type", "text/plain")], body: Array("woof".utf8)[...])
    if fails { answer = invocation.failed(GatewayError(.integrationTimeout)) }
    invocation.execution?.answers(answer)
    guard let bytes = invocation.executionLines(ExecutionLogTests.outcome) else { return nil }
    let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n", omittingEmptySubsequences: false)
    #expect(lines.last == "" && lines.dropLast().allSatisfy { $0.hasPrefix(ExecutionLogTests.prefix + "(") })
    return lines.dropLast().map { String($0.drop { $0 != ")" }.dropFirst(2)) }
  }

  private struct NothingSent: Error {}

  @Test func aRequestIsToldInTheServicesWords() throws {
    let events = try #require(try events(ExecutionLogging(level: .info)))
    #expect(events[0].hasPrefix("Extended Request Id: "))
    #expect(events[1].hasPrefix("Verifying Usage Plan for request: "))
    #expect(events[1].hasSuffix(" API Key: **************efghij API Stage: a1b2c3/dev"))
    #expect(events[2].contains("authorized because method 'POST /pets/{id}' does not require API Key."))
    #expect(events[4].hasPrefix("Starting execution for request: "))
    #expect(
      Array(events[5...]) == [
        "HTTP Method: POST, Resource Path: /pets/7", "Sending request to https://pets.internal/v1/pets",
        "Received response. Status: 200, Integration latency: 7 ms", "Successfully completed execution",
        "Method completed with status: 200",
      ])
  }

  @Test func dataIsToldWhereItIsAskedForAndSecretsNever() throws {
    let events = try #require(try events(ExecutionLogging(level: .info, tracesData: true)))
    let lines: [String] = [
      "Method request path: {id=7}", "Method request query string: {a=b}", #"Method request body before transformations: {"name":"Rex"}"#,
      "Endpoint request URI: https://pets.internal/v1/pets", #"Endpoint request body after transformations: {"name":"Rex"}"#,
      "Endpoint response body before transformations: woof", "Method response body after transformations: woof",
    ]
    for line in lines { #expect(events.contains(line)) }
    #expect(events.contains { $0.hasPrefix("Method request headers: {") && $0.contains("Authorization=**************") })
    #expect(!events.contains { $0.contains("a-secret") || $0.contains("0123456789") })
  }

  @Test func errorsAreToldAlsoWhereNothingElseIs() throws {
    let quiet = try events(ExecutionLogging(level: .error))
    #expect(quiet == nil)
    let events = try #require(try events(ExecutionLogging(level: .error), fails: true))
    #expect(
      Array(events[1...]) == [
        "Execution failed due to a timeout error", "Gateway response type: INTEGRATION_TIMEOUT with status code: 504",
        "Method completed with status: 200",
      ])
  }

  @Test func whatBrokeOffIsNoSuccess() throws {
    let sample = try StageSample(ExecutionLogTests.pets, execution: ExecutionLogging(level: .error))
    let invocation = try sample.invocation("POST /dev/pets/7")
    var outcome = ExecutionLogTests.outcome
    outcome.isComplete = false
    let text = String(decoding: try #require(invocation.executionLines(outcome)), as: UTF8.self)
    #expect(text.contains("Execution failed: the client has got no whole response") && !text.contains("Successfully"))
  }

  @Test func whatIsLongIsCutAndWhatIsNoTextIsNotShown() throws {
    let long = try #require(try events(ExecutionLogging(level: .info, tracesData: true), body: String(repeating: "é\n", count: 2_000)))
    let cut = try #require(long.first { $0.hasPrefix("Method request body before transformations: é\\né") })
    #expect(cut.hasSuffix(" [TRUNCATED]") && !cut.contains("\u{FFFD}"))
    let binary = try #require(try events(ExecutionLogging(level: .info, tracesData: true), body: "\0\u{1}"))
    #expect(binary.contains("Method request body before transformations: [Binary Data]"))
  }
}
