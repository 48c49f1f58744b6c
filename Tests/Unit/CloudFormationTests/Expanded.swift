// Expands templates from JSON text, with files that exist only in memory.
import APIModel
import CloudFormation
import Runtime
import Testing

/// Single quotes in test inputs stand for double quotes, and backticks for single quotes.
func json(_ text: String) -> String { String(text.map { $0 == "'" ? "\"" : $0 == "`" ? "'" : $0 }) }

func document(_ text: String, file: String = "app/template.json") throws -> DefinitionDocument {
  try DefinitionDocument(file: file, json: Array(json(text).utf8))
}

/// Every path that starts with `app/code` exists too.
func inputs(values: [String: String] = [:], parameters: [String: String] = [:], files: [String: String] = [:]) -> TemplateInputs {
  var inputs = TemplateInputs(
    stackName: "shop",
    read: { path in files[path].map { (try? document($0, file: path)).map { .document($0) } ?? .invalid(reason: "no JSON") } ?? .absent },
    exists: { files[$0] != nil || $0.hasPrefix("app/code") })
  inputs.values = values
  inputs.parameters = parameters
  return inputs
}

/// - Parameters:
///   - resources: the members of `Resources`.
///   - sections: further members of the template, each followed by a comma.
func expand(_ resources: String, sections: String = "", _ given: TemplateInputs = inputs()) throws -> StackDefinition {
  StackDefinition(template: try document("{\(sections) 'Resources': {\(resources)}}"), inputs: given)
}

/// A SAM function called `id`. `more` are further properties, each followed by a comma.
func function(_ id: String, _ more: String = "", events: String = "") -> String {
  "'\(id)': {'Type': 'AWS::Serverless::Function', 'Properties': {\(more) 'Runtime': 'nodejs20.x', 'Handler': 'index.handler', "
    + "'CodeUri': 'code', 'Events': {\(events)}}}"
}

func event(_ method: String, _ path: String, type: String = "Api", _ more: String = "") -> String {
  "'\(method)\(path.filter(\.isLetter))': {'Type': '\(type)', 'Properties': {\(more) 'Method': '\(method)', 'Path': '\(path)'}}"
}

func resource(_ id: String, _ type: String, _ properties: String = "") -> String {
  "'\(id)': {'Type': 'AWS::\(type)', 'Properties': {\(properties)}}"
}

func invocation(_ name: String) -> String {
  "arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/arn:aws:lambda:us-east-1:000000000000:function:\(name)/invocations"
}

func value(_ text: String) -> JSONValue? { try? JSONValue.parse(json(text)) }

extension JSONValue {
  func at(_ names: String...) -> JSONValue? { names.reduce(Optional(self)) { $0?[$1] } }
}

extension [TemplateFinding] {
  var missing: [String] { compactMap { if case .missing(let name, _) = $0.kind { name } else { nil } } }
  var errors: [String] { filter { $0.kind == .error }.map(\.message) }
  var warnings: [String] { filter { $0.kind == .warning }.map(\.message) }
  var unsupported: [String] { filter { $0.kind == .unsupported }.map(\.message) }
  var problems: [String] { filter { $0.kind != .warning }.map(\.message) }
}

extension DefinitionDocument {
  func operation(_ method: String, _ path: String) -> JSONValue? {
    root.at("paths", path, method == "any" ? "x-amazon-apigateway-any-method" : method)
  }

  func integration(_ method: String, _ path: String) -> JSONValue? { operation(method, path)?["x-amazon-apigateway-integration"] }

  /// The schemes that the operation requires.
  func security(_ method: String, _ path: String) -> [String] {
    (operation(method, path)?["security"]?.arrayValue ?? []).flatMap { $0.objectValue ?? [] }.map(\.name).sorted()
  }

  /// Whether the gateway would refuse the route because its integration has a marker.
  func blocks(_ method: String, _ path: String) -> Bool { MissingValue.occurs(in: integration(method, path)?.text() ?? "") }
}

extension StackDefinition {
  var only: DefinitionDocument {
    get throws {
      try #require(apis.count == 1)
      return apis[0].document
    }
  }
}
