// Typed records write back what they do not know.
import APIModel
import Runtime
import Testing

@testable import ControlPlane

struct JSONRecordTests {
  @Test func aWriteChangesOnlyWhatWasAssigned() throws {
    let text = #"{"new":[1.50],"published":"odd","versions":{"$LATEST":{"Timeout":5.0,"LoggingConfig":{"LogFormat":"Text","Next":null}}}}"#
    var record = FunctionRecord(json: try JSONValue.parse(text))
    #expect(record.current.timeoutSeconds == 5 && record.json.text() == text)
    record.current.logging.format = "JSON"
    #expect(record.json.text() == text.replacing("Text", with: "JSON"))
  }

  @Test func aStackKeepsTheStatusAndTheKindsOfALaterRelease() {
    var stack = StackRecord(json: ["StackStatus": "IMPORT_COMPLETE", "owned": ["future a"], "steps": ["later": 1], "secrets": ["s"]])
    stack.add(OwnedResource(.bucket, "b"))
    stack.attempts = 2
    stack.secrets = []
    #expect(stack.json == ["StackStatus": "IMPORT_COMPLETE", "owned": ["future a", "bucket b"], "steps": ["later": 1, "attempts": 2]])
  }
}
