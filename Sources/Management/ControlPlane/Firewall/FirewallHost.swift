// What the WAF API and stacks need from their node.
import APIModel
import Catalog
import Runtime

public protocol FirewallHost: Sendable {
  var catalog: SharedCatalog { get }

  /// Throws while the node starts.
  func review(_ bundle: WebACLBundle) throws -> WebACLReview
  /// The stages of configuration files and their stacks that have a web ACL, on the stage or on a route.
  var configuredStages: [(api: String, stage: String, webACL: String)] { get }
  /// Each node's response to `/waf/samples`. Blocks.
  func samples(of arn: String, metric: String?) -> [JSONValue]
}

extension ControlError {
  static func waf(_ kind: String, _ message: String) -> ControlError { ControlError(400, "WAF\(kind)Exception", message) }

  /// Runs `body`, and reports an error in a resource as AWS WAF does.
  static func translatingWAF<Result>(_ body: () throws -> Result) throws -> Result {
    do { return try body() } catch let error as WAFError { throw ControlError.waf("InvalidParameter", error.description) }
  }
}
