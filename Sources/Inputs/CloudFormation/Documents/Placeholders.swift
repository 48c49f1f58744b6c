// Finds the placeholders that deployment scripts fill in, such as Terraform's `${name}`, in the text of a document.
import APIModel
import Runtime

/// Replaces placeholders by the user's values or by markers.
struct Placeholders {
  /// Where a text stands. It decides what counts as a placeholder and whether one without a value is missing.
  enum Context {
    /// Text that the gateway passes on or ignores. Only names with a value are replaced.
    case inert
    /// A mapping template, in which `${name}` may be a variable.
    case mappingTemplate
    /// A value of one of AWS's extensions.
    case setting
    /// An address, an ARN or an id. Placeholders of every style count.
    case address
  }

  let expansion: Expansion
  /// Whether the document is the input of a templating tool. Then `$${` is an escape, and an undefined variable is a placeholder.
  var isTemplated: Bool = false
  /// False for the body of a CloudFormation template, where the user's values have been applied by name already.
  var replacesInText: Bool = true

  /// Delimiters that mean nothing to API Gateway.
  private static let styles: [(String, String)] = [("<<", ">>"), ("${{", "}}"), ("{{", "}}"), ("#{", "}"), ("$(", ")")]
  /// Delimiters that can be part of a real URL.
  private static let looseStyles: [(String, String)] = [("<", ">"), ("__", "__"), ("@", "@"), ("%", "%"), ("[", "]"), ("{", "}")]
  private static let reservedRoots: Set<String> = [
    "stageVariables", "context", "request", "response", "input", "util", "method", "foreach",
  ]

  /// Whether API Gateway or IAM gives `${name}` a meaning at run time.
  static func isReserved(_ name: String) -> Bool {
    let root: String = String(name.prefix { $0.isLetter || $0.isNumber || $0 == "_" || $0 == "-" })
    let isPolicyVariable: Bool = name.includes(":") && !name.includes("::") && name.isWord(allowing: ":/._-@")
    return root.isEmpty || isPolicyVariable || reservedRoots.contains(root) && root != name
  }

  /// Whether the text has a `${name}` that only a templating tool can fill in.
  static func hasToolPlaceholder(_ text: String) -> Bool {
    var found: Bool = text.includes("$${")
    _ = text.replacingSpans("${", "}") { name in
      found = found || !isReserved(name) && !name.hasPrefix("AWS::")
      return nil
    }
    return found
  }

  func resolve(_ text: String, in context: Context, at origin: Origin?) -> String {
    guard text.utf8.contains(where: Placeholders.opensPlaceholder) || context == .address else { return text }
    let variables: Set<String> = context == .mappingTemplate ? Placeholders.variables(in: text) : []
    let pieces: [String] = isTemplated ? text.parts(separatedBy: "$${") : [text]
    var result: String = pieces.map { piece in
      piece.replacingSpans("${", "}") { braced($0.trimmed, context, variables, at: origin) }
    }.joined(separator: "${")
    guard replacesInText || context == .address else { return result }
    let isURL: Bool = result.hasPrefix("http://") || result.hasPrefix("https://")
    for (opening, closing) in Placeholders.styles {
      result = result.replacingSpans(opening, closing) { written in
        let name: String = String(written.trimmed.drop { $0 == "." })
        if let value = given(name, at: origin) { return value }
        return context == .address && !name.isEmpty && !MissingValue.occurs(in: name) ? missing(name, at: origin) : nil
      }
    }
    guard context == .address else { return result }
    guard isURL else { return resolveIdentifier(result, at: origin) }
    return result.replacingSpans("<", ">") { $0.hasPrefix("missing:") ? nil : given($0, at: origin) ?? missing($0, at: origin) }
      .replacingSpans("__", "__") { given($0, at: origin) }
  }

  private static func opensPlaceholder(_ byte: UInt8) -> Bool {
    switch Unicode.Scalar(byte) {
    case "$", "{", "<", "_", "@", "%", "[": true
    default: false
    }
  }

  private func given(_ name: String, at origin: Origin?) -> String? {
    guard let value = expansion[given: name] ?? expansion.inputs.parameters[name] else { return nil }
    return expansion.charge(value.utf8.count, at: origin) ? value : ""
  }

  private func missing(_ name: String, at origin: Origin?) -> String {
    MissingValue.marker(expansion.missing(name, at: origin, "the placeholder \(Shown.text(name)) has no value"))
  }

  private func braced(_ name: String, _ context: Context, _ variables: Set<String>, at origin: Origin?) -> String? {
    if Placeholders.isReserved(name) || MissingValue.occurs(in: name) { return nil }
    if let value = PseudoParameters.value(name, in: expansion)?.text { return value }
    guard replacesInText || context == .address else { return nil }
    if let value = given(name, at: origin) { return value }
    switch context {
    case .inert: return nil
    case .setting, .address: return missing(name, at: origin)
    case .mappingTemplate:
      let root: String = name.words(allowing: "_-").first ?? ""
      return isTemplated && !variables.contains(root) && !Placeholders.reservedRoots.contains(root) ? missing(name, at: origin) : nil
    }
  }

  /// The variables that a mapping template defines.
  private static func variables(in template: String) -> Set<String> {
    let directives: [String] = ["#set", "#{set}", "#foreach", "#{foreach}", "#define"]
    let tails: [String] = directives.flatMap { template.parts(separatedBy: $0).dropFirst() }
    return Set(tails.compactMap { String($0.prefix(Limits.nameBytes)).words(allowing: "_-").first } + ["velocityCount", "velocityHasNext"])
  }

  /// An ARN or an id. Its placeholders may also be bare words, such as `ACCOUNT_ID` or `YOUR_FUNCTION`.
  private func resolveIdentifier(_ text: String, at origin: Origin?) -> String {
    // A path may have parameters and percent-encoding. Lambda's URIs and other ARNs have neither.
    let hasPath: Bool = text.hasPrefix("arn:") ? text.includes(":apigateway:") && !text.includes(":lambda:path/") : text.includes("/")
    var result: String = text
    for (opening, closing) in hasPath ? [("<", ">")] : Placeholders.looseStyles {
      let shielded: [String] = result.parts(separatedBy: "${")
      result = shielded.map { piece in
        piece.replacingSpans(opening, closing) { name in
          if name.hasPrefix("missing:") || MissingValue.occurs(in: name) { return nil }
          let isName: Bool = "<[{".contains(opening) || name.isWord(allowing: "_.") && name == name.uppercased()
          return given(name, at: origin) ?? (isName ? missing(name, at: origin) : nil)
        }
      }.joined(separator: "${")
    }
    guard result.hasPrefix("arn:") || !hasPath && !MissingValue.occurs(in: result) else { return result }
    // The colon of a marker separates no fields.
    var fields: [String] = []
    for part in result.parts(separatedBy: ":") {
      if fields.last?.hasSuffix("<missing") == true { fields[fields.count - 1] += ":" + part } else { fields.append(part) }
    }
    for index in fields.indices where !MissingValue.occurs(in: fields[index]) {
      let distance: Int? = [3, 4].first { index >= $0 && fields[index - $0].hasSuffix("arn") && fields[index - $0 + 1].hasPrefix("aws") }
      let isAccount: Bool = distance == 4 && fields[index - 2] != "apigateway"
      fields[index] = fields[index].parts(separatedBy: "/").map { word in
        let name: String = word.after("$") ?? word
        guard name.isWord(allowing: "_-") else { return word }
        let isRegion: Bool = distance == 3 && !(word.last?.isNumber ?? false)
        let isStandIn: Bool =
          name != word && word != "$LATEST" && word != "$default" || word.uppercased().hasPrefix("YOUR_")
          || word.uppercased().hasPrefix("YOUR-")
        guard isStandIn || isRegion || isAccount && word != "aws" && !word.allSatisfy(\.isNumber) else { return word }
        // A template's own function has such a name if its service is called `your-project`.
        let mayBeDeclared: Bool = !replacesInText && word.hasPrefix("your") && fields[..<index].last == "function"
        return given(name, at: origin) ?? (mayBeDeclared ? word : missing(name, at: origin))
      }.joined(separator: "/")
    }
    return fields.joined(separator: ":")
  }
}
