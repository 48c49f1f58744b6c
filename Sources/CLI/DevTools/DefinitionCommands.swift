// The commands that read an OpenAPI document without serving it, and print it as AWS's management API or AWS's export would.
import APIModel
import CloudFormation
import Commands
import Config
import Foundation
import Gateway
import Node
import OpenAPI
import Runtime

public enum DefinitionCommands {
  /// Documents, and how they are read, as they were typed.
  public struct Reading {
    let file: String
    /// Merged into it one after the other.
    let merged: [String]
    let flavour: String?
    let basePath: String
    let failsOnWarnings: Bool
    /// Values for placeholders and intrinsic functions.
    public var values: [String: String] = [:]

    public init(file: String, merged: [String], flavour: String?, basePath: String, failsOnWarnings: Bool) {
      (self.file, self.merged, self.flavour, self.basePath, self.failsOnWarnings) = (file, merged, flavour, basePath, failsOnWarnings)
    }
  }

  /// Prints what a document defines.
  /// - Returns: an exit code: 1 with every fault printed where it is no definition.
  public static func describe(_ reading: Reading, id: String, json: Bool) -> Int32 {
    guard let imported = read(reading), let definition = imported.definition else { return 1 }
    let view = ControlPlaneView(definition, apiID: id)
    if json {
      print(description(view, imported).text())
      return 0
    }
    for warning in imported.warnings { NodeCommands.complain("warning: \(warning)") }
    print("\(definition.name) (\(definition.kind.rawValue))")
    for resource in definition.resources {
      for method in resource.methods { print(line("\(method.method.text) \(resource.path)", method.operation)) }
    }
    for route in definition.routes { print(line(route.key.text, route.operation)) }
    return 0
  }

  private static func line(_ name: String, _ operation: APIDefinition.Operation) -> String {
    let integration = operation.integration.map { "\($0.kind.rawValue) \($0.uri ?? "")" } ?? "no integration"
    return "  \(name)  ->  \(integration)"
  }

  private static func description(_ view: ControlPlaneView, _ imported: DefinitionImport) -> JSONValue {
    let definition = view.definition
    var api = view.restAPI().objectValue ?? []
    if !imported.warnings.isEmpty { api.append(JSONMember("warnings", .array(imported.warnings.map { .string($0.message) }))) }
    let resources = zip(view.resources(), definition.resources).map { shown, resource -> JSONValue in
      let methods = resource.methods.map { JSONMember($0.method.text, view.method($0, of: resource)) }
      let members = (shown.objectValue ?? []).map { $0.name == "resourceMethods" ? JSONMember($0.name, .object(methods)) : $0 }
      return .object(members)
    }
    let responses = APIDefinition.GatewayResponse.types.map { type -> JSONValue in
      let declared = definition.gatewayResponses[type.name]
      var members = [JSONMember("responseType", .string(type.name))]
      if let status = declared?.statusCode ?? type.value { members.append(JSONMember("statusCode", .string(String(status)))) }
      for (name, texts) in [("responseParameters", declared?.parameters), ("responseTemplates", declared?.templates)] {
        guard let texts, !texts.isEmpty else { continue }
        members.append(JSONMember(name, .object(texts.map { JSONMember($0.name, .string($0.value)) })))
      }
      return .object(members)
    }
    return .object([
      JSONMember("restApi", .object(api)), JSONMember("resources", .array(resources)), JSONMember("models", .array(view.models())),
      JSONMember("authorizers", .array(view.authorizers())), JSONMember("gatewayResponses", .array(responses)),
    ])
  }

  /// Prints the document that AWS would export.
  public static func export(_ reading: Reading, format: String, extensions: String, host: String?, stage: String) -> Int32 {
    let formats: [String: DefinitionExportOptions.Format] = ["oas30": .oas30, "swagger": .swagger]
    guard let form = formats[format] else { return NodeCommands.fail("\(format) is not a format; write oas30 or swagger") }
    let known: [String: DefinitionExportOptions.Extensions] = [
      "integrations": .integrations, "authorizers": .authorizers, "apigateway": .apigateway,
    ]
    var chosen: DefinitionExportOptions.Extensions = []
    for name in extensions.split(separator: ",").map(String.init) {
      guard let found = known[name] else {
        return NodeCommands.fail("\(name) is not an extension; write integrations, authorizers or apigateway")
      }
      chosen.formUnion(found)
    }
    guard let definition = read(reading)?.definition else { return 1 }
    // ExportApi has no other format (API Gateway V2 reference).
    if definition.kind == .http && form == .swagger { return NodeCommands.fail("an HTTP API can be exported only as oas30") }
    for resource in definition.resources where form == .swagger {
      for method in resource.methods where Set(method.operation.requestModels.map(\.value)).count > 1 {
        NodeCommands.complain("warning: \(resource.path): Swagger has one body model for all media types, here the first; oas30 keeps them")
      }
      for method in resource.methods {
        let responses = method.operation.responses.map(\.value)
        let types = Set(responses.map { Set($0.models.names) }.filter { !$0.isEmpty })
        guard types.count > 1 || responses.contains(where: { $0.headers.contains(where: \.value) }) else { continue }
        NodeCommands.complain(
          "warning: \(resource.path): Swagger has neither media types by status nor required response headers; oas30 keeps them")
      }
    }
    let server = host.map { DefinitionExportOptions.Server(host: $0, stage: stage) }
    let options = DefinitionExportOptions(format: form, extensions: chosen, server: server, version: SystemTime().wall().rfc3339)
    print(definition.exported(options).text())
    return 0
  }

  private static func read(_ reading: Reading) -> DefinitionImport? {
    let (flavour, basePath) = (reading.flavour, reading.basePath)
    let kind = flavour.map { APISettings.Flavour(rawValue: $0) }
    if case .some(.none) = kind {
      NodeCommands.complain("\(flavour ?? "") is not a protocol; write rest or http")
      return nil
    }
    guard let basePath = DefinitionImportOptions.BasePath(rawValue: basePath) else {
      NodeCommands.complain("\(basePath) is not a base path mode; write ignore, prepend or split")
      return nil
    }
    var last: DefinitionImport?
    for file in [reading.file] + reading.merged {
      let imported: DefinitionImport
      do throws(DefinitionFileFault) {
        var inputs = TemplateInputs(stackName: "definition")
        inputs.values = reading.values
        let loaded = try DefinitionFile.load(file, inputs: inputs)
        for finding in loaded.findings { NodeCommands.complain((finding.kind == .error ? "" : "warning: ") + finding.description) }
        if loaded.findings.contains(where: { $0.kind == .error || reading.failsOnWarnings }) { return nil }
        imported = DefinitionFile.imported(
          loaded.document, kind ?? nil, basePath, into: last?.definition, failsOnWarnings: reading.failsOnWarnings)
      } catch {
        NodeCommands.complain(error.description)
        return nil
      }
      // The last one's are its caller's to show.
      for warning in last?.warnings ?? [] { NodeCommands.complain("warning: \(warning)") }
      for fault in imported.errors + (reading.failsOnWarnings ? imported.warnings : []) { NodeCommands.complain(fault.description) }
      if imported.definition == nil { return nil }
      last = imported
    }
    return last
  }

}
