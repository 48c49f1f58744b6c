// Lambda's listings of functions, versions, aliases and layers, with their filters.
import APIModel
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
    let versions: [FunctionVersion] = records.flatMap { (record: FunctionRecord) -> [FunctionVersion] in
      version == nil ? [record.current] : LambdaListing.qualifiedVersions(record)
    }
    return try page(versions, as: "Functions", key: LambdaListing.key(ofVersion:), view: { $0.view })
  }

  /// With the previous page's last function, which may have more versions.
  private func storedFunctions() throws -> [FunctionRecord] {
    var records: [JSONValue] = try call.store.records(in: FunctionRecord.prefix, window)
    let previous: String = FunctionRecord.prefix + String(window.last.prefix { $0 != " " })
    if call.store.recordGuard?.admits(previous) != false, let record = try call.store.read(previous) { records.append(record) }
    return records.map(FunctionRecord.init(json:))
  }

  func versions(of record: FunctionRecord) throws -> LocalResponse {
    try page(LambdaListing.qualifiedVersions(record), as: "Versions", key: LambdaListing.key(ofVersion:), view: { $0.view })
  }

  func aliases(of record: FunctionRecord) throws -> LocalResponse {
    let version: String? = call.parameter("FunctionVersion")
    let aliases: [NamedValues<FunctionAlias>.Entry] = record.aliases.filter { alias in
      guard let version else { return true }
      return version == alias.value.version || alias.value.weights[version] != nil
    }
    return try page(aliases, as: "Aliases", key: { $0.name }, view: { $0.value.json })
  }

  func layers() throws -> LocalResponse {
    guard call.parameter("States") == nil else { throw FunctionSettings.invalid("Layers have no state here; leave out States.") }
    let stored: [JSONValue] = try call.store.records(in: LayerCalls.prefix, window) { !matchingVersions(of: LayerRecord(json: $0)).isEmpty }
    let layers: [(name: String, newest: LayerRecord.Version)] = stored.map(LayerRecord.init(json:)).compactMap { layer in
      matchingVersions(of: layer).last.map { (layer.name, $0) }
    }
    return try page(layers, as: "Layers", key: { $0.name }) {
      [
        "LayerName": .string($0.name), "LayerArn": .string($0.newest.layerARN),
        "LatestMatchingVersion": LambdaListing.view(ofLayer: $0.newest),
      ]
    }
  }

  func versions(ofLayer name: String) throws -> LocalResponse {
    let versions: [LayerRecord.Version] = try call.store.read(LayerCalls.prefix + name, as: LayerRecord.self).map(matchingVersions) ?? []
    return try page(
      versions, as: "LayerVersions", isDescending: true, key: { String(sortable: $0.number) }, view: LambdaListing.view(ofLayer:))
  }

  private func matchingVersions(of layer: LayerRecord) -> [LayerRecord.Version] {
    func admits(_ filter: String, _ values: [String]) -> Bool { call.parameter(filter).map { values.contains($0) } ?? true }
    return layer.versions.map(\.value).filter {
      admits("CompatibleRuntime", $0.runtimes) && admits("CompatibleArchitecture", $0.architectures)
    }
  }

  private static func view(ofLayer version: LayerRecord.Version) -> JSONValue { version.json.omitting(["Content", "LayerArn"]) }

  private static func qualifiedVersions(_ record: FunctionRecord) -> [FunctionVersion] {
    let arn: String = record.arn
    return record.versions.map { entry in
      var version: FunctionVersion = entry.value
      version.arn = "\(arn):\(entry.name)"
      return version
    }
  }

  /// `$LATEST` comes first.
  private static func key(ofVersion version: FunctionVersion) -> String { version.name + " " + String(sortable: Int(version.number) ?? 0) }

  func page<Item>(
    _ items: [Item], as name: String, isDescending: Bool = false, key: (Item) -> String, view: (Item) -> JSONValue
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
