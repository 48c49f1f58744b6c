// CodeDeploy: the calls that report the result of a hook and that stop a rollout.
import APIModel
import Proxy
import Runtime

public struct CodeDeployService: ControlService {
  private struct Input {
    let id: String
    let rollsBack: Bool?
    let hookID: String
    let status: String

    init(json: JSONValue) {
      id = json.string("deploymentId")
      rollsBack = json[at: "autoRollbackEnabled"].boolValue
      hookID = json.string("lifecycleEventHookExecutionId")
      status = json.string("status")
    }
  }

  static let reportOperation: String = "PutLifecycleEventHookExecutionStatus"

  public init() {}

  public func handle(_ call: ControlCall) throws -> LocalResponse {
    let operation: String = ControlOperation(call, .codedeploy).name
    let body: Input = Input(json: try call.jsonBody())
    call.operation = operation
    guard operation == CodeDeployService.reportOperation || operation == "StopDeployment" else {
      throw ControlError(400, "InvalidOperationException", "Tidegate's CodeDeploy does not provide \(operation).")
    }
    let id: String = body.id
    guard let record = try call.store.readAll(prefix: RolloutRecord.prefix).map(RolloutRecord.init(json:)).first(where: { $0.id == id })
    else { throw ControlError(400, "DeploymentDoesNotExistException", "No deployment \(Shown.text(id)) is in progress.") }
    call.auditedResource = record.key
    let result: JSONValue = operation == "StopDeployment" ? try stop(record, body, call) : try report(to: record, body, call)
    return .control(result, type: "application/x-amz-json-1.1")
  }

  /// CloudFormation's `CancelUpdateStack`. Only a rollout lasts long enough to be cancelled.
  static func cancelUpdate(of stack: StackRecord, _ call: ControlCall) throws -> JSONValue {
    call.auditedResource = stack.key
    let records: [JSONValue] = try call.store.readAll(prefix: RolloutRecord.prefix(ofStack: stack.name))
    guard stack.status == .updateInProgress, !records.isEmpty else {
      throw ControlError.validation("CancelUpdateStack can be called only while an update rolls out a function.")
    }
    for json in records { try RolloutRecord(json: json).change(in: call.store) { try $0.stop("the update was cancelled") } }
    return [:]
  }

  private func stop(_ record: RolloutRecord, _ body: Input, _ call: ControlCall) throws -> JSONValue {
    guard body.rollsBack != false else {
      throw ControlError(400, "InvalidOperationException", "A stopped deployment is always rolled back here.")
    }
    try record.change(in: call.store) { try $0.stop("the deployment was stopped") }
    return ["status": "Pending", "statusMessage": "The deployment is being rolled back."]
  }

  private func report(to record: RolloutRecord, _ body: Input, _ call: ControlCall) throws -> JSONValue {
    guard let status = RolloutRecord.HookStatus(rawValue: body.status) else {
      throw ControlError(400, "InvalidLifecycleEventHookExecutionStatusException", "The status must be Succeeded or Failed.")
    }
    try record.change(in: call.store) { current in
      guard current.hookID == body.hookID else {
        throw ControlError(400, "InvalidLifecycleEventHookExecutionIdException", "The deployment is not waiting for this hook.")
      }
      guard current.hookStatus ?? status == status else {
        throw ControlError(400, "LifecycleEventAlreadyCompletedException", "The hook has already reported another status.")
      }
      current.hookStatus = status
    }
    return ["lifecycleEventHookExecutionId": .string(body.hookID)]
  }
}

extension RolloutRecord {
  fileprivate mutating func stop(_ reason: String) throws {
    if isClosed { throw ControlError(400, "DeploymentAlreadyCompletedException", "The deployment \(id) has ended.") }
    fail(reason)
  }
}
