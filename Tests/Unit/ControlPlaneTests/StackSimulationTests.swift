// Fails each change of a creation and of an update in turn, and checks that the rollback restores everything.
// A seed chooses the templates, and where the deployment and its rollback are interrupted.
import APIModel
import Runtime
import Testing

@testable import ControlPlane

struct StackSimulationTests {
  private static let interruption = ControlError.unavailable("interrupted")

  private func template(_ release: Int, _ random: inout SeededRandom) -> JSONValue {
    var resources: JSONValue = [:]
    func add(_ id: String, _ type: String, _ properties: JSONValue) {
      resources[at: id] = ["Type": "AWS::\(type)", "Properties": properties]
    }
    // Another id removes a resource and adds one. The same id changes it.
    func id(_ name: String) -> String { "\(name)\(random.next() % 2)" }
    let api: JSONValue = ["Ref": "Api"]
    let text: JSONValue = "release\(release)"
    add("Api", "ApiGateway::RestApi", ["Name": "shop"])
    let root: JSONValue = ["Fn::GetAtt": ["Api", "RootResourceId"]]
    add(
      "Method", "ApiGateway::Method",
      [
        "RestApiId": api, "ResourceId": root, "HttpMethod": release == 1 ? "GET" : "PUT", "AuthorizationType": "NONE",
        "Integration": ["Type": "MOCK"],
      ])
    add("Deployment\(release)", "ApiGateway::Deployment", ["RestApiId": api])
    add(
      "Stage", "ApiGateway::Stage",
      ["RestApiId": api, "StageName": "live", "DeploymentId": ["Ref": "Deployment\(release)"], "Variables": ["v": text]])
    add(id("Plan"), "ApiGateway::UsagePlan", ["UsagePlanName": text, "ApiStages": [["ApiId": api, "Stage": ["Ref": "Stage"]]]])
    add(id("Key"), "ApiGateway::ApiKey", ["Name": text, "Enabled": true])
    add(id("Setting"), "SSM::Parameter", ["Type": "String", "Value": text])
    for name in ["Kept", id("Function")] {
      add(
        name, "Serverless::Function",
        [
          "Runtime": "nodejs20.x", "Handler": "index.handler", "InlineCode": text, "AutoPublishAlias": .string(id("alias")),
          "FunctionUrlConfig": ["AuthType": "NONE"],
          "Events": [id("Tick"): ["Type": "Schedule", "Properties": ["Schedule": "rate(\(release + 1) hours)"]]],
        ])
    }
    return ["Transform": "AWS::Serverless-2016-10-31", "Resources": resources]
  }

  /// One line for each value of each resource, without the times and counters that a rollback does not turn back.
  private func state(_ store: RecordStore) throws -> Set<String> {
    func lines(_ value: JSONValue, _ path: String) -> [String] {
      guard value.objectValue != nil else { return ["\(path) = \(value.text())"] }
      return value.omitting(["lastUpdatedDate", "published"]).members.flatMap { lines($0.value, "\(path).\($0.name)") }
    }
    let skipped = [StackRecord.prefix, "blob", "lease", "audit", "cluster/changed"]
    let keys = store.keys(prefix: "").filter { key in !skipped.contains { key.hasPrefix($0) } }
    return Set(try keys.flatMap { lines(try store.read($0) ?? JSONValue.null, $0) })
  }

  private func errors(failing step: Int, _ random: inout SeededRandom) -> [Int: ControlError] {
    [step: .validation("injected"), step + 1 + Int(random.next() % 8): Self.interruption]
  }

  @Test(arguments: [1, 2, 3] as [UInt64]) func aFailureOfAnyStepIsRolledBack(seed: UInt64) throws {
    var random = SeededRandom(seed: seed)
    let simulation = try SimulatedStack()
    let empty = try state(simulation.store)
    for (release, action) in [(1, "CreateStack"), (2, "UpdateStack")] {
      let wanted = template(release, &random)
      let before = try state(simulation.store)
      let old = try StackRecord("s", in: simulation.store) ?? StackRecord()
      for step in 0... {
        let stack = try #require(try simulation.run(action, wanted, errors: errors(failing: step, &random)))
        if stack.status == (release == 1 ? .createComplete : .updateComplete) {
          #expect(step > 10 && stack.reason == nil)
          break
        }
        let context: Comment = "\(action), step \(step): \(stack.reason ?? "")"
        try #require(stack.status == (release == 1 ? .rollbackComplete : .updateRollbackComplete), context)
        try #require(stack.reason?.hasSuffix("injected") == true, context)
        let differences = try state(simulation.store).symmetricDifference(before).sorted()
        try #require(differences == [], context)
        #expect(stack.owned == old.owned && stack.values == old.values && stack.resources == old.resources, context)
        if release == 1 { _ = try simulation.run("DeleteStack", errors: [:]) }
      }
    }
    let interruptions = [Int(random.next() % 6): Self.interruption, 6 + Int(random.next() % 6): Self.interruption]
    let last = template(3, &random)
    let step = Int(random.next() % 8)
    #expect(try simulation.run("UpdateStack", last, errors: interruptions)?.status == .updateComplete)
    #expect(try simulation.run("DeleteStack", errors: [step: .validation("injected")])?.status == .deleteFailed)
    #expect(try simulation.run("DeleteStack", errors: [0: Self.interruption]) == nil)
    #expect(try state(simulation.store) == empty)
  }
}
