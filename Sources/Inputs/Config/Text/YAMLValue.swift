// Converts YAML scalars and keys to JSON values (YAML 1.2 section 10.3, the core schema), and finds the position of a JSON pointer.
import APIModel
import Runtime

public enum YAMLValue {
  /// A tree as a JSON value. A number keeps its text; one that JSON cannot write, such as `0x1F` or an account of leading zeros, is text.
  ///
  /// - Throws: a fault at a key that is no scalar. Keys that stand twice are kept: who reads the document says what that means.
  public static func json(_ root: YAMLNode) throws(YAMLFault) -> JSONValue {
    // CloudFormation reads `0x10` and `.5` as numbers everywhere. The OpenAPI importer does so where it expects a number.
    var isTemplate = false
    if case .mapping(let pairs) = root.content { isTemplate = keys(pairs)["Resources"] != nil }
    return try json(root, convertsNumbers: isTemplate)
  }

  private static func json(_ node: YAMLNode, convertsNumbers: Bool) throws(YAMLFault) -> JSONValue {
    switch node.content {
    case .scalar(let text, let plain):
      guard plain else { return .string(text) }
      // Digits with leading zeros stay text, because they are usually an account id.
      if convertsNumbers, text.hasPrefix("0x") || text.hasPrefix("."), let number = ScalarSpelling.number(text) { return .number(number) }
      return scalar(text)
    case .sequence(let items):
      var elements: [JSONValue] = []
      elements.reserveCapacity(items.count)
      for item in items { elements.append(try json(item, convertsNumbers: convertsNumbers)) }
      return .array(elements)
    case .mapping(let pairs):
      if let name = placeholder(pairs) { return .string("{{\(name)}}") }
      var members: [JSONMember] = []
      members.reserveCapacity(pairs.count)
      for pair in pairs { members.append(JSONMember(try key(pair.key), try json(pair.value, convertsNumbers: convertsNumbers))) }
      return .object(members)
    }
  }

  /// Text as a YAML scalar, in quotes unless it is a simple word.
  public static func written(_ text: String) -> String {
    let isPlain = text.first?.isLetter == true && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-/".contains($0)) }
    return isPlain && scalar(text) == .string(text) ? text : JSONValue.string(text).configurationText
  }

  /// The name in an unquoted `{{name}}`, which YAML reads as a mapping whose key is a mapping.
  private static func placeholder(_ pairs: [YAMLNode.Pair]) -> String? {
    guard pairs.count == 1, case .scalar("", true) = pairs[0].value.content, case .mapping(let inner) = pairs[0].key.content,
      inner.count == 1, case .scalar("", true) = inner[0].value.content, case .scalar(let name, true) = inner[0].key.content
    else { return nil }
    return name
  }

  private static func key(_ node: YAMLNode) throws(YAMLFault) -> String {
    guard case .scalar(let text, let plain) = node.content else {
      throw YAMLFault(mark: node.mark, reason: "a key is a single word or text, not a list or a mapping")
    }
    if plain, text == "<<" {
      throw YAMLFault(mark: node.mark, reason: "a merge key takes a mapping or a list of mappings, such as `<<: *defaults`")
    }
    return text
  }

  private static func scalar(_ text: String) -> JSONValue {
    switch text {
    case "", "~", "null", "Null", "NULL": return .null
    case "true", "True", "TRUE": return .bool(true)
    case "false", "False", "FALSE": return .bool(false)
    default: return isNumber(text) ? .number(text) : .string(text)
    }
  }

  /// Whether a text is a number in JSON as in YAML.
  private static func isNumber(_ text: String) -> Bool {
    guard let first = text.utf8.first, first == UInt8(ascii: "-") || Characters.isDigit(first) else { return false }
    guard text.utf8.count <= 400, case .number? = try? JSONValue.parse(text) else { return false }
    return true
  }

  /// Where the values at pointers begin; a member is told by its key, since a value may be on lines of its own.
  public static func positions(of pointers: [DocumentPointer], in root: YAMLNode) -> [DocumentPosition?] {
    var indices: [DocumentPointer: [String: Int]] = [:]
    return pointers.map { position(of: $0, in: root, &indices) }
  }

  /// - Parameter indices: the keys of mappings that were looked at before, so that a large one is searched once.
  private static func position(
    of pointer: DocumentPointer, in root: YAMLNode, _ indices: inout [DocumentPointer: [String: Int]]
  ) -> DocumentPosition? {
    var node = root
    var mark = root.mark
    var way = DocumentPointer()
    for token in pointer.tokens {
      switch node.content {
      case .scalar: return nil
      case .sequence(let items):
        guard let index = Int(token), items.indices.contains(index) else { return nil }
        node = items[index]
        mark = node.mark
      case .mapping(let pairs):
        let known = indices[way] ?? keys(pairs)
        indices[way] = known
        guard let index = known[token] else { return nil }
        node = pairs[index].value
        mark = pairs[index].key.mark
      }
      way.tokens.append(token)
    }
    return DocumentPosition(line: mark.line, column: mark.column)
  }

  /// Of keys that stand twice the last, as a JSON object has it.
  private static func keys(_ pairs: [YAMLNode.Pair]) -> [String: Int] {
    var keys: [String: Int] = [:]
    for (index, pair) in pairs.enumerated() {
      if case .scalar(let text, _) = pair.key.content { keys[text] = index }
    }
    return keys
  }
}
