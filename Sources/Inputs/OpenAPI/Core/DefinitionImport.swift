// Owns the import of an OpenAPI or Swagger document as its caller sees it.
import APIModel

/// What a definition asks to be protected by, and where: a build that does not enforce it must not serve it.
public struct DefinitionProtection: Hashable, Sendable {
  public enum Kind: Hashable, Sendable {
    case authorizer(String, APIDefinition.Authorizer.Kind)
    case iam
    case apiKey
    case resourcePolicy
  }

  public let kind: Kind
  /// For example `GET /pets`; empty for the API as a whole.
  public let operation: String
  public let file: String
  public let pointer: DocumentPointer
  public let position: DocumentPosition?
}

/// What an import gives.
public struct DefinitionImport: Sendable {
  /// Nil when there is any error, or a warning and the import was to fail on those.
  public let definition: APIDefinition?
  /// What could be read in spite of errors. Use it for reports only: it may lack protections.
  public let partialDefinition: APIDefinition
  /// Everything that was found, in the order of the document.
  public let findings: [DefinitionFinding]
  /// In the order of paths, then methods, the API as a whole last.
  public let protections: [DefinitionProtection]

  public var errors: [DefinitionFinding] { findings.filter { $0.severity == .error } }
  public var warnings: [DefinitionFinding] { findings.filter { $0.severity == .warning } }
}

extension DefinitionImport {
  /// Reads an OpenAPI 3.0 or 3.1 or a Swagger 2.0 document with AWS's extensions. Goes on after a fault, so that all are told at once.
  public init(_ document: DefinitionDocument, _ options: DefinitionImportOptions) {
    var (document, options) = (document, options)
    let webSocket: WebSocketDocument? = WebSocketDocument(document.root)
    if let webSocket {
      document = DefinitionDocument(file: document.file, root: webSocket.root, positions: document.positions)
      (options.kind, options.basePath) = (.rest, .ignore)
    }
    var importer = DefinitionImporter(document, options)
    importer.isWebSocket = webSocket != nil
    importer.definition.webSocket = webSocket?.definition
    for error in webSocket?.errors ?? [] { importer.findings.add(.error, error.pointer, error.message) }
    if let content = document.root[FunctionURL.documentKey], document.root.objectValue?.count == 1 {
      do throws(FunctionURL.Invalid) { importer.definition = try FunctionURL.definition(content) } catch {
        importer.findings.add(.error, DocumentPointer([FunctionURL.documentKey]), error.message)
      }
    } else {
      importer.readRoot()
    }
    if options.kind == .http, !options.isStored, importer.definition.endpoint.scopes.contains(.private) {
      importer.findings.add(.error, DocumentPointer([AWSExtension.endpointConfiguration]), "only a REST API can be PRIVATE")
    }
    var definition: APIDefinition? = importer.definition
    if case .merge(let existing) = options.mode, importer.findings.count(.error) == 0 {
      definition = importer.merged(existing)
    }
    let findings = importer.findings
    let fails = findings.count(.error) > 0 || (options.failsOnWarnings && findings.count(.warning) > 0)
    self.definition = fails ? nil : definition
    partialDefinition = importer.definition
    self.findings = findings.placed(in: document)
    protections = importer.placedProtections
  }
}
