// `CapacityProviderConfig` of the Lambda API. The node is the capacity, so only the number of calls per process has an effect.
import APIModel
import Runtime

enum ManagedInstances {
  static let member: String = "CapacityProviderConfig"

  private static let settings: String = "LambdaManagedInstancesCapacityProviderConfig"
  private static let calls: String = "PerExecutionEnvironmentMaxConcurrency"

  static func check(_ request: JSONValue) throws {
    guard !request[at: member].isNull else { return }
    let (given, range): (JSONValue, ClosedRange<Int>) = (request[at: member][at: settings], FunctionDefinition.callsPerProcessRange)
    guard given[text: "CapacityProviderArn"] != nil else {
      throw FunctionSettings.invalid("\(member) needs \(settings) with a CapacityProviderArn.")
    }
    guard given[at: calls].isNull || range.contains(Int(given[at: calls].intValue ?? 0)) else {
      throw FunctionSettings.invalid("\(calls) must be a whole number from \(range.lowerBound) to \(range.upperBound).")
    }
  }

  static func apply(_ version: JSONValue, to definition: inout FunctionDefinition) {
    let given: JSONValue = version[at: member][at: settings]
    if !given.isNull { definition.useManagedInstances(calls: given[at: calls].intValue.map { Int($0) }) }
  }

  /// The value of `member`. Null for a function that handles one call at a time.
  static func describe(_ definition: FunctionDefinition, for call: ControlCall) -> JSONValue {
    guard definition.callsPerProcess > 1 else { return .null }
    let arn: String = "arn:aws:lambda:\(call.scope.region):\(call.scope.account):capacity-provider:tidegate"
    return [settings: ["CapacityProviderArn": .string(arn), calls: JSONValue(definition.callsPerProcess)]]
  }
}
