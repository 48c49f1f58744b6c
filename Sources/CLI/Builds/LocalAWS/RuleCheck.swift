// Finds mistakes in an EventBridge rule that AWS refuses and the local server accepts.
import APIModel
import Foundation
import Runtime

struct RuleCheck {
  /// Those of an `AWS::Events::Rule`.
  let properties: JSONValue

  /// A mistake with which the rule must not be created, because the server could then list no rules.
  var typeMistake: String? {
    ["Name", "EventBusName", "State"].first { properties[$0]?.objectValue != nil || properties[$0]?.arrayValue != nil }
      .map { "its \($0) must be a string" }
  }

  var mistake: String? {
    if let pattern = properties["EventPattern"], pattern != .null {
      if pattern.objectValue?.isEmpty == true { return "its pattern is empty" }
      do throws(TriggerError) { _ = try EventPattern(pattern.stringValue ?? pattern.text()) } catch {
        return "its pattern is wrong: " + error.description.dropFirst(error.message.count + 1).dropLast()
      }
    }
    if let name = properties["Name"]?.stringValue, name.range(of: #"\A[A-Za-z0-9_.-]{1,64}\z"#, options: .regularExpression) == nil {
      return "its name must have at most 64 letters, digits and the characters _.-"
    }
    if let state = properties["State"]?.stringValue, state != "DISABLED", !state.hasPrefix("ENABLED") {
      return "its State must be ENABLED or DISABLED"
    }
    for target in properties["Targets"]?.arrayValue ?? [] {
      let inputs: [String] = ["Input", "InputPath", "InputTransformer"].filter { target[$0] != .none && target[$0] != .null }
      if inputs.count > 1 { return "a target has both \(inputs[0]) and \(inputs[1])" }
      if let input = target["Input"]?.stringValue, (try? JSONValue.parse(input)) == nil { return "its Input must be JSON" }
      if target["InputPath"]?.stringValue?.hasPrefix("$") == false { return "its InputPath must start with $" }
    }
    return nil
  }
}
