// Lambda's calls on the `EventInvokeConfig` of a function, a version or an alias.
import APIModel
import AWSWire
import Catalog
import Proxy
import Runtime

struct EventInvokeCalls {
  private struct Destinations {
    let onSuccess: JSONValue
    let onFailure: JSONValue
    let successARN: JSONValue
    let failureARN: JSONValue

    init(json: JSONValue) {
      onSuccess = json[at: "DestinationConfig"][at: "OnSuccess"]
      onFailure = json[at: "DestinationConfig"][at: "OnFailure"]
      successARN = json[at: "DestinationConfig"][at: "OnSuccess"][at: "Destination"]
      failureARN = json[at: "DestinationConfig"][at: "OnFailure"][at: "Destination"]
    }
  }

  private static let missingFunction: ControlError = .resourceNotFound("The function doesn't exist.")
  private static let destinationPattern: String =
    #"$|kafka://([^.]([a-zA-Z0-9\-_.]{0,248}))|arn:(aws[a-zA-Z0-9-]*):([a-zA-Z0-9\-])+:"#
    + #"((eusc-)?[a-z]{2}((-gov)|(-iso([a-z]?)))?-[a-z]+-\d{1})?:(\d{12})?:(.*)"#

  let target: FunctionCallTarget
  let catalog: SharedCatalog

  private var call: ControlCall { target.call }
  private var qualifier: String { target.qualifier ?? FunctionRecord.latest }
  private var key: String { EventInvokeCalls.key(target.name, qualifier) }
  private var missing: ControlError { .resourceNotFound("The function \(arn(qualifier)) doesn't have an EventInvokeConfig") }

  /// Deletes the settings of the versions and aliases that a change removes.
  /// - Parameter after: nil if the function is deleted.
  static func removeOrphans(of name: String, before: FunctionRecord, after: FunctionRecord?, in transaction: RecordTransaction) throws {
    for qualifier in Set(qualifiers(of: before)).subtracting(after.map(qualifiers(of:)) ?? []) {
      if try transaction.bytes(key(name, qualifier)) != nil { transaction.delete(key(name, qualifier)) }
    }
  }

  func handle(isListing: Bool) throws -> LocalResponse {
    guard FunctionReference(call.segments[2])?.qualifier ?? qualifier == qualifier else {
      throw FunctionSettings.invalid("The derived qualifier from the function name does not match the specified qualifier.")
    }
    switch (call.request.method, isListing) {
    case ("GET", true):
      let records: [JSONValue] = try EventInvokeCalls.qualifiers(of: function(in: call.store)).compactMap(stored)
      return try LambdaListing(call: call).page(records.map(view), as: "FunctionEventInvokeConfigs", key: { $0.string("FunctionArn") }) {
        $0
      }
    case ("GET", false):
      guard let record = try stored(qualifier) else { throw missing }
      return .control(view(record))
    case ("PUT", false), ("POST", false): return .control(view(try write(isUpdate: call.request.method == "POST")))
    case ("DELETE", false):
      call.operation = "DeleteFunctionEventInvokeConfig"
      try call.change(key) { transaction in
        guard try transaction.bytes(key) != nil else { throw missing }
        transaction.delete(key)
      }
      return LocalResponse(status: 204)
    case _: throw LambdaService.unsupported(call)
    }
  }

  private static func key(_ function: String, _ qualifier: String) -> String {
    TriggerRecord.key(AsyncSettings.triggerID(function: function, qualifier: qualifier))
  }

  private static func qualifiers(of record: FunctionRecord) -> [String] {
    record.versions.names + record.aliases.names
  }

  private func arn(_ qualifier: String) -> String {
    "arn:aws:lambda:\(call.scope.region):\(call.scope.account):function:\(target.name):\(qualifier)"
  }

  private func function(in reader: any RecordReader) throws -> FunctionRecord {
    do { return try target.record(reader) } catch let error as ControlError where error.status == 404 {
      throw EventInvokeCalls.missingFunction
    }
  }

  private func stored(_ qualifier: String) throws -> JSONValue? {
    guard let configured = target.configured else { return try call.store.read(EventInvokeCalls.key(target.name, qualifier)) }
    let triggers: [FunctionTrigger] = catalog.read { $0.triggers }.claims { $0 == configured.origin }.map(\.value)
    return triggers.last { $0.function == target.name && $0.asyncSettings?.json.omitting(["dead_letter"]).members.isEmpty == false }?.json
  }

  private func view(_ json: JSONValue) -> JSONValue {
    let record: TriggerRecord = TriggerRecord(json: json)
    let settings: AsyncSettings = AsyncSettings(json: record.asyncSettings) ?? AsyncSettings()
    func destination(_ arn: String?) -> JSONValue { JSONValue.object([]).merging(["Destination": arn.json]) }
    let view: JSONValue = [
      "FunctionArn": .string(arn(record.qualifier ?? FunctionRecord.latest)),
      "DestinationConfig": ["OnSuccess": destination(settings.onSuccess), "OnFailure": destination(settings.onFailure)],
    ]
    return view.merging([
      "LastModified": record.modified, "MaximumRetryAttempts": settings.retries.json,
      "MaximumEventAgeInSeconds": settings.ageMaxSeconds.json,
    ])
  }

  private func write(isUpdate: Bool) throws -> JSONValue {
    call.operation = isUpdate ? "UpdateFunctionEventInvokeConfig" : "PutFunctionEventInvokeConfig"
    let body: JSONValue = try call.jsonBody().picking(["MaximumRetryAttempts", "MaximumEventAgeInSeconds", "DestinationConfig"])
    if body.members.isEmpty { throw FunctionSettings.invalid("You must specify at least one of error handling or destination setting.") }
    return try call.change(key) { transaction in
      _ = try function(in: transaction)
      let old: JSONValue? = try transaction.read(key)
      guard var settings = isUpdate ? old.flatMap({ AsyncSettings(json: TriggerRecord(json: $0).asyncSettings) }) : AsyncSettings() else {
        throw missing
      }
      settings.retries = try body.integer("MaximumRetryAttempts", in: AsyncSettings.retryRange) ?? settings.retries
      settings.ageMaxSeconds = try body.integer("MaximumEventAgeInSeconds", in: AsyncSettings.ageRange) ?? settings.ageMaxSeconds
      let given: Destinations = Destinations(json: body)
      if !given.onSuccess.isNull { settings.onSuccess = try destination(.onSuccess, in: given, transaction) }
      if !given.onFailure.isNull { settings.onFailure = try destination(.onFailure, in: given, transaction) }
      var trigger: FunctionTrigger = FunctionTrigger(
        name: target.name, scope: "", function: target.name, qualifier: qualifier, kind: .asyncSettings(settings))
      trigger.id = AsyncSettings.triggerID(function: target.name, qualifier: qualifier)
      let record: JSONValue = try TriggerRecord.json(trigger, over: old, call)
      transaction.write(key, record)
      return record
    }
  }

  private func destination(_ kind: AsyncSettings.Destination, in config: Destinations, _ reader: any RecordReader) throws -> String? {
    let outcome: String = kind == .onSuccess ? "Success" : "Failure"
    let value: JSONValue = (kind == .onSuccess ? config.successARN : config.failureARN).unlessEmpty
    if value.isNull { return nil }
    let text: String = value.stringValue ?? value.text()
    guard let arn = ResourceARN(text) else {
      throw ControlError.invalidMember(
        "1 validation error detected: Value '\(text.prefix(350))' at 'destinationConfig.on\(outcome).destination' failed to satisfy "
          + "constraint: Member must satisfy regular expression pattern: \(EventInvokeCalls.destinationPattern)")
    }
    guard kind.refusal(of: text) == nil else {
      func shown(_ name: String, _ arn: JSONValue) -> String { arn.stringValue.map { "\(name)(destination=\($0))" } ?? "null" }
      throw FunctionSettings.invalid(
        "The provided destination config DestinationConfig(onSuccess=\(shown("OnSuccess", config.successARN)), "
          + "onFailure=\(shown("OnFailure", config.failureARN))) is invalid.")
    }
    guard arn.service == "lambda", arn.account == call.scope.account else { return text }
    guard let other = FunctionReference(text), try FunctionRecord(other.name, in: reader)?.version(other.qualifier) != nil else {
      throw FunctionSettings.invalid("The destination ARN \(text) is invalid.")
    }
    guard other.name != target.name else { throw FunctionSettings.invalid("You can't specify the function as a destination for itself.") }
    return text
  }
}

extension ControlError {
  static func invalidMember(_ message: String) -> ControlError { ControlError(400, "ValidationException", message) }
}

extension JSONValue {
  /// Nil if the member is missing.
  func integer(_ name: String, in range: ClosedRange<Int>) throws -> Int? {
    if self[at: name].isNull { return nil }
    guard let number = self[name]?.intValue, range.contains(Int(number)) else {
      throw ControlError.invalidMember("\(name) must be from \(range.lowerBound) to \(range.upperBound).")
    }
    return Int(number)
  }
}
