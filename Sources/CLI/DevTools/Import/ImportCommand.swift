// `tidegate import`: reports what a document or a template needs, and writes a configuration to start from.
import APIModel
import CloudFormation
import Commands
import Config
import ControlPlane
import Foundation
import Gateway
import Node
import Runtime

public struct ImportCommand {
  public var path: String
  public var values: [String: String] = [:]
  public var parameters: [String: String] = [:]
  /// `rest` or `http`. Nil to infer it from a document.
  public var flavour: String?
  public var printsJSON: Bool = false
  public var printsDetails: Bool = false
  /// Where to write a configuration file.
  public var configurationPath: String?

  public init(path: String) { self.path = path }

  /// - Returns: the exit code: 1 if the file has errors or the configuration could not be written.
  public func run() -> Int32 {
    var report = ImportReport()
    var starter = StarterConfiguration(path: configurationPath ?? "tidegate.yaml", values: values, parameters: parameters)
    var converted: [JSONValue]?
    do throws(DefinitionFileFault) {
      for file in try TemplateFile.all(at: path) {
        if let manifests = try ManifestImport(file: file) {
          converted = manifests.inspect(&report, converts: configurationPath != nil)
        } else {
          try inspect(file, &report, &starter)
        }
      }
    } catch {
      report.add([TemplateFinding(.error, file: error.file, position: error.position, message: error.reason)])
    }
    print(printsJSON ? report.json(withDetails: printsDetails).text() : report.text)
    guard let configurationPath else { return report.hasErrors ? 1 : 0 }
    fflush(nil)
    if let converted, !report.hasErrors { return write(manifests: converted, to: configurationPath) }
    let obstacle = report.hasErrors ? "the file has errors" : starter.isEmpty ? "the file has no REST or HTTP API" : starter.write()
    NodeCommands.complain(
      obstacle.map { "\(configurationPath) was not written: \($0)" }
        ?? "wrote \(configurationPath); complete its commented lines, then run `tidegate validate -c \(configurationPath)`")
    return obstacle == nil ? 0 : 1
  }

  private func write(manifests: [JSONValue], to path: String) -> Int32 {
    var obstacle: String?
    do {
      let text: String = try manifests.map(YAMLOutput.text).joined(separator: "---\n")
      obstacle = manifests.isEmpty ? "the file has no Ingress" : StarterConfiguration.create(path, text)
    } catch { obstacle = "\(error)" }
    NodeCommands.complain(obstacle.map { "\(path) was not written: \($0)" } ?? "wrote \(path); review it, then apply it with kubectl")
    return obstacle == nil ? 0 : 1
  }

  private func inspect(_ file: String, _ report: inout ImportReport, _ starter: inout StarterConfiguration) throws(DefinitionFileFault) {
    var inputs = TemplateInputs(stackName: Configuration.Stack.defaultName(forTemplate: URL(fileURLWithPath: file).path))
    (inputs.values, inputs.parameters) = (values, parameters)
    let source = try DefinitionFile.document(try DefinitionFile.bytes(of: file), file: file)
    if StackDefinition.isTemplate(source.root) { return inspect(template: source, inputs, &report, &starter) }
    guard source.root["openapi"] != nil || source.root["swagger"] != nil || source.root["paths"] != nil else {
      let reason: String = "is neither an OpenAPI document (it has no `openapi` or `swagger`) nor a template (it has no `Resources`)"
      throw DefinitionFileFault(file: file, position: nil, reason: reason)
    }
    let loaded = try DefinitionFile.load(file, inputs: inputs)
    let api = APIInspection(loaded.document, flavour.flatMap { APISettings.Flavour(rawValue: $0) })
    let findings = loaded.findings + api.findings(values: values)
    report.apis.append(ImportReport.API(name: api.definition.name, logicalID: nil, kind: api.definition.kind.rawValue, routes: api.routes))
    report.add(findings)
    starter.add(document: file, api, findings: findings)
  }

  private func inspect(
    template: DefinitionDocument, _ inputs: TemplateInputs, _ report: inout ImportReport, _ starter: inout StarterConfiguration
  ) {
    let stack = StackDefinition(template: template, inputs: inputs)
    var findings = stack.findings
    for message in StackDefinition.warnings(about: values, in: [stack]) {
      findings.append(TemplateFinding(.warning, file: template.file, position: nil, message: message))
    }
    for api in stack.apis {
      let inspection = APIInspection(api.document, api.kind == .rest ? .rest : .http)
      let name = MissingValue.occurs(in: api.name) ? api.logicalID : api.name
      let routes = api.kind == .websocket ? api.webSocketRoutes.map(Self.route) : inspection.routes
      report.apis.append(ImportReport.API(name: name, logicalID: api.logicalID, kind: api.kind.rawValue.uppercased(), routes: routes))
      findings += inspection.findings(values: values)
    }
    if stack.apis.isEmpty, !findings.contains(where: { $0.kind == .error }) {
      findings.append(TemplateFinding(.warning, file: template.file, position: nil, message: "the template declares no API"))
    }
    if !printsJSON || printsDetails, !ServerlessSummary.isService(template.root) {
      let needs = DeploymentNeeds(template: template, inputs: inputs, boundary: ClusterIAM.defaultBoundary)
      report.deployment += needs.lines
      findings = findings.map(needs.clarified)
    }
    report.add(findings)
    guard !stack.apis.isEmpty else { return }
    starter.add(template: template.file, name: inputs.stackName, hasFunctions: !stack.functions.isEmpty, findings: findings)
  }

  private static func route(_ route: StackDefinition.API.WebSocketRoute) -> ImportReport.Route {
    var operation = APIDefinition.Operation()
    let kind = route.integrationType.flatMap { APIDefinition.Integration.Kind(rawValue: $0.lowercased()) }
    operation.integration = kind.map { APIDefinition.Integration(kind: $0) }
    operation.integration?.uri = route.integrationURI
    // A type that is missing or unknown is not shown as open.
    operation.authorization.kind = APIDefinition.Authorization.Kind(rawValue: route.authorization) ?? .custom
    return ImportReport.Route(method: RouteMethod.any.text, path: route.key, operation: operation)
  }
}
