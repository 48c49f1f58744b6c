// Remembers the imports of the last few documents that the management API has deployed.
import APIModel
import Runtime

/// An upload's check, the deployment, the review of its grants and the compiler all need the import of the same bytes. The compiler
/// learns of a deployment from the record store, which passes on only bytes, so the import is looked up by them.
public enum RecentDeployments {
  private typealias Entry = (bytes: [UInt8], document: DefinitionDocument, imported: DefinitionImport)

  private static let countMax: Int = 8
  /// Of all remembered documents together.
  private static let bytesMax: Int = 1 << 20
  private static let entries: Locked<[Entry]> = Locked([])

  /// Imports the document of a deployment, unless its import is remembered.
  public static func imported(_ root: JSONValue, kind: APIDefinition.Kind) -> DefinitionImport {
    let options: DefinitionImportOptions = DefinitionImportOptions(kind: kind)
    let bytes: [UInt8] = root.textBytesMin <= bytesMax ? root.serialized() : []
    if let known = find(bytes, kind: kind) { return known.imported }
    // Only what other nodes can parse may be remembered.
    guard bytes.count <= bytesMax, let document = try? DefinitionDocument(file: "", json: bytes) else {
      return DefinitionImport(DefinitionDocument(file: "", root: root), options)
    }
    let imported: DefinitionImport = DefinitionImport(document, options)
    // Findings name their file, which differs between the readers.
    guard imported.findings.isEmpty else { return imported }
    entries.withLock { entries in
      entries.append((bytes, document, imported))
      while entries.count > countMax || entries.reduce(0, { $0 + $1.bytes.count }) > bytesMax { entries.removeFirst() }
    }
    return imported
  }

  public static func find(_ bytes: [UInt8], kind: APIDefinition.Kind) -> (document: DefinitionDocument, imported: DefinitionImport)? {
    let entry: Entry? = entries.withLock { $0 }.last { $0.bytes == bytes && $0.imported.partialDefinition.kind == kind }
    return entry.map { ($0.document, $0.imported) }
  }
}
