// One thing that a route demands of its callers, in a form by which routes can be compared.
import APIModel

public enum AccessRequirement: Hashable, Sendable {
  /// An authorizer, a set of scopes or the like, by its description.
  case check(String)
  case addresses(AddressFilter)
  case webACL(WebACLAttachment)

  /// The route is there to keep requests from a backend.
  static let refusal: AccessRequirement = .check("refusal")

  /// Address lists can be long, and all routes of an API share one, so only their lengths are hashed.
  public func hash(into hasher: inout Hasher) {
    switch self {
    case .check(let description): hasher.combine(description)
    case .addresses(let filter): hasher.combine([filter.allowed?.count, filter.denied.count])
    case .webACL(let attachment): hasher.combine(attachment)
    }
  }
}

extension AccessRules {
  func requirements(needsKey: Bool) -> Set<AccessRequirement> {
    let firewall: [AccessRequirement] = webACL.map { $0 == .off ? [] : [.webACL($0)] } ?? []
    return Set((policies + authorizers).flatMap(\.requirements) + firewall + (needsKey ? [.check("API key")] : []))
  }
}
