// Refuses the references and media types whose misspelling would leave a request validator with nothing to check.
import APIModel
import Runtime

extension DefinitionImporter {
  /// A `$ref` that leads nowhere, is misplaced, or whose key is misspelled.
  struct BrokenReference {
    let node: DocumentNode
    let message: String
    let suggestion: String?
  }

  /// RFC 6838 §4.2, RFC 8081, and `binary`, which S3 uses.
  private static let topLevelTypes: [String] = [
    "application", "audio", "binary", "font", "image", "message", "model", "multipart", "text", "video",
  ]
  /// Real subtypes that resemble `json`.
  private static let jsonRelatives: Set<String> = ["bson", "hjson", "json5", "jsonc", "jsonl", "jsonp", "ndjson", "ubjson", "x-json"]

  /// The models that validators check bodies with, and all that those refer to.
  var validatedModels: Set<String> {
    let operations = definition.resources.flatMap { $0.methods.map(\.operation) } + definition.routes.map(\.operation)
    let validating = operations.filter { $0.requestValidator.flatMap { definition.requestValidators[$0] }?.validatesBody ?? false }
    var open: [String] = validating.flatMap { $0.requestModels.map(\.value) }
    var used: Set<String> = []
    while let name = open.popLast() {
      guard used.insert(name).inserted, let model = definition.models[name] else { continue }
      open += SchemaReferences.models(in: model.schema)
    }
    return used
  }

  static func resemblesReference(_ key: String) -> Bool {
    guard key.utf8.contains(UInt8(ascii: "$")) else { return ["ref", "Ref", "#ref", "@ref", "&ref", "%ref"].contains(key) }
    return key.lowercased().hasPrefix("$ref") || NearMiss.nearest(to: key, among: ["$ref"]) != nil
  }

  mutating func reportBrokenReferences(validatedModels models: Set<String>) {
    if brokenReferences.isEmpty { return }
    let parts: Set<DocumentPointer> = validatedParts.union(models.map { DocumentPointer(home + [$0]) })
      .union(adoptedModels.filter { models.contains($0.value) }.keys)
    let depths: Set<Int> = Set(parts.map(\.tokens.count))
    for reference in brokenReferences {
      let tokens: [String] = reference.node.pointer.tokens
      if depths.contains(where: { parts.contains(DocumentPointer(Array(tokens.prefix($0)))) }) {
        reportLostValidation(reference.node, reference.message, suggestion: reference.suggestion)
      } else {
        warn(reference.node, reference.message + "; it is ignored", suggestion: reference.suggestion)
      }
    }
  }

  /// - Parameter types: those for which an operation has a model that its validator uses.
  mutating func checkMediaTypes(_ types: [String], at node: DocumentNode) {
    let essences: [String] = types.map { type in
      type.prefix { $0 != ";" && $0 != "," }.split(separator: " ").joined(separator: " ").lowercased()
    }
    if essences.contains("$default") { return }
    let checksJSON: Bool = essences.contains("application/json")
    for (type, essence) in zip(types, essences) where !MissingValue.occurs(in: type) {
      let shown: String = "the media type \"\(Shown.text(type))\""
      if essence.hasSuffix("/*") || essence.hasSuffix("/*+json") {
        if !checksJSON { warn(node, "\(shown) is compared literally, so its model checks nothing", suggestion: "$default") }
      } else if DefinitionImporter.isMisspelled(mediaType: essence) {
        // An export's `consumes` also lists the keys of mapping templates, which may be anything.
        if format.isSwagger && checksJSON {
          warn(node, "\(shown) is not valid")
          continue
        }
        let near: String? = nearest(essence, ["application/json", "$default"])
        reportLostValidation(node, "\(shown) is not valid", suggestion: near)
      }
    }
  }

  /// A revision that is already stored keeps serving.
  mutating func reportLostValidation(_ node: DocumentNode, _ cause: String, suggestion: String?) {
    findings.add(options.isStored ? .warning : .error, node.pointer, cause + ", so requests would not be validated", suggestion: suggestion)
  }

  private static func isMisspelled(mediaType: String) -> Bool {
    let halves: [String] = mediaType.split(separator: "/", omittingEmptySubsequences: false).map { String($0) }
    guard halves.count == 2, halves.allSatisfy({ !$0.isEmpty && MappingAction.isToken($0) }) else { return true }
    let isRegistered: Bool = topLevelTypes.contains(halves[0])
    if !isRegistered, halves.contains("json") || NearMiss.nearest(to: halves[0], among: topLevelTypes) != nil { return true }
    let syntax: String = String(halves[1].split(separator: "+").last ?? "")
    return !jsonRelatives.contains(syntax) && NearMiss.nearest(to: syntax, among: ["json"]) != nil
  }
}
