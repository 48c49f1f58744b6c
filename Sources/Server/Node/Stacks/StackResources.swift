// The API keys, usage plans and domains that deployed stacks add to a node's configuration.
import APIModel
import Config
import Gateway
import Proxy
import Runtime

struct StackResources: Sendable {
  private(set) var keys: [APIKey] = []
  private(set) var plans: [UsagePlan] = []
  private(set) var domains: [DomainDefinition] = []
  /// As `Declarations` has them.
  private(set) var displayNames: [String: String] = [:]
  /// Those of the stacks' functions.
  private(set) var roles: [ExecutionRole] = []
  /// What views must hide: the values of `NoEcho` parameters, and those of the functions' environment variables.
  private(set) var secrets: [String] = []
  private(set) var environmentValues: [String] = []
  /// By stage.
  private(set) var accessLogGroups: [String: String] = [:]
  /// Nil for an API that comes from a document of its own.
  private(set) var stack: String?

  private static let table = SectionTable(
    name: "stack", doc: "", keys: ConfigurationTable.root.keys.filter { ["api_keys", "usage_plans", "domains"].contains($0.name) })

  init() {}

  /// Reads a revision's settings. Keys and plans get the stack's name as a prefix, so that stacks cannot collide.
  init(_ part: StackPart) throws(CompileFault) {
    var checker = ConfigurationChecker(file: "", environment: [:], checkFiles: false)
    let tree: YAMLNode? = try? YAMLTree.compose(Array(part.settings.utf8), limits: YAMLLimits())
    guard let root = tree.flatMap({ checker.check($0, .section(StackResources.table), at: "").section }) else {
      throw CompileFault(description: "the keys, usage plans and domains of the stack \(part.stack) cannot be read")
    }
    let rules = ConfigurationRules(root: root)
    for member in root["usage_plans"]?.map ?? [] {
      guard let plan = member.value.section else { continue }
      for section in [plan] + (plan["methods"]?.map ?? []).compactMap(\.value.section) { rules.checkLimits(section, &checker) }
    }
    for member in root["api_keys"]?.map ?? [] where member.value.section?.text("sha256") == nil {
      checker.fault(member.mark, member.value.path, "has no value")
    }
    if !checker.faults.isEmpty { throw CompileFault(unplaced: checker.faults.map { "stack \(part.stack): \($0.path): \($0.reason)" }) }
    let builder = ConfigurationBuilder(file: "", processors: 1)
    keys = builder.apiKeys(root).map { key in
      APIKey(
        name: "\(part.stack).\(key.name)", digest: key.digest, isEnabled: key.isEnabled, plans: key.plans.map { "\(part.stack).\($0)" })
    }
    plans = (root["usage_plans"]?.map ?? []).map { builder.usagePlan("\(part.stack).\($0.key)", $0.value.mustBeSection) }
    var staged: [UsagePlan] = []
    for text in part.stagePlans { staged += try StackResources(StackPart(stack: part.stack, functions: [], settings: text)).plans }
    let replacements: [String: [UsagePlan]] = Dictionary(grouping: staged, by: \.name)
    plans = plans.flatMap { replacements[$0.name] ?? [$0] }
    accessLogGroups = part.accessLogGroups
    domains = root.sections("domains").map(builder.domain)
    for (name, shown) in part.displayNames { displayNames["\(part.stack).\(name)"] = shown }
    stack = part.stack
    (secrets, environmentValues) = (part.secrets, part.functions.flatMap(\.definition.environment.values))
    roles = part.functions.compactMap(\.definition.role)
  }

  /// Adds the roles and secrets of another API. The catalog joins keys, plans and domains.
  mutating func merge(_ other: StackResources) {
    roles += other.roles
    secrets += other.secrets
    environmentValues += other.environmentValues
  }
}
