// The files of `tidegate test`: what is wrong with them is told at its place, and a case that fails says how.
import APIModel
import Foundation
import Gateway
import OpenAPI
import Testing

@testable import Config
@testable import DevTools

@Suite struct StageTestTests {
  private func read(_ text: String) throws -> StageTest {
    let file = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID().uuidString).yaml")
    defer { try? FileManager.default.removeItem(at: file) }
    try text.write(to: file, atomically: true, encoding: .utf8)
    do throws(StageTestFaults) { return try StageTestReader.read(file.path) } catch {
      throw StageTestFaults(lines: error.lines.map { $0.replacingOccurrences(of: file.path, with: "t.yaml") })
    }
  }

  @Test(arguments: [
    ("cases: [{ request: { path: /a }, expect: { status: 200 } }]", "t.yaml:1:1: `api` is missing"),
    ("api: a.yaml", "t.yaml:1:1: there are no `cases`"), ("api: a.yaml\ncases: []", "t.yaml:2:1: /cases: there are no `cases`"),
    ("api: a.yaml\ncases: [{ request: { path: /a } }]", "t.yaml:2:9: /cases/0: `expect` is missing"),
    ("api: a.yaml\ncases: [{ request: { path: /a }, expect: {} }]", "t.yaml:2:34: /cases/0/expect: nothing is expected"),
    ("api: a.yaml\ncases: [{ request: { path: a }, expect: { status: 200 } }]", "t.yaml:2:11: /cases/0/request: `path` is missing"),
    (
      "api: a.yaml\ncases: [{ request: { path: /a }, expect: { statu: 200 } }]",
      "/cases/0/expect/statu: `statu` is not known; did you mean `status`?"
    ),
    ("api: a.yaml\ncases: [{ request: { path: /a }, expect: { status: ok } }]", "/cases/0/expect/status: a status is 200 to 599"),
    ("api: a.yaml\ncases: [{ request: { path: /a, body: { a: 1 } }, expect: { status: 200 } }]", "use `json` for other values"),
    ("api: a.yaml\ncases: [{ request: { path: /a }, expect: { body: a, json: a } }]", "`json` cannot be used with `body`"),
    (
      "api: a.yaml\nprotocol: soap\ncases: [{ request: { path: /a }, expect: { body: a } }]",
      "t.yaml:2:1: /protocol: a protocol is rest or http"
    ),
    ("api: [", "t.yaml:2:1: is not YAML"),
  ])
  func aBadFileIsToldByItsPlace(_ text: String, _ line: String) throws {
    let faults = #expect(throws: StageTestFaults.self) { try read(text) }
    #expect(faults?.lines.count == 1)
    #expect(faults?.lines.first?.contains(line) == true, "\(faults?.lines ?? [])")
  }

  private static let document = #"""
    {"openapi": "3.0.1", "info": {"title": "Pets"}, "paths": {
      "/pets": {
        "get": {"responses": {"200": {}}, "x-amazon-apigateway-integration": {"type": "mock",
          "requestTemplates": {"application/json": "{\"statusCode\": 200}"},
          "responses": {"default": {"statusCode": "200", "responseTemplates": {"application/json": "{\"pets\": [1, {\"a\": 2.50}]}"}}}}},
        "post": {"x-amazon-apigateway-integration": {"type": "http_proxy", "httpMethod": "PUT", "uri": "http://stock.test/pets",
          "connectionType": "VPC_LINK", "connectionId": "anything"}}}}}
    """#

  private func differences(_ `case`: String) throws -> [String] {
    let test = try read("api: a.json\ncases:\n  - \(`case`)")
    let document = try DefinitionFile.document(Array(StageTestTests.document.utf8), file: "a.json")
    let definition = try #require(DefinitionImport(document, DefinitionImportOptions(kind: .rest)).definition)
    let identity = StageIdentity(apiID: "a", apiName: "Pets", stage: test.stage.name, accountID: "000000000000", deploymentID: "b")
    return StageTestRun(try APICompiler().compile(test.stage, of: definition, identity)).differences(test.cases[0])
  }

  @Test(arguments: [
    "{ request: { path: /pets }, expect: { status: 200, json: { pets: [1.0, { a: 2.5 }] }, headers: { content-type: application/json } } }",
    "{ request: { path: /pets }, expect: { body: '{\"pets\": [1, {\"a\": 2.50}]}', headers: { X-None: null } } }",
    "{ request: { method: post, path: /pets, body: hi }, expect: { backend: { method: PUT, url: 'http://stock.test/pets', body: hi } } }",
    "{ request: { method: POST, path: /pets }, backend: { status: 404, body: no }, expect: { status: 404, body: no } }",
  ])
  func whatIsAsExpectedHasNoDifferences(_ `case`: String) throws { #expect(try differences(`case`) == []) }

  @Test(arguments: [
    ("{ request: { path: /pets }, expect: { status: 201 } }", ["status: expected 201, got 200"]),
    (
      "{ request: { path: /pets }, expect: { json: { pets: [1, { a: 3, b: 4 }], cats: 1 } } }",
      [
        "json /pets/1/a: expected 3, got 2.50", "json /pets/1/b: expected 4, got nothing",
        "json /cats: expected 1, got nothing",
      ]
    ),
    ("{ request: { path: /pets }, expect: { json: { pets: [1] } } }", ["json /pets: expected 1 elements, got 2"]),
    (
      "{ request: { path: /pets }, expect: { headers: { Content-Type: null } } }",
      ["header Content-Type: expected none, got application/json"]
    ),
    (
      "{ request: { path: /pets }, expect: { backend: { method: GET } } }",
      ["backend: nothing was sent to it; the gateway responded with 200 itself"]
    ),
    (
      "{ request: { method: POST, path: /pets }, expect: { status: 200 } }",
      ["the request went to the backend, and the case does not give its response under `backend`"]
    ),
    (
      "{ request: { method: POST, path: /pets, body: woof }, expect: { backend: { method: POST, url: 'http://a.test/', body: miaow } } }",
      [
        "backend method: expected POST, got PUT", "backend url: expected http://a.test/, got http://stock.test/pets",
        #"backend body: expected "miaow", got "woof""#,
      ]
    ),
    (#"{ request: { path: "/pets\tx" }, expect: { status: 200 } }"#, ["the request: the gateway rejects it with 400 Bad Request"]),
  ])
  func aDifferenceIsToldInALine(_ `case`: String, _ lines: [String]) throws { #expect(try differences(`case`) == lines) }
}
