// Loads the API that a file of `tidegate test` names: an OpenAPI document, or one API of a template.
import APIModel
import Builds
import CloudFormation
import Config
import Foundation
import Functions
import Gateway
import Node
import Runtime

struct TestedAPI {
  let source: DefinitionSource
  let stage: StageDefinition

  init(_ test: StageTest) throws(StageTestFaults) {
    let document: DefinitionDocument
    var (flavour, basePath, stage) = (test.flavour, test.basePath, test.stage)
    if let api = try TestedAPI.templateAPI(test) {
      document = api.document
      flavour = api.kind
      if api.basePath != .ignore { basePath = api.basePath }
      if let declared = test.namesStage ? api.stages.first(where: { $0.name == stage.name }) : api.stages.first {
        stage = StageDefinition(name: declared.name)
        stage.variables = declared.variables ?? [:]
        for (name, value) in test.variables { stage.variables[name] = value }
      }
    } else {
      var inputs = TemplateInputs(stackName: "test")
      inputs.values = test.stack.values
      let loaded: LoadedDocument = try TestedAPI.reading { () throws(DefinitionFileFault) in
        try DefinitionFile.loadForServing(test.api, inputs: inputs)
      }
      try TestedAPI.check(loaded.findings)
      document = loaded.document
    }
    source = DefinitionFile.imported(document, bytes: [], flavour, basePath)
    self.stage = stage
  }

  /// Nil if the file is not a template.
  private static func templateAPI(_ test: StageTest) throws(StageTestFaults) -> StackDefinition.API? {
    let stack: ExpandedStack? = try reading { () throws(DefinitionFileFault) in
      let path: String = FunctionPackager.isFolder(test.api) ? try TemplateFile.locate(test.api) : test.api
      guard StackDefinition.isTemplate(try DefinitionFile.document(try DefinitionFile.bytes(of: path), file: path).root) else { return nil }
      return try ExpandedStack(test.stack, region: ProjectOptions().region, account: ExecuteAPISettings().account)
    }
    guard let stack else { return nil }
    try check(stack.definition.findings)
    let apis: [StackDefinition.API] = stack.definition.apis.filter { test.resource == nil || $0.logicalID == test.resource }
    if apis.count == 1 { return apis[0] }
    let known: String = stack.definition.apis.map(\.logicalID).joined(separator: ", ")
    throw StageTestFaults(lines: ["\(test.api): " + (known.isEmpty ? "has no REST or HTTP API" : "set `resource` to one of \(known)")])
  }

  /// A test runs no function, so absent code does not matter. A missing value that a route needs fails when the stage is compiled.
  private static func check(_ findings: [TemplateFinding]) throws(StageTestFaults) {
    let errors: [String] = findings.filter { $0.kind == .error }.map(\.description)
    if !errors.isEmpty { throw StageTestFaults(lines: errors) }
  }

  private static func reading<Value>(_ body: () throws(DefinitionFileFault) -> Value) throws(StageTestFaults) -> Value {
    do throws(DefinitionFileFault) { return try body() } catch { throw StageTestFaults(lines: [error.description]) }
  }
}
