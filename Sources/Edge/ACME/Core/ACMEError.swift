// Why a certificate could not be obtained.
import Runtime

public struct ACMEError: Error, Sendable, Equatable, CustomStringConvertible {
  private static let typePrefix: String = "urn:ietf:params:acme:error:"
  private static let detailCharactersMax: Int = 400

  public let description: String
  /// The authority's error type without its prefix, such as `badNonce` (RFC 8555 §6.7).
  let type: String?
  /// The HTTP status, if the authority rejected a request.
  let status: Int?
  /// Seconds that the authority asks the client to wait.
  public let retryAfter: Int64?

  public init(_ description: String) { (self.description, type, status, retryAfter) = (description, nil, nil, nil) }

  /// - Parameters:
  ///   - action: what failed.
  ///   - problem: a problem document (RFC 7807).
  init(_ action: String, problem: JSONValue?, status: Int? = nil, retryAfter: Int64? = nil) {
    type = problem?["type"]?.stringValue.map { String($0.trimmingPrefix(ACMEError.typePrefix).prefix(64)) }
    let detail: String? = problem?["detail"]?.stringValue.map { String($0.prefix(ACMEError.detailCharactersMax)) }
    description = [action, type ?? status.map { "HTTP \($0)" }, detail].compactMap { $0 }.joined(separator: ": ")
    (self.status, self.retryAfter) = (status, retryAfter)
  }

  /// Whether repeating the same request cannot succeed.
  var isPermanent: Bool { status.map { (400..<500).contains($0) && $0 != 429 && type != "badNonce" } ?? false }
}
