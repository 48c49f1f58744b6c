// The input and the result of evaluating one policy.
import APIModel
import Runtime

/// What conditions can learn about a request, apart from its caller.
public struct PolicyContext: Sendable {
  public var now: WallTime
  public var sourceIP: SocketAddress?
  public var isSecure: Bool = false
  public var userAgent: String?
  public var referer: String?
  /// The VPC endpoint that the listener stands for.
  public var vpcEndpoint: String?
  public var vpc: String?
  /// `AWS_IAM` or `NONE`, for a request to a function URL.
  public var functionURLAuthType: String?

  public init(now: WallTime) { self.now = now }
}

/// An action on a resource that a caller asks for.
public struct PolicyRequest: Sendable {
  public static let invoke: String = "execute-api:Invoke"
  public static let invalidateCache: String = "execute-api:InvalidateCache"
  public static let manageConnections: String = "execute-api:ManageConnections"
  /// The actions that the gateway authorizes. Statements about other actions have no effect here.
  public static let actions: [String] = [invoke, invalidateCache, manageConnections, FunctionURL.action]

  public var action: String
  /// An ARN, such as `arn:aws:execute-api:us-east-1:123456789012:a1b2c3/prod/GET/pets`.
  public var resource: String
  /// Nil for a caller who has not signed the request.
  public var caller: IAMIdentity?
  public var context: PolicyContext

  public init(action: String, resource: String, caller: IAMIdentity? = nil, context: PolicyContext) {
    (self.action, self.resource, self.caller, self.context) = (action, resource, caller, context)
  }

  /// A field of the resource's ARN: 3 is the region and 4 the account.
  func resourceField(_ index: Int) -> Substring? {
    let fields: [Substring.UTF8View] = resource[...].utf8.split(
      separator: UInt8(ascii: ":"), maxSplits: 5, omittingEmptySubsequences: false)
    return fields.count == 6 ? Substring(fields[index]) : nil
  }
}

/// Names a statement for `explain` and for logs.
public final class StatementReference: Sendable, Equatable, CustomStringConvertible {
  /// For example `the resource policy`.
  public let policy: String
  /// The position in the policy, from 1.
  public let number: Int
  public let sid: String?
  /// Whether the statement has `NotResource`.
  public let negatesResources: Bool

  init(policy: String, number: Int, sid: String?, negatesResources: Bool) {
    (self.policy, self.number, self.sid, self.negatesResources) = (policy, number, sid, negatesResources)
  }

  public var description: String { "statement \(number)\(sid.map { " (\(Shown.text($0)))" } ?? "") of \(policy)" }

  public static func == (left: StatementReference, right: StatementReference) -> Bool { left.description == right.description }
}

public enum PolicyDecision: Sendable, Equatable {
  case allow(StatementReference)
  case explicitDeny(StatementReference)
  /// No statement applies.
  case implicitDeny
}

/// Why a policy cannot be enforced.
public struct PolicyError: Error, Equatable, Sendable, CustomStringConvertible {
  /// Member names and array indices from the policy's root to the value in question.
  public let path: [String]
  public let message: String

  /// True for a condition that AWS may accept. False for a mistake in the policy.
  public let isUnsupported: Bool

  init(_ path: [String], _ message: String, isUnsupported: Bool = false) {
    (self.path, self.message, self.isUnsupported) = (path, message, isUnsupported)
  }

  public var description: String { path.isEmpty ? message : "\(Shown.text(path.joined(separator: "."))): \(message)" }
}
