// Stores the results of an aggregate and of its parts in this node's response cache, where they share its memory and its purges.
import APIModel
import Cache
import Proxy
import Runtime

struct AggregateCache {
  /// The place of one result.
  struct Entry {
    fileprivate let service: CacheService
    fileprivate let key: [UInt8]
    fileprivate let seconds: Int64
    /// Before the backend was called. A purge after this point keeps the result from being stored.
    fileprivate let position: UInt64

    /// - Parameter client: the exchange that is logged as a hit or a miss.
    func find(_ worker: Worker, client: ExchangeRef?) -> [UInt8]? {
      let found: MemoryEntry? = service.find(key, worker)
      guard let found, !found.isMarkedStale, CacheTerms(found.terms).isFresh(service.now) else {
        service.note(CacheStatusLine(.fwd(found == nil ? .uriMiss : .stale)), worker, client)
        return nil
      }
      service.note(CacheStatusLine(.hit), worker, client)
      return Array(found.body)
    }

    func store(_ json: ArraySlice<UInt8>) {
      guard json.count <= StageCaching.bodyBytesMax else { return }
      let terms: CacheTerms = CacheTerms(requestTime: service.now, responseTime: service.now, freshFor: seconds)
      let text: [UInt8] = Array("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n".utf8)
      let head: Fill.Head = Fill.Head(status: 200, text: text, terms: terms, length: json.count, variance: .none, variant: [])
      _ = service.purges.gate.pass(key, [], since: position) { service.insert(key, head, [FillPiece(Array(json))], []) }
    }
  }

  private let service: CacheService
  private let plan: AggregatePlan
  /// Separates APIs, and the versions of a route across reloads.
  private let rules: CacheKeyRules

  init(_ service: CacheService, _ plan: AggregatePlan, api: String) {
    (self.service, self.plan) = (service, plan)
    rules = CacheKeyRules(host: false, space: "aggregate \(api) \(SHA256Hasher().digest("\(plan.definition)"))")
  }

  /// The merged result of a GET. Its key has the caller, the host, and every value that a part takes from the request.
  func entry(of values: PlaceholderValues, behind access: AccessRules, _ worker: Worker) -> Entry? {
    let invocation: Invocation = values.invocation
    guard plan.definition.cacheNanoseconds > 0, ASCII.equals(invocation.text.method, "GET") else { return nil }
    var material: [UInt8] = PresentedCredentials(of: invocation, for: access).cacheKeyMaterial
    material += invocation.principal.cacheKeyMaterial(sentKey: invocation.field("x-api-key") ?? [])
    material.append(counted: invocation.text.host)
    for source in plan.requestSources {
      material.append(counted: values.json(source))
      material.append(counted: values.text(source) ?? [])
    }
    return entry(path: Array(invocation.text.path), material, plan.definition.cacheNanoseconds, worker)
  }

  /// The result of a part. Its key is the part's whole request, so it is shared exactly by those who would send the same.
  func entry(of part: Int, _ request: BackendRequest, _ worker: Worker) -> Entry? {
    let definition: AggregateDefinition.Part = plan.parts[part].definition
    guard definition.cacheNanoseconds > 0 else { return nil }
    return entry(path: Array("/\(definition.name)".utf8), request.head + request.body, definition.cacheNanoseconds, worker)
  }

  private func entry(path: [UInt8], _ material: [UInt8], _ nanoseconds: UInt64, _ worker: Worker) -> Entry {
    let key: [UInt8] =
      CacheKey(scheme: .http, authority: [], path: path, query: [], rules: rules).bytes + worker.hasher.digest(material).bytes
    return Entry(service: service, key: key, seconds: Int64(nanoseconds / 1_000_000_000), position: service.purgePosition)
  }
}
