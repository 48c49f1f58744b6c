// Compares every section, resource and event of a stack with `PropertyTable`, so that no property is skipped unnoticed.
import APIModel
import Runtime

/// Reports unknown, repeated, misplaced and mistyped properties. What could hide a protection is an error, and the rest a warning.
///
/// Each check returns its errors as doubts, which block the routes concerned. Unresolved values are left to the readers.
final class PropertyAudit {
  /// Warnings beyond this number are left out, so that they alone never refuse a template.
  private static let warningsMax: Int = 200
  /// What a search for a near miss takes from the budget of the expansion.
  private static let searchWeight: Int = 2_048
  private static let resourceTypes: [String] =
    PropertyTable.shared.audited.keys.filter { $0.contains(":") && !$0.contains(".") && !$0.hasPrefix("Event::") }.sorted()
  /// The services in which an unknown type may be a misspelled protection.
  private static let guardedServices: Set<String> = ["ApiGateway", "ApiGatewayV2", "Serverless", "Lambda", "IAM", "WAFv2", "WAFRegional"]
  private static let eventTypes: [String] =
    PropertyTable.shared.sections.keys.filter { !$0.contains(".") }.compactMap { $0.after("Event::") }.sorted()

  private let stack: Stack
  private let table: PropertyTable = PropertyTable.shared
  private var warnings: Set<String> = []
  private var noticed: Set<String> = []
  /// False in a file, and for a resource that exists elsewhere.
  private lazy var reportsRecorded: Bool = expansion.inputs.isUploaded
  private lazy var hasProtection: Bool =
    stack.templates.contains { ProtectionSigns.holdsProtection($0.root) }
    || stack.allResources.contains { ProtectionSigns.holdsProtection($0.properties) }

  private var expansion: Expansion { stack.expansion }

  /// Checks the sections and resources. Events are checked when they are collected.
  init(_ stack: Stack) {
    self.stack = stack
    for template in stack.templates {
      var doubts: [String] = check(template.root, at: "Template") + check(template.globals, at: "Globals")
      if !template.globals.isMap, !template.globals.isNull { doubts += reject("Globals", template.globals, "must be a map") }
      for (name, section) in template.globals.members { doubts += check(section, at: "Serverless::" + name) }
      template.distrust(doubts)
    }
    for resource in stack.allResources where !resource.existence.isFalse {
      let existsElsewhere: Bool = resource.isBound || expansion.inputs.companionAlarmIDs.contains(resource.id)
      reportsRecorded = expansion.inputs.isUploaded && !existsElsewhere
      defer { reportsRecorded = expansion.inputs.isUploaded }
      resource.flaws = check(resource.written, at: "Resource")
      if let path = resource.type.after("AWS::"), table.sections[path]?.isConditional == false {
        // Functions and roles have no protections of their own, and are evaluated only where they are needed.
        let isPartOfAPI: Bool = path.includes("Api") || path.hasPrefix("WAF")
        resource.flaws += check(resource.properties, at: path) { isPartOfAPI ? resource[$0] : resource.properties[$0] }
      } else {
        resource.template.distrust(checkUnknownType(of: resource))
      }
    }
  }

  /// - Parameter entry: evaluated.
  func check(event entry: Node, named name: String) -> [String] {
    let doubts: [String] = check(entry, at: "Event")
    guard let type = entry["Type"].knownText else { return doubts }
    if table.sections["Event::" + type] != nil { return doubts + check(entry["Properties"], at: "Event::" + type) }
    guard hidesProtection(entry) || ProtectionSigns.isProtection(name, entry) else { return doubts }
    let hint: String = NearMiss.nearest(to: type, among: PropertyAudit.eventTypes).map { "; did you mean \($0)?" } ?? ""
    return doubts + reject("Type", entry["Type"], "is not an event type, and skipping the event could leave routes open\(hint)")
  }

  /// The type that a misspelled one stands for. Real types can be near too: `MSK::Topic` and `SNS::Topic`, or names that add `V2`.
  static func intendedType(of written: String) -> String? {
    let known: [String] = (resourceTypes + DataResourceKind.writtenTypes).map { "AWS::" + $0 }
    guard written.uppercased().hasPrefix("AWS"), !known.contains(written) else { return nil }
    let parts: [String] = written.split(separator: ":").map(String.init)
    if let same = known.first(where: { $0.lowercased() == parts.joined(separator: "::").lowercased() }) { return same }
    guard parts.count == 3 else { return nil }
    let services: Set<String> = PropertyTable.shared.services
    guard let service = services.contains(parts[1]) ? parts[1] : NearMiss.nearest(to: parts[1], among: services.sorted()) else {
      return nil
    }
    let prefix: String = "AWS::\(service)::"
    // One slip removes and inserts at most a letter each. With more, it may be a type that AWS has added since.
    let names: [String] = known.compactMap { $0.after(prefix) }
      .filter { abs($0.count - parts[2].count) <= 1 && $0.lowercased().difference(from: parts[2].lowercased()).count <= 2 }
    return (names.contains(parts[2]) ? parts[2] : NearMiss.nearest(to: parts[2], among: names)).map { prefix + $0 }
  }

  /// Resources of other services and custom resources are skipped. A type that nearly spells one of ours may carry a protection.
  private func checkUnknownType(of resource: Resource) -> [String] {
    let parts: [String] = resource.type.parts(separatedBy: "::")
    let ours: [String] = PropertyAudit.resourceTypes
    let isForeign: Bool = parts.count == 3 && parts[0] == "AWS" && table.services.contains(parts[1])
    guard parts[0] != "Custom", !isForeign || PropertyAudit.guardedServices.contains(parts[1]) else { return [] }
    expansion.charge(PropertyAudit.searchWeight, at: resource.origin)
    let path: String = parts.suffix(2).joined(separator: "::")
    let near: String? = ours.contains(path) ? path : NearMiss.nearest(to: path, among: ours)
    let hint: String = near.map { "; did you mean AWS::\($0)?" } ?? ""
    if expansion.inputs.isUploaded, resource.type.hasPrefix("AWS::ApiGateway") {
      return reject("Type", resource.written["Type"], "is \(Shown.text(resource.type)), which is not a resource type\(hint)")
    }
    guard near != nil || parts.count < 3 || isForeign && parts[1] != "WAFv2" && parts[1] != "WAFRegional" else { return [] }
    let isProtection: Bool = near?.hasPrefix("WAF") == true || ProtectionSigns.isProtection(resource.localID, resource.written)
    guard isProtection || hidesProtection(resource.written) else { return [] }
    return reject("Type", resource.written["Type"], "is not a resource type, and skipping the resource could leave routes open\(hint)")
  }

  // MARK: Maps

  /// - Parameter evaluated: gives the value of a member, for a map whose members are evaluated on demand.
  private func check(_ map: Node, at path: String, evaluated: ((String) -> Node)? = nil) -> [String] {
    guard let section = table.sections[path] else { return [] }
    var doubts: [String] = []
    var seen: [String: Node] = [:]
    for (name, written) in map.members where !MacroExpander.isMacro(name) && !expansion.isRefused {
      if let earlier = seen.updateValue(written, forKey: name), earlier.json != written.json {
        let isLost: Bool = hidesProtection(Node(.map([(name, earlier)])))
        let step: String = written.isMap ? "; merge the two into one" : isLost ? "; remove one" : ""
        doubts += report(name, written, isError: isLost, "appears twice" + (isLost ? ", which could drop a protection" : "") + step)
      }
      guard let property = section.properties[name] ?? section.properties["*"] else {
        doubts += checkUnknown(name, written, in: section, at: path)
        continue
      }
      let isFree: Bool = section.properties[name] == nil
      let inner: String = path + "." + (isFree ? "*" : name)
      if property.role == .noticed, noticed.insert(inner).inserted {
        let instead: String = name == "AuthorizerResultTtlInSeconds" ? "; write Identity.ReauthorizeEvery" : ""
        warn(name, written, "has no effect here" + instead)
      }
      if name == "Connectors", path == "Resource", expansion.inputs.companionRoles != nil { continue }
      if property.role == .recorded, reportsRecorded, !ProtectionSigns.isOff(written), noticed.insert(inner).inserted {
        warn(name, written, "is only recorded, and has no effect here")
      }
      if property.kinds == "x" { continue }
      if [.ignored, .noticed, .recorded].contains(property.role) {
        doubts += findStrays(in: written, isClosed: property.kinds.contains("o"))
      } else if written.isNull {
        doubts += checkEmpty(name, written, property, at: path)
      } else {
        doubts += check(name, evaluated?(name) ?? written, property, isFree: isFree, at: inner)
      }
    }
    return doubts
  }

  private func checkUnknown(_ name: String, _ value: Node, in section: PropertyTable.Section, at path: String) -> [String] {
    expansion.charge(PropertyAudit.searchWeight, at: value.origin)
    let near: String? = NearMiss.nearest(to: name, among: section.names)
    let isNamedLikeOne: Bool =
      switch near.flatMap({ section.properties[$0]?.role }) {
      case .protects?, .refused?: true
      case .checked?: !value.items.contains(where: \.isMap) || Evaluator.call(in: value) != nil
      case .links?: hasProtection
      case .implemented?, .ignored?, .noticed?, .recorded?: false
      case nil: ProtectionSigns.suggestsProtection(name)
      }
    let isError: Bool =
      section.isClosed || isNamedLikeOne && !ProtectionSigns.isOff(value) || hidesProtection(Node(.map([(name, value)])))
    guard isError || !section.isSkipped else { return [] }
    let home: String? = section.names.first { table.sections["\(path).\($0)"]?.properties[name] != nil }
    let choices: String = section.isClosed && section.names.count <= 12 ? " (known: \(section.names.sorted().joined(separator: ", ")))" : ""
    let correction: String = isError ? "; correct or remove it" + choices : ""
    let hint: String =
      home.map { "; move it under \($0)" } ?? near.map { "; did you mean \($0)?" }
      ?? (path == "Resource" || path == "Event" ? "; properties belong under Properties" : correction)
    // SAM ignores a misspelled cache time too, and the authorizer still runs.
    if isError, path.includes("Auth.Authorizers"), value.integer != nil, name.includes("Ttl") || name.hasPrefix("Reauthorize") {
      expansion.besideRoutes(if: true) { _ = reject(name, value, "is not a known property; write Identity.ReauthorizeEvery") }
      return []
    }
    let effect: String = isError ? "ignoring it could leave routes open" : "it is ignored"
    return report(name, value, isError: isError, "is not a known property, and \(effect)\(hint)")
  }

  /// SAM takes an empty property as absent. CloudFormation refuses it.
  private func checkEmpty(_ name: String, _ value: Node, _ property: PropertyTable.Property, at path: String) -> [String] {
    if property.role == .links, property.kinds == "t", hasProtection { return reject(name, value, "has no value") }
    guard property.role == .protects else { return [] }
    let isSAM: Bool = path.hasPrefix("Serverless::") || path.hasPrefix("Event::")
    return report(name, value, isError: !isSAM, "has no value, so it protects nothing")
  }

  // MARK: Values

  private func check(_ name: String, _ value: Node, _ property: PropertyTable.Property, isFree: Bool, at path: String) -> [String] {
    // An endpoint's `Type` may be written as a list, but must name a type. Only `Types` may be empty.
    let lacksType: Bool = path.hasSuffix(".EndpointConfiguration.Type") && value.isList && value.items.isEmpty
    guard fits(value, property), !lacksType else {
      // SAM takes any text as the constraints of a parameter. Only `true` says that it is required.
      let isIdle: Bool = path.hasSuffix(".RequestParameters.*") && property.kinds == "o" && value.text != nil && value.flag != true
      let isGuard: Bool = property.role == .protects || property.role == .checked || property.role == .links && hasProtection && !isIdle
      let isError: Bool = isGuard || ProtectionSigns.holdsProtection(value) || isFree && ProtectionSigns.isProtection(name, value)
      return report(name, value, isError: isError, "must be \(expectation(property))")
    }
    if table.sections[path] != nil { return maps(in: value).flatMap { check($0, at: path) } }
    if isFree, isStray(name, value) { return reject(name, value, "is a protection, which has no effect in this place") }
    return property.kinds.contains("x") ? [] : findStrays(in: value, isClosed: false)
  }

  private func maps(in value: Node) -> [Node] {
    value.isList ? value.items.flatMap(maps(in:)) : value.isMap && Evaluator.call(in: value) == nil ? [value] : []
  }

  /// A single value passes for a list of one, as the readers take it.
  private func fits(_ value: Node, _ property: PropertyTable.Property) -> Bool {
    let kinds: String = property.kinds
    if kinds.isEmpty || value.isNull || Evaluator.call(in: value) != nil { return true }
    if kinds == "lo", value.isList, value.items.contains(where: { $0.isList && !$0.items.isEmpty }) { return false }
    if value.isList { return kinds == "l" || kinds.contains("l") && value.items.allSatisfy { fits($0, property) } }
    // An include that is absent leaves a map in doubt, whatever it would have been.
    guard let text = value.text else { return kinds.contains("m") || kinds.contains("o") || value.members.isEmpty && !value.doubts.isEmpty }
    if MissingValue.occurs(in: text) || kinds.contains("f") && value.flag != nil || kinds.contains("n") && value.number != nil {
      return true
    }
    return kinds.contains("t") && (property.words.isEmpty || property.words.contains { $0.lowercased() == text.lowercased() })
  }

  private func expectation(_ property: PropertyTable.Property) -> String {
    guard property.words.isEmpty else { return "one of " + property.words.joined(separator: ", ") }
    let names: [Character: String] = ["t": "a string", "f": "true or false", "n": "a number", "m": "a map", "o": "a map"]
    let single: String = property.kinds.compactMap { names[$0] }.distinct.joined(separator: " or ")
    return property.kinds.contains("l") ? "a list in which each item is \(single)" : single
  }

  /// Finds protections that are indented into a value whose content is free or is not read, such as `Tags`.
  private func findStrays(in value: Node, isClosed: Bool) -> [String] {
    if value.isList { return value.items.flatMap { findStrays(in: $0, isClosed: isClosed) } }
    return value.members.flatMap { (name: String, child: Node) -> [String] in
      guard ProtectionSigns.isProtection(name, child) else { return findStrays(in: child, isClosed: false) }
      // A variable or a tag may have any name.
      let isError: Bool = isClosed || isStray(name, child)
      guard isError || name.includes("Authoriz") || name == "ApiKeyRequired" else { return [] }
      return report(name, child, isError: isError, "is the name of a protection, which has no effect in this place")
    }
  }

  private func isStray(_ name: String, _ value: Node) -> Bool {
    ProtectionSigns.names.contains(name)
      && value.members.contains { ProtectionSigns.isProtection($0.name, $0.value) || $0.value.text == "PRIVATE" }
  }

  private func hidesProtection(_ value: Node) -> Bool {
    ProtectionSigns.holdsProtection(value) || ProtectionSigns.holdsLink(value) && hasProtection
  }

  // MARK: Findings

  /// The member with the names that lead to it in its file, such as `Resources.Api.Properties.Auth`.
  private func place(_ name: String, _ value: Node) -> String {
    let tokens: [String] = value.origin?.pointer.tokens ?? []
    let way: [String] = tokens.lastIndex(of: name).map { Array(tokens[...$0]) } ?? [name]
    return way.suffix(12).map { Shown.text($0) }.joined(separator: ".")
  }

  private func report(_ name: String, _ value: Node, isError: Bool, _ message: String) -> [String] {
    if isError { return reject(name, value, message) }
    warn(name, value, message)
    return []
  }

  private func reject(_ name: String, _ value: Node, _ message: String) -> [String] {
    let doubts: [String] = [expansion.mistake(at: value.origin, "\(place(name, value)) \(message)")]
    expansion.demand(doubts)
    return doubts
  }

  private func warn(_ name: String, _ value: Node, _ message: String) {
    guard warnings.count <= PropertyAudit.warningsMax else { return }
    let text: String = "\(place(name, value)) \(message)"
    guard warnings.insert(text).inserted else { return }
    let isLast: Bool = warnings.count > PropertyAudit.warningsMax
    expansion.warn(at: value.origin, isLast ? "more properties are ignored; only the first \(PropertyAudit.warningsMax) are listed" : text)
  }
}
