// The `Principal` or `NotPrincipal` of a resource policy's statement.
import Runtime

struct PolicyPrincipals: Sendable {
  enum Match: Sendable {
    case none
    /// Only the caller's account is named. That delegates the decision to the account's identity policies.
    case account
    case caller
  }

  private var includesEveryone: Bool = true
  private var accounts: Set<String> = []
  private var arns: Set<String> = []
  private var isNegated: Bool = false

  init(_ value: JSONValue, isNegated: Bool, at path: [String]) throws(PolicyError) {
    self.isNegated = isNegated
    if value == "*" || value == ["*"] { return }
    includesEveryone = false
    for member in try PolicyDocument.members(of: value, "a principal other than \"*\"", at: path) {
      let place: [String] = path + [member.name]
      let names: [String] = try PolicyDocument.strings(member.value, acceptsScalars: true, at: place)
      switch member.name {
      case "AWS", "*": for name in names { try add(name, at: place) }
      // No caller here is one of these.
      case "Service", "Federated", "CanonicalUser": break
      case _: throw PolicyError(place, "\"\(Shown.text(member.name))\" is not a type of principal; use AWS, Service or Federated")
      }
    }
  }

  private mutating func add(_ name: String, at path: [String]) throws(PolicyError) {
    let fields: [Substring] = name.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
    if name == "*" {
      includesEveryone = true
    } else if name.contains("*") {
      throw PolicyError(path, "a principal cannot contain a wildcard; use \"*\" with a condition on aws:PrincipalArn")
    } else if fields.count == 6 && fields[0] == "arn" {
      if fields[5] == "root" { accounts.insert(String(fields[4])) } else { arns.insert(name) }
    } else if !name.isEmpty && name.utf8.count <= 12 && name.utf8.allSatisfy({ (0x30...0x39).contains($0) }) {
      // YAML drops the leading zeros of an account that is written as a number.
      accounts.insert(String(repeating: "0", count: 12 - name.utf8.count) + name)
    } else {
      throw PolicyError(path, "the principal \"\(Shown.text(name))\" is neither an account id nor an ARN")
    }
  }

  func match(_ caller: IAMIdentity?) -> Match {
    var match: Match = includesEveryone ? .caller : .none
    if !includesEveryone, let caller {
      match =
        arns.contains(caller.arn) || arns.contains(caller.principal.arn) ? .caller : accounts.contains(caller.accountID) ? .account : .none
    }
    return isNegated ? (match == .none ? .caller : .none) : match
  }
}
