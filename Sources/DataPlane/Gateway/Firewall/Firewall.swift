// A web ACL as the node supplies it to routes.
import APIModel
import Proxy
import WAF

/// Routes are compiled again when they get another object, so reuse it while the web ACL is unchanged.
public final class Firewall: Sendable {
  public let arn: String
  /// Nil if the web ACL is unavailable.
  public let program: WebACLProgram?
  let observer: FirewallObserver?
  /// For route outlines and explanations.
  let summary: String

  public init(_ program: WebACLProgram, observer: FirewallObserver? = nil) {
    (arn, self.program, self.observer) = (program.acl.arn, program, observer)
    summary = "web ACL \(program.acl.name)" + (program.environment.countsOnly ? " (count only)" : "")
    if program.usesFingerprints { ClientHelloRecord.enable() }
  }

  private init(arn: String, reason: String) {
    (self.arn, program, observer, summary) = (arn, nil, nil, "web ACL \(arn) is unavailable: \(reason)")
  }

  /// Stands in for a web ACL that this node cannot enforce, and refuses every request.
  public static func unavailable(arn: String, reason: String) -> Firewall { Firewall(arn: arn, reason: reason) }
}

/// Receives verdicts, for metrics, logs and samples.
///
/// SAFETY: (@unchecked Sendable) all workers call it concurrently, so a subclass keeps mutable state per worker or behind a lock.
open class FirewallObserver: @unchecked Sendable {
  public init() {}

  /// Called once for each request, on its worker, before the verdict is carried out.
  open func observe(_ verdict: WAFVerdict, _ request: RoutedRequest) {}
}

/// Assigns web ACLs to routes. A snapshot with another table compiles the APIs whose assignments differ.
public final class FirewallTable: Sendable {
  /// The operation is nil for requests that match no route.
  let find: @Sendable (StagePlan, OperationPlan?) -> Firewall?

  public init(_ find: @escaping @Sendable (_ stage: StagePlan, _ operation: OperationPlan?) -> Firewall?) { self.find = find }
}
