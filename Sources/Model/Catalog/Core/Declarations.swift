// What a configuration file, or one API of a stack, declares besides APIs.
import APIModel
import Runtime

/// A stack is deployed as one revision for each API. A key or plan that covers several of them arrives in parts, which are joined here.
public struct Declarations: Equatable, Sendable {
  public let origin: ResourceOrigin
  public let keys: [APIKey]
  public let plans: [UsagePlan]
  /// The names that a template gives to keys and plans, by their names in the catalog.
  let displayNames: [String: String]

  public init(origin: ResourceOrigin, keys: [APIKey] = [], plans: [UsagePlan] = [], displayNames: [String: String] = [:]) {
    (self.origin, self.keys, self.plans, self.displayNames) = (origin, keys, plans, displayNames)
  }
}

extension [Declarations] {
  /// In the order of their declaration.
  public var plans: [CatalogEntry<CatalogPlan>] {
    let parts: [CatalogEntry<CatalogPlan>] = flatMap { part in
      part.plans.map { CatalogEntry(id: $0.name, origin: part.origin, value: CatalogPlan($0, displayName: part.displayNames[$0.name])) }
    }
    return parts.joined { $0.plan.join($1.plan) }
  }

  var keys: [CatalogEntry<CatalogKey>] {
    var parts: [CatalogEntry<CatalogKey>] = []
    var digests: [String: SHA256Digest] = [:]
    for part in self {
      for key in part.keys {
        // A key has two values while the APIs of its stack are at different revisions.
        let isFirstValue: Bool = digests[key.name, default: key.digest] == key.digest
        if isFirstValue { digests[key.name] = key.digest }
        let id: String = isFirstValue ? key.name : "\(key.name)~\(key.digest.description.prefix(16))"
        let value: CatalogKey = CatalogKey(key, displayName: part.displayNames[key.name], rank: parts.count)
        parts.append(CatalogEntry(id: id, origin: part.origin, value: value))
      }
    }
    return parts.joined { $0.key.join($1.key) }
  }
}

extension Array {
  /// Joins the entries that have the same origin and id into the first of them.
  func joined<Value>(by join: (inout Value, Value) -> Void) -> [CatalogEntry<Value>] where Element == CatalogEntry<Value> {
    var result: [CatalogEntry<Value>] = []
    var indices: [ResourceOrigin: [String: Int]] = [:]
    for entry in self {
      if let index = indices[entry.origin]?[entry.id] {
        join(&result[index].value, entry.value)
      } else {
        indices[entry.origin, default: [:]][entry.id] = result.count
        result.append(entry)
      }
    }
    return result
  }
}

extension APIKey {
  /// Adds the plans of another declaration of this value. Either one can disable the key.
  mutating func join(_ other: APIKey) {
    plans += other.plans.filter { !plans.contains($0) }
    isEnabled = isEnabled && other.isEnabled
  }
}
