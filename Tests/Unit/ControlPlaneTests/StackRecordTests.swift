import Runtime
import Testing

@testable import ControlPlane

private struct OneRecord: RecordReader {
  let json: JSONValue

  func bytes(_ key: String) -> [UInt8]? { json.serialized() }
  func keys(prefix: String) -> [String] { [] }
}

struct StackRecordTests {
  @Test(arguments: [("CREATE", "CREATE"), ("ROLLBACK", "CREATE"), ("UPDATE_ROLLBACK", "UPDATE"), ("DELETE", "DELETE")])
  func onlyAnOperationThatCannotBeContinuedFailsWithAge(phase: String, failed: String) throws {
    var stack = StackRecord(json: ["StackName": "shop", "StackStatus": .string(phase + "_IN_PROGRESS"), "progress": 1])
    #expect(try StackRecord("shop", in: OneRecord(json: stack.json))?.status.rawValue == failed + "_FAILED")
    stack.attempts = 0
    #expect(try StackRecord("shop", in: OneRecord(json: stack.json))?.status.rawValue == phase + "_IN_PROGRESS")
  }
}
