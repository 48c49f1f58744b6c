// One page of a listing of the admin API, in the order of names: `?limit=100&after=NAME`.
import APIModel
import Catalog
import Proxy
import Runtime

struct AdminPage: Sendable {
  private static let limitMax: Int = 10_000
  static let paths: Set<AdminPath> = [.apiKeys, .usage, .functions, .stacks]
  static var parameters: [AdminParameter] {
    let range: JSONValue = ["type": "integer", "minimum": 1, "maximum": JSONValue(limitMax)]
    return [
      AdminParameter("limit", "Return a page with this many names, and `next` if more follow.", range),
      AdminParameter("after", "The `next` of the previous page.", ["type": "string"]),
    ]
  }

  private let path: AdminPath
  private let limit: Int
  private let after: String

  /// Nil unless the request is for a page.
  init?(_ path: AdminPath, query: String) {
    guard AdminPage.paths.contains(path), ["key", "name"].allSatisfy({ AdminPath.value(of: $0, in: query) == nil }) else { return nil }
    let limit: String? = AdminPath.value(of: "limit", in: query)
    let after: String? = AdminPath.value(of: "after", in: query)
    guard limit != nil || after != nil else { return nil }
    self.path = path
    self.limit = Int(limit ?? "100") ?? 0
    self.after = after ?? ""
  }

  func answer(from source: any AdminSource, _ format: AdminFormat) -> AdminApplication.Answer {
    .later { send in source.offload { send(response(from: source, format)) } }
  }

  private func response(from source: any AdminSource, _ format: AdminFormat) -> LocalResponse {
    guard (1...AdminPage.limitMax).contains(limit) else { return .message(400, "?limit= must be from 1 to \(AdminPage.limitMax).") }
    if path == .stacks {
      let found: [JSONValue] = source.inspector.stacks(after: after, count: limit + 1)
      let stacks: [String: [JSONValue]] = Dictionary(grouping: found) { $0[text: "name"] ?? "" }
      let following: [String] = stacks.keys.filter { SortedStrings.precedes(after, $0) }.sorted(by: SortedStrings.precedes)
      return response(names: following, format) { names in ["stacks": .array(names.flatMap { stacks[$0, default: []] })] }
    }
    if path == .functions {
      let table: CatalogTable<CatalogFunction> = source.functions()
      return response(table, format) { names in ["functions": .array(names.flatMap { table.claims($0) }.map(FunctionViews.view))] }
    }
    let catalog: KeyCatalog = source.keyCatalog()
    return response(catalog.keys, format) { names in
      if path == .usage { return LimitViews.usage(names.flatMap { source.usage(ofKey: $0) ?? [] }) }
      return KeyViews.keys(names.compactMap { catalog.listed($0) }, plans: after.isEmpty ? catalog.plans.entries : [], in: catalog)
    }
  }

  private func response<Value>(_ table: CatalogTable<Value>, _ format: AdminFormat, view: ([String]) -> JSONValue) -> LocalResponse {
    response(names: table.ids(after: after, count: limit + 1, from: { _ in true }), format, view: view)
  }

  private func response(names: [String], _ format: AdminFormat, view: ([String]) -> JSONValue) -> LocalResponse {
    var page: JSONValue = view(Array(names.prefix(limit)))
    if names.count > limit { page[text: "next"] = names[limit - 1] }
    return AdminViews.response(page, format)
  }
}
