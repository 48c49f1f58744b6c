// The response to `/functions`: every function of the catalog, without its environment, its command or the location of its code.
import APIModel
import Catalog
import Runtime

enum FunctionViews {
  /// A name appears once for each origin that has it.
  static func listing(_ table: CatalogTable<CatalogFunction>) -> JSONValue {
    ["functions": .array(table.claims { _ in true }.sorted { ($0.id, $0.origin) < ($1.id, $1.origin) }.map(view))]
  }

  static func view(_ entry: CatalogEntry<CatalogFunction>) -> JSONValue {
    let names: [JSONMember] = [JSONMember("name", .string(entry.id)), JSONMember("origin", .string(entry.origin.label))]
    if let remote = entry.value.remote { return .object(names + [JSONMember("at_aws", .string(remote))]) }
    let (function, definition): (PackagedFunction, FunctionDefinition) = (entry.value.current, entry.value.current.definition)
    func text(_ value: String?) -> JSONValue { value.map { .string($0) } ?? .null }
    return .object(
      names + [
        JSONMember("runtime", text(definition.runtime)), JSONMember("handler", text(definition.handler)),
        JSONMember("timeout_ms", JSONValue(definition.timeoutMilliseconds)), JSONMember("memory_bytes", JSONValue(definition.memoryBytes)),
        JSONMember("code_sha256", text(function.code?.description)), JSONMember("versions", JSONValue(entry.value.versions.count)),
        JSONMember("aliases", .array(entry.value.aliases.keys.sorted().map { .string($0) })),
        JSONMember("fault", text(function.blockers.isEmpty ? nil : function.blockers.joined(separator: "; "))),
      ])
  }
}
