// Format version 2 of a revision, which carries the functions and resources of a stack.
import Foundation
import Runtime
import Testing

@testable import Node

@Suite struct StackRevisionTests {
  private static let fixture = URL(fileURLWithPath: #filePath + "/../../../Vectors/formats/revision-2.bin").standardized

  @Test func theStoredFixtureOpensWholeAndKeepsItsDigest() throws {
    let bytes = Array(try Data(contentsOf: StackRevisionTests.fixture))
    let revision = try Revision(bytes)
    let part = try #require(revision.stack.flatMap(StackPart.init(text:)))
    #expect(Revision(settings: revision.settings, documents: revision.documents, stack: part.text).bytes == bytes)
    let function = try #require(part.functions.first)
    #expect(function.definition.name == "Hello" && function.definition.runtime == "nodejs20.x")
    #expect(function.definition.environment == ["GREETING": "Hello"] && function.definition.timeoutMilliseconds == 3_000)
    #expect(
      revision.archives == [SHA256Digest(hex: String(repeating: "ab", count: 32)), SHA256Digest(hex: String(repeating: "cd", count: 32))])
    let resources = try StackResources(part)
    #expect(resources.keys.map(\.name) == ["shop.partner"] && resources.keys.map(\.plans) == [["shop.basic"]])
    #expect(resources.plans.map(\.apis) == [["a1b2c3d4e5/prod"]] && resources.domains.map(\.name) == ["shop.example.com"])
  }

  @Test func aRevisionWithoutAStackKeepsVersionOne() {
    #expect(Revision(settings: "{}", documents: [[7]]).bytes == [1, 2, 0x7B, 0x7D, 1, 1, 7])
  }

  @Test func aKeyWhoseValueIsMissingOrWhosePlanCoversAnotherAPIIsLeftOut() throws {
    let stack: JSONValue = [
      "usage_plans": ["mine": ["apis": ["one/prod", "two/prod"]], "other": ["apis": ["two/prod"]]],
      "domains": [["name": "two.example.com", "mappings": ["v2": "two/prod"]]],
      "api_keys": [
        "good": ["value": "a-key-of-twenty-characters", "plans": ["mine", "other"]],
        "unknown": ["value": "<missing:KeyValueOfSomeLength>", "plans": ["mine"]],
        "foreign": ["value": "another-key-of-that-length", "plans": ["other"]],
      ],
    ]
    let settings = StackPart.settings(of: "one", in: stack)
    let resources = try StackResources(StackPart(stack: "s", functions: [], settings: settings))
    #expect(resources.keys.map(\.name) == ["s.good"] && resources.domains.isEmpty && resources.keys.map(\.plans) == [["s.mine"]])
    #expect(resources.plans.map(\.apis) == [["one/prod"]] && !settings.contains("a-key-of-twenty-characters"))
  }
}
