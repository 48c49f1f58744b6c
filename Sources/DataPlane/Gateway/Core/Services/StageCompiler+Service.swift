// Compiles the service of an integration: its endpoint, its signer and its operation.
import APIModel
import AWSWire
import Runtime

extension StageCompiler {
  /// - Returns: nil after an error, or if stage variables make the URI invalid. As at AWS, such a route deploys and responds with 500.
  mutating func service(_ integration: APIDefinition.Integration, at pointer: DocumentPointer) -> ServicePlan? {
    let directory: ServiceDirectory = environment.services
    var (key, written): (String, String?) = ("credentials", integration.credentials)
    do throws(AWSFailure) {
      let role: String? = try role(of: integration)
      (key, written) = integration.subtype == nil ? ("uri", integration.uri) : ("integrationSubtype", nil)
      let uri: ServiceURI? = integration.subtype == nil ? try ServiceURI(expanded(integration.uri ?? "")) : nil
      if uri != nil, integration.kind.isProxy { throw AWSFailure("aws_proxy calls only functions by URI; use the type aws, or a subtype") }
      let resources: [String] = ServiceResources.named(by: integration, uri: uri, expand: expanded)
      if let uri { return try ServicePlan(uri, role: role, resources: resources, directory: directory) }
      guard let mapping = try subtypeMapping(integration, at: pointer) else { return nil }
      let region: String = if let known = subtypeRegion(integration) { known } else { try directory.defaultRegion() }
      return try ServicePlan(mapping.subtype.service, region: region, role: role, resources: resources, directory: directory) { _ in
        .subtype(mapping)
      }
    } catch {
      if written?.contains("${stageVariables.") != true { fail(pointer.appending(key), error.description) }
      return nil
    }
  }

  /// The text with its stage variables filled in, in the notations of URIs, mappings and templates.
  private func expanded(_ text: String) -> String {
    guard text.contains("stageVariables") else { return text }
    return variables.sorted { $0.name.count > $1.name.count }.reduce(text) { text, variable in
      text.replacing("${stageVariables.\(variable.name)}", with: variable.value).replacing(
        "$stageVariables.\(variable.name)", with: variable.value)
    }
  }

  private func role(of integration: APIDefinition.Integration) throws(AWSFailure) -> String? {
    guard let role = integration.credentials.map(expanded), !role.isEmpty else { return nil }
    guard ServicePlan.isRole(role) else {
      throw AWSFailure(
        "\"\(Shown.text(role))\" is not a role; write arn:aws:iam::ACCOUNT:role/NAME, or nothing to use the node's credentials")
    }
    return role
  }

  private mutating func subtypeMapping(
    _ integration: APIDefinition.Integration, at pointer: DocumentPointer
  ) throws(AWSFailure) -> SubtypeMapping? {
    guard let subtype = IntegrationSubtype(named: integration.subtype ?? "") else {
      throw AWSFailure("there is no such subtype; AWS has \(IntegrationSubtype.all.map(\.name).joined(separator: ", "))")
    }
    do throws(MappingFaults) { return try SubtypeMapping(subtype, integration.requestParameters) } catch {
      for fault in error.faults { fail(pointer.appending("requestParameters").appending(fault.key), fault.message) }
      return nil
    }
  }

  /// The constant `Region`, or else the region in the constant ARN or queue URL.
  private func subtypeRegion(_ integration: APIDefinition.Integration) -> String? {
    func constant(_ name: String) -> String? { integration.requestParameters[name].map(expanded).flatMap { $0.contains("$") ? nil : $0 } }
    if let region = constant("Region"), !region.isEmpty { return region }
    for name in ["StateMachineArn", "ExecutionArn", "EventBusName"] {
      if let parts = constant(name)?.split(separator: ":"), parts.count > 5, parts[0] == "arn" { return String(parts[3]) }
    }
    let labels: [Substring] = constant("QueueUrl")?.split(separator: ".") ?? []
    return labels.count > 3 && labels[0] == "https://sqs" ? String(labels[1]) : nil
  }
}
