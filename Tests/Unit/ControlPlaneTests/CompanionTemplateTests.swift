// The templates that a companion stack goes through in an update and in a rollback.
import CloudFormation
import Runtime
import Testing

@testable import ControlPlane

@Suite struct CompanionTemplateTests {
  private func queue(_ id: String, _ policy: String? = nil, needs: [String] = [], delay: Int = 0) -> CompanionResource {
    var resource = CompanionResource(logicalID: id, type: "AWS::SQS::Queue", properties: ["DelaySeconds": JSONValue(delay)])
    (resource.deletionPolicy, resource.needs) = (policy, needs)
    return resource
  }

  private func template(_ resources: CompanionResource...) -> CompanionTemplate { CompanionTemplate(resources: resources) }

  private func policies(_ template: CompanionTemplate, _ name: String = "DeletionPolicy") -> [String?] {
    template.body[at: "Resources"].members.map { $0.value[text: name] }
  }

  @Test func dataIsRetainedUnlessTheTemplateDeletesIt() {
    let policy = CompanionResource(logicalID: "E", type: "AWS::SQS::QueuePolicy", properties: [:])
    let all = template(queue("A"), queue("B", "Delete"), queue("C", "Retain"), queue("D", "RetainExceptOnCreate"), policy)
    #expect(policies(all) == ["Retain", "Delete", "Retain", "Retain", "Delete"])
    #expect(policies(all, "UpdateReplacePolicy") == ["Retain", "Retain", "Retain", "Retain", "Delete"])
    #expect(policies(all.disposable) == ["Delete", "Delete", "Retain", "Delete", "Delete"])
  }

  @Test func removedResourcesLeaveOnlyInTheSecondStep() {
    let old = template(queue("Dead", "Delete"), queue("Jobs", needs: ["Dead"]), queue("Scratch", "Delete"))
    let first = template(queue("New")).keeping(old)
    #expect(first.ids == ["Dead", "Jobs", "Scratch", "New"])
    #expect(first.reduced(to: ["New"], keepsRetained: false).ids == ["New"])
    #expect(first.reduced(to: ["New"], keepsRetained: true).ids == ["New", "Jobs", "Dead"])
    #expect(policies(template().keeping(old, bound: ["Scratch"])) == ["Delete", "Retain", "Retain"])
  }

  @Test func aRollbackRestoresAllButReplacedAndAddedData() {
    let rule = CompanionResource(logicalID: "D", type: "AWS::Events::Rule", properties: [:])
    let failed = template(queue("A", delay: 1), queue("B", delay: 1), queue("C", "Delete"), rule)
    let restored = failed.rolledBack(to: template(queue("A"), queue("B")), replaced: ["B"])
    #expect(restored == template(queue("A"), queue("B", delay: 1), queue("C", "Delete")))
  }

  @Test func theDigestCoversSecretsAndIgnoresOrder() {
    #expect(template(queue("A"), queue("B")).digest == template(queue("B"), queue("A")).digest)
    var (first, second) = (queue("A"), queue("A"))
    (first.secrets, second.secrets) = (["S": "one"], ["S": "two"])
    #expect(template(first).digest != template(second).digest)
  }

  @Test func nestedIDsStayDistinct() {
    let names = template(queue("AB"), queue("A.B")).body[at: "Resources"].members.map(\.name)
    #expect(Set(names).count == 2 && !names.joined().contains("."))
  }

  @Test func theStateSurvivesItsRecord() throws {
    var (state, resource) = (CompanionState(), queue("A", "Delete", needs: ["B"]))
    (resource.attributes, resource.secrets, resource.replacePolicy) = (["Arn"], ["S": "one"], "Retain")
    state.template = CompanionTemplate(resources: [resource], tags: ["team": "shop"])
    (state.id, state.previous, state.isCurrent, state.wanted, state.replaced) = ("arn", template(), true, ["A"], ["A": "1"])
    let text = try #require(state.text)
    #expect(try CompanionState(of: StackRecord(json: ["companion": .string(text)])) == state)
  }
}
