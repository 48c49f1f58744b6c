// A compiled IAM policy and its evaluation. Identity policies, resource policies and the results of authorizers all use it.
import Runtime

/// An immutable policy. Evaluating it allocates nothing unless a statement that applies has variables or conditions on text.
public final class PolicyDocument: Sendable {
  public enum Kind: Sendable {
    /// Attached to a user or a role.
    case identity
    /// Attached to an API. Its statements name principals.
    case resource
    /// Returned by a Lambda authorizer.
    case authorizer
  }

  final class Statement: Sendable {
    let reference: StatementReference
    let isAllow: Bool
    /// One bit for each of `PolicyRequest.actions`.
    let actions: UInt8
    let principals: PolicyPrincipals?
    let resources: [PolicyPattern]
    let negatesResources: Bool
    let conditions: [PolicyCondition]
    /// Its first resource that matches no route of the policy's API. An Allow has one only if none of its resources matches.
    let foreignResource: String?

    init(
      _ reference: StatementReference, isAllow: Bool, actions: UInt8, principals: PolicyPrincipals?, resources: [PolicyPattern],
      negatesResources: Bool, conditions: [PolicyCondition], foreignResource: String?
    ) {
      self.foreignResource = foreignResource
      (self.reference, self.isAllow, self.actions, self.principals) = (reference, isAllow, actions, principals)
      (self.resources, self.negatesResources, self.conditions) = (resources, negatesResources, conditions)
    }
  }

  /// The size of a policy as compact JSON. AWS's limits are 10 KiB or less, except for the results of authorizers.
  public static let bytesMax: Int = 256 << 10

  public let name: String
  /// Whether a condition reads `User-Agent` or `Referer`. If not, the caller need not look them up.
  public let readsHeaders: Bool
  /// One for each statement that names another API, as a policy that is copied from AWS does.
  public let warnings: [String]
  /// The denials come first, so the first statement that applies decides.
  private let statements: [Statement]

  /// - Parameters:
  ///   - json: the policy, or a string that contains it.
  ///   - name: what explanations call it, such as `the resource policy`.
  ///   - apiARN: what the shorthand `execute-api:` stands for at the start of a resource.
  public init(json: JSONValue, kind: Kind, name: String, apiARN: String? = nil) throws(PolicyError) {
    var json: JSONValue = json
    if let text = json.stringValue {
      do { json = try JSONValue.parse(text) } catch { throw PolicyError([], "the policy is not JSON: \(error)") }
    }
    let text: [UInt8] = json.serialized()
    guard text.count <= PolicyDocument.bytesMax else {
      throw PolicyError([], "the policy has \(text.count) bytes, and the limit is \(PolicyDocument.bytesMax); split or shorten it")
    }
    let all: [Statement] = try PolicyReader(kind: kind, name: name, apiARN: apiARN).statements(of: json)
    self.name = name
    warnings = all.compactMap { statement in
      statement.foreignResource.map {
        "\(statement.reference) \(statement.negatesResources ? "excepts" : "names") \(Shown.text($0)), which matches no route, "
          + "because those of this API are \(apiARN ?? "")/STAGE/METHOD/PATH; write the resource as `execute-api:/STAGE/METHOD/PATH`"
      }
    }
    statements = all.filter { !$0.isAllow } + all.filter(\.isAllow)
    // A variable may name a header, too.
    readsHeaders =
      all.contains { $0.conditions.contains { $0.key == .userAgent || $0.key == .referer } }
      || zip(text, text.dropFirst()).contains { $0 == (UInt8(ascii: "$"), UInt8(ascii: "{")) }
  }

  /// Whether any statement denies.
  public var hasDenials: Bool { statements.first?.isAllow == false }

  public func evaluate(_ request: PolicyRequest) -> PolicyDecision { evaluate(request, acceptsAccountGrant: true) }

  /// - Parameter acceptsAccountGrant: whether an `Allow` counts that names only the caller's account.
  func evaluate(_ request: PolicyRequest, acceptsAccountGrant: Bool) -> PolicyDecision {
    guard let action = PolicyRequest.actions.firstIndex(of: request.action) else { return .implicitDeny }
    var resource: String = request.resource
    return resource.withUTF8 { arn in
      for statement in statements where statement.actions >> UInt8(action) & 1 == 1 {
        guard statement.resources.contains(where: { $0.matches(arn, for: request) }) != statement.negatesResources else { continue }
        let match: PolicyPrincipals.Match = statement.principals?.match(request.caller) ?? .caller
        guard match == .caller || (match == .account && (acceptsAccountGrant || !statement.isAllow)) else { continue }
        guard statement.conditions.allSatisfy({ $0.holds(for: request) }) else { continue }
        return statement.isAllow ? .allow(statement.reference) : .explicitDeny(statement.reference)
      }
      return .implicitDeny
    }
  }

  // MARK: Reading values

  /// The members of an object. A duplicate is refused, because two readers could disagree on which one counts.
  static func members(of value: JSONValue, _ what: String, at path: [String]) throws(PolicyError) -> [JSONMember] {
    guard let members = value.objectValue else { throw PolicyError(path, "\(what) must be an object") }
    if let name = value.duplicateName { throw PolicyError(path + [name], "\"\(Shown.text(name))\" occurs twice; merge the two") }
    return members
  }

  /// A string or a list of strings. Lists within the list are flattened, as templates produce them.
  static func strings(_ value: JSONValue, acceptsScalars: Bool = false, at path: [String]) throws(PolicyError) -> [String] {
    if let text = value.stringValue { return [text] }
    if acceptsScalars, let text = value.numberText ?? value.boolValue.map(String.init) { return [text] }
    guard let elements = value.arrayValue else { throw PolicyError(path, "expected a string or a list of strings") }
    var result: [String] = []
    for element in elements { result += try strings(element, acceptsScalars: acceptsScalars, at: path) }
    return result
  }
}
