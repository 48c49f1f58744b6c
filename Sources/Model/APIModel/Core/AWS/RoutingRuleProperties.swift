// A routing rule in AWS's terms, with AWS's limits (API Gateway developer guide, "Routing rules to connect API stages").
import Runtime

/// Templates and the management API both read their rules with it.
public struct RoutingRuleProperties: Equatable, Sendable {
  private enum Condition: Equatable {
    case header(name: String, glob: String)
    case basePaths([String])
  }

  private static let basePathsMax: Int = 10

  public let priority: Int
  public let target: StageReference
  /// Terraform plans a change unless it reads back what it has sent, so this stays absent and the conditions keep their order.
  private let stripsBasePath: Bool?
  private var conditions: [Condition] = []

  /// Names may start with a capital letter, and numbers and flags may be text, as in templates.
  public init(json: JSONValue) throws(StageFault) {
    guard let priority = json.member("priority").literal.flatMap({ Int($0) }), (1...1_000_000).contains(priority) else {
      throw StageFault(path: "Priority", reason: "must be a whole number from 1 to 1000000")
    }
    let actions: [JSONValue] = json.member("actions").elements
    let action: JSONValue = actions.count == 1 ? actions[0].member("invokeApi") : JSONValue.null
    try action.requireOnly(["apiId", "stage", "stripBasePath"], at: "Actions")
    guard let api = action.member("apiId").literal, let stage = action.member("stage").literal, !api.isEmpty, !stage.isEmpty else {
      throw StageFault(path: "Actions", reason: "must be one InvokeApi with an ApiId and a Stage")
    }
    self.priority = priority
    target = StageReference(api: api, stage: stage)
    stripsBasePath = action.member("stripBasePath").literal.flatMap { Bool($0.lowercased()) }
    if stripsBasePath == nil, !action.member("stripBasePath").isNull {
      throw StageFault(path: "Actions", reason: "StripBasePath must be true or false")
    }
    let tooMany = StageFault(path: "Conditions", reason: "must be a list with at most two MatchHeaders and one MatchBasePaths")
    guard let listed = json.member("conditions").arrayValue, listed.count <= 3 else { throw tooMany }
    for condition in listed { try add(condition) }
    if headers.count > 2 || conditions.count - headers.count > 1 { throw tooMany }
  }

  private mutating func add(_ condition: JSONValue) throws(StageFault) {
    try condition.requireOnly(["matchHeaders", "matchBasePaths"], at: "Conditions")
    let headers: JSONValue = condition.member("matchHeaders")
    let paths: JSONValue = condition.member("matchBasePaths")
    if headers.isNull && paths.isNull { throw StageFault(path: "Conditions", reason: "each needs MatchHeaders or MatchBasePaths") }
    if !headers.isNull { conditions.append(try RoutingRuleProperties.header(headers.member("anyOf").elements)) }
    if !paths.isNull { conditions.append(try RoutingRuleProperties.basePaths(paths.member("anyOf").elements)) }
  }

  private static func header(_ choices: [JSONValue]) throws(StageFault) -> Condition {
    func fault(_ reason: String) -> StageFault { StageFault(path: "MatchHeaders", reason: reason) }
    guard choices.count == 1, let name = choices[0].member("header").literal, let glob = choices[0].member("valueGlob").literal else {
      throw fault("AnyOf must have one Header with its ValueGlob")
    }
    let isToken: Bool = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber) || "-!#$%&'.^_`|~".contains($0) }
    guard isToken, (1...40).contains(name.utf8.count) else { throw fault("Header must be a header name of at most 40 characters") }
    guard (1...128).contains(glob.utf8.count), glob.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
      throw fault("ValueGlob must have 1 to 128 visible ASCII characters")
    }
    if glob.dropFirst().dropLast().contains("*") { throw fault("ValueGlob can have * only at its start and its end") }
    return .header(name: name, glob: glob)
  }

  private static func basePaths(_ choices: [JSONValue]) throws(StageFault) -> Condition {
    func fault(_ reason: String) -> StageFault { StageFault(path: "MatchBasePaths", reason: reason) }
    guard (1...basePathsMax).contains(choices.count) else { throw fault("AnyOf must have 1 to \(basePathsMax) base paths") }
    let paths: [String] = choices.map { $0.literal ?? "" }
    for path in paths {
      let segments: [Substring] = path.split(separator: "/")
      guard (1...128).contains(path.utf8.count), segments.count <= 16 else {
        throw fault("a base path has 1 to 128 characters and at most 16 segments")
      }
      guard DomainDefinition.pathFault(path) == nil, !segments.contains("."), !segments.contains("..") else {
        throw fault("\"\(Shown.text(path))\" is not a base path; write it like orders or orders/v2")
      }
    }
    return .basePaths(paths)
  }

  private var headers: [(name: String, value: String)] {
    conditions.compactMap { if case .header(let name, let glob) = $0 { (name, glob) } else { nil } }
  }

  /// One for each base path, the longest first.
  public var rules: [DomainDefinition.Rule] {
    var paths: [String] = [""]
    for case .basePaths(let choices) in conditions { paths = choices.sorted { $0.count > $1.count } }
    return paths.map { path in
      DomainDefinition.Rule(
        priority: priority, condition: RouteCondition(headers: headers), basePath: path, stripsBasePath: stripsBasePath == true,
        target: target)
    }
  }

  /// In the form of the management API.
  public var json: JSONValue {
    var action: JSONValue = ["apiId": .string(target.api), "stage": .string(target.stage ?? "")]
    if let stripsBasePath { action[at: "stripBasePath"] = .bool(stripsBasePath) }
    let listed: [JSONValue] = conditions.map { (condition: Condition) -> JSONValue in
      switch condition {
      case .header(let name, let glob): ["matchHeaders": ["anyOf": [["header": .string(name), "valueGlob": .string(glob)]]]]
      case .basePaths(let paths): ["matchBasePaths": ["anyOf": JSONValue(strings: paths)]]
      }
    }
    return ["actions": [["invokeApi": action]], "conditions": .array(listed), "priority": JSONValue(priority)]
  }
}

extension JSONValue {
  fileprivate var literal: String? { stringValue ?? numberText ?? boolValue.map { String($0) } }

  fileprivate func member(_ name: String) -> JSONValue { self[at: name].or(self[at: name.prefix(1).uppercased() + name.dropFirst()]) }

  /// A misspelled condition would let the rule take more requests.
  fileprivate func requireOnly(_ names: [String], at path: String) throws(StageFault) {
    for member in members where !names.contains(member.name.prefix(1).lowercased() + member.name.dropFirst()) {
      throw StageFault(path: path, reason: "\"\(Shown.text(member.name))\" is not a known property")
    }
  }
}
