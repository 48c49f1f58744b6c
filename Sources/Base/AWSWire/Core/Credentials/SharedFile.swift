// Parses AWS's shared `config` and `credentials` files (AWS SDKs and Tools Reference Guide, "Shared config and credentials files").

struct SharedFile: Sendable, Equatable {
  /// Settings by section and lower-case key. A key that is indented below `lambda =` is stored as `lambda.KEY`.
  private(set) var sections: [String: [String: String]] = [:]

  init() {}

  /// Errors give the line's number but not its text, which may be a secret.
  init(_ text: String, path: String) throws(AWSFailure) {
    var section: String?
    var parent: (key: String, indent: Int)?
    let lines: [Substring] = text.drop { $0 == "\u{FEFF}" }.split(omittingEmptySubsequences: false) { $0 == "\n" || $0 == "\r\n" }
    for (index, raw) in lines.enumerated() {
      let line: String = AWSText.trimmed(raw)
      if line.isEmpty || line.hasPrefix("#") || line.hasPrefix(";") { continue }
      if line.hasPrefix("["), let end = line.firstIndex(of: "]") {
        let name: String = line[..<end].dropFirst().filter { $0 != "\"" }.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        (section, parent) = (name, nil)
        if sections[name] == nil { sections[name] = [:] }
        continue
      }
      guard let section, let separator = line.firstIndex(where: { $0 == "=" || $0 == ":" }) else {
        throw AWSFailure("\(path):\(index + 1): expected `[section]`, or `key = value` below a section")
      }
      let (key, value): (String, String) = (
        AWSText.trimmed(line[..<separator]).lowercased(), AWSText.trimmed(line[separator...].dropFirst())
      )
      let indent: Int = raw.prefix(while: \.isWhitespace).count
      if let parent, indent > parent.indent {
        sections[section]?["\(parent.key).\(key)"] = value.isEmpty ? nil : value
      } else {
        parent = value.isEmpty ? (key, indent) : nil
        sections[section]?[key] = value.isEmpty ? nil : value
      }
    }
  }
}
