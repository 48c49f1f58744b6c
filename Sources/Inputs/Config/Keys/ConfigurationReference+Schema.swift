// Generates docs/reference/configuration.schema.json from ConfigurationTable, for editors. The schema is more permissive than the real
// check, because it cannot express references, files or duplicate addresses.
import Runtime

extension ConfigurationReference {
  /// The text of docs/reference/configuration.schema.json (JSON Schema, draft 7, which editors of YAML know best).
  public static func jsonSchema() -> String {
    let head: JSONValue = ["$schema": "http://json-schema.org/draft-07/schema#", "title": "Tidegate configuration"]
    return head.adding(object(ConfigurationTable.root)).configurationText + "\n"
  }

  /// A value that holds `${NAME}` may stand for anything.
  private static let variable = "\\$\\{"

  private static func object(_ table: SectionTable) -> JSONValue {
    let keys = table.keys.filter { !isRefused($0) }
    let required = keys.filter(\.required).map { JSONValue.string($0.name) }
    let schema: JSONValue = [
      "type": "object", "additionalProperties": false, "properties": .object(keys.map { JSONMember($0.name, property($0)) }),
    ]
    return required.isEmpty ? schema : schema.adding(["required": .array(required)])
  }

  private static func property(_ key: KeyEntry) -> JSONValue {
    var note = key.doc
    if case .notYet = key.status { note = "Not in effect yet. " + note }
    if let fallback = key.fallback, fallback != "{}" { note += " Default: \(fallback)." }
    let description: JSONValue = ["description": .string(note)]
    return description.adding(schema(key.shape))
  }

  private static func schema(_ shape: Shape) -> JSONValue {
    switch shape {
    case .text(let form): return text(form)
    case .choice(let words, _): return choice(words)
    case .integer(let range):
      return scalar("integer").adding(["minimum": JSONValue(range.lowerBound), "maximum": JSONValue(range.upperBound)])
    case .number(let range):
      return scalar("number").adding([
        "minimum": .number(Quantities.written(range.lowerBound)), "maximum": .number(Quantities.written(range.upperBound)),
      ])
    case .flag: return scalar("boolean")
    case .duration(let zero): return quantity(Quantities.durationPattern, minimum: zero == nil ? 1 : 0, maximum: 0)
    case .size(let zero): return quantity(Quantities.sizePattern, minimum: zero == nil ? 1 : 0, maximum: nil)
    case .list(let item, let atLeast):
      let list: JSONValue = ["type": "array", "items": schema(item)]
      return atLeast > 0 ? list.adding(["minItems": JSONValue(atLeast)]) : list
    case .map(_, let item): return ["type": "object", "additionalProperties": schema(item)]
    case .section(let table): return object(table)
    case .document: return ["type": ["object", "array", "string"]]
    case .policy: return ["type": ["object", "string"]]
    case .either(let short, let table): return ["anyOf": [schema(short), object(table)]]
    case .some(let table, let atMost):
      return ["anyOf": [object(table), schema(.list(.section(table), atLeast: 1)).adding(["maxItems": JSONValue(atMost)])]]
    }
  }

  private static func scalar(_ type: String) -> JSONValue { ["type": [.string(type), "string"], "pattern": "\(variable)|^[0-9.a-z]+$"] }

  private static func quantity(_ pattern: String, minimum: Int, maximum: Int?) -> JSONValue {
    let text: JSONValue = ["type": "string", "pattern": "\(pattern)|\(variable)"]
    if let maximum, maximum < minimum { return ["anyOf": [text]] }
    var number: JSONValue = ["type": "integer", "minimum": JSONValue(minimum)]
    if let maximum { number = number.adding(["maximum": JSONValue(maximum)]) }
    return ["anyOf": [text, number]]
  }

  /// Words that look like numbers may be written without quotes.
  private static func choice(_ words: [String]) -> JSONValue {
    let values: [JSONValue] = words.map(JSONValue.string) + words.filter { Double($0) != nil }.map(JSONValue.number)
    return ["anyOf": [["enum": .array(values)], ["type": "string", "pattern": .string(variable)]]]
  }

  private static func text(_ form: TextForm) -> JSONValue {
    switch form {
    case .status, .retryCondition: ["type": ["string", "integer"]]
    case .any, .nonEmpty, .fieldValue, .name, .path, .accessLog, .certificate, .privateKey, .ticketKey, .listenAddress, .peerAddress,
      .seed, .endpoint, .network, .hostPattern, .hostName, .authority, .urlPath, .fieldName, .routeKey, .base64Key, .requestRate,
      .limitSubject, .apiKey, .sha256, .serviceURL, .collectorURL, .metricSink, .logFormat, .roleARN, .rolePattern:
      ["type": ["string", "number", "boolean"]]
    }
  }
}

extension JSONValue {
  fileprivate func adding(_ other: JSONValue) -> JSONValue { .object((objectValue ?? []) + (other.objectValue ?? [])) }
}
