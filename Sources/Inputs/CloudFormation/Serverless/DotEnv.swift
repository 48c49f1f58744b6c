// Parses `.env` files.

enum DotEnv {
  /// The assignments in order. A quoted value may span lines, and `${NAME}` is replaced outside single quotes.
  /// - Parameter lookUp: the value of a name that the file has not assigned.
  static func parse(_ text: String, in expansion: Expansion, lookUp: (String) -> String?) -> [(name: String, value: String)] {
    var values: OrderedMap<String> = OrderedMap()
    var rest: Substring = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).joined(separator: "\n")[...]
    while !rest.isEmpty {
      let head: Substring = rest.prefix { $0 != "=" && $0 != "\n" }
      let name: String = (String(head).trimmed.after("export ") ?? String(head)).trimmed
      rest = rest[head.endIndex...]
      defer { rest = rest.drop { $0 != "\n" }.dropFirst() }
      guard rest.first == "=", name.isWord(allowing: "_") else { continue }
      rest = rest.dropFirst().drop { $0 == " " || $0 == "\t" }
      let quote: Character? = rest.first.flatMap { "'\"`".contains($0) ? $0 : nil }
      var value: String = String(rest.prefix { $0 != "#" && $0 != "\n" }).trimmed
      if let quote,
        let end = rest[..<(rest.firstIndex(of: "\n") ?? rest.endIndex)].dropFirst().split(separator: " #", maxSplits: 1).first?
          .lastIndex(of: quote) ?? rest.dropFirst().firstIndex(of: quote)
      {
        (value, rest) = (String(rest[..<end].dropFirst()), rest[end...])
      }
      if quote == "\"" { value = value.replacingAll("\\n", with: "\n") }
      if quote != "'" {
        value = value.replacingSpans("${", "}") { other in
          let found: String = values[other] ?? lookUp(other) ?? ""
          return expansion.charge(found.utf8.count, at: nil) ? found : ""
        }
      }
      values.set(name, value)
    }
    return values.entries
  }
}
