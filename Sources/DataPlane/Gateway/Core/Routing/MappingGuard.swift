// Keeps a request from avoiding a protected API of a domain through another mapping, whose backend may serve the same resource.
import APIModel
import Proxy
import Runtime

/// The protections of two APIs cannot be compared, because an authorizer's name or an API key means something else in each. So any
/// protection of the other stage counts. It allocates nothing for paths of up to 1 KiB.
///
/// SAFETY: it is used only while the request's head is valid. A mapping's `rest` lies within the path that it has matched.
struct MappingGuard {
  let sites: DeployedSites
  /// As in `DeployedSites.locate`.
  let site: Int
  let head: UnsafeRawBufferPointer

  /// Whether the request has a route, and another reading of its path leads to another mapping with a protected stage.
  func refuses(method: ByteView, path: ByteView) -> Bool {
    guard site >= sites.apis.count else { return false }
    let domain: DeployedDomain = sites.domains[site - sites.apis.count]
    guard domain.mappings.count + domain.rules.count > 1 else { return false }
    let hasOtherCase: Bool = domain.lowercased != nil || path.bytes.contains { $0 != ASCII.lowercased($0) }
    guard hasOtherCase || PathReadings.mayDiffer(path.typedBytes), let own = domain.match(path, head: head) else { return false }
    let ownDepth: Int = MappingGuard.depth(of: path, upTo: own.rest)
    func leadsElsewhere(_ reading: ByteView, isLowercased: Bool) -> Bool {
      guard let other = domain.match(reading, head: head, isLowercased: isLowercased) else { return false }
      let depth: Int = MappingGuard.depth(of: reading, upTo: other.rest)
      if other.api == own.api && other.stage == own.stage && depth == ownDepth { return false }
      let stages: [DeployedStage] = sites.apis[other.api].stages
      let isProtected: Bool = other.stage.map { stages[$0].isProtected } ?? stages.contains { $0.isProtected }
      guard isProtected, let written = literalDepth(method: method, path: path) else { return false }
      // A route `/Orders` beside the mapping `orders` was written for this spelling.
      return !isLowercased || written < max(depth, 1)
    }
    let outcome: PathReadings.Outcome = PathReadings.search(path.typedBytes) { reading, _ in
      if leadsElsewhere(RouteGuards.view(reading), isLowercased: false) { return true }
      return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: reading.count) { copy in
        for index in reading.indices { copy[index] = ASCII.lowercased(reading[index]) }
        return leadsElsewhere(RouteGuards.view(PathReadings.Path(rebasing: copy[..<reading.count])), isLowercased: true)
      }
    }
    switch outcome {
    case .notFound: return false
    case .found: return true
    case .tooMany: return domain.targets.contains { api in sites.apis[api].stages.contains { $0.isProtected } }
    }
  }

  /// How many leading segments of the path its own mapping and route name literally. Nil if it has no route.
  private func literalDepth(method: ByteView, path: ByteView) -> Int? {
    guard case .stage(let api, let index, let prefix) = sites.locate(path, head: head, at: site) else { return nil }
    let rest: ByteView = prefix.removed(from: path)
    func literals(_ plan: StagePlan) -> Int? {
      let match: RouteMatch = plan.routes.match(
        method: method.start, methodCount: method.count, path: rest.start, pathCount: rest.count, into: nil)
      guard match.isFound else { return nil }
      let segments: [RouteKey.Segment] = plan.routes.keys[Int(match.route)].segments
      return segments.firstIndex { if case .literal = $0 { false } else { true } } ?? segments.count
    }
    let stage: DeployedStage = sites.apis[api].stages[index]
    guard let count = literals(stage.plan) ?? stage.canary.flatMap(literals) else { return nil }
    return MappingGuard.depth(of: path, upTo: prefix.length) + count
  }

  private static func depth(of path: ByteView, upTo end: Int) -> Int {
    PathReadings.segmentCount(PathReadings.Path(rebasing: path.typedBytes.prefix(end)))
  }
}

extension StagePlan {
  var hasProtection: Bool {
    if let webACL = restrictions.webACL, webACL != .off { return true }
    return operations.contains { operation in
      let isChecked: Bool = !operation.access.isEmpty || !operation.access.requirements(needsKey: operation.admission.needsKey).isEmpty
      return isChecked || operation.summary.unavailableReason != nil
    }
  }
}
