// Why a bearer token was not accepted.

/// The description goes to the client in `WWW-Authenticate` and to logs. It never contains any part of the token.
public enum TokenRejection: Error, Equatable, Sendable, CustomStringConvertible {
  case tooLarge
  case segmentCount
  case malformed
  case duplicateName
  case criticalHeader
  case algorithm
  case issuer
  case unknownKey
  /// The issuer's keys could not be fetched, and none of those known from before fits.
  case keysUnavailable
  case signature
  case noExpiry
  case expired
  case notYetValid
  case audience
  /// A Cognito ID token where an access token is needed, or the reverse.
  case tokenUse
  case claim
  /// The introspection endpoint reports the token as not active.
  case inactive

  public var description: String {
    switch self {
    case .tooLarge: "the token is larger than \(JSONWebToken.bytesMax) bytes"
    case .segmentCount: "token contains an invalid number of segments"
    case .malformed: "the token is malformed"
    case .duplicateName: "the token has a duplicate claim or header parameter"
    case .criticalHeader: "the token has an unsupported critical header parameter"
    case .algorithm: "the token's signing algorithm is not allowed"
    case .issuer: "the token does not have a valid issuer"
    case .unknownKey: "the issuer has no key for the token"
    case .keysUnavailable: "the issuer's keys could not be fetched"
    case .signature: "the token does not have a valid signature"
    case .noExpiry: "the token has no expiration time"
    case .expired: "the token has expired"
    case .notYetValid: "the token is not valid yet"
    case .audience: "the token does not have a valid audience"
    case .tokenUse: "the token is not of the kind that this route accepts"
    case .claim: "the token does not have the required claims"
    case .inactive: "the token is not active"
    }
  }
}
