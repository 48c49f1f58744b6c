// Keeps a request from passing a protected route by, on a less protected one whose backend would serve the same resource.
import APIModel
import Proxy
import Runtime

/// The protections of an API's routes, by the payloads of its route table. An API whose routes are all protected alike has none.
final class RouteGuards: Sendable {
  /// Why a request gets 400.
  enum Ambiguity: Equatable {
    /// A backend may read it as a request for this route.
    case protectedRoute(Int)
    case tooManyReadings
  }

  static let getMethod: ArraySlice<UInt8> = Array("GET".utf8)[...]

  private let table: RouteTable
  /// The table with its literals in lower case. Nil if routes differ only by case, because the backend then tells cases apart.
  private let lowercased: RouteTable?
  /// What every entry of a route demands, and what any of them does.
  private let enforced: [Set<AccessRequirement>]
  private let demanded: [Set<AccessRequirement>]
  /// Whether a route enforces everything that any route demands.
  private let isStrictest: [Bool]

  /// - Parameter entries: for each route, the requirements of each of its entries.
  init?(_ table: RouteTable, entries: [[Set<AccessRequirement>]]) {
    let enforced: [Set<AccessRequirement>] = entries.map { sets in sets.reduce(sets.first ?? []) { $0.intersection($1) } }
    let all: Set<AccessRequirement> = Set(entries.joined().joined())
    guard entries.count > 1, enforced.contains(where: { $0.count < all.count }) else { return nil }
    self.table = table
    self.enforced = enforced
    demanded = entries.map { Set($0.joined()) }
    isStrictest = enforced.map { $0.count == all.count }
    let keys: [RouteKey] = table.keys.map(\.lowercased)
    let routes: [(key: RouteKey, payload: Int32)] = keys.enumerated().map { ($1, Int32($0)) }
    lowercased = keys == table.keys ? table : try? RouteTable.compile(routes, rules: table.rules)
  }

  convenience init?(_ stage: StagePlan) {
    guard stage.webSocket == nil else { return nil }
    let entries: [[Set<AccessRequirement>]] = stage.operations.map { operation in
      // A route whose protection cannot be enforced is not served.
      guard operation.summary.unavailableReason == nil else { return [[.refusal]] }
      return [operation.access.requirements(needsKey: operation.admission.needsKey)]
    }
    self.init(stage.routes, entries: entries)
  }

  convenience init?(_ api: HTTPAPI) {
    self.init(api.routes, entries: api.entries.map { $0.map { api.entry($0).requirements } })
  }

  /// The route of a request. Backends answer HEAD with their handler for GET, so it takes GET's route if that is better protected.
  func route(method: ByteView, path: ByteView) -> Int? { route(in: table, method: method, path: path) }

  /// The method under which the route table has the route of a request.
  func method(routing method: ArraySlice<UInt8>, _ path: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    let found: Int? = method.withByteView { method in path.withByteView { route(method: method, path: $0) } }
    return found.map { table.keys[$0].method == .get } == true ? RouteGuards.getMethod : method
  }

  /// Nil unless a backend could read the request as one for a route that is better protected than its own.
  func ambiguity(method: ByteView, path: ByteView) -> Ambiguity? {
    let upper: ByteView = PathReadings.uppercased(method: method)
    let hasOtherCase: Bool = lowercased != nil && (lowercased !== table || path.bytes.contains { $0 != ASCII.lowercased($0) })
    guard hasOtherCase || upper.start != method.start || PathReadings.mayDiffer(path.typedBytes),
      let own = route(method: method, path: path), !isStrictest[own]
    else { return nil }
    var passed: Int = own
    let outcome: PathReadings.Outcome = PathReadings.search(path.typedBytes) { reading, hasParent in
      func isPassed(_ other: Int?) -> Bool {
        guard let other, isBetterProtected(other, than: own) else { return false }
        let isException: Bool = !hasParent && table.keys[other].isFallback(of: table.keys[own])
        if isException && PathReadings.keepsSegments(of: path.typedBytes, in: reading) { return false }
        passed = other
        return true
      }
      return isPassed(route(in: table, method: upper, path: RouteGuards.view(reading)))
        || isPassed(routeIgnoringCase(method: upper, path: reading))
    }
    switch outcome {
    case .notFound: return nil
    case .found: return .protectedRoute(passed)
    case .tooMany: return .tooManyReadings
    }
  }

  private func isBetterProtected(_ other: Int, than own: Int) -> Bool { other != own && !demanded[other].isSubset(of: enforced[own]) }

  private func route(in table: RouteTable, method: ByteView, path: ByteView) -> Int? {
    func match(_ method: ByteView) -> Int? {
      let match: RouteMatch = table.match(
        method: method.start, methodCount: method.count, path: path.start, pathCount: path.count, into: nil)
      return match.isFound ? Int(match.payload) : nil
    }
    guard let own = match(method) else { return nil }
    guard method.bytes.elementsEqual("HEAD".utf8), let get = match(ByteView("GET")), table.keys[get].method == .get,
      isBetterProtected(get, than: own), !table.keys[own].isHead(for: table.keys[get])
    else { return own }
    return get
  }

  /// Express and ASP.NET ignore case by default.
  // SAFETY: the copy is as long as the path, and is used only during the call.
  private func routeIgnoringCase(method: ByteView, path: PathReadings.Path) -> Int? {
    guard let lowercased else { return nil }
    return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: path.count) { copy in
      for index in path.indices { copy[index] = ASCII.lowercased(path[index]) }
      return route(in: lowercased, method: method, path: RouteGuards.view(PathReadings.Path(rebasing: copy[..<path.count])))
    }
  }

  static func view(_ path: PathReadings.Path) -> ByteView { path.baseAddress.map { ByteView($0, path.count) } ?? ByteView("") }
}

extension OperationPlan {
  /// Whether its route names GET. It may still get HEAD requests, whose path parameters are then found under GET.
  var isForGet: Bool { name.utf8.starts(with: "GET ".utf8) }
}

extension RouteKey {
  fileprivate var lowercased: RouteKey {
    let parts: [Segment] = segments.map { if case .literal(let text) = $0 { .literal(text.lowercased()) } else { $0 } }
    return RouteKey(text: text, method: method, segments: parts, isDefault: isDefault)
  }

  /// Whether this is a catch-all from which `other` is an exception, as `/files/{name}` is from `$default` or `/files/{rest+}`. Such an
  /// exception covers a trailing slash, but no reading with other segments.
  fileprivate func isFallback(of other: RouteKey) -> Bool {
    guard isGreedy else { return isDefault }
    return segments.count - 1 < other.segments.count - (other.isGreedy ? 1 : 0)
      && zip(segments, other.segments).allSatisfy { if case .literal = $0 { $0 == $1 } else { true } }
  }

  /// Whether this route was written for the HEAD requests of a GET route: it names HEAD, and its path is no less specific.
  fileprivate func isHead(for get: RouteKey) -> Bool {
    func literals(_ key: RouteKey) -> Int { key.segments.count { if case .literal = $0 { true } else { false } } }
    return method == .head && (!isGreedy || get.isGreedy) && literals(self) >= literals(get)
  }
}
