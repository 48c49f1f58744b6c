// The properties that a template may have: AWS's names and types, joined with what this gateway does with each.

/// Parsed on first use from `PublishedProperties` and `PropertyRoles`.
///
/// Both texts are rows with `;` between them. A path names a map: a resource type without `AWS::`, or `Event::TYPE`, followed by
/// property names with dots. `*` stands for a name that the user chooses, and a list has the path of its items.
/// A published row is a path and its properties. A row of roles is several paths, then roles with a colon, each with its properties.
/// A property is `NAME`, `NAME:KINDS` or `NAME:KINDS=WORD|WORD`. The kinds are `t` text, `f` flag, `n` number, `l` list, `o` map with
/// known names, `m` map with free names, and `x` content that its own reader checks. Kinds in a row of roles replace the published ones.
struct PropertyTable: Sendable {
  enum Role: String, Sendable {
    case implemented
    /// Implemented, and it restricts callers. Its name is recognized wherever it is misplaced.
    case protects
    /// Implemented, and part of a protection. Its name is too common to be recognized elsewhere.
    case checked
    /// Implemented, and it decides where protections apply. A mistake in it is an error only in a stack that has a protection.
    case links
    /// Has no effect here, and a user would not notice.
    case ignored
    /// Has no effect here, and gets a warning.
    case noticed
    /// Has no effect here. It gets a warning in the events of a deployed stack, but none in a file.
    case recorded
    /// Its reader reports it as unsupported.
    case refused
  }

  struct Property: Sendable {
    var role: Role = .ignored
    /// Empty if any value is valid.
    var kinds: String = ""
    /// Empty if any text is valid.
    var words: [String] = []
  }

  /// The properties of one map.
  struct Section: Sendable {
    var properties: [String: Property] = [:]
    /// Every unknown name is an error.
    var isClosed: Bool = false
    /// The resource or event has no effect here as a whole.
    var isSkipped: Bool = false
    /// Only some resources of the type are created here, so `IdleProperties` checks them and `PropertyAudit` does not.
    var isConditional: Bool = false

    var names: [String] { properties.keys.sorted() }
  }

  static let shared: PropertyTable = PropertyTable(published: PublishedProperties.text, roles: PropertyRoles.text)

  private(set) var sections: [String: Section] = [:]
  /// The second parts of all resource types, such as `DynamoDB`.
  private(set) var services: Set<String> = []
  private var published: [String: [String: Property]] = [:]

  init(published publishedText: String, roles: String) {
    for row in PropertyTable.rows(publishedText) {
      // A section of `Globals` has the properties of its resource type.
      let path: String = row[0].after("Globals.").map { "Serverless::" + $0 } ?? row[0]
      for (name, property) in row.dropFirst().map(PropertyTable.property) { published[path, default: [:]][name] = property }
    }
    services = Set((published.removeValue(forKey: "Services") ?? [:]).keys)
    for row in PropertyTable.rows(roles) {
      let start: Int = row.firstIndex { $0.hasSuffix(":") } ?? row.count
      for path in row[..<start] { classify(row[start...], at: path) }
    }
  }

  private mutating func classify(_ tokens: ArraySlice<String>, at path: String) {
    var section: Section = sections[path] ?? Section()
    var role: Role = .ignored
    for token in tokens {
      if token == "closed:" {
        section.isClosed = true
      } else if token == "conditional:" {
        section.isConditional = true
      } else if token == "skipped:" {
        section = Section(properties: (published[path] ?? [:]).mapValues { _ in Property(kinds: "x") }, isSkipped: true)
      } else if token.hasSuffix(":") {
        guard let next = Role(rawValue: String(token.dropLast())) else { preconditionFailure("\(path) has the unknown role \(token)") }
        role = next
      } else {
        let (name, given): (String, Property) = PropertyTable.property(token)
        var property: Property = given.kinds.isEmpty ? published[path]?[name] ?? given : given
        property.role = role
        section.properties[name] = property
      }
    }
    sections[path] = section
  }

  private static func rows(_ text: String) -> [[String]] {
    text.replacingAll("\n", with: " ").parts(separatedBy: ";").map { row in row.parts(separatedBy: " ").filter { !$0.isEmpty } }
  }

  private static func property(_ token: String) -> (String, Property) {
    let halves: [String] = token.parts(separatedBy: "=")
    let head: [String] = halves[0].parts(separatedBy: ":")
    return (head[0], Property(kinds: head.count > 1 ? head[1] : "", words: halves.count > 1 ? halves[1].parts(separatedBy: "|") : []))
  }

  func section(ofType type: String) -> Section? { sections[type.after("AWS::") ?? type] }

  /// The sections that apply to every resource of their type.
  var audited: [String: Section] { sections.filter { !$0.value.isConditional } }

  /// The names that have this role in any audited section.
  func names(withRole role: Role) -> Set<String> {
    Set(audited.values.flatMap { section in section.properties.filter { $0.value.role == role }.keys }).subtracting(["*"])
  }

  /// The published properties without a role. What is ignored or refused as a whole needs none for its parts.
  var unclassified: [String] {
    published.filter { !$0.key.includes(".") }.keys.sorted().flatMap(unclassified(below:))
  }

  private func unclassified(below path: String) -> [String] {
    (published[path] ?? [:]).keys.sorted().flatMap { (name: String) -> [String] in
      guard let property = sections[path]?.properties[name] ?? sections[path]?.properties["*"] else { return ["\(path).\(name)"] }
      let isWhole: Bool =
        [.ignored, .noticed, .recorded, .refused].contains(property.role) || !property.kinds.contains { "om".contains($0) }
      return isWhole ? [] : unclassified(below: "\(path).\(name)")
    }
  }
}
