// Checks the settings and the code in a Lambda request, and applies them to a version.
import APIModel
import Proxy
import Runtime

struct FunctionSettings {
  private static let environmentBytesMax: Int = 4_096
  private static let layersMax: Int = 5
  private static let settable: [String] = [
    "Runtime", "Role", "Handler", "Description", "Timeout", "MemorySize", "Environment", "EphemeralStorage", "LoggingConfig",
    "Architectures", ManagedInstances.member,
    "TracingConfig", "DeadLetterConfig", "VpcConfig", "KMSKeyArn",
  ]

  let call: ControlCall

  static func invalid(_ message: String) -> ControlError { ControlError(400, "InvalidParameterValueException", message) }

  /// Lambda's form of a time: `2027-01-02T03:04:05.678+0000`.
  var now: JSONValue { .string(call.time.rfc3339.dropLast() + "+0000") }

  func defaults(name: String) -> JSONValue {
    [
      "FunctionName": .string(name), "FunctionArn": .string("arn:aws:lambda:\(call.scope.region):\(call.scope.account):function:\(name)"),
      "Version": .string(FunctionRecord.latest), "Description": "", "Timeout": 3, "MemorySize": 128, "PackageType": "Zip",
      "Architectures": ["x86_64"], "EphemeralStorage": ["Size": 512], "TracingConfig": ["Mode": "PassThrough"],
      "LoggingConfig": ["LogFormat": "Text", "LogGroup": .string("/aws/lambda/\(name)")],
      "SnapStart": ["ApplyOn": "None", "OptimizationStatus": "Off"],
    ]
  }

  /// The members of a version that a request sets.
  func changes(_ body: JSONValue) throws -> JSONValue {
    guard body[text: "PackageType"] != "Image" else {
      throw FunctionSettings.invalid("Container images are not run here. Upload a zip file.")
    }
    guard body[at: "FileSystemConfigs"].elements.isEmpty else { throw FunctionSettings.invalid("File systems cannot be mounted here.") }
    guard body.string("CodeSigningConfigArn").isEmpty else {
      throw FunctionSettings.invalid("Code signatures are not verified here. Remove CodeSigningConfigArn.")
    }
    try ManagedInstances.check(body)
    if let reason = body[at: "DeadLetterConfig"][at: "TargetArn"].unlessEmpty.stringValue.flatMap(
      AsyncSettings.Destination.deadLetter.refusal)
    {
      throw FunctionSettings.invalid("DeadLetterConfig: \(reason).")
    }
    var changes: JSONValue = body.picking(FunctionSettings.settable)
    let numbers: [(String, JSONValue, ClosedRange<Int64>)] = [
      ("Timeout", body[at: "Timeout"], 1...900), ("MemorySize", body[at: "MemorySize"], 128...32_768),
      ("EphemeralStorage.Size", body[at: "EphemeralStorage"][at: "Size"], 512...10_240),
    ]
    for (name, value, range) in numbers where !value.isNull && !range.contains(value.intValue ?? -1) {
      throw FunctionSettings.invalid("\(name) must be a whole number from \(range.lowerBound) to \(range.upperBound).")
    }
    let variables: [JSONMember] = body[at: "Environment"][at: "Variables"].members
    for variable in variables
    where !variable.name.isResourceName(length: 256, punctuation: "_") || variable.value.stringValue?.utf8.contains(0) != false {
      throw FunctionSettings.invalid("The variable \(Shown.text(variable.name)) needs a name of letters, digits and _, and a string value.")
    }
    guard
      variables.reduce(0, { $0 + $1.name.utf8.count + ($1.value.stringValue?.utf8.count ?? 0) }) <= FunctionSettings.environmentBytesMax,
      changes.serialized().count <= 16 * FunctionSettings.environmentBytesMax
    else { throw FunctionSettings.invalid("The environment variables may have at most 4 KB.") }
    if let arns = body["Layers"]?.arrayValue {
      guard arns.count <= FunctionSettings.layersMax else { throw FunctionSettings.invalid("A function has at most 5 layers.") }
      changes[at: "Layers"] = .array(try arns.map { try LayerCalls.reference($0.stringValue ?? "", in: call.store) })
    }
    if let mode = body[at: "SnapStart"]["ApplyOn"] {
      guard mode == "None" || mode == "PublishedVersions" else {
        throw FunctionSettings.invalid("SnapStart.ApplyOn must be None or PublishedVersions.")
      }
      changes[at: "SnapStart"] = ["ApplyOn": mode, "OptimizationStatus": "Off"]
    }
    warnOfRecordedSettings(in: body)
    return changes
  }

  private func warnOfRecordedSettings(in body: JSONValue) {
    let isSet: KeyValuePairs<String, Bool> = [
      "KMSKeyArn": !body.string("KMSKeyArn").isEmpty,
      "LoggingConfig.LogGroup": body[at: "LoggingConfig"][text: "LogGroup"]?.hasPrefix("/aws/lambda/") == false,
      "SnapStart": body[at: "SnapStart"][text: "ApplyOn"] == "PublishedVersions",
      "TracingConfig": body[at: "TracingConfig"][text: "Mode"] == "Active",
      "VpcConfig": !body[at: "VpcConfig"][at: "SubnetIds"].elements.isEmpty,
    ]
    let names: [String] = isSet.filter(\.value).map(\.key)
    if !names.isEmpty { call.warning = "only recorded: " + names.joined(separator: ", ") }
  }

  func apply(_ changes: JSONValue, to version: JSONValue) -> JSONValue {
    var result: JSONValue = version.merging(changes).merging(["LastModified": now, "RevisionId": .string(ControlCall.randomUUID())])
    let resetLevels: [String] = changes[at: "LoggingConfig"].isNull ? [] : ["ApplicationLogLevel", "SystemLogLevel"]
    result[at: "LoggingConfig"] = version[at: "LoggingConfig"].omitting(resetLevels).merging(changes[at: "LoggingConfig"])
    if result[at: "Environment"][at: "Variables"].members.isEmpty { result[at: "Environment"] = .null }
    if result[at: "VpcConfig"][at: "SubnetIds"].elements.isEmpty { result[at: "VpcConfig"] = .null }
    for name in ["KMSKeyArn", "DeadLetterConfig"] { result[at: name] = result[at: name].unlessEmpty }
    return result
  }

  /// Stores the zip file that `ZipFile`, or `S3Bucket` and `S3Key`, give. Returns `blob`, `CodeSha256` and `CodeSize`.
  func code(_ source: JSONValue) throws -> JSONValue {
    let zip = try UploadedZip(source, in: call.store)
    try zip.store(in: call.store)
    return zip.members
  }
}
