// Resolves the placeholders that build scripts replace in the addresses of integrations and authorizers.
import APIModel
import CloudFormation
import Runtime

/// Handles every style but `${name}`, which the template engine resolves: `<<name>>`, `{{name}}`, `<name>`, `__NAME__`, and a bare word
/// where an address belongs. A style counts only where it cannot be part of a valid address.
struct AddressPlaceholders {
  private typealias Style = (opening: String, closing: String)

  private static let anywhere: [Style] = [("<<", ">>"), ("{{", "}}"), ("<", ">")]
  private static let inFunctions: [Style] = [("#{", "}"), ("{", "}"), ("[", "]"), ("%", "%"), ("@@", "@@"), ("@", "@")]
  private static let owners: Set<String> = ["x-amazon-apigateway-integration", "x-amazon-apigateway-authorizer"]

  private let inputs: TemplateInputs
  private(set) var findings: [TemplateFinding] = []
  private var sites: [DocumentPointer] = []
  private var reported: Set<String> = []
  private var way: [String] = []
  private var file: String = ""

  init(inputs: TemplateInputs) { self.inputs = inputs }

  mutating func resolve(_ document: DefinitionDocument) -> DefinitionDocument {
    file = document.file
    let root = resolve(document.root)
    for (index, position) in document.positions(sites).enumerated() { findings[index].position = position }
    return DefinitionDocument(file: document.file, root: root, positions: document.positions)
  }

  private mutating func resolve(_ value: JSONValue) -> JSONValue {
    guard var members = value.objectValue else { return value }
    let isOwner = Self.owners.contains(way.last ?? "") || way.dropLast().last == "x-amazon-apigateway-integrations"
    let type = isOwner ? value["type"]?.stringValue?.lowercased() ?? "" : ""
    for index in members.indices {
      let name = members[index].name
      way.append(name)
      defer { way.removeLast() }
      guard isOwner, let text = members[index].value.stringValue else {
        members[index].value = resolve(members[index].value)
        continue
      }
      if name == "authorizerUri" || (name == "uri" && type != "mock") {
        members[index].value = .string(address(text, isHTTP: type.hasPrefix("http")))
      } else if ["connectionId", "timeoutInMillis", "authorizerResultTtlInSeconds"].contains(name) {
        members[index].value = .string(replacing(Self.anywhere, in: text))
      }
    }
    return .object(members)
  }

  private mutating func address(_ text: String, isHTTP: Bool) -> String {
    let head = String(text.prefix { $0 != "/" })
    let isAddress = text.contains(":") || text.contains("${") || head.contains(".") || head.isEmpty
    // For an HTTP backend, a word in lower case is more likely a host without its scheme.
    if !isAddress, isHTTP ? head.contains(where: { !$0.isLowercase && !$0.isNumber && $0 != "-" }) : head == text {
      let name = String(head.drop { !$0.isLetter && !$0.isNumber }.reversed().drop { !$0.isLetter && !$0.isNumber }.reversed())
      guard !name.isEmpty else { return text }
      let value = value(of: name, written: head)
      return isHTTP ? value + text.dropFirst(head.count) : invocationURI(value)
    }
    let isFunction = text.contains(":lambda:")
    return replacing(Self.anywhere + (isFunction ? Self.inFunctions + [("__", "__")] : []), in: text, onlyUpperCase: "__")
  }

  /// A function's name or ARN becomes the URI with which API Gateway invokes it.
  private func invocationURI(_ value: String) -> String {
    if value.contains(":apigateway:") || MissingValue.occurs(in: value) { return value }
    return "arn:aws:apigateway:\(inputs.region):lambda:path/2015-03-31/functions/\(value)/invocations"
  }

  /// - Parameter onlyUpperCase: the opening of a style whose characters may also be part of a function's name.
  private mutating func replacing(_ styles: [Style], in text: String, onlyUpperCase: String = "") -> String {
    var result = ""
    var rest = text[...]
    while let first = rest.first {
      // Markers and stage variables pass unchanged.
      if let kept = Self.span(("<missing:", ">"), at: rest) ?? Self.span(("${", "}"), at: rest) {
        result += kept.whole
        rest = rest[kept.whole.endIndex...]
      } else if let found = styles.lazy.compactMap({ [rest] style in
        Self.span(style, at: rest).flatMap { style.opening == onlyUpperCase && $0.inner.contains(where: \.isLowercase) ? nil : $0 }
      }).first {
        result += value(of: found.inner.split(separator: " ").joined(separator: " "), written: String(found.whole))
        rest = rest[found.whole.endIndex...]
      } else {
        result.append(first)
        rest = rest.dropFirst()
      }
    }
    return result
  }

  private static func span(_ style: Style, at text: Substring) -> (whole: Substring, inner: Substring)? {
    guard text.hasPrefix(style.opening) else { return nil }
    let window = text.dropFirst(style.opening.count).prefix(300)
    guard let end = window.firstRange(of: style.closing), end.lowerBound > window.startIndex else { return nil }
    return (text[..<end.upperBound], window[..<end.lowerBound])
  }

  private mutating func value(of name: String, written: String) -> String {
    if let value = inputs.values[name] { return value }
    if reported.insert(name).inserted {
      findings.append(.missingValue(name, example: "VALUE", file: file, reason: "the placeholder `\(Shown.text(written))` has no value"))
      sites.append(DocumentPointer(way))
    }
    return MissingValue.marker(name)
  }
}
