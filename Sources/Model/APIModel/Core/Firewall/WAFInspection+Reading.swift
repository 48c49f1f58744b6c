// Reads the request part and the text transformations of a WAF statement.
import Runtime

extension WAFInspection {
  private static let transformationsMax: Int = 10

  init(_ statement: WAFNode) throws(WAFError) {
    self.init(
      field: try WAFField(statement["FieldToMatch"]), transformations: try WAFInspection.steps(statement["TextTransformations"]),
      preParse: try WAFInspection.steps(statement["PreParseTextTransformations"]))
    guard preParse.isEmpty || field == .allQueryArguments || statement["FieldToMatch"]["SingleQueryArgument"].given != nil else {
      throw statement["PreParseTextTransformations"].error("applies only to SingleQueryArgument and AllQueryArguments")
    }
  }

  static func steps<Step: RawRepresentable<String>>(_ list: WAFNode) throws(WAFError) -> [Step] {
    guard list.json.elements.count <= transformationsMax else { throw list.error("must have at most \(transformationsMax) items") }
    let sorted: [WAFNode] = try list.items(distinctIn: "Priority").sorted { $0["Priority"].integer < $1["Priority"].integer }
    return try sorted.filter { $0["Type"].text != "NONE" }.map { step throws(WAFError) in try step["Type"].word() }
  }
}

extension WAFField {
  init(_ choice: WAFNode) throws(WAFError) {
    let node: WAFNode = try choice.only("part of the request")
    let oversize: Oversize = try node["OversizeHandling"].given?.word() ?? .inspect
    let matches: Bool = node["FallbackBehavior"].text == "MATCH"
    switch node.name {
    case "Method": self = .method
    case "UriPath": self = .uriPath
    case "QueryString": self = .queryString
    case "AllQueryArguments": self = .allQueryArguments
    case "SingleQueryArgument": self = .singleQueryArgument(node["Name"].text.lowercased())
    case "SingleHeader": self = .singleHeader(node["Name"].text.lowercased())
    case "Headers": self = .headers(try WAFField.selection(node), try node["MatchScope"].word(), oversize)
    case "Cookies": self = .cookies(try WAFField.selection(node), try node["MatchScope"].word(), oversize)
    case "HeaderOrder": self = .headerOrder(oversize)
    case "Body": self = .body(oversize)
    case "JsonBody":
      let pattern: WAFNode = try node["MatchPattern"].only("of All and IncludedPaths")
      if let bad = pattern.items.first(where: { !$0.text.hasPrefix("/") }) { throw bad.error("must be a JSON pointer, such as /user/name") }
      self = .jsonBody(
        paths: pattern.name == "All" ? nil : pattern.json.strings, try node["MatchScope"].word(),
        invalid: try node["InvalidFallbackBehavior"].given?.word(), oversize)
    case "JA3Fingerprint": self = .ja3(fallbackMatches: matches)
    case "JA4Fingerprint": self = .ja4(fallbackMatches: matches)
    case "UriFragment": self = .uriFragment(fallbackMatches: matches)
    case _: throw node.unsupported
    }
  }

  private static func selection(_ node: WAFNode) throws(WAFError) -> Selection {
    let pattern: WAFNode = try node["MatchPattern"].only("of All, Included\(node.name) and Excluded\(node.name)")
    let names: [String] = pattern.json.strings.map { node.name == "Headers" ? $0.lowercased() : $0 }
    return pattern.name == "All" ? .all : pattern.name.hasPrefix("Included") ? .included(names) : .excluded(names)
  }
}
