// Unpacks the new code of a stack's functions and layers as the deployment will, and stores none of it.
import APIModel
import CloudFormation
import Runtime

struct CodePreflight {
  private let checks: ResourceChecks
  /// The template's layers, by ARN. Two with one name have the same ARN until they are published.
  private let layers: [String: [StackPlan.Resource]]

  private var lambda: LambdaService { checks.client.environment.lambda }

  init(_ checks: ResourceChecks) {
    self.checks = checks
    layers = Dictionary(grouping: checks.plan.resources(ofType: "AWS::Lambda::LayerVersion"), by: \.physicalID)
  }

  func run(skipping refused: Set<String>) throws {
    try checkImages()
    var uploads: [String: FunctionVersion.Layer] = [:]
    for layer in checks.changed("AWS::Lambda::LayerVersion") where checks.hasTime {
      let properties: LayerProperties = LayerProperties(json: layer.properties)
      try checks.attempt(layer.logicalID) { if let name = properties.name { try LayerCalls.check(name: name) } }
      try checks.attempt(layer.logicalID) {
        let zip: UploadedZip = try UploadedZip(FunctionProvisioner.source(properties.content), in: checks.call.store)
        uploads[layer.logicalID] = FunctionVersion.Layer(arn: layer.physicalID, bytes: zip.bytes.count, blob: zip.digest.description)
      }
    }
    // The code stays until the end, because the limit on disk space applies to all of it together.
    var unpacked: [FunctionVersion] = []
    defer { for version in unpacked { lambda.runner.discard(PackagedFunction(version: version)) } }
    for function in checks.plan.definition.functions where checks.hasTime {
      guard let resource = checks.plan[function.logicalID], resource.isFunction else { continue }
      let hasNewLayer: Bool = resource.asFunction.layers.contains { layers[$0]?.contains(where: checks.hasChanged) == true }
      guard hasNewLayer || checks.hasChanged(resource) else { continue }
      let isComplete: Bool = function.blockers.isEmpty && !refused.contains(function.logicalID)
      try checks.attempt(function.logicalID) {
        let content: [FunctionVersion.Layer]? = isComplete ? self.content(ofLayers: resource.asFunction.layers, uploads) : nil
        if let version = try check(function.definition, resource, layers: content) { unpacked.append(version) }
      }
    }
  }

  /// An image that a function of the stack has already is not pulled again.
  private func checkImages() throws {
    var seen: Set<String> = []
    let functions: [StackDefinition.Function] = checks.plan.definition.functions.filter { $0.definition.image != nil }
    for function in functions {
      if let uri = (try? FunctionRecord(function.definition.name, in: checks.call.store))?.current.imageURI { seen.insert(uri) }
    }
    for function in functions where checks.hasTime && checks.plan[function.logicalID]?.isFunction == true {
      guard let reference = function.definition.image?.reference, seen.insert(reference.description).inserted else { continue }
      try checks.attempt(function.logicalID) { try FunctionImages(source: lambda.images, call: checks.call).check(reference) }
    }
  }

  private func runsOnlyAtAWS(_ function: StackPlan.Resource) -> Bool {
    guard checks.plan.companion.copies.contains(function.logicalID) else { return false }
    let definition: StackDefinition = checks.plan.definition
    let callers: [String] =
      definition.triggers.map(\.function) + definition.functionURLs.map(\.function) + definition.apis.map { $0.document.root.text() }
    return !callers.contains { $0.contains(function.physicalID) }
  }

  /// Nil if one of them is unusable or not fetched yet.
  private func content(ofLayers references: [String], _ uploads: [String: FunctionVersion.Layer]) -> [FunctionVersion.Layer]? {
    var found: [FunctionVersion.Layer] = []
    for reference in references {
      if let own = layers[reference], own.contains(where: checks.hasChanged) {
        guard own.count == 1, let upload = uploads[own[0].logicalID] else { return nil }
        found.append(upload)
        continue
      }
      let source: RemoteLayers.Source? = try? RemoteLayers(stack: checks.stack, client: checks.client).source(of: reference)
      if source == .skip { continue }
      guard case .local(let arn)? = source, let stored = try? LayerCalls.reference(arn, in: checks.call.store) else { return nil }
      found.append(stored)
    }
    return found
  }

  /// - Parameter layers: nil checks only the zip file, because a layer may have the program that starts the function.
  /// - Returns: the version, if it was unpacked.
  private func check(
    _ definition: FunctionDefinition, _ resource: StackPlan.Resource, layers: [FunctionVersion.Layer]?
  ) throws -> FunctionVersion? {
    let settings: FunctionSettings = FunctionSettings(call: checks.call.nested("POST", "/"))
    let changes: JSONValue = try settings.changes(FunctionProvisioner.request(definition, resource, layers: [], checks.call))
    guard definition.image == nil, definition.code != nil else { return nil }
    guard let layers else {
      // The template engine reports code that was not uploaded.
      guard case .path(let address)? = definition.code, (try? S3Service.object(at: address, in: checks.call.store)) != nil else {
        return nil
      }
      let zip: UploadedZip = try UploadedZip(FunctionProvisioner.source(.string(address)), in: checks.call.store)
      try LayerCalls.check(zip, of: "The code", lambda.runner)
      return nil
    }
    let zip: UploadedZip = try UploadedZip(FunctionProvisioner.code(of: definition, checks.client), in: checks.call.store)
    let code: JSONValue = zip.members.merging(["Layers": .array(layers.map(\.json))])
    let version: FunctionVersion = settings.apply(changes.merging(code), to: settings.defaults(name: definition.name))
    if let problem = try lambda.check(version, zip: zip), checks.call.deployer.isStrict, !runsOnlyAtAWS(resource) {
      try checks.attempt(resource.logicalID) { throw ControlError.validation(problem + ", or set `strict: false`") }
    }
    return version
  }
}
