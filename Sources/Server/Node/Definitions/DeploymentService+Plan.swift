// The plan of a change: which revision of each API the node should serve, and which one if that revision does not compile.
import Admin
import Runtime

extension DeploymentService {
  /// What follows from files and deployments, before it has been compiled.
  struct Plan {
    struct Change {
      let id: String
      let name: String
      /// nil: the API is withdrawn.
      let source: APISource?
      let ruling: RegisteredDeployment?
      /// The place in `wishes`.
      let wish: Int
      /// Nobody has asked for it, and nothing is known that it replaces.
      let isFounding: Bool
    }

    /// Whether it concerns only the APIs of `wishes`. Otherwise an API without a wish is no longer served.
    let isPartial: Bool
    let files: FiledAPI.Files
    var wishes: [DeploymentWish<APISource>] = []
    var changes: [Change] = []
    /// What files held that others have deployed already.
    var known: [APISource] = []
    /// APIs that this node's files do not name.
    var others: Set<String> = []
    var weighed: [(id: String, last: RevisionDigest?, path: String?)] = []
    var report: [DeploymentReport.API] = []
    /// Files that cannot be read, whose APIs are served as they were deployed.
    var unreadable: [(id: String, fault: String)] = []
  }
}

extension DeploymentService.Plan {
  /// Gives up, where need be, what other nodes have deployed and this node's files do not name.
  mutating func doubtOthers() {
    for at in wishes.indices where others.contains(wishes[at].id) { (wishes[at].fallback, wishes[at].isSure) = (nil, false) }
  }

  /// What is to be served of an API, and what where that cannot be.
  /// - Parameter source: a revision that lies in the store.
  mutating func add(
    _ id: String, _ step: DeploymentStep, _ file: FiledAPI?, _ known: DeploymentLedger.API, _ occasion: DeploymentOccasion,
    from source: (String, RevisionDigest) -> APISource
  ) {
    let served = known.served.map { source(id, $0) }
    switch step {
    case .withdraw: wishes.append(.init(id: id, first: nil, fallback: nil, isSure: true))
    case .deploy:
      // Who asks for a reload is told what is wrong; a start goes on with what there was.
      let before = occasion == .start ? served : nil
      wishes.append(.init(id: id, first: file?.source, fallback: before ?? file?.source, isSure: before == nil))
    case .follow:
      // What has left the file, and of which the cluster knows nothing, is nobody's.
      var first = step == .follow(.absent) && known.ruling == nil ? nil : served
      if let ruling = known.ruling {
        if ruling.digest == nil {
          first = nil
        } else if let file, file.source.digest == ruling.digest {
          first = file.source
          if !known.keeps(file.source.digest) { self.known.append(file.source) }
        } else if let digest = ruling.digest, known.keeps(digest) {
          first = source(id, digest)
        }
      }
      if step == .follow(.absent) { others.insert(id) }
      let isFiled = first != nil && first?.digest == file?.source.digest
      let isSure = first?.digest == served?.digest || served == nil && isFiled && occasion != .heard
      wishes.append(.init(id: id, first: first, fallback: isSure ? first : served, isSure: isSure))
    }
  }
}
