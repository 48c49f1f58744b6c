// Loads a document for a node, with the one exception to the rule that every placeholder needs a value.
import APIModel
import CloudFormation
import Config
import Runtime

extension DefinitionFile {
  /// Like `load`, but placeholders that occur only in responses stay as they are, with a warning.
  ///
  /// They reach no backend and affect no protection, and release 0.1.0 served such documents.
  public static func loadForServing(_ path: String, inputs: TemplateInputs) throws(DefinitionFileFault) -> LoadedDocument {
    let loaded: LoadedDocument = try load(path, inputs: inputs)
    guard loaded.findings.contains(where: { $0.kind != .warning }) else { return loaded }
    var (inResponses, elsewhere): (Set<String>, Set<String>) = ([], [])
    func collect(_ value: JSONValue, isResponse: Bool) {
      switch value {
      case .string(let text):
        if isResponse { inResponses.formUnion(MissingValue.names(in: text)) } else { elsewhere.formUnion(MissingValue.names(in: text)) }
      case .array(let items): for item in items { collect(item, isResponse: isResponse) }
      case .object(let members):
        for member in members {
          collect(member.value, isResponse: isResponse || ["responseParameters", "responseTemplates"].contains(member.name))
        }
      case .null, .bool, .number: break
      }
    }
    collect(loaded.document.root, isResponse: false)
    let text = String(decoding: try bytes(of: path), as: UTF8.self)
    let literal: Set<String> = inResponses.subtracting(elsewhere).filter { text.contains("${\($0)}") }
    if literal.isEmpty { return loaded }
    var completed: TemplateInputs = inputs
    for name in literal { completed.values[name] = "${\(name)}" }
    let served: LoadedDocument = try load(path, inputs: completed)
    let warnings: [TemplateFinding] = loaded.findings.compactMap { finding in
      guard case .missing(let name, _) = finding.kind, literal.contains(name) else { return nil }
      return TemplateFinding(
        .warning, file: finding.file, position: finding.position, message: "sent to clients as written: " + finding.message)
    }
    return LoadedDocument(
      document: served.document, findings: warnings + served.findings, files: served.files, originalBytes: served.originalBytes)
  }
}
