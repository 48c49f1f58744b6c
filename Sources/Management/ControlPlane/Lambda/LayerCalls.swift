// Lambda's layers. A function keeps the content of a layer version after that version is deleted.
import APIModel
import Proxy
import Runtime

struct LayerCalls {
  static let prefix: String = "layer/"
  private static let countMax: Int = 1_000

  let call: ControlCall

  /// - Parameter path: the segments behind `layers`.
  func handle(_ path: [String], runner: any FunctionRunner) throws -> LocalResponse {
    let name: String = String(path.first?.split(separator: ":").last ?? "")
    switch (call.request.method, path.count) {
    case ("GET", 0):
      if let arn = call.parameter("Arn") { return .control(LayerCalls.view(try LayerCalls.version(arn, in: call.store))) }
      return try LambdaListing(call: call).layers()
    case ("GET", 2): return try LambdaListing(call: call).versions(ofLayer: name)
    case ("POST", 2):
      let request = try CodeRequest(call)
      let zip: UploadedZip = try request.zip(request.body[at: "Content"], in: call.store)
      do { try runner.check(layer: zip.bytes, digest: zip.digest.description) } catch let error as ControlError { throw error } catch {
        throw FunctionSettings.invalid("The layer \(Shown.text(name)) cannot be used: \(error)")
      }
      return .control(LayerCalls.view(try publish(name, request.body, zip: zip)), status: 201)
    case ("GET", 3): return .control(LayerCalls.view(try LayerCalls.version("\(arn(name)):\(path[2])", in: call.store)))
    case ("DELETE", 3):
      try delete("\(arn(name)):\(path[2])")
      return LocalResponse(status: 204)
    case _: throw LambdaService.unsupported(call)
    }
  }

  /// The entry for a function's `Layers`.
  static func reference(_ arn: String, in store: RecordStore) throws -> JSONValue {
    guard let content = try? version(arn, in: store)[at: "Content"] else {
      if FunctionDefinition.isWebAdapter(layer: arn) { return ["Arn": .string(arn), "CodeSize": 0] }
      throw FunctionSettings.invalid("Layer version \(arn) does not exist. Layers at AWS are not downloaded; publish its zip file here.")
    }
    return ["Arn": .string(arn), "CodeSize": content[at: "CodeSize"], "blob": content[at: "blob"]]
  }

  func publish(_ name: String, _ body: JSONValue) throws -> JSONValue {
    try publish(name, body, zip: UploadedZip(body[at: "Content"], in: call.store))
  }

  private func publish(_ name: String, _ body: JSONValue, zip: UploadedZip) throws -> JSONValue {
    call.operation = "PublishLayerVersion"
    guard name.isResourceName(length: 140, punctuation: "-_") else {
      throw FunctionSettings.invalid("A layer's name has letters, digits, - and _.")
    }
    let settings = FunctionSettings(call: call)
    let (key, content): (String, JSONValue) = (LayerCalls.prefix + name, zip.members)
    try zip.store(in: call.store)
    return try call.change(key) { transaction in
      var layer: JSONValue = try transaction.read(key) ?? ["name": .string(name)]
      guard max(layer[at: "versions"].members.count, call.store.keys(prefix: LayerCalls.prefix).count) < LayerCalls.countMax else {
        throw ControlError(
          400, "CodeStorageExceededException", "There are at most \(LayerCalls.countMax) layers, with as many versions each.")
      }
      let number: Int64 = (layer["published"]?.intValue ?? 0) + 1
      let version: JSONValue = body.picking(["Description", "CompatibleRuntimes", "CompatibleArchitectures", "LicenseInfo"]).merging([
        "Content": content, "LayerArn": .string(arn(name)), "LayerVersionArn": .string("\(arn(name)):\(number)"),
        "Version": JSONValue(number),
        "CreatedDate": settings.now,
      ])
      layer[at: "published"] = JSONValue(number)
      layer[at: "versions"][at: "\(number)"] = version
      transaction.write(key, layer)
      return version
    }
  }

  /// The layer's record stays, because version numbers are never reused.
  func delete(_ versionARN: String) throws {
    call.operation = "DeleteLayerVersion"
    let parts: [String] = versionARN.split(separator: ":").suffix(2).map(String.init)
    guard parts.count == 2 else { return }
    try call.change(LayerCalls.prefix + parts[0]) { transaction in
      guard var layer = try transaction.read(LayerCalls.prefix + parts[0]) else { return }
      layer[at: "versions"][at: parts[1]] = .null
      transaction.write(LayerCalls.prefix + parts[0], layer)
    }
  }

  private func arn(_ name: String) -> String { "arn:aws:lambda:\(call.scope.region):\(call.scope.account):layer:\(name)" }

  private static func version(_ arn: String, in store: RecordStore) throws -> JSONValue {
    let parts: [String] = arn.split(separator: ":").suffix(2).map(String.init)
    guard parts.count == 2, let version = try store.read(prefix + parts[0])?[at: "versions"][parts[1]],
      version[text: "LayerVersionArn"] == arn
    else {
      throw ControlError.resourceNotFound("The resource you requested does not exist.")
    }
    return version
  }

  private static func view(_ version: JSONValue) -> JSONValue { version.merging(["Content": version[at: "Content"].omitting(["blob"])]) }
}
