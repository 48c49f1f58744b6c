// Refuses a call that gives a member or a parameter twice, so that a check and a use cannot read different values.
import APIModel
import Proxy
import Runtime

extension ControlCall {
  /// The query parameters that AWS's clients repeat for each element of a list.
  private static let listParameters: Set<String> = ["tagKeys", "embed"]

  static func requireDistinctMembers(_ body: JSONValue) throws {
    guard let name = body.repeatedName else { return }
    throw ControlError(400, "SerializationException", "The request body has the member \(Shown.text(name)) more than once.")
  }

  /// Covers the query and, in the query protocol, the form in the body. A signature does not cover the order of a parameter's values.
  public func requireDistinctParameters(of service: ServiceName) throws {
    var seen: [String: String] = [:]
    let form: [(name: String, value: String)] = service.errorStyle == .query ? QueryCall.fields(ofForm: request.body) : []
    for (name, value) in query + form where !ControlCall.listParameters.contains(name) {
      guard let earlier = seen.updateValue(value, forKey: name), earlier != value else { continue }
      throw ControlError(
        400, "ValidationException", "The call has the parameter \(Shown.text(name)) more than once, with different values.")
    }
  }
}
