// `GetModelTemplate`: a mapping template that writes a sample of a model, for the user to edit.
import APIModel
import Runtime

struct ModelTemplate {
  private struct Schema: JSONRecord {
    var reference: String?
    /// A name or a list of names.
    var type: JSONValue = .null
    var values: [JSONValue] = []
    var properties: JSONValue = .null
    var items: JSONValue = .null
    var allOf: [JSONValue] = []
    var oneOf: [JSONValue] = []
    var anyOf: [JSONValue] = []
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("$ref", &reference)
      map("type", &type)
      map("enum", &values, omitEmpty: true)
      map("properties", &properties)
      map("items", &items)
      map("allOf", &allOf, omitEmpty: true)
      map("oneOf", &oneOf, omitEmpty: true)
      map("anyOf", &anyOf, omitEmpty: true)
    }
  }

  private static let depthMax: Int = 24
  /// References can repeat a schema exponentially often, so the bytes of all visited schemas are limited.
  private static let bytesMax: Int = 1 << 20

  private let models: NamedValues<APIDefinition.Model>
  private var bytes: Int = 0
  /// The references that are being expanded. One that leads back to itself becomes an empty object.
  private var open: Set<String> = []

  static func response(for model: ModelRecord, among stored: [ModelRecord]) throws -> JSONValue {
    var template = ModelTemplate(models: ModelSchemas.reachable(from: [model.name], in: stored))
    let sample: JSONValue = try template.sample(["$ref": .string(ModelSchemas.prefix + model.name)], depth: 0)
    // JSON escapes keep names and values from being read as Velocity.
    let text = String(decoding: sample.serialized(.pretty), as: UTF8.self).replacing("$", with: "\\u0024").replacing("#", with: "\\u0023")
    return ["value": .string("#set($inputRoot = $input.path('$'))\n" + text)]
  }

  private mutating func sample(_ json: JSONValue, depth: Int) throws -> JSONValue {
    bytes += json.textBytesMin + 32
    guard bytes <= ModelTemplate.bytesMax, depth <= ModelTemplate.depthMax else {
      throw ControlError.badRequest(
        "The model is too large for a template: it expands beyond \(ModelTemplate.bytesMax) bytes or \(ModelTemplate.depthMax) levels")
    }
    let schema = Schema(json: json)
    if let reference = schema.reference {
      let path: [String] = reference.trimmingPrefix(ModelSchemas.prefix).split(separator: "/").map { Patch.unescaped($0) }
      guard let model = models[path.first ?? ""], open.insert(reference).inserted else { return [:] }
      defer { open.remove(reference) }
      return try sample(model.schema[path: path.dropFirst()], depth: depth + 1)
    }
    if let value = schema.values.first { return value }
    switch schema.type.stringValue ?? schema.type.strings.first {
    case "string": return "foo"
    case "integer": return 42
    case "number": return 3.1415
    case "boolean": return true
    case "null": return .null
    case "array": return .array(try (schema.items.arrayValue ?? [schema.items]).map { try sample($0, depth: depth + 1) })
    case _: break
    }
    var members: NamedValues<JSONValue> = [:]
    for part in schema.allOf + (schema.oneOf + schema.anyOf).prefix(1) {
      let value: JSONValue = try sample(part, depth: depth + 1)
      guard let inherited = value.objectValue else { return value }
      for member in inherited { members[member.name] = .some(member.value) }
    }
    for property in schema.properties.members { members[property.name] = .some(try sample(property.value, depth: depth + 1)) }
    return members.json
  }
}
