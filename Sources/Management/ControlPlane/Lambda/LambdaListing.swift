// Lambda's listings of functions, versions, aliases and layers, with their filters.
import Proxy
import Runtime

struct LambdaListing {
  let call: ControlCall

  var window: PageWindow { PageWindow(token: call.parameter("Marker"), size: Int(call.parameter("MaxItems") ?? "50")) }

  func functions(and configured: ConfiguredFunctions) throws -> LocalResponse {
    let version: String? = call.parameter("FunctionVersion")
    guard version == nil || version == "ALL" else { throw FunctionSettings.invalid("FunctionVersion must be ALL, or be left out.") }
    // MasterRegion selects the replicas of Lambda@Edge, and no function here is one.
    let records: [FunctionRecord] = call.parameter("MasterRegion") != nil ? [] : try storedFunctions() + configured.records(window)
    let versions: [JSONValue] = records.flatMap { (record: FunctionRecord) -> [JSONValue] in
      version == nil ? [record.current] : LambdaListing.qualifiedVersions(record)
    }
    return try page(versions, as: "Functions", key: LambdaListing.key(ofVersion:), view: FunctionRecord.view)
  }

  /// With the previous page's last function, which may have more versions.
  private func storedFunctions() throws -> [FunctionRecord] {
    var records: [JSONValue] = try call.store.records(in: FunctionRecord.prefix, window)
    let previous: String = FunctionRecord.prefix + String(window.last.prefix { $0 != " " })
    if call.store.recordGuard?.admits(previous) != false, let record = try call.store.read(previous) { records.append(record) }
    return records.map(FunctionRecord.init(json:))
  }

  func versions(of record: FunctionRecord) throws -> LocalResponse {
    try page(LambdaListing.qualifiedVersions(record), as: "Versions", key: LambdaListing.key(ofVersion:), view: FunctionRecord.view)
  }

  func aliases(of record: FunctionRecord) throws -> LocalResponse {
    let version: String? = call.parameter("FunctionVersion")
    let aliases: [JSONValue] = record.json[at: "aliases"].members.map(\.value).filter { (alias: JSONValue) -> Bool in
      guard let version else { return true }
      return version == alias[text: "FunctionVersion"] || alias[at: "RoutingConfig"][at: "AdditionalVersionWeights"][version] != nil
    }
    return try page(aliases, as: "Aliases", key: { $0.string("Name") }, view: { $0 })
  }

  func layers() throws -> LocalResponse {
    guard call.parameter("States") == nil else { throw FunctionSettings.invalid("Layers have no state here; leave out States.") }
    let stored: [JSONValue] = try call.store.records(in: LayerCalls.prefix, window) { !matchingVersions(of: $0).isEmpty }
    let layers: [JSONValue] = stored.compactMap { (layer: JSONValue) -> JSONValue? in
      guard let newest = matchingVersions(of: layer).last else { return Optional<JSONValue>.none }
      let shown: JSONValue = [
        "LayerName": layer[at: "name"], "LayerArn": newest[at: "LayerArn"], "LatestMatchingVersion": LambdaListing.view(ofLayer: newest),
      ]
      return shown
    }
    return try page(layers, as: "Layers", key: { $0.string("LayerName") }, view: { $0 })
  }

  func versions(ofLayer name: String) throws -> LocalResponse {
    let versions: [JSONValue] = matchingVersions(of: try call.store.read(LayerCalls.prefix + name) ?? JSONValue.null)
    return try page(
      versions, as: "LayerVersions", isDescending: true, key: { String(sortable: $0["Version"]?.intValue ?? 0) },
      view: LambdaListing.view(ofLayer:))
  }

  private func matchingVersions(of layer: JSONValue) -> [JSONValue] {
    layer[at: "versions"].members.map(\.value).filter { (version: JSONValue) -> Bool in
      ["CompatibleRuntime", "CompatibleArchitecture"].allSatisfy { (filter: String) -> Bool in
        call.parameter(filter).map { version[at: filter + "s"].strings.contains($0) } ?? true
      }
    }
  }

  private static func view(ofLayer version: JSONValue) -> JSONValue { version.omitting(["Content", "LayerArn"]) }

  private static func qualifiedVersions(_ record: FunctionRecord) -> [JSONValue] {
    let arn: String = record.arn
    return record.json[at: "versions"].members.map { $0.value.merging(["FunctionArn": .string("\(arn):\($0.name)")]) }
  }

  /// `$LATEST` comes first.
  private static func key(ofVersion version: JSONValue) -> String {
    version.string("FunctionName") + " " + String(sortable: Int(version.string("Version")) ?? 0)
  }

  func page(
    _ items: [JSONValue], as name: String, isDescending: Bool = false, key: (JSONValue) -> String, view: (JSONValue) -> JSONValue
  ) throws -> LocalResponse {
    guard let size = Int(call.parameter("MaxItems") ?? "50") else { throw FunctionSettings.invalid("MaxItems must be a number.") }
    guard
      let page = KeyedPage(items, after: call.parameter("Marker"), size: min(max(size, 1), 10_000), isDescending: isDescending, key: key)
    else { throw FunctionSettings.invalid("The Marker is not one that this listing has returned.") }
    var result: JSONValue = .object([JSONMember(name, .array(page.items.map(view)))])
    result[text: "NextMarker"] = page.token
    return .control(result)
  }
}
