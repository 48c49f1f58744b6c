// Puts the API keys and usage plans of API Gateway's records into the catalog. A change translates one record and compiles no API.
import APIModel
import Catalog
import Config
import ControlPlane
import Observability
import Proxy
import Runtime

final class AWSKeySource: Sendable {
  private struct State {
    /// As they are stored, by name. The catalog has them without the APIs that their authors may not use.
    var plans: [String: (value: CatalogPlan, author: Deployer?)] = [:]
    /// The grants that apply. No plan enters the catalog before the first configuration has set them.
    var review: ManagedReview?
    /// Why a record is not served, by its key.
    var problems: [String: String] = [:]
  }

  private static let prefixes: [String] = [RecordKey.keys, RecordKey.plans]

  private let store: RecordStore
  private let catalog: SharedCatalog
  private let log: NodeLog
  private let state: Locked<State> = Locked(State())

  init(store: RecordStore, catalog: SharedCatalog, log: NodeLog) {
    (self.store, self.catalog, self.log) = (store, catalog, log)
    load(AWSKeySource.prefixes.flatMap(store.keys))
  }

  /// Follows every change, and makes acknowledgements wait until it is served.
  func follow(_ server: ServerState) {
    store.observe(prefixes: AWSKeySource.prefixes) { [self] keys, done in
      load(keys)
      if server.isServing { server.whenKeysAreServed(done) } else { done() }
    }
  }

  /// Applies the grants of a configuration that is about to be served.
  func use(_ review: ManagedReview) {
    state.withLock { state in
      state.review = review
      for name in state.plans.keys { publish(plan: name, state) }
    }
  }

  var plans: [UsagePlan] { state.withLock { $0.plans }.values.map(\.value.plan).sorted { $0.name < $1.name } }

  /// The review of the served configuration, with the findings about keys and plans added.
  var review: ManagedReview? {
    let current: State = state.withLock { $0 }
    var review: ManagedReview? = current.review
    for problem in current.problems.values.sorted() { review?.note(problem: problem) }
    for (_, stored) in current.plans.sorted(by: { $0.key < $1.key }) { _ = review?.admit(stored.value, by: stored.author) }
    return review
  }

  private func publish(plan name: String, _ state: State) {
    var review: ManagedReview? = state.review
    let admitted: CatalogPlan? = state.plans[name].flatMap { review?.admit($0.value, by: $0.author) }
    catalog.update { $0.access.set(plan: admitted, id: name, from: .awsAPI) }
  }

  /// A record that cannot be read counts as deleted, which grants no access.
  private func load(_ keys: [String]) {
    // Records are read under the lock, so that of two changes the later one is translated last.
    state.withLock { state in
      var changed: [String: CatalogKey?] = [:]
      for key in keys where AWSKeySource.prefixes.contains(where: key.hasPrefix) {
        let (id, record): (String, JSONValue?) = (String(key.drop { $0 != "/" }.dropFirst()), try? store.read(key))
        state.problems[key] = record == nil && store.header(key) != nil ? "the record \(key) cannot be read, and counts as deleted" : nil
        if key.hasPrefix(RecordKey.keys) {
          changed[id] = .some(record.map(CatalogKey.init(record:)))
        } else {
          load(plan: id, record, &state)
        }
      }
      catalog.update { for (id, key) in changed { $0.access.set(key: key, id: id, from: .awsAPI) } }
    }
  }

  private func load(plan id: String, _ record: JSONValue?, _ state: inout State) {
    let (name, key): (String, String) = (CatalogPlan.name(awsID: id), RecordKey.plans + id)
    state.plans[name] = nil
    do throws(CompileFault) {
      if let record {
        let plan: UsagePlan = PlanProperties(name: name, record: record).usagePlan
        guard plan.faults.isEmpty else { throw CompileFault(faults: plan.faults) }
        state.plans[name] = (CatalogPlan(plan, displayName: record[text: "name"]), Deployer(authorOf: record))
      }
    } catch {
      state.problems[key] = "the record \(key) is not served, so its keys are rejected: \(error.description)"
      log.error("cannot apply a usage plan; its keys are rejected", ["plan": .string(key), "reason": .string(error.description)])
    }
    publish(plan: name, state)
  }
}
