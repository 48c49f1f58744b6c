// The Cloud Control API, as far as `sam list endpoints` needs it: it asks for the URL of each function.
import Proxy
import Runtime

public struct CloudControlService: ControlService {
  private struct Input {
    let type: String
    let id: String

    init(json: JSONValue) {
      type = json.string("TypeName")
      id = json.string("Identifier")
    }
  }

  public init() {}

  public func handle(_ call: ControlCall) throws -> LocalResponse {
    call.operation = String(call.header("x-amz-target")?.split(separator: ".").last ?? "")
    let input: Input = Input(json: try call.jsonBody())
    guard call.operation == "GetResource", input.type == "AWS::Lambda::Url" else {
      throw ControlError(400, "UnsupportedActionException", "Tidegate's Cloud Control API provides only GetResource for AWS::Lambda::Url.")
    }
    let target: FunctionCallTarget = try FunctionCallTarget(input.id, call)
    let description: JSONValue = [
      "Identifier": input.id.json, "Properties": .string(try FunctionURLCalls(target: target).get().text()),
    ]
    return .control(["TypeName": input.type.json, "ResourceDescription": description])
  }
}
