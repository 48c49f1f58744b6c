// Owns the reading of a claim out of a bearer token that is a JWT (RFC 6750 §2.1, RFC 7519 §7.2). It checks no signature: what it gives is
// the client's word, as a header's value is.
import Runtime

enum BearerClaim {
  /// - Parameters:
  ///   - name: of a member of the claims set. Of two of one name the last counts (RFC 7519 §4).
  ///   - authorization: the value of `Authorization`, with the scheme or, as API Gateway takes it too, without.
  /// - Returns: a string as it is, all else as JSON; nil where there is no such token or claim.
  static func value(_ name: String, in authorization: ArraySlice<UInt8>) -> [UInt8]? {
    let parts = authorization.split(separator: UInt8(ascii: "."), maxSplits: 3, omittingEmptySubsequences: false)
    guard parts.count == 3 else { return nil }
    guard let text = Base64Text.decodeURL(parts[1]) ?? Base64Text.decode(parts[1]), let claims = try? JSONValue.parse(text),
      let claim = claims.objectValue?.last(where: { $0.name == name })?.value
    else { return nil }
    return claim.stringValue.map { Array($0.utf8) } ?? claim.serialized()
  }
}
