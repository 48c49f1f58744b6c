// Parses a definition file, YAML or JSON, into a document, and imports the document as an API definition.
import APIModel
import OpenAPI
import Runtime

/// Why a file holds no document, and where.
public struct DefinitionFileFault: DocumentError, Equatable, Sendable, CustomStringConvertible {
  public let file: String
  /// Nil when the fault concerns the file as a whole.
  public let position: DocumentPosition?
  public let reason: String
  public var exceededLimit: String?

  public init(file: String, position: DocumentPosition?, reason: String, exceededLimit: String? = nil) {
    (self.file, self.position, self.reason, self.exceededLimit) = (file, position, reason, exceededLimit)
  }

  public var description: String { file + (position.map { ":\($0.line):\($0.column)" } ?? "") + ": " + reason }
}

/// A document that was read and imported.
public final class DefinitionSource: Sendable {
  public let document: DefinitionDocument
  public let imported: DefinitionImport
  /// Of the file's bytes.
  public let digest: UInt64

  init(document: DefinitionDocument, imported: DefinitionImport, digest: UInt64) {
    self.document = document
    self.imported = imported
    self.digest = digest
  }
}

public enum DefinitionFile {
  public static func bytes(of path: String) throws(DefinitionFileFault) -> [UInt8] {
    switch NamedFile.read(path, bytesMax: DefinitionDocument.bytesMax) {
    case .success(let bytes): return bytes
    case .failure(let refusal): throw DefinitionFileFault(file: path, position: nil, reason: refusal.reason)
    }
  }

  /// Imports a document of a stored revision. An earlier release may have accepted more, so the limit on expansion does not apply,
  /// and a protection that is ignored is only a warning.
  ///
  /// - Parameter file: what messages call it. It is not opened, and neither is any file that the document refers to.
  public static func read(
    _ bytes: [UInt8], file: String, _ flavour: APISettings.Flavour?, _ basePath: DefinitionImportOptions.BasePath
  ) throws(DefinitionFileFault) -> DefinitionSource {
    guard let flavour, basePath == .ignore, let known = RecentDeployments.find(bytes, kind: flavour == .http ? .http : .rest) else {
      return imported(try document(bytes, file: file), bytes: bytes, flavour, basePath, isStored: true)
    }
    let document = DefinitionDocument(file: file, root: known.document.root, positions: known.document.positions)
    return DefinitionSource(document: document, imported: known.imported, digest: digest(of: bytes))
  }

  /// Imports a parsed document.
  ///
  /// - Parameter bytes: the document as it is stored.
  public static func imported(
    _ document: DefinitionDocument, bytes: [UInt8], _ flavour: APISettings.Flavour?, _ basePath: DefinitionImportOptions.BasePath,
    isStored: Bool = false
  ) -> DefinitionSource {
    DefinitionSource(document: document, imported: imported(document, flavour, basePath, isStored: isStored), digest: digest(of: bytes))
  }

  private static func digest(of bytes: [UInt8]) -> UInt64 {
    // SAFETY: the array outlives the call, which reads within its bounds.
    bytes.withUnsafeBytes { StableHash.hash($0) }
  }

  /// - Parameter existing: the API that the document is merged into.
  public static func imported(
    _ document: DefinitionDocument, _ flavour: APISettings.Flavour?, _ basePath: DefinitionImportOptions.BasePath,
    into existing: APIDefinition? = nil, failsOnWarnings: Bool = false, isStored: Bool = false
  ) -> DefinitionImport {
    let isHTTP = flavour.map { $0 == .http } ?? (APIDefinition.Kind(inferredFrom: document.root) == .http)
    var options = DefinitionImportOptions(kind: existing?.kind ?? (isHTTP ? .http : .rest))
    if let existing { options.mode = .merge(into: existing) }
    options.failsOnWarnings = failsOnWarnings
    options.basePath = basePath
    options.isStored = isStored
    if isStored { options.limits.expandedBytesMax = .max }
    return DefinitionImport(document, options)
  }

  /// YAML's own bounds: aliases count as what they stand for, so that a short file cannot ask for a large tree.
  public static let limits = YAMLLimits(bytesMax: DefinitionDocument.bytesMax, depthMax: 128, nodesMax: 1 << 19)

  /// Reads a document. A text that begins with a brace is JSON, unless its name says YAML or nothing and only YAML can read it; all else
  /// is YAML.
  ///
  /// - Parameter file: the file as the operator named it, for messages.
  /// - Throws: the first fault of the text.
  public static func document(_ bytes: [UInt8], file: String) throws(DefinitionFileFault) -> DefinitionDocument {
    guard bytes.count <= DefinitionDocument.bytesMax else {
      let reason = "has \(bytes.count) bytes; a definition has at most \(DefinitionDocument.bytesMax)"
      throw DefinitionFileFault(file: file, position: nil, reason: reason)
    }
    // RFC 8259 section 8.1 lets a reader ignore a byte order mark.
    do throws(YAMLFault) { return try parse(try SourceText.utf8(bytes), file) } catch {
      let position = error.mark == .none ? nil : DocumentPosition(line: error.mark.line, column: error.mark.column)
      throw DefinitionFileFault(
        file: file, position: position, reason: error.reason, exceededLimit: error.isLimit ? "Limit exceeded: \(error.reason)." : nil)
    }
  }

  private static func parse(_ bytes: [UInt8], _ file: String) throws(YAMLFault) -> DefinitionDocument {
    let first = bytes.first { $0 != 0x20 && $0 != 0x09 && $0 != 0x0A && $0 != 0x0D }
    guard first != nil else { throw YAMLFault(mark: .none, reason: "holds no document") }
    let isNamedYAML = file.hasSuffix(".yaml") || file.hasSuffix(".yml")
    guard file.hasSuffix(".json") || (first == UInt8(ascii: "{") && !isNamedYAML) else { return try yaml(bytes, file) }
    do throws(JSONError) {
      return try DefinitionDocument(file: file, json: bytes)
    } catch {
      if let quoted = quotingPlaceholders(bytes), let read = try? DefinitionDocument(file: file, json: quoted) { return read }
      if !file.hasSuffix(".json"), let read = try? yaml(bytes, file) { return read }
      let isAfterLast: Bool = ["unexpected '}'", "unexpected ']'"].contains("\(error.reason)")
      let otherAdvice: String = "\(error.reason)" == "unexpected '\"'" ? "; look for a missing comma or colon before it" : ""
      let advice: String = isAfterLast ? "; look for a trailing comma before it" : otherAdvice
      let cause =
        SourceText.encodingFault(in: bytes) ?? SourceText.cause(in: bytes, lines: error.line...error.line, isJSON: true)
        ?? YAMLFault(mark: YAMLMark(line: error.line, column: error.column), reason: "\(error.reason)\(advice)")
      throw YAMLFault(mark: cause.mark, reason: "is not JSON: " + cause.reason)
    }
  }

  /// Puts quotes around each `${name}` that stands for a whole JSON value, as in a Terraform template. Nil if there is none.
  private static func quotingPlaceholders(_ bytes: [UInt8]) -> [UInt8]? {
    let quote = UInt8(ascii: "\"")
    var result: [UInt8] = []
    var rest = bytes[...]
    var isInString = false
    while let byte = rest.popFirst() {
      if !isInString, byte == UInt8(ascii: "$"), rest.first == UInt8(ascii: "{") {
        guard let end = rest.firstIndex(of: UInt8(ascii: "}")) else { return nil }
        result += JSONValue.string("$" + String(decoding: rest[...end], as: UTF8.self)).serialized()
        rest = rest[end...].dropFirst()
        continue
      }
      result.append(byte)
      if byte == quote { isInString.toggle() }
      if isInString, byte == UInt8(ascii: "\\"), let escaped = rest.popFirst() { result.append(escaped) }
    }
    return result.count == bytes.count ? nil : result
  }

  private static func yaml(_ bytes: [UInt8], _ file: String) throws(YAMLFault) -> DefinitionDocument {
    guard let root = try YAMLTree.compose(bytes, limits: limits, shortTags: true) else {
      throw YAMLFault(mark: .none, reason: "holds no document")
    }
    return DefinitionDocument(file: file, root: try YAMLValue.json(root)) { YAMLValue.positions(of: $0, in: root) }
  }
}
