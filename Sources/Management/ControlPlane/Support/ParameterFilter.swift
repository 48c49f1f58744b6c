// One filter of a Parameter Store listing.
import Runtime

struct ParameterFilter {
  /// Of filters in a call, and of their values together.
  private static let countMax: Int = 50
  private static let members: Set<String> = ["Type", "KeyId", "Tier", "DataType"]

  private let key: String
  private let option: String
  private let values: [String]

  static func all(_ filters: [JSONValue]) throws -> [ParameterFilter] {
    guard filters.reduce(0, { $0 + max($1[at: "Values"].elements.count, 1) }) <= countMax else {
      throw StoredParameter.invalid("The filters have at most \(countMax) values together.")
    }
    return try filters.map(ParameterFilter.init)
  }

  private init(json: JSONValue) throws {
    (key, values) = (json.string("Key"), json[at: "Values"].strings)
    guard ["Name", "Path"].contains(key) || ParameterFilter.members.contains(key) || key.hasPrefix("tag:") else {
      throw ControlError(400, "InvalidFilterKey", "Parameters cannot be filtered by \(Shown.text(key)) here.")
    }
    let options: [String] = key == "Path" ? ["OneLevel", "Recursive"] : ["Equals", "BeginsWith", "Contains"]
    option = json[text: "Option"] ?? options[0]
    guard options.contains(option) else {
      throw ControlError(400, "InvalidFilterOption", "Option must be \(options.joined(separator: " or ")).")
    }
    guard key != "Path" || !values.isEmpty && values.allSatisfy({ $0.hasPrefix("/") }) else {
      throw StoredParameter.invalid("Path must begin with /.")
    }
  }

  /// - Parameter name: without its first slash.
  func admits(name: String) -> Bool {
    guard key == "Path" else { return key != "Name" || matches(name) || matches("/" + name) }
    return values.contains { path in
      let folder: Substring = (path.hasSuffix("/") ? path : path + "/").dropFirst()
      return name.hasPrefix(folder) && (option == "Recursive" || !name.dropFirst(folder.count).contains("/"))
    }
  }

  func admits(_ parameter: StoredParameter) -> Bool {
    guard key.hasPrefix("tag:") else { return !ParameterFilter.members.contains(key) || matches(parameter.latest.json.string(key)) }
    return parameter.tags.elements.map(ResourceTag.init(json:)).contains { "tag:" + $0.key == key && matches($0.value) }
  }

  private func matches(_ text: String) -> Bool {
    values.isEmpty || values.contains { option == "Equals" ? text == $0 : option == "BeginsWith" ? text.hasPrefix($0) : text.contains($0) }
  }
}
