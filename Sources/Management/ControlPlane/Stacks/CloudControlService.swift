// The Cloud Control API, as far as `sam list endpoints` needs it: it asks for the URL of each function.
import Proxy
import Runtime

public struct CloudControlService: ControlService {
  public init() {}

  public func handle(_ call: ControlCall) throws -> LocalResponse {
    call.operation = String(call.header("x-amz-target")?.split(separator: ".").last ?? "")
    let body: JSONValue = try call.jsonBody()
    guard call.operation == "GetResource", body[text: "TypeName"] == "AWS::Lambda::Url" else {
      throw ControlError(400, "UnsupportedActionException", "Tidegate's Cloud Control API provides only GetResource for AWS::Lambda::Url.")
    }
    let target: FunctionCallTarget = try FunctionCallTarget(body.string("Identifier"), call)
    let description: JSONValue = [
      "Identifier": body[at: "Identifier"], "Properties": .string(try FunctionURLCalls(target: target).get().text()),
    ]
    return .control(["TypeName": body[at: "TypeName"], "ResourceDescription": description])
  }
}
