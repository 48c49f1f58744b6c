// The resources of one kind, by id. Several origins can claim an id; the table keeps every claim and serves the one that has precedence.
import Runtime

public struct CatalogEntry<Value: Equatable & Sendable>: Equatable, Sendable {
  public let id: String
  public let origin: ResourceOrigin
  public var value: Value

  public init(id: String, origin: ResourceOrigin, value: Value) { (self.id, self.origin, self.value) = (id, origin, value) }
}

public struct CatalogTable<Value: Equatable & Sendable>: Sendable {
  public typealias Entry = CatalogEntry<Value>

  /// Grows with every change.
  public private(set) var version: Int = 0
  /// Each list is in the order of precedence, and is not empty.
  private var claimsByID: [String: [Entry]] = [:]
  private var idsByOrigin: [ResourceOrigin: SortedStrings] = [:]

  public init() {}

  /// The claim that has precedence.
  public subscript(id: String) -> Entry? { claimsByID[id]?.first }

  public subscript(id: String, from origin: ResourceOrigin) -> Value? { claims(id).first { $0.origin == origin }?.value }

  /// All claims to an id, in the order of precedence.
  public func claims(_ id: String) -> [Entry] { claimsByID[id] ?? [] }

  /// The claim that has precedence for each id, sorted by origin and id.
  public var entries: [Entry] { unordered.sorted { ($0.origin, $0.id) < ($1.origin, $1.id) } }

  /// As `entries`, in no particular order.
  public var unordered: [Entry] { claimsByID.values.map { $0[0] } }

  /// All claims of some origins, hidden ones included, sorted by origin and id. The other origins' claims cost nothing.
  public func claims(from isIncluded: (ResourceOrigin) -> Bool) -> [Entry] {
    idsByOrigin.keys.filter(isIncluded).sorted().flatMap { origin in
      (idsByOrigin[origin]?.all ?? []).compactMap { id in claims(id).first { $0.origin == origin } }
    }
  }

  /// The first `count` listed ids above `last` that some origins claim, in the order of their bytes.
  public func ids(
    after last: String, count: Int, from isIncluded: (ResourceOrigin) -> Bool, where isListed: (String) -> Bool = { _ in true }
  ) -> [String] {
    var found: Set<String> = []
    for (origin, ids) in idsByOrigin where isIncluded(origin) {
      var own: [String] = []
      ids.scan(after: last) { id in
        if isListed(id) { own.append(id) }
        return own.count < count
      }
      found.formUnion(own)
    }
    return Array(found.sorted(by: SortedStrings.precedes).prefix(count))
  }

  public func count(from origin: ResourceOrigin) -> Int { idsByOrigin[origin]?.count ?? 0 }

  /// Adds, replaces or, with nil, removes one origin's claim, in O(log n).
  /// - Returns: whether anything has changed.
  @discardableResult
  public mutating func set(_ value: Value?, id: String, from origin: ResourceOrigin) -> Bool {
    guard self[id, from: origin] != value else { return false }
    // Strings that are equal can differ in their bytes.
    let id: String = self[id]?.id ?? id
    var claims: [Entry] = claims(id).filter { $0.origin != origin }
    if let value {
      claims.insert(Entry(id: id, origin: origin, value: value), at: claims.count { $0.origin < origin })
      idsByOrigin[origin, default: SortedStrings()].insert(id)
    } else {
      idsByOrigin[origin]?.remove(id)
      if count(from: origin) == 0 { idsByOrigin[origin] = nil }
    }
    claimsByID[id] = claims.isEmpty ? nil : claims
    version += 1
    return true
  }

  /// Makes `entries` the only claims of some origins.
  /// - Returns: the ids whose claims have changed.
  @discardableResult
  public mutating func replace(from isReplaced: (ResourceOrigin) -> Bool, with entries: [Entry]) -> Set<String> {
    var changed: Set<String> = []
    for (id, origin, value) in changes(replacing: isReplaced, with: entries) where set(value, id: id, from: origin) { changed.insert(id) }
    return changed
  }

  /// The arguments for the calls of `set` that make `entries` the only claims of some origins.
  func changes(replacing isReplaced: (ResourceOrigin) -> Bool, with entries: [Entry]) -> [(String, ResourceOrigin, Value?)] {
    var stale: [ResourceOrigin: Set<String>] = idsByOrigin.filter { isReplaced($0.key) }.mapValues { Set($0.all) }
    for entry in entries { stale[entry.origin]?.remove(entry.id) }
    return entries.map { ($0.id, $0.origin, $0.value) } + stale.flatMap { origin, ids in ids.map { ($0, origin, nil) } }
  }
}
