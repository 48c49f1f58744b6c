// Applies tags and merge keys to YAML nodes, so that the readers of a tree see neither.
import APIModel
import Runtime

extension YAMLNode {
  private static let corePrefix: String = "tag:yaml.org,2002:"
  /// The CloudFormation functions whose long form begins with `Fn::`.
  private static let functions: Set<String> = [
    "And", "Base64", "Cidr", "Contains", "EachMemberEquals", "EachMemberIn", "Equals", "FindInMap", "ForEach", "GetAZs", "GetAtt",
    "GetStackOutput", "If", "ImportValue", "Join", "Length", "Not", "Or", "RefAll", "Select", "Split", "Sub", "ToJsonString", "Transform",
    "ValueOf", "ValueOfAll",
  ]

  /// The node that this one stands for under `tag`.
  ///
  /// - Parameter shortTags: whether CloudFormation's short tags are converted to their long form.
  func tagged(_ tag: String, shortTags: Bool) throws(YAMLFault) -> YAMLNode {
    if tag == "!" { return asText }
    if tag.hasPrefix(Self.corePrefix) { return try typed(String(tag.dropFirst(Self.corePrefix.count))) }
    let name = String(tag.dropFirst(tag.hasPrefix("!Fn::") ? 5 : 1))
    let isBare = name == "Ref" || name == "Condition"
    // Rain's directives are left to the template engine, which needs them only if the API does.
    guard shortTags, tag.hasPrefix("!"), isBare || Self.functions.contains(name) || name.hasPrefix("Rain::") else {
      let near = shortTags ? NearMiss.nearest(to: name, among: ["Ref", "Condition"] + Self.functions.sorted()) : nil
      let advice = near.map { "did you mean `!\($0)`?" } ?? "write the plain value"
      throw YAMLFault(mark: mark, reason: "the tag `\(Shown.text(tag))` is not supported; \(advice)")
    }
    var argument = asText
    if name == "GetAtt", case .scalar(let path, _) = content, let dot = path.firstIndex(of: ".") {
      let parts = [path[..<dot], path[dot...].dropFirst()].map { scalar(String($0), plain: false) }
      argument = YAMLNode(content: .sequence(parts), mark: mark, expandedCount: expandedCount + 2)
    }
    let pair = Pair(key: scalar(isBare ? name : "Fn::" + name, plain: false), value: argument)
    return YAMLNode(content: .mapping([pair]), mark: mark, expandedCount: argument.expandedCount + 2)
  }

  private func scalar(_ text: String, plain: Bool) -> YAMLNode {
    YAMLNode(content: .scalar(text, plain: plain), mark: mark, expandedCount: 1 + text.utf8.count / 64)
  }

  private var asText: YAMLNode { if case .scalar(let text, _) = content { scalar(text, plain: false) } else { self } }

  /// The tags of YAML 1.2 section 10. Timestamps and binary data are text, as they are in JSON.
  private func typed(_ type: String) throws(YAMLFault) -> YAMLNode {
    switch (type, content) {
    case ("map", .mapping), ("seq", .sequence): return self
    case ("str", .scalar), ("timestamp", .scalar), ("binary", .scalar): return asText
    case ("merge", .scalar("<<", _)): return scalar("<<", plain: true)
    case ("null", .scalar(let text, _)) where ["", "~", "null", "Null", "NULL"].contains(text): return scalar("null", plain: true)
    case ("bool", .scalar(let text, _)):
      if let flag = ScalarSpelling.flag(text) { return scalar(String(flag), plain: true) }
    case ("int", .scalar(let text, _)), ("float", .scalar(let text, _)):
      if let number = ScalarSpelling.number(text), type == "float" || Int(number) != nil { return scalar(number, plain: true) }
    default: break
    }
    let isKnown = ["map", "seq", "str", "timestamp", "binary", "merge", "null", "bool", "int", "float"].contains(type)
    let problem = isKnown ? "does not fit this value; correct the value or remove the tag" : "is not supported; write the plain value"
    throw YAMLFault(mark: mark, reason: "the tag `!!\(Shown.text(type))` \(problem)")
  }

  /// Replaces each merge key with the pairs that it names (yaml.org/type/merge.html).
  ///
  /// A mapping's own keys win over merged ones, and earlier merged mappings win over later ones. A `<<` whose value is neither a
  /// mapping nor a list of mappings stays an ordinary key.
  public static func merged(_ pairs: [Pair]) -> [Pair] {
    guard pairs.contains(where: { $0.mergedPairs != nil }) else { return pairs }
    var seen = Set(pairs.compactMap(\.name))
    return pairs.flatMap { pair in
      pair.mergedPairs?.filter { $0.name.map { seen.insert($0).inserted } ?? true } ?? [pair]
    }
  }
}

extension YAMLNode.Pair {
  fileprivate var name: String? { if case .scalar(let text, _) = key.content { text } else { nil } }

  fileprivate var mergedPairs: [YAMLNode.Pair]? {
    guard case .scalar("<<", plain: true) = key.content else { return nil }
    switch value.content {
    case .scalar: return nil
    case .mapping(let pairs): return pairs
    case .sequence(let items):
      var all: [YAMLNode.Pair] = []
      for item in items {
        guard case .mapping(let pairs) = item.content else { return nil }
        all += pairs
      }
      return all
    }
  }
}
