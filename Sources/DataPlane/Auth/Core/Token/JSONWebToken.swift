// Parses a JWT in the compact serialization of JWS (RFC 7515 §7.1, RFC 7519 §7.2). The bytes may come from anybody.
import Runtime

/// A token whose signature has not been checked yet.
public struct JSONWebToken: Sendable {
  public static let bytesMax: Int = 16 << 10
  private static let limits: JSONLimits = JSONLimits(depthMax: 16, bytesMax: bytesMax, valuesMax: 4096)

  public let algorithm: TokenAlgorithm
  public let keyID: String?
  public let claims: TokenClaims
  /// The encoded header and payload with the dot between them.
  public let signedBytes: ArraySlice<UInt8>
  public let signature: [UInt8]

  /// Header parameters that name or embed a key (`jku`, `jwk`, `x5u`, `x5c`) are ignored: keys come only from the issuer.
  public init(_ text: ArraySlice<UInt8>) throws(TokenRejection) {
    guard text.count <= JSONWebToken.bytesMax else { throw .tooLarge }
    let parts: [ArraySlice<UInt8>] = text.split(separator: UInt8(ascii: "."), maxSplits: 3, omittingEmptySubsequences: false)
    guard parts.count == 3 else { throw .segmentCount }
    let header: JSONValue = try JSONWebToken.object(parts[0])
    guard header.duplicateName == nil else { throw .duplicateName }
    guard let algorithm = header["alg"]?.stringValue.flatMap(TokenAlgorithm.init) else { throw .algorithm }
    // RFC 7515 §4.1.11. No extension is supported.
    if case .some = header["crit"] { throw .criticalHeader }
    if let id = header["kid"], id.stringValue == nil { throw .malformed }
    guard let signature = Base64Text.decodeURL(parts[2]), JSONWebToken.isCanonical(parts[2], of: signature) else { throw .malformed }
    self.algorithm = algorithm
    self.signature = signature
    keyID = header["kid"]?.stringValue
    claims = try TokenClaims(try JSONWebToken.object(parts[1]))
    signedBytes = text[..<parts[1].endIndex]
  }

  private static func object(_ part: ArraySlice<UInt8>) throws(TokenRejection) -> JSONValue {
    guard let bytes = Base64Text.decodeURL(part), let value = try? JSONValue.parse(bytes, limits: limits), value.objectValue != nil
    else { throw .malformed }
    return value
  }

  /// The signature is the only part that is not signed itself. Without this check, padding or unused bits would give it other spellings.
  private static func isCanonical(_ text: ArraySlice<UInt8>, of bytes: [UInt8]) -> Bool {
    let tail: String = Base64Text.urlString(Array(bytes.suffix(bytes.count % 3)))
    return text.count == bytes.count / 3 * 4 + tail.utf8.count && text.suffix(tail.utf8.count).elementsEqual(tail.utf8)
  }
}
