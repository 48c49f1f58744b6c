// Where the keys of an issuer are fetched from (OpenID Connect Discovery 1.0 §4), and which addresses may be trusted for that.
import AWSWire
import Runtime

public struct KeyLocation: Hashable, Sendable {
  public let issuer: String
  /// The issuer's URL, or the address that replaces it.
  public let address: String
  /// Nil if the discovery document names it.
  public let keySetURL: String?

  public init(issuer: String, address: String? = nil, keySetURL: String? = nil) {
    self.issuer = issuer
    self.address = KeyLocation.withoutSlash(address ?? issuer)
    // A user pool's keys are at a fixed path, and emulators do not always have a discovery document.
    self.keySetURL = keySetURL ?? (KeyLocation.isUserPool(issuer) ? self.address + "/.well-known/jwks.json" : nil)
  }

  public var discoveryURL: String { address + "/.well-known/openid-configuration" }

  /// Reads `jwks_uri` from the discovery document.
  public func keySetURL(inDiscovery body: [UInt8]) throws(AWSFailure) -> String {
    guard let document = try? JSONValue.parse(body), var url = document["jwks_uri"]?.stringValue else {
      throw AWSFailure("the discovery document is not JSON with a jwks_uri")
    }
    let (named, own): (String, String) = (KeyLocation.withoutSlash(document["issuer"]?.stringValue ?? ""), KeyLocation.withoutSlash(issuer))
    // §4.3. A local stand-in calls itself by its own address.
    guard named == own || named == address else { throw AWSFailure("the discovery document is for the issuer \(Shown.text(named))") }
    if url.hasPrefix(own + "/") { url = address + url.dropFirst(own.count) }
    if let reason = KeyLocation.refusal(of: url) { throw AWSFailure("the jwks_uri of the discovery document \(reason)") }
    guard KeyLocation.isSecure(url) || !KeyLocation.isSecure(address) else {
      throw AWSFailure("the discovery document came over HTTPS, but its jwks_uri uses plain HTTP")
    }
    return url
  }

  /// Why keys or token information must not be fetched from this URL, or nil.
  public static func refusal(of url: String) -> String? {
    guard let host = HTTPClient.host(of: url) else { return "is not a valid URL; write it as https://host/path" }
    if isSecure(url) || host == "localhost" || SocketAddress(host: host, port: 1)?.unmapped.isLoopback == true { return nil }
    return "uses plain HTTP, which is accepted on loopback only; use https"
  }

  static func isUserPool(_ issuer: String) -> Bool {
    ["https://cognito-idp.", "https://issuer-cognito-idp."].contains { issuer.hasPrefix($0) }
      && [".amazonaws.com/", ".amazonaws.eu/", ".com.cn/"].contains { issuer.contains($0) }
  }

  static func isSecure(_ url: String) -> Bool { url.lowercased().hasPrefix("https://") }

  public static func withoutSlash(_ url: String) -> String { url.hasSuffix("/") ? String(url.dropLast()) : url }
}
