// Checks the names, types and bounds in a WAF resource or call against AWS's model, and converts it to the spelling of AWS's API.
import Runtime

/// The table has rows with `;` between them. A row is a shape's name, its type, and then:
/// for `object` its members as `NAME` or `NAME=SHAPE`, with `!` before a required one; for `enum` its words; for the others the least
/// and the greatest size or value, followed by the shapes of a collection's parts or the punctuation that a string may have.
public enum WAFSchema: Sendable {
  /// `SearchString` is Base64.
  case api
  /// `SearchString` is plain text, and `SearchStringBase64` can replace it.
  case template
  /// As `template`. `VisibilityConfig` and `TextTransformations` have defaults.
  case configuration

  private static let depthMax: Int = 48
  private static let aliases: [String: String] = ["Arn": "ARN", "name": "Name", "SearchStringBase64": "SearchString"]
  private static let rows: [String: [String]] = Dictionary(
    uniqueKeysWithValues: PublishedWAFShapes.text.utf8.split(separator: UInt8(ascii: ";")).map { row in
      let words: [String] = row.split { $0 <= 0x20 }.map { String(decoding: $0, as: UTF8.self) }
      return (words[0], Array(words.dropFirst()))
    })

  public static func has(shape: String) -> Bool { rows[shape] != nil }

  /// - Parameter shape: a name in AWS's model, such as `WebACL` or `CreateIPSetRequest`.
  public func normalized(_ value: JSONValue, as shape: String, at path: [String] = []) throws(WAFError) -> JSONValue {
    guard let row = WAFSchema.rows[shape] else { preconditionFailure("AWS's model has no shape \(shape)") }
    guard path.count < WAFSchema.depthMax else { throw WAFError(path: path, reason: "is nested over \(WAFSchema.depthMax) levels deep") }
    switch row[0] {
    case "object":
      let isBarePattern: Bool = shape == "Regex" && value.objectValue == nil
      return try object(isBarePattern ? ["RegexString": value] : value, row.dropFirst(), shape: shape, at: path)
    case "list":
      guard let items = value.arrayValue else { throw WAFError(path: path, reason: "must be a list") }
      try WAFSchema.require(items.count, within: row, "must have", " items", at: path)
      return .array(try items.indices.map { index throws(WAFError) in try normalized(items[index], as: row[3], at: path + ["\(index)"]) })
    case "map":
      return .object(
        try WAFSchema.members(of: value, at: path).map { member throws(WAFError) in
          _ = try normalized(.string(member.name), as: row[3], at: path + [member.name])
          return JSONMember(member.name, try normalized(member.value, as: row[4], at: path + [member.name]))
        })
    case _: return try scalar(value, row, at: path)
    }
  }

  private func object(_ value: JSONValue, _ words: ArraySlice<String>, shape: String, at path: [String]) throws(WAFError) -> JSONValue {
    let known: [(name: String, shape: String, isRequired: Bool)] = words.map { word in
      let parts: [Substring] = word.drop { $0 == "!" }.split(separator: "=")
      return (String(parts[0]), String(parts[parts.count - 1]), word.hasPrefix("!"))
    }
    var result: JSONValue = [:]
    for member in try WAFSchema.members(of: value, at: path) {
      let (name, place): (String, [String]) = (WAFSchema.aliases[member.name] ?? member.name, path + [member.name])
      guard let entry = known.first(where: { $0.name == name }) else {
        throw WAFError(path: place, reason: "is not a field of \(shape)" + WAFSchema.hint(member.name, known.map(\.name)))
      }
      guard result[name] == nil else { throw WAFError(path: place, reason: "repeats \(name); remove one of them") }
      // AWS prints an empty description, and tools send empty lists, where the model wants the member left out.
      let isEmpty: Bool = member.value == .array([]) && !entry.isRequired || member.value == .string("") && name == "Description"
      if member.value.isNull || isEmpty { continue }
      result[at: name] = try (member.name == "SearchStringBase64" ? .api : self).normalized(member.value, as: entry.shape, at: place)
    }
    // A set of the configuration can mix IPv4 and IPv6.
    for entry in known where entry.isRequired && result[entry.name] == nil && (shape, entry.name) != ("IPSet", "IPAddressVersion") {
      let defaults: JSONValue = [
        "TextTransformations": [["Priority": 0, "Type": "NONE"]], "Capacity": JSONValue(WAFCapacity.limit),
        "VisibilityConfig": ["SampledRequestsEnabled": true, "CloudWatchMetricsEnabled": true, "MetricName": result[at: "Name"]],
      ]
      guard self == .configuration, let fallback = defaults[entry.name] else { throw WAFError(path: path, reason: "needs \(entry.name)") }
      result[at: entry.name] = fallback
    }
    return result
  }

  /// Templates and YAML do not distinguish numbers and flags from their text.
  private func scalar(_ value: JSONValue, _ row: [String], at path: [String]) throws(WAFError) -> JSONValue {
    func failure(_ reason: String) -> WAFError { WAFError(path: path, reason: reason) }
    guard value.arrayValue == nil, value.objectValue == nil, !value.isNull else { throw failure("must be a single value") }
    let text: String = value.stringValue ?? value.text()
    switch row[0] {
    case "enum":
      let words: [String] = Array(row.dropFirst())
      guard words.contains(text) else { throw failure("\"\(Shown.text(text))\" is not valid" + WAFSchema.hint(text, words)) }
    case "boolean":
      guard let flag = ScalarSpelling.flag(text) else { throw failure("must be true or false") }
      return .bool(flag)
    case "integer":
      guard let number = Double(text).flatMap({ Int(exactly: $0) }) else { throw failure("must be a whole number") }
      try WAFSchema.require(number, within: row, "must be", "", at: path)
      return JSONValue(number)
    case "timestamp":
      guard let seconds = value.doubleValue, (0..<1e10).contains(seconds) else { throw failure("must be a time in seconds since 1970") }
      return value
    case "blob":
      guard let bytes = self == .api ? Base64Text.decode(text) : Array(text.utf8) else { throw failure("must be Base64") }
      guard (1...200).contains(bytes.count) else { throw failure("must have 1 to 200 bytes") }
      return .string(Base64Text.string(bytes))
    case _:
      try WAFSchema.require(text.unicodeScalars.count, within: row, "must have", " characters", at: path)
      guard row.count < 4 || text.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || row[3].contains($0)) }) else {
        throw failure("may have only letters, digits and the characters \(row[3])")
      }
    }
    return .string(text)
  }

  private static func members(of value: JSONValue, at path: [String]) throws(WAFError) -> [JSONMember] {
    guard let members = value.objectValue else { throw WAFError(path: path, reason: "must be a map; an empty one is {}") }
    if let name = value.duplicateName { throw WAFError(path: path + [name], reason: "appears twice") }
    return members
  }

  private static func require(_ size: Int, within row: [String], _ verb: String, _ unit: String, at path: [String]) throws(WAFError) {
    guard size < Int(row[1]) ?? 0 || size > Int(row[2]) ?? .max else { return }
    throw WAFError(path: path, reason: "\(verb) \(row[2] == "*" ? "\(row[1]) or more" : "\(row[1]) to \(row[2])")\(unit)")
  }

  private static func hint(_ word: String, _ known: [String]) -> String {
    if let near = NearMiss.nearest(to: word, among: known) { return "; did you mean \(near)?" }
    return (1...16).contains(known.count) ? "; use \(known.joined(separator: ", "))" : ""
  }
}
