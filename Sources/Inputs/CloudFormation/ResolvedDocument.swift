// Resolves the intrinsic functions and placeholders of an OpenAPI document that stands outside a template.
import APIModel
import Runtime

/// An OpenAPI document with the user's values filled in. Values that matter and are not known are `MissingValue` markers.
public struct ResolvedDocument: Sendable {
  /// Its positions point into the user's file.
  public let document: DefinitionDocument
  public let findings: [TemplateFinding]
  /// The files that the document includes, whether they exist or not.
  public let files: [String]

  public init(_ document: DefinitionDocument, inputs: TemplateInputs) {
    let expansion: Expansion = Expansion(source: document, inputs: inputs)
    let evaluator: Evaluator = Evaluator(names: UserValues(expansion), dataMembers: ["example", "examples", "default", "const", "enum"])
    let evaluated: Node = evaluator.resolve(expansion.tree(of: document))
    let root: Node = expansion.finish(evaluated, isStandAlone: true)
    let isUnchanged: Bool = root.json == document.root
    self.document =
      expansion.isRefused
      ? DefinitionDocument(file: document.file, root: .null) : isUnchanged ? document : Origin.document(from: root, source: document)
    findings = expansion.findings()
    files = expansion.files
  }
}

extension Expansion {
  /// Resolves the placeholders of an evaluated document, reports what is missing in it and blocks the operations that this affects.
  func finish(_ document: Node, isStandAlone: Bool) -> Node {
    let cleaned: Node = DocumentCleaner(for: document, expansion: self, isStandAlone: isStandAlone).clean(document)
    demand(cleaned.unresolved)
    return OperationBlocker.apply(to: cleaned)
  }
}

/// The names of a document without a template: each is a value that the user gives.
private final class UserValues: Namespace {
  let expansion: Expansion
  var file: String { expansion.source.file }

  init(_ expansion: Expansion) { self.expansion = expansion }

  func reference(_ name: String, attribute: String?, at origin: Origin?) -> Node {
    let full: String = name + (attribute.map { "." + $0 } ?? "")
    if let parameter = expansion.inputs.parameters[full] { return Node(parameter) }
    return expansion.value(full, at: origin, "\(Shown.text(full)) has no value outside its template")
  }

  func condition(_ name: String, at origin: Origin?) -> Truth {
    if let holds = expansion[given: name].flatMap({ Node($0).flag }) { return .known(holds) }
    return .unknown([expansion.missing(name, example: .yaml("true"), at: origin, "the condition \(Shown.text(name)) must be true or false")]
    )
  }

  func mapping(_ name: String) -> Node? { nil }

  func importedValue(_ name: String, at origin: Origin?) -> Node {
    expansion.value(name, at: origin, "\(Shown.text(name)) is imported from a stack")
  }
}
