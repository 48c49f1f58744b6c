// Replaces a path item that is a `$ref` by its target, so that the template's protections and settings reach its operations.
import APIModel
import Runtime

extension APIDraft {
  func inlinePathItems() { for (path, _) in document.paths.entries { inlinePathItem(path) } }

  /// A reference to another file or to a missing value stays. The importer reports it.
  func inlinePathItem(_ path: String) {
    guard !resource.expansion.isRefused, var item = document.paths[path], item["$ref"].knownText?.hasPrefix("#") == true else { return }
    var doubts: [String] = []
    var stepsLeft: Int = DefinitionLimits().referenceChainMax
    while let text = item["$ref"].knownText, text.hasPrefix("#") {
      let reference: Node = item["$ref"]
      let target: Node = DocumentPointer(fragment: text).map { node(at: $0.tokens) } ?? .null
      doubts += item.doubts + checkSiblings(of: item)
      guard target.isMap, stepsLeft > 0 else {
        // The target may be in a part of the document that is absent.
        let unresolved: [String] = document.root.doubts + document.root["components"].doubts + target.unresolved
        let message: String = "the $ref of the path \(Shown.text(path)) leads to no path item, or through too many references"
        doubts += unresolved.isEmpty ? [resource.mistake(at: reference, message)] : unresolved
        item = Node(.map([]), at: item.origin)
        break
      }
      (item, stepsLeft) = (target, stepsLeft - 1)
    }
    guard resource.expansion.charge(item.weight, at: item.origin) else { return }
    item.doubts += doubts
    document.paths.set(path, APIDocument.normalized(item))
  }

  private func checkSiblings(of item: Node) -> [String] {
    let siblings: Node = Node(.map(item.members.filter { $0.name != "$ref" }))
    if ProtectionSigns.holdsProtection(siblings) {
      return [resource.mistake(at: item, "a protection next to $ref would be ignored; move it into the path item that $ref names")]
    }
    if !siblings.members.isEmpty { resource.warn(at: item, "keys next to $ref are ignored") }
    return []
  }

  private func node(at tokens: [String]) -> Node {
    let isPath: Bool = tokens.count > 1 && tokens[0] == "paths"
    return tokens.dropFirst(isPath ? 2 : 0).reduce(isPath ? document.paths[tokens[1]] ?? .null : document.root) { node, token in
      resource.expansion.charge(node.members.count, at: node.origin)
      guard node.isList else { return node[token] }
      return Int(token).flatMap { node.items.indices.contains($0) ? node.items[$0] : nil } ?? .null
    }
  }
}
