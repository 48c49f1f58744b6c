// Shows the functions of configuration files and their stacks in the Lambda API: read-only, and without secrets.
import APIModel
import Catalog
import Runtime

struct ConfiguredFunctions {
  typealias Entry = CatalogEntry<CatalogFunction>

  let call: ControlCall
  let catalog: SharedCatalog

  /// Nil if the name means an uploaded function, or none that the key may see.
  subscript(name: String) -> Entry? { catalog.read { $0.functions.inLambdaAPI(name) }.flatMap { isVisible($0) ? $0 : nil } }

  func records(_ window: PageWindow) -> [FunctionRecord] {
    guard call.listsConfigured else { return [] }
    let table: CatalogTable<CatalogFunction> = catalog.read(\.functions)
    let names: [String] = table.ids(after: window.last, count: window.count, from: { $0.isConfigured }, where: { self[$0] != nil })
    return names.compactMap { self[$0] }.map { FunctionRecord(configured: $0, call) }
  }

  /// A scoped key sees only the functions that it has been granted. A new record may not have reached the catalog yet.
  private func isVisible(_ entry: Entry) -> Bool {
    entry.origin.isConfigured && call.store.header(FunctionRecord.prefix + entry.id) == nil
      && (!call.deployer.isScoped || call.deployer.allows(GrantUse(.functions, entry.id)))
  }
}

extension FunctionRecord {
  /// It has no environment, command or location of code. SDKs drop unknown members, so a tag and the description name the origin.
  init(configured entry: ConfiguredFunctions.Entry, _ call: ControlCall) {
    self.init(json: ["tags": ["tidegate:origin": .string(entry.origin.label)]])
    let (function, definition): (PackagedFunction, FunctionDefinition) = (entry.value.current, entry.value.current.definition)
    var version: JSONValue = FunctionSettings(call: call).defaults(name: entry.id)
    version[text: "Description"] = entry.origin.readOnlyMessage(entry.value.remote == nil ? "This function" : "This function at AWS")
    guard entry.value.remote == nil else {
      current = version.picking(["FunctionName", "FunctionArn", "Version", "Description"])
      return
    }
    (version[text: "Runtime"], version[text: "Handler"]) = (definition.runtime, definition.handler)
    version[text: "Role"] = definition.role.map { "arn:aws:iam::\(call.scope.account):role/\($0.name)" }
    version[text: "CodeSha256"] = function.code.map { Base64Text.string($0.bytes) }
    version[at: "Timeout"] = JSONValue((definition.timeoutMilliseconds + 999) / 1_000)
    version[at: "MemorySize"] = JSONValue(definition.memoryBytes >> 20)
    version[at: "EphemeralStorage"][at: "Size"] = JSONValue(definition.scratchBytes >> 20)
    if definition.logFormat == .json { version[at: "LoggingConfig"][text: "LogFormat"] = "JSON" }
    version[at: "LoggingConfig"][text: "ApplicationLogLevel"] = definition.applicationLogLevel
    version[at: "LoggingConfig"][text: "SystemLogLevel"] = definition.systemLogLevel
    version[at: ManagedInstances.member] = ManagedInstances.describe(definition, for: call)
    if !function.blockers.isEmpty { version[text: "State"] = "Failed" }
    current = version
  }
}
