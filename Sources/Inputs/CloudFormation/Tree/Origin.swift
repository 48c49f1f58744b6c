// The way back from an expanded value to its line and column in a source file.
import APIModel

/// The place of a value in a source file.
final class Origin: Sendable {
  let document: DefinitionDocument
  private let parent: Origin?
  private let token: String
  /// The `${file(...)}` that first included the document.
  private let site: Origin?

  private init(document: DefinitionDocument, parent: Origin?, token: String, site: Origin?) {
    self.document = document
    self.parent = parent
    self.token = token
    self.site = site
  }

  /// The document as a tree in which every node has its origin.
  static func tree(of document: DefinitionDocument, includedAt site: Origin?) -> Node {
    Node(document.root, at: Origin(document: document, parent: nil, token: "", site: site)) {
      Origin(document: document, parent: $0, token: $1, site: site)
    }
  }

  var pointer: DocumentPointer { DocumentPointer(sequence(first: self, next: \.parent).map(\.token).reversed().dropFirst().map { $0 }) }

  /// The top-level key of the outermost file under which the value is written or included.
  var section: String? { site?.section ?? pointer.tokens.first }

  /// Turns an expanded tree into a document whose positions point into `source`. A generated value gets the position of the nearest
  /// value around it that came from `source`.
  static func document(from root: Node, source: DefinitionDocument) -> DefinitionDocument {
    DefinitionDocument(file: source.file, root: root.json) { pointers in
      source.positions(pointers.map { sourcePointer(for: $0, in: root, file: source.file) })
    }
  }

  private static func sourcePointer(for pointer: DocumentPointer, in root: Node, file: String) -> DocumentPointer {
    var node: Node = root
    var nearest: Origin? = root.origin?.document.file == file ? root.origin : nil
    for token in pointer.tokens {
      if node.isList {
        guard let index = Int(token), node.items.indices.contains(index) else { break }
        node = node.items[index]
      } else {
        node = node[token]
      }
      guard let origin = node.origin else { continue }
      nearest = sequence(first: origin, next: \.site).first { $0.document.file == file } ?? nearest
    }
    return nearest?.pointer ?? DocumentPointer()
  }
}
