// Finds in the catalog what applies to a function's asynchronous calls, and what its destinations mean.
import APIModel
import AWSWire
import Catalog

struct PolicyTable {
  private var version: Int = -1
  private var triggers: [FunctionID: [FunctionTrigger]] = [:]

  mutating func policy(of id: FunctionID, qualifier: String?, in catalog: ResourceCatalog) -> AsyncPolicy {
    if exchange(&version, with: catalog.triggers.version) != catalog.triggers.version {
      triggers = [:]
      for entry in catalog.triggers.entries where entry.value.asyncSettings != nil {
        triggers[FunctionID(entry.value.function, from: entry.origin), default: []].append(entry.value)
      }
    }
    let (function, name): (CatalogFunction?, String) = (catalog.functions[id.name, from: id.origin], qualifier ?? CatalogFunction.latest)
    var (policy, deadLetter): (AsyncPolicy, String?) = (AsyncPolicy(), function?.deadLetters[function?.aliases[name]?.version ?? name])
    for trigger in triggers[id] ?? [] {
      guard var settings = trigger.asyncSettings else { continue }
      deadLetter = settings.deadLetter.take() ?? deadLetter
      if trigger.qualifier ?? CatalogFunction.latest == name && settings != AsyncSettings() { policy.settings = settings }
    }
    policy.settings.deadLetter = deadLetter
    guard let definition = function?.version(name)?.definition else { return policy }
    policy.concurrency = definition.concurrentCallsMax
    // An operator's `concurrency.queue` has always limited events too.
    if policy.settings.queueMax == nil && definition.queueMax != FunctionDefinition(name: "").queueMax {
      policy.settings.queueMax = definition.queueMax + definition.concurrentCallsMax
    }
    return policy
  }
}

enum DestinationTarget: Equatable {
  case function(FunctionID, qualifier: String?)
  case outside(arn: String)

  /// Uploaded and configured functions never mean each other, so a deployer can neither call nor impersonate the operator's.
  init(_ target: String, of source: FunctionID, arnPrefix: String, in catalog: ResourceCatalog) {
    self = .outside(arn: target)
    guard let reference = FunctionReference(target), reference.account.map({ arnPrefix.hasSuffix(":\($0):function:") }) ?? true else {
      return
    }
    let claims: [CatalogEntry<CatalogFunction>] = catalog.functions.claims(reference.name)
    guard let entry = claims.first(where: { $0.origin == source.origin }) ?? claims.first,
      entry.origin.isConfigured == source.origin.isConfigured
    else { return }
    let qualifier: String? = entry.origin.isConfigured ? nil : reference.qualifier
    self = entry.value.remote.map { .outside(arn: $0) } ?? .function(FunctionID(entry.id, from: entry.origin), qualifier: qualifier)
  }
}
