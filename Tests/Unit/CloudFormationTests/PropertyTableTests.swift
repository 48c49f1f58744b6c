// Tests that every property which AWS publishes has a role, and that the roles match what the readers do.
import APIModel
import OpenAPI
import Testing

@testable import CloudFormation

struct PropertyTableTests {
  @Test func everyPublishedPropertyHasARole() { #expect(PropertyTable.shared.unclassified == []) }

  @Test func textIsSplitByBytes() {
    let cases = [
      ("", ",", [""]), ("a", "", ["a"]), ("a:", "::", ["a:"]), (",a,", ",", ["", "a", ""]), (":::", "::", ["", ":"]),
      ("a\0b,é", ",", ["a\0b", "é"]), ("a,\u{301}", ",", ["a", "\u{301}"]),
    ]
    for (text, separator, parts) in cases { #expect(text.parts(separatedBy: separator) == parts) }
  }

  @Test func aNewPropertyIsFoundUnlessItsParentIsIgnored() {
    let table = PropertyTable(
      published: "A::B Auth:o Tags:o New:t ; A::B.Auth Old:t New:t ; A::B.Tags Key:t ; A::C Name:t",
      roles: "A::B protects: Auth ignored: Tags ; A::B.Auth protects: Old")
    #expect(table.unclassified == ["A::B.Auth.New", "A::B.New", "A::C.Name"])
  }

  @Test(arguments: [
    resource("A", "ApiGateway::RestApi", "'Name': 'a', 'CloneFrom': 'b'")
  ])
  func aRefusedPropertyIsReportedAsUnsupported(entry: String) throws {
    let findings = try expand(entry).findings
    #expect(findings.unsupported.count == 1 && findings.errors == [])
  }

  @Test func aRepeatedMemberIsAnErrorIfItDropsAProtection() throws {
    let lost = try expand(function("F", events: event("get", "/a", "'Auth': {'Authorizer': 'AWS_IAM'}, 'Auth': {},")))
    #expect(try lost.only.blocks("get", "/a") && lost.findings.errors.count == 1)
    let harmless = try expand(function("F", "'Timeout': 1, 'Timeout': 2,", events: event("get", "/a")))
    #expect(harmless.findings.errors == [] && harmless.findings.warnings == ["Resources.F.Properties.Timeout appears twice"])
  }

  @Test func aStoredDocumentKeepsServingWithAWarning() throws {
    let stored = try document("{'openapi': '3.0.1', 'info': {'title': 'a'}, 'paths': {'/a': {'get': {'securty': [{'key': []}]}}}}")
    var options = DefinitionImportOptions(kind: .rest)
    #expect(DefinitionImport(stored, options).errors.count == 1)
    options.isStored = true
    #expect(DefinitionImport(stored, options).definition != nil && DefinitionImport(stored, options).warnings.count == 1)
  }

  @Test func aConditionalTypeIsCheckedOnlyWhereItIsCreated() throws {
    var given = inputs()
    given.startsTriggers = true
    let target = "'Targets': [{'Arn': {'Fn::GetAtt': 'F.Arn'}, 'Inputt': '1'}]"
    let entries = [
      function("F"), resource("B", "S3::Bucket", "'Extra': 1"), resource("Other", "Events::Rule", "'Extra': 1"),
      resource("R", "Events::Rule", "'ScheduleExpression': 'rate(1 day)', 'Statee': 'DISABLED', \(target)"),
    ]
    let warnings = try expand(entries.joined(separator: ","), given).findings.warnings
    #expect(!warnings.contains { $0.contains("Extra") })
    for name in ["State", "Input"] { #expect(warnings.contains { $0.hasSuffix("has no effect here; did you mean \(name)?") }) }
  }

  @Test func warningsAloneNeverRefuseATemplate() throws {
    let unknown: String = (0..<6_000).map { "'Extra\($0)': 1," }.joined()
    let findings = try expand(function("F", unknown, events: event("get", "/a"))).findings
    #expect(findings.errors == [] && findings.warnings.count == 201)
  }
}
