// Owns what keeps a definition from being deployed, and the way from there to the text of its document.
import APIModel
import Runtime

/// A fault of a definition.
public struct StageCompileFault: Error, Hashable, Sendable {
  /// In a document that says everything at the place where OpenAPI 3 has it.
  public let pointer: DocumentPointer
  /// The operation that uses it; else the same.
  public let user: DocumentPointer
  public let message: String
}

/// All faults of a definition.
public struct StageCompileFaults: Error, Hashable, Sendable {
  public let faults: [StageCompileFault]

  public init(faults: [StageCompileFault]) { self.faults = faults }

  /// The faults with their places in the document that the definition was imported from, in the order of its text.
  public func placed(in document: DefinitionDocument) -> [DefinitionFinding] {
    var findings = DefinitionFindings()
    for fault in faults { findings.add(.error, document.place(of: fault), fault.message) }
    return findings.placed(in: document)
  }
}

extension DefinitionDocument {
  /// Where this document has what is at fault: Swagger keeps models elsewhere, an inline schema belongs to its operation alone, and what an
  /// operation gets by reference is told where it refers.
  fileprivate func place(of fault: StageCompileFault) -> DocumentPointer {
    let tokens = fault.pointer.tokens
    guard tokens.first == "components",
      let swagger = ["schemas": "definitions", "securitySchemes": "securityDefinitions"][tokens.dropFirst().first ?? ""]
    else { return part(of: fault.pointer) }
    for folder in [Array(tokens.prefix(2)), [swagger]] {
      let known = part(of: DocumentPointer(folder + tokens.dropFirst(2)))
      if known.tokens.count > folder.count { return known }
    }
    return part(of: fault.user)
  }

  /// As much of a way as there is.
  private func part(of way: DocumentPointer) -> DocumentPointer {
    var value = root
    var known = DocumentPointer()
    for token in way.tokens {
      guard let next = value[token] ?? Int(token).flatMap({ value[$0] }) else { break }
      value = next
      known.tokens.append(token)
    }
    return known
  }
}
