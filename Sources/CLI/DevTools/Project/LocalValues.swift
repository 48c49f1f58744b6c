// Values that `tidegate dev` makes up where neither the user nor the local server has one.
import APIModel
import Builds
import CloudFormation
import Config
import Foundation
import Runtime

/// They are for functions' variables and for data resources, not for an API's access rules.
struct LocalValues {
  private let inventory: StackInventory
  private let template: String
  private let fileAdvice: (String) -> String
  /// The logical ids of resources that exist neither in the gateway nor in the local server.
  private let foreign: Set<String>
  /// The shell variables, parameters and secrets that get a placeholder, as in `ProjectStack.needs`.
  private let unset: [String: String]
  /// The names that `filling` has replaced.
  private var replaced: Set<String> = []

  /// - Parameter sources: the prefixes of further names that get a placeholder, such as `env:`.
  /// - Parameter fillsOptions: false while a Compose file may still supply them.
  init(_ stack: ProjectStack, replacing sources: [String] = [], fillsOptions: Bool = true) {
    inventory = stack.inventory
    template = stack.settings.template
    fileAdvice = stack.fileAdvice
    unset = (sources.isEmpty ? [:] : stack.needs).filter {
      let option: String? = fillsOptions ? stack.inventory.unsetOptions[$0.key] : nil
      return (option != nil || sources.contains(where: $0.value.hasPrefix))
        && LocalValues.deploymentSetting(option ?? $0.key, region: "") == nil
    }
    foreign = Set(inventory.resources.filter { DataResource($0, stack: "") == nil }.map(\.logicalID))
  }

  func warnings(for subject: String, where isShown: (String) -> Bool = { _ in true }) -> [String] {
    replaced.map { inventory.unsetOptions[$0] ?? $0 }.filter(isShown).sorted().map {
      let reason: String = LocalValues.isSetting($0) || $0.hasPrefix("file(") ? "is not set" : "exists only at AWS"
      let step: String = serverStep(for: $0) ?? "set it with --value" + fileAdvice($0)
      return "\(Shown.text($0)) \(reason), so \(subject) get a placeholder; \(step)"
    }
  }

  /// For the address or the secret of a database.
  func serverStep(for name: String) -> String? {
    let type: String = inventory.resources.first { (name + ".").hasPrefix($0.logicalID + ".") && $0.properties != .null }?.type ?? ""
    let start: String = "`dev` runs no database, so start yours and pass"
    if type.hasSuffix("::SecretTargetAttachment") || name.hasSuffix(".MasterUserSecret.SecretArn") {
      let command: String = "aws secretsmanager create-secret --name \(Shown.text(name.lowercased())).invalid"
      return "\(start) --setup '\(command) --secret-string file://db.json', with its host, port, dbname, username and password in db.json"
    }
    let isDatabase: Bool = ["RDS", "DocDB", "ElastiCache", "Neptune", "Redshift"].contains { type.hasPrefix("AWS::\($0)::") }
    return isDatabase && name.lowercased().contains("endpoint") ? "\(start) --value \(Shown.text(name))=..." : nil
  }

  /// For a parameter without a default. Nil if its value could decide who may call an API, unless it only selects the stage.
  /// - Parameter address: that of a local queue or topic, if the name asks for one.
  func value(ofParameter name: String, address: String?) -> String? {
    guard let declaration = inventory.parameters.first(where: { $0.name == name })?.value,
      declaration["Type"]?.stringValue?.hasPrefix("AWS::SSM") != true
    else { return nil }
    if LocalValues.isStage(name), declaration["MinLength"] == .none {
      let allowed: [String] = declaration["AllowedValues"]?.arrayValue?.compactMap(\.stringValue) ?? ["dev"]
      for stage in ["dev", "develop", "development", "test", "staging"] {
        if let value = allowed.first(where: { $0.lowercased() == stage }) { return value }
      }
    }
    if let address, declaration["AllowedValues"] == .none { return address }
    guard inventory.plainParameters.contains(name) else { return nil }
    if let first = declaration["AllowedValues"]?[0] { return first.stringValue ?? first.text() }
    let byName: Int? = ["Timeout": 30, "Memory": 512, "MemorySize": 512].first { name.hasSuffix($0.key) }?.value
    if let usual = inventory.usualLimits[name].flatMap({ Int($0) }) ?? byName {
      func bound(_ key: String) -> Int? { declaration[key].flatMap { Int($0.stringValue ?? $0.text()) } }
      return String(max(bound("MinValue") ?? 0, min(usual, bound("MaxValue") ?? usual)))
    }
    if let least = declaration["MinValue"] { return least.stringValue ?? least.text() }
    if declaration["Type"] == "Number" { return "1" }
    let text: String = LocalValues.text(for: name)
    let length: Int = declaration["MinLength"].flatMap { Int($0.stringValue ?? $0.text()) } ?? 0
    let padding: String = String(repeating: "0", count: min(max(length, text.count), text.count + 4_096) - text.count)
    return text + padding + LocalValues.nameSuffix(for: name, in: inventory.resources)
  }

  func inventedParameters(among values: [String: String]) -> Set<String> {
    Set(inventory.plainParameters.filter { values[$0] == LocalValues.text(for: $0) }.map(LocalValues.text))
      .subtracting(["dev", "INFO", "1"])
  }

  static func isStage(_ parameter: String) -> Bool {
    let pattern: String = "(?i)^(p|app|api|deploy|deployment|target|stack)?(stage|env|environment)(name|type|param|parameter)?$"
    return parameter.range(of: pattern, options: .regularExpression) != nil
  }

  /// For the host name of the project's own web site, which an API's CORS settings often name.
  func siteHost(_ name: String) -> String? {
    let attributes: [String: String] = ["AWS::CloudFront::Distribution": ".DomainName", "AWS::Amplify::App": ".DefaultDomain"]
    let isHost: Bool = inventory.resources.contains { entry in attributes[entry.type].map { entry.logicalID + $0 } == name }
    return isHost ? name.lowercased() + ".invalid" : nil
  }

  /// ARNs or versions for the layers that only a deployed stack could name. The builder looks for their modules in the project.
  static func absentLayers(of stack: ProjectStack) -> [(name: String, value: String)] {
    let blanks: [String] = stack.missingNames(because: "the layer ").filter { !$0.contains("/") || $0.hasPrefix("dummy-value") }
    let arns: [String] = Set(blanks).subtracting(stack.settings.values.keys).subtracting(stack.misplacedLayers.keys).sorted()
    return (stack.definition.recipes.flatMap(\.remoteLayers) + arns.map(MissingValue.marker)).compactMap { arn in
      guard let name = stack.missingNames.first(where: { arn.hasSuffix(MissingValue.marker($0)) }) else { return nil }
      return (name, arn == MissingValue.marker(name) ? "arn:aws:lambda:us-east-1:000000000000:layer:\(text(for: name)):1" : "1")
    }
  }

  /// For settings from outside the project, by their use: a function's limits, all of its variables, or a resource's name or key.
  static func absentSettings(of index: Int, in stacks: [ProjectStack]) -> [String: String] {
    let stack: ProjectStack = stacks[index]
    let needs: [String: String] = stack.needs
    var values: [String: String] = stack.inventory.usualLimits
    var absentFiles: Set<String> = Set(stack.missingNames(because: "names a file that does not exist"))
    // An authorizer without its secret could admit a request that has none.
    let uris: String = absentFiles.isEmpty ? "" : stacks.flatMap(\.authorizerURIs).joined().replacing("/", with: ":")
    for entry in stack.inventory.resources where uris.contains(":function:\(entry.functionName ?? ""):") || uris.contains("${") {
      absentFiles.subtract(entry.doubts + MissingValue.names(in: entry.properties.text()))
    }
    var owners: [String: String] = Dictionary(stacks.flatMap { $0.settings.values.map { ($0.value, $0.key) } }) { min($0, $1) }
    let incidental: [String] = ["SSESpecification", "BucketEncryption", "KmsMasterKeyId", "CorsConfiguration", "SmsConfiguration"]
    for entry in stack.inventory.resources {
      let texts: [String] = [DataResource(entry, stack: "")?.name ?? ""] + incidental.map { entry.properties[at: $0].text() }
      for name in MissingValue.names(in: texts.joined()) where !name.hasPrefix("env:") && values[name] == nil {
        // A variable gets the same placeholder, so a resource of that name may hold data already.
        let short: String = label(for: String(needs[name]?.split { ":/".contains($0) }.last ?? ""))
        let text: String = short.count >= 3 ? short : label(for: name)
        let owner: String = name.hasPrefix("file(") && !name.contains("../") ? stack.settings.name + name : name
        owners[text] = owners[text] ?? owner
        let unique: String = owners[text] == owner ? text : text + "-" + String(StableHash.hash(owner), radix: 36)
        values[name] = unique + nameSuffix(for: name, in: [entry])
      }
      let variables: [String] = entry.functionName == nil ? [] : entry.doubts + MissingValue.names(in: entry.properties.stringValue ?? "")
      for name in variables where absentFiles.contains(name) { values[name] = "{}" }
    }
    let offers: [StackOffers] = stacks.map(\.offers)
    values = values.filter { stack.settings.values[$0.key] == nil && StackOffers.find(needs[$0.key] ?? $0.key, among: offers).isEmpty }
    return values.filter { stack.isOutside($0.key) || ["env:", "ssm:"].contains(where: (needs[$0.key] ?? "").hasPrefix) }
  }

  /// Whether a `serverless.yml` expects the value from the shell or the command line.
  static func isSetting(_ name: String) -> Bool { ["env:", "opt:", "param:"].contains(where: name.hasPrefix) }

  /// For a setting that says where a Serverless Framework project is deployed.
  static func deploymentSetting(_ name: String, region: String) -> String? {
    let fileKey: Substring? = name.hasPrefix("file(") ? name.drop { $0 != ")" }.split { ":.".contains($0) }.last : nil
    guard isSetting(name) || fileKey != nil else { return nil }
    let word: String = (fileKey ?? name.drop { $0 != ":" }).lowercased().filter(\.isLetter)
    if fileKey == nil ? word.hasSuffix("region") : ["region", "awsregion"].contains(word) { return region }
    if ["awsaccountid", "accountid", "account"].contains(word) { return ExecuteAPISettings().account }
    // In a file, `environment` is usually a map of variables.
    guard fileKey == nil else { return nil }
    return word.hasSuffix("stage") || word.hasSuffix("stagename") || ["env", "environment"].contains(word) ? "dev" : nil
  }

  /// `.fifo` for a value that ends the name of a FIFO queue or topic.
  private static func nameSuffix(for value: String, in resources: [StackInventory.Entry]) -> String {
    let isOrdered: Bool = resources.contains { entry in
      ["Queue", "Topic"].contains { kind in
        [true, "true"].contains(entry.properties[at: "Fifo" + kind])
          && entry.properties[text: kind + "Name"]?.hasSuffix(MissingValue.marker(value)) == true
      }
    }
    return isOrdered ? ".fifo" : ""
  }

  private static func label(for name: String) -> String {
    name.lowercased().split { !$0.isASCII || !($0.isLetter || $0.isNumber) }.joined(separator: "-")
  }

  private static func text(for name: String) -> String {
    // Code often converts the port before it connects, and that error would hide the absent server.
    if name.range(of: "(Port|(^|[-_./])(?i:port))$", options: .regularExpression) != nil { return "1" }
    let lower: String = label(for: name)
    let usual: [(sign: String, text: String)] = [
      ("origin", "http://localhost"), ("url", "http://localhost"), ("email", "dev@example.com"), ("log-level", "INFO"),
      ("loglevel", "INFO"), ("stage", "dev"), ("env", "dev"),
    ]
    if ["table", "bucket", "queue", "topic"].contains(where: { lower.contains($0) }), !lower.hasSuffix("url") { return lower }
    let mailPattern: String = "mail-?(addr(ess)?|from|to|sender|recipient)?$|(from|sender|recipient|reply-?to)-?address$"
    if lower.range(of: mailPattern, options: .regularExpression) != nil { return "dev@example.com" }
    return usual.first { lower.contains($0.sign) }?.text ?? lower
  }

  /// A variable or a data resource's property, without markers for roles, log groups and resources that exist only at AWS.
  mutating func filling(_ value: JSONValue) -> JSONValue {
    switch value {
    case .array(let items): return .array(items.map { filling($0) })
    case .object(let members): return .object(members.map { JSONMember($0.name, filling($0.value)) })
    case .null, .bool, .number: return value
    case .string(var text):
      for name in MissingValue.names(in: text) {
        guard let known = inventory.derivedValues[name] ?? placeholder(name) else { continue }
        text = text.replacingOccurrences(of: MissingValue.marker(name), with: known)
      }
      return .string(text)
    }
  }

  private mutating func placeholder(_ name: String) -> String? {
    if let source = unset[name] {
      replaced.insert(name)
      if source.hasPrefix("env:"), let value = SampleFiles.value(ofVariable: source.dropFirst(4), besides: template) { return value }
      return LocalValues.text(for: String(source.split { ":/".contains($0) }.last ?? ""))
    }
    // The custom domain itself stays unresolved, since `dev` does not serve it.
    let isParameter: Bool = inventory.parameters.contains { $0.name == name && $0.value["Type"] == "String" }
    let isDomain: Bool = isParameter && name.lowercased().contains("domain") && !inventory.plainParameters.contains(name)
    let owners: [String] = inventory.resources.map(\.logicalID).filter { name == $0 || name.hasPrefix($0 + ".") }
    guard isDomain || foreign.contains(owners.max { $0.count < $1.count } ?? "") else { return nil }
    replaced.insert(name)
    if name.hasSuffix(".Port") { return LocalValues.text(for: name) }
    // RFC 6761 §6.4: if it is used as a host name, it never resolves.
    return name.lowercased() + ".invalid"
  }
}
