// Decides whether a node can enforce a web ACL. The configuration, templates and the management API all ask here.
import APIModel
import Runtime

extension WAFEnvironment {
  public func program(for bundle: WebACLBundle) throws(WAFError) -> WebACLProgram {
    var own: WAFEnvironment = self
    own.waived.formUnion(bundle.waived)
    return try WebACLProgram(bundle.resolved, environment: own)
  }

  public func review(_ bundle: WebACLBundle) -> WebACLReview {
    var (review, trial): (WebACLReview, WAFEnvironment) = (WebACLReview(), self)
    trial.waived = []
    review.waivers = WebACLProgram.waiversNeeded(bundle.resolved, trial)
    review.missingWaivers = review.waivers.filter { !waived.contains($0) && !bundle.waived.contains($0) }
    trial.waived = waived.union(review.waivers)
    do throws(WAFError) {
      guard bundle.capacity <= WAFCapacity.limit else {
        throw WAFError(path: ["Rules"], reason: "need \(bundle.capacity) capacity units; the limit is \(WAFCapacity.limit)")
      }
      try bundle.resource.checkPatterns()
      // Advising a waiver for a misspelled name would turn the protection off.
      for rule in bundle.resolved.acl.rules {
        guard case .managedGroup(let group, _) = rule.statement, review.missingWaivers.contains(group.name),
          let meant = NearMiss.nearest(to: group.name, among: ManagedGroups.all.map(\.name))
        else { continue }
        let path: [String] = ["Rules", "\(rule.index)", "Statement", "ManagedRuleGroupStatement", "Name"]
        throw WAFError(path: path, reason: "in the rule \(rule.name): there is no group \(group.name); did you mean \(meant)?")
      }
      review.warnings = try trial.program(for: bundle).warnings
    } catch { review.error = error }
    return review
  }
}

extension WAFResource {
  public func checkPatterns() throws(WAFError) {
    for pattern in patterns {
      if let reason = WebACLProgram.patternError(pattern.text) { throw WAFError(path: pattern.path, reason: reason).naming(ruleIn: json) }
    }
  }
}

extension WebACLBundle {
  public var capacity: Int {
    WAFCapacity.units(of: resolved.acl.rules) { statement in
      if case .managedGroup(let group, _) = statement { return ManagedGroups.all.first { $0.name == group.name }?.capacity ?? 1 }
      guard case .ruleGroup(let reference, _) = statement else { return 0 }
      return Int(parts[WebACLBundle.key(.ruleGroup, reference)]?.json["Capacity"]?.intValue ?? 0)
    }
  }
}
