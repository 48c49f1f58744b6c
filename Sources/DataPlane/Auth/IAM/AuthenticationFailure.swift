// Why a signed request is refused, in the words of API Gateway. No message repeats a token or a signature.
import AWSWire
import Runtime

public struct AuthenticationFailure: Error, Equatable, Sendable {
  public enum Kind: Sendable { case missing, incomplete, unknownKey, expiredToken, invalidSignature }

  public let kind: Kind
  public let message: String

  public var status: Int { 403 }

  /// The value of `x-amzn-ErrorType`.
  public var errorType: String {
    switch kind {
    case .missing: "MissingAuthenticationTokenException"
    case .incomplete: "IncompleteSignatureException"
    case .unknownKey: "AccessDeniedException"
    case .expiredToken: "ExpiredTokenException"
    case .invalidSignature: "InvalidSignatureException"
    }
  }

  public static let missing: Self = Self(kind: .missing, message: "Missing Authentication Token")
  static let unknownKey: Self = Self(kind: .unknownKey, message: "The security token included in the request is invalid.")
  static let expiredToken: Self = Self(kind: .expiredToken, message: "The security token included in the request is expired")
  public static let unsignedOverride: Self = Self(
    kind: .invalidSignature, message: "'X-HTTP-Method-Override' must be a 'SignedHeader' in the AWS Authorization.")
  static let mismatch: Self = Self(
    kind: .invalidSignature,
    message: "The request signature we calculated does not match the signature you provided. Check your AWS Secret Access Key and "
      + "signing method. Consult the service documentation for details.")
  /// For an `Authorization` header of another scheme, such as `Bearer`.
  static let otherScheme: Self = Self(
    kind: .incomplete,
    message: ["Credential", "Signature", "SignedHeaders"].map { "Authorization header requires '\($0)' parameter." }.joined(separator: " "))

  static func untimely(_ signature: ReceivedSignature, at now: WallTime) -> Self {
    func text(_ seconds: Int64) -> String { SignatureV4.text(WallTime(secondsSinceEpoch: UInt64(max(seconds, 0)))) }
    let (signed, present): (Int64, Int64) = (signature.seconds, Int64(now.secondsSinceEpoch))
    let span: String = signature.lifetime % 60 == 0 ? "\(signature.lifetime / 60) min." : "\(signature.lifetime) sec."
    let message: String =
      signed > present
      ? "Signature not yet current: \(text(signed)) is still later than \(text(present + ReceivedSignature.skewMax)) "
        + "(\(text(present)) + 5 min.)"
      : "Signature expired: \(text(signed)) is now earlier than \(text(present - signature.lifetime)) (\(text(present)) - \(span))"
    return Self(kind: .invalidSignature, message: message)
  }
}
