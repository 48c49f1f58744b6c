// Gathers what the web page's views of requests, operations, functions and stacks show.
import APIModel
import Catalog
import Dispatch
import Events
import Foundation
import Gateway
import Proxy
import Runtime

/// Who looks at the page.
struct PageViewer: Sendable {
  /// False for a read-only token or certificate.
  let isOperator: Bool
  let isDevelopment: Bool
  /// The name or address under which the browser has reached this node.
  let host: String
}

/// Its methods may block, so call them from `AdminSource.offload`.
struct DetailViews: Sendable {
  /// Takes a view's title, content and status.
  typealias Finish = @Sendable (String, Markup, Int) -> Void

  let source: any AdminSource
  let address: PageAddress
  let viewer: PageViewer
  let finish: Finish

  private func refuse(_ text: String, status: Int = 404, _ more: Markup = "") {
    finish(address.view.title, PageFrame.section("refusal", "Not available", "<p>\(text)</p>\(more)"), status)
  }

  func requests() {
    guard viewer.isOperator else { return refuse(InspectionAPI.readOnlyRefusal, status: 403) }
    let filters: String = InspectionAPI.fault(inQuery: address.filterQuery) == nil ? address.filterQuery : ""
    source.gatherViews(AdminPath.requests.rawValue + "?" + (address.item.map { "id=" + PercentEncoding.encoded($0.utf8) } ?? filters)) {
      nodes in
      guard address.item != nil else {
        return finish(address.view.title, RequestsPage(address: address, nodes: nodes, recordsEverything: viewer.isDevelopment).markup, 200)
      }
      guard let record = nodes.items("requests").first else {
        return refuse("No node has this request. It was not recorded, or it has been dropped.", PageParts.silentNodes(nodes))
      }
      let page: RequestPage = RequestPage(address: address, record: record)
      finish(page.title, page.markup, 200)
    }
  }

  func operations() {
    guard let stage = ServedStageView.all(source.stages(), api: address.api, stage: address.stage).first else {
      return refuse("This node does not serve that stage.")
    }
    let page: OperationsPage = OperationsPage(
      address: address, stage: stage, document: stage.document(from: source.inspector, host: viewer.host) ?? .null,
      routes: source.routeOutlines().filter { $0.subject.apiNames.contains(stage.apiID) && $0.subject.stage == stage.name }, viewer: viewer)
    finish(stage.apiName, page.markup, 200)
  }

  /// - Parameter traffic: the response to `/apis`.
  func functions(traffic: JSONValue) {
    guard let name = address.item else {
      let table: Markup = FunctionTable(address: address, functions: FunctionViews.listing(source.functions()), apis: traffic).markup
      let content: Markup = table.text.isEmpty ? "<h2>Functions</h2><p class=\"dim\">There are none.</p>" : table
      return finish(address.view.title, PageFrame.section("functions", "Functions", content), 200)
    }
    let entries: [CatalogEntry<CatalogFunction>] = source.functions().claims(name)
    if entries.isEmpty { return refuse("There is no function \(name).") }
    // All at once, so that a node that does not respond delays the page only once.
    let group: DispatchGroup = DispatchGroup()
    let found: Locked<FunctionPage.Reports> = Locked(FunctionPage.Reports())
    func fill<Value: Sendable>(_ set: @escaping @Sendable (inout FunctionPage.Reports, Value) -> Void) -> @Sendable (Value) -> Void {
      group.enter()
      return { value in
        found.withLock { set(&$0, value) }
        group.leave()
      }
    }
    source.gatherViews(AdminPath.functionStates.rawValue, fill { $0.states = $1 })
    source.gatherViews("\(AdminPath.requests.rawValue)?limit=10&function=\(PercentEncoding.encoded(name.utf8))", fill { $0.requests = $1 })
    source.inspector.log(ofFunction: name, fill { $0.log = $1 })
    for state: EventQuery.State in [.waiting, .failed] {
      var query: EventQuery = EventQuery(function: name, state: state)
      query.limit = 10
      source.asyncCalls?.list(query, completion: fill { $0.events[state.rawValue] = $1.json })
    }
    group.notify(queue: .global()) {
      let page: FunctionPage = FunctionPage(
        address: address, entries: entries, routes: source.routeOutlines().filter { $0.function == name },
        triggers: source.inspector.triggers.map(\.value).filter { $0.function == name }.sorted { $0.name < $1.name },
        traffic: traffic[at: "functions"].elements.first { $0[text: "name"] == name } ?? .null, reports: found.withLock { $0 },
        mask: source.inspector.mask, viewer: viewer)
      finish(name, page.markup, 200)
    }
  }

  func firewall() {
    source.gatherViews(AdminPath.firewall.rawValue) { nodes in
      guard viewer.isOperator else {
        return finish(address.view.title, FirewallPage(address: address, nodes: nodes, samples: nil).markup, 200)
      }
      source.gatherViews(AdminPath.firewallSamples.rawValue + (address.item.map { "?arn=" + PercentEncoding.encoded($0.utf8) } ?? "")) {
        finish(address.view.title, FirewallPage(address: address, nodes: nodes, samples: $0.items("samples")).markup, 200)
      }
    }
  }

  func localData() {
    guard viewer.isOperator else { return refuse("Read-only callers cannot see local data.", status: 403) }
    source.inspector.probe(.localData, .object(address.filters.map { JSONMember($0.key, .string($0.value)) })) { response in
      guard response.status == 200, let contents = try? JSONDecoder().decode(LocalDataPage.Contents.self, from: Data(response.body)) else {
        let reason: String? = (try? JSONValue.parse(response.body))?[text: "message"]
        return refuse(reason ?? "The local AWS server's response cannot be read.", status: response.status == 200 ? 502 : response.status)
      }
      finish(address.filters["name"] ?? address.view.title, LocalDataPage(address: address, contents: contents).markup, 200)
    }
  }

  func stacks() {
    let stacks: [JSONValue] = source.inspector.stacks(named: address.item)
    var pages: [String: PageAddress] = [:]
    if let name = address.item {
      if stacks.isEmpty { return refuse("There is no stack \(name).") }
      for function in source.functions().claims(from: { _ in true }) { pages[function.id] = address.showing(.functions, function.id) }
      for stage in ServedStageView.all(source.stages()) { pages[stage.apiID] = address.showingOperations(of: stage) }
    }
    finish(address.item ?? address.view.title, StacksPage(address: address, stacks: stacks, pages: pages).markup, 200)
  }
}
