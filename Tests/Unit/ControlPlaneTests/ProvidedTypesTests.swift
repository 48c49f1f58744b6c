// Tests that the table of properties has every resource type that a stack creates.
import Foundation
import Testing

@testable import CloudFormation
@testable import ControlPlane

struct ProvidedTypesTests {
  /// Provisioners decide in code what they provide, so their types are taken from their sources.
  @Test func everyTypeThatAStackCreatesIsInTheTable() throws {
    let folder = "/" + #filePath.split(separator: "/").dropLast(4).joined(separator: "/") + "/Sources/Management/ControlPlane/"
    let paths = try FileManager.default.subpathsOfDirectory(atPath: folder).filter { $0.hasSuffix("Provisioner.swift") }
    for provisioner in StackContext.provisioners { #expect(paths.contains { $0.hasSuffix("/\(provisioner).swift") }) }
    var types = StackPlan.providedTypes.union([StackFunctionURL.type, DeploymentPreference.alarmType])
    types.formUnion(TriggerTargets.eventTypes.map { "Event::" + $0 })
    for path in paths {
      let text = try String(contentsOfFile: folder + path, encoding: .utf8)
      types.formUnion(text.matches(of: #/"((?:AWS::\w+|Custom)::\w+)"/#).map { String($0.1) })
    }
    #expect(types.isSuperset(of: ["AWS::S3::Bucket", "AWS::Events::Rule", "Custom::LogRetention"]))
    #expect(types.filter { PropertyTable.shared.section(ofType: $0) == nil } == [])
  }

  @Test func onlyAPrivateBucketIsHonoured() {
    #expect(IdleProperties.names(in: ["BucketName": "a", "AccessControl": "Private"], of: "AWS::S3::Bucket") == [])
    #expect(IdleProperties.names(in: ["AccessControl": "PublicRead", "New": "a"], of: "AWS::S3::Bucket") == ["AccessControl", "New"])
  }
}
