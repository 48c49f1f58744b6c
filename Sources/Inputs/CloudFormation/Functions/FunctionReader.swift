// Converts `AWS::Serverless::Function` and `AWS::Lambda::Function` into a function definition.
import APIModel
import Runtime

/// Reads one function. Nothing is reported here, because only a function that an API needs has to be complete.
struct FunctionReader {
  let resource: Resource
  private(set) var definition: FunctionDefinition
  /// The unresolved names that keep the function from running.
  private(set) var unresolved: [String]
  private(set) var warnings: [(node: Node, message: String)] = []
  private var absentLayers: [(node: Node, arn: String)] = []
  private(set) var recipe: BuildRecipe
  let built: BuiltFunction?

  private var expansion: Expansion { resource.expansion }

  /// - Parameter layers: the stack's layers by ARN.
  init(_ resource: Resource, layers: [String: Resource]) {
    self.resource = resource
    definition = FunctionDefinition(name: resource.functionName)
    unresolved = resource.existence.doubts + resource.properties.doubts
    (recipe, built) = (BuildRecipe(logicalID: resource.id, file: resource.template.file), resource.expansion.inputs.built[resource.id])
    definition.command = resource.expansion.inputs.commands[resource.id] ?? []
    // A `command` replaces an image.
    if ImageReader.isImage(resource) && definition.command.isEmpty {
      readImage()
    } else {
      readProgram()
      readLayers(layers)
    }
    readEnvironment()
    applyBuild()
    if let seconds = integer(resource["Timeout"], "Timeout", 1...900) { definition.timeoutMilliseconds = seconds * 1_000 }
    if let megabytes = integer(resource["MemorySize"], "MemorySize", 128...32_768) { definition.memoryBytes = megabytes << 20 }
    if let megabytes = integer(resource["EphemeralStorage"]["Size"], "EphemeralStorage", 512...10_240) {
      definition.scratchBytes = megabytes << 20
    }
    readManagedInstances()
    readTenancy()
    // Concurrency only tunes a function, so a value that is missing leaves the default.
    if let reserved = resource["ReservedConcurrentExecutions"].integer, reserved >= 0 { definition.reserve(calls: min(reserved, 1_000)) }
    if let provisioned = resource["ProvisionedConcurrencyConfig"]["ProvisionedConcurrentExecutions"].integer {
      definition.concurrencyMin = min(max(provisioned, 0), definition.concurrencyMax)
    }
    readSnapStart()
    if resource["LoggingConfig"]["LogFormat"].text == "JSON" { definition.logFormat = .json }
    definition.applicationLogLevel = logLevel("ApplicationLogLevel", ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"])
    definition.systemLogLevel = logLevel("SystemLogLevel", ["DEBUG", "INFO", "WARN"])
    unresolved = unresolved.distinct
  }

  private var isCompiled: Bool { definition.command.isEmpty && LambdaRuntime(definition.runtime)?.row.isCompiled == true }

  private mutating func readSnapStart() {
    guard resource["SnapStart"]["ApplyOn"].text == "PublishedVersions", isCompiled, built?.startsOnDemand != true else { return }
    definition.applySnapStart()
    warnings.append((resource["SnapStart"], "SnapStart takes no snapshot here; each node keeps one process warm instead"))
  }

  /// There is only one mode. If it is misspelled or not known, tenants are still kept apart.
  private mutating func readTenancy() {
    definition.isolatesTenants = !resource["TenancyConfig"].isNull
    guard definition.isolatesTenants else { return }
    let events: [Node] = resource["Events"].members.map { $1 }.filter { $0["Type"].text != "Api" }
    for caller in events + [resource["FunctionUrlConfig"]] where !caller.isNull {
      warnings.append((caller, "these calls fail, because TenancyConfig needs a tenant id, which only REST APIs and Invoke can pass"))
    }
  }

  /// SAM has the settings directly in `CapacityProviderConfig`.
  private mutating func readManagedInstances() {
    let (config, name): (Node, String) = (resource["CapacityProviderConfig"], "PerExecutionEnvironmentMaxConcurrency")
    guard config.isMap else { return }
    let calls: Node = config["LambdaManagedInstancesCapacityProviderConfig"].or(config)[name]
    let count: Int? = calls.unresolved.isEmpty ? integer(calls, name, FunctionDefinition.callsPerProcessRange) : 1
    if !calls.unresolved.isEmpty { warnings.append((calls, "\(name) is not known, so each process handles one call at a time")) }
    definition.useManagedInstances(calls: count)
  }

  private mutating func logLevel(_ name: String, _ levels: [String]) -> String? {
    let node: Node = resource["LoggingConfig"][name]
    if node.isNull { return nil }
    if definition.logFormat == .json, let level = node.knownText, levels.contains(level) { return level }
    warnings.append((node, "\(name) is ignored; it needs `LogFormat: JSON` and one of \(levels.joined(separator: ", "))"))
    return nil
  }

  private mutating func applyBuild() {
    (recipe.runtime, recipe.handler, recipe.hasCommand) = (definition.runtime ?? "", definition.handler ?? "", !definition.command.isEmpty)
    if case .inline(let text)? = definition.code { recipe.inlineCode = text }
    guard let built else { return }
    if built.signature != recipe.signature {
      unresolved.append(resource.mistake("its runtime or handler has changed since it was built; run `tidegate build` again"))
    }
    built.complete(&definition)
  }

  private mutating func integer(_ node: Node, _ name: String, _ range: ClosedRange<Int>) -> Int? {
    if let value = node.integer, range.contains(value) { return value }
    guard !node.isNull else { return nil }
    let message: String = "\(name) must be a whole number from \(range.lowerBound) to \(range.upperBound)"
    unresolved += node.unresolved.isEmpty ? [resource.mistake(at: node, message)] : node.unresolved
    return nil
  }

  private mutating func missing(_ field: String, of owner: Resource, example: String, at node: Node, _ reason: String) {
    let name: String = "\(owner.id).\(field)"
    let line: ConfigurationLine = ConfigurationLine(.functions, key: owner.id, example: .yaml("{ \(field): \(example) }"))
    unresolved.append(
      expansion.missing(
        name, line: line, option: "--\(field) \(owner.id)", at: node.origin ?? owner.origin, "\(Shown.text(owner.id)): \(reason)"))
  }

  private mutating func readImage() {
    let image: ImageReader = ImageReader(resource, built: built)
    definition.image = image.settings
    definition.code = image.code
    recipe.image = image.recipe
    unresolved += image.unresolved
    if let reason = image.absence { missing("code", of: resource, example: "PATH", at: image.location, reason) }
    if !resource["Layers"].items.isEmpty { warnings.append((resource["Layers"], "Layers do not apply to an image; copy them to its /opt")) }
  }

  private mutating func readProgram() {
    let isImage: Bool = ImageReader.isImage(resource)
    let runtime: Node = resource["Runtime"]
    definition.runtime = isImage ? nil : runtime.text
    definition.handler = resource["Handler"].text
    unresolved += resource["Handler"].unresolved
    if definition.command.isEmpty {
      let family: LambdaRuntime.Family? = LambdaRuntime(built?.runtime ?? definition.runtime)?.family
      if !runtime.unresolved.isEmpty {
        unresolved += runtime.unresolved
      } else if family == nil || family == .go && built == nil {
        // A deployed stack has no `command`.
        let fix: String = family == .go ? "provided.al2023 with a program named bootstrap" : "one of \(LambdaRuntime.patterns)"
        let reason: String =
          "the runtime \(Shown.text(runtime.text ?? "(none)")) is not built in"
          + (expansion.inputs.isUploaded ? "; use \(fix)" : "; set Runtime to \(fix), or name a program")
        missing("command", of: resource, example: "[PROGRAM, ARGUMENT]", at: runtime, reason)
      } else if definition.handler == nil, family != .custom {
        unresolved.append(resource.mistake("Handler is missing; add it as FILE.FUNCTION"))
      }
    } else if runtime.knownText == nil {
      definition.runtime = nil
    }
    let inline: Node = resource["InlineCode"].or(resource["Code"]["ZipFile"])
    if expansion.inputs.code[resource.id] == nil, foundSource(of: resource) == nil, let source = inline.text {
      if isStub(source) {
        expansion.remoteCode[resource.id] = .init(
          key: definition.name, runtime: runtime.text ?? "", handler: definition.handler, isStub: true)
      }
      unresolved += inline.unresolved
      definition.code = .inline(source)
    } else if !isImage || expansion.inputs.code[resource.id] != nil {
      // SAM takes the folder of the template where CodeUri is absent. AWS's templates for .NET leave it empty.
      let given: Node = resource["CodeUri"].string == "" ? .null : resource["CodeUri"]
      let location: Node = given.or(resource["Code"]).or(resource.type == "AWS::Serverless::Function" ? "." : .null)
      definition.code = code(of: resource, at: location)
    }
  }

  private func foundSource(of owner: Resource) -> String? {
    expansion.inputs.isUploaded ? nil : expansion[given: owner.id + ".Source"]
  }

  /// CloudFormation stores inline code as the module `index`, so another handler belongs to code that is uploaded later.
  private func isStub(_ source: String) -> Bool {
    guard source.utf8.count < 600 else { return false }
    let words: Set<String> = Set(source.lowercased().words())
    let awaitsCode: Bool = words.contains("code") && !words.isDisjoint(with: ["dummy", "replaced", "overwritten", "deploy", "deployed"])
    return definition.handler?.hasPrefix("index.") == false || words.contains("placeholder") || awaitsCode
  }

  /// The folder or zip file of a function or a layer.
  private mutating func code(of owner: Resource, at location: Node) -> FunctionDefinition.Code? {
    if expansion.inputs.isUploaded { return uploadedCode(of: owner, at: location) }
    let file: String = owner.template.file
    var written: String? = foundSource(of: owner) ?? location.knownText.flatMap { $0.includes("://") ? nil : $0 }
    if let found = foundSource(of: owner), found.hasSuffix(".py"), let module = found.parts(separatedBy: "/").last {
      written = String(found.dropLast(module.count))
      definition.handler = String(module.dropLast("py".count)) + (definition.handler?.parts(separatedBy: ".").last ?? "")
    }
    var path: String? = expansion.inputs.code[owner.id].map { Expansion.path($0, besides: expansion.source.file) }
    if path == nil, let relative = written ?? owner.metadata("aws:asset:path").knownText ?? CDKAssets.path(for: location, of: owner) {
      path = buildOutput(for: Expansion.path(relative, besides: file), of: owner, at: location)
    }
    // The build's error already explains why a program is absent.
    let isCompiled: Bool = [.go, .custom, .java].contains(LambdaRuntime(definition.runtime)?.family)
    let failedToCompile: Bool = path != nil && built?.failure != nil && isCompiled
    if path == nil, location.string != nil, !location.unresolved.isEmpty, location.text?.includes("://") == false {
      unresolved += location.unresolved
    } else if path.map(expansion.exists) != true, !failedToCompile {
      let reason: String =
        path.map { "its code \(Shown.text($0)) does not exist" } ?? "its code is not on this machine and is not downloaded"
      if path == nil, let key = location["S3Key"].or(location["Key"]).or(location).text {
        expansion.remoteCode[owner.id] = .init(key: key, runtime: definition.runtime ?? "", handler: owner["Handler"].text)
      }
      missing("code", of: owner, example: "PATH", at: location, reason)
    }
    return path.map(FunctionDefinition.Code.path)
  }

  /// Adds a source to the recipe.
  /// - Returns: what `tidegate build` or `sam build` has made of it, or else the source itself.
  private mutating func buildOutput(for path: String, of owner: Resource, at location: Node) -> String {
    var source: BuildRecipe.Source = BuildRecipe.Source(owner, path: path)
    let samOutput: String = Expansion.path(".aws-sam/build/" + owner.id.replacingAll(".", with: "/"), besides: expansion.source.file)
    // `sam build` compiles Java and .NET without a BuildMethod.
    let isBuiltBySAM: Bool = owner === resource && isCompiled && expansion.inputs.exists(samOutput)
    let method: String? = location.knownText == nil ? nil : source.method ?? (isBuiltBySAM ? definition.runtime : nil)
    if method != nil, expansion.exists(samOutput) { source.samOutput = samOutput }
    if owner === resource { recipe.code = source } else { recipe.layers.append(source) }
    if let built { return (owner === resource ? built.code : built.layers[source.id]) ?? path }
    guard let method else { return path }
    let state: String =
      source.samOutput.map { "runs from \(Shown.text($0)); edits to its source apply after `sam build`" }
      ?? "is not built here (\(Shown.text(method))); if it needs a build, run `tidegate build` or `sam build`"
    warnings.append((location, "\(Shown.text(owner.id)) \(state)"))
    return source.samOutput ?? path
  }

  static func uploadAddress(_ location: Node) -> String {
    let (bucket, key): (Node, Node) = (location["S3Bucket"].or(location["Bucket"]), location["S3Key"].or(location["Key"]))
    let version: String = location["S3ObjectVersion"].or(location["Version"]).text ?? ""
    return location.text ?? "s3://\(bucket.text ?? "")/\(key.text ?? "")" + (version.isEmpty ? "" : "?versionId=" + version)
  }

  private mutating func uploadedCode(of owner: Resource, at location: Node) -> FunctionDefinition.Code {
    let address: String = FunctionReader.uploadAddress(location)
    unresolved += location.unresolved
    if location.unresolved.isEmpty, !expansion.inputs.exists(address) {
      unresolved.append(owner.mistake(at: location, "its code \(Shown.text(address)) has not been uploaded to this endpoint's S3"))
    }
    return .path(address)
  }

  private mutating func readLayers(_ layers: [String: Resource]) {
    unresolved += resource["Layers"].allDoubts
    for item in resource["Layers"].items {
      let replacement: String = expansion.inputs.isUploaded ? "" : expansion[given: item.text ?? ""] ?? ""
      let arn: String = replacement.hasPrefix("arn:") ? replacement : item.text ?? ""
      if layers[arn] == nil, FunctionDefinition.isWebAdapter(layer: arn) {
        definition.isWebServer = true
        if !expansion.inputs.isUploaded { continue }
      }
      if layers[arn] == nil, expansion[given: arn] == nil, arn.hasPrefix("arn:") || !item.unresolved.isEmpty {
        recipe.remoteLayers.append(arn)
        if built?.replacedLayers.contains(BuildRecipe.layerName(arn)) == true { continue }
      }
      if let layer = layers[arn] {
        if let code = code(of: layer, at: layer["ContentUri"].or(layer["Content"])) { definition.layers.append(code) }
      } else if !item.unresolved.isEmpty {
        unresolved += item.unresolved
      } else if expansion.inputs.isUploaded {
        definition.layers.append(.path(arn))
      } else if let given = expansion[given: arn] ?? (arn.hasPrefix("arn:") || arn.isEmpty ? nil : arn) {
        let path: String = buildOutput(forLayer: arn, at: Expansion.path(given, besides: expansion.source.file))
        definition.layers.append(.path(path))
        // A build that succeeds may replace another template's unbuilt layer, so the failure is the first obstacle.
        let awaitsBuild: Bool = built?.failure != nil && expansion[given: arn + ".LogicalId"] != nil
        if !expansion.exists(path), !awaitsBuild {
          unresolved.append(expansion.missing(arn, example: .path, at: item.origin, "the layer \(Shown.text(path)) does not exist"))
        }
      } else {
        absentLayers.append((item, arn))
      }
    }
  }

  func reportWarnings() {
    for (node, message) in warnings { resource.warn(at: node, message) }
    for (node, arn) in absentLayers {
      let line: String = "values: { \(JSONValue.string(arn).text()): PATH }"
      let message: String = "it runs without a layer that is stored at AWS; to use a local copy, add `\(line)`"
      resource.warn(at: node, message, topic: .absentLayer(function: resource.id))
    }
  }

  /// Under `tidegate dev`, a layer of another template or from `--value` is built like one of this template.
  private mutating func buildOutput(forLayer arn: String, at path: String) -> String {
    guard let id = expansion[given: arn + ".LogicalId"] else {
      let source: BuildRecipe.Source = BuildRecipe.Source(id: path, path: path, metadata: ["IsGiven": true])
      if expansion.inputs.takesInventory, expansion.exists(path) { recipe.layers.append(source) }
      return path
    }
    let metadata: JSONValue = (try? JSONValue.parse(expansion[given: arn + ".Metadata"] ?? "")) ?? .null
    recipe.layers.append(BuildRecipe.Source(id: id, path: path, metadata: metadata))
    return built?.layers[id] ?? path
  }

  private mutating func readEnvironment() {
    var environment: Node = resource["Environment"]
    if let given = expansion[given: resource.id + ".Environment"] {
      let members: [JSONMember]? = (try? JSONValue.parse(given))?.objectValue
      if members == nil { unresolved.append(resource.mistake("the value that is given for its Environment must be a JSON object")) }
      unresolved += environment.ownDoubts + environment["Variables"].ownDoubts
      // The template may have a name twice.
      for member in members ?? [] { environment["Variables"][member.name] = .null }
      for member in members ?? [] { environment["Variables"][member.name] = Node(member.value, at: resource.origin) }
    }
    unresolved += environment.unresolved
    for (name, value) in environment["Variables"].members where !value.isNull {
      definition.environment[name] = value.text
      if value.text == nil, value.unresolved.isEmpty {
        unresolved.append(resource.mistake(at: value, "the environment variable \(Shown.text(name)) must be a string"))
      }
    }
  }
}
