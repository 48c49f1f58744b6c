// Why a part of an aggregate has no result, and what the client is told about it.

enum PartFailure: Error, Equatable {
  case timeout
  /// The backend could not be reached, or its function failed.
  case unavailable
  case status(Int)
  case notJSON
  /// A placeholder has no value, or one that cannot stand in its place.
  case invalidValue(String, isFromClient: Bool)
  /// A part that it waits for has failed.
  case dependency(String)

  /// It names nothing internal, because clients read it.
  var reason: String {
    switch self {
    case .timeout: "timeout"
    case .unavailable: "unavailable"
    case .status(let status): "status \(status)"
    case .notJSON: "invalid JSON"
    case .invalidValue(let name, _): "no valid value for \(name)"
    case .dependency(let name): "needs \(name)"
    }
  }

  /// The status of the route's response if the part is required.
  /// - Parameter isService: an AWS service's 4xx is about the gateway's call, not about the client's, unless it is 404.
  func status(isService: Bool) -> Int {
    switch self {
    case .timeout: 504
    case .status(let status) where isService ? status == 404 : [400, 401, 403, 404, 409, 410, 422, 429].contains(status): status
    case .invalidValue(_, isFromClient: true): 400
    case .status, .unavailable, .notJSON, .invalidValue, .dependency: 502
    }
  }
}
