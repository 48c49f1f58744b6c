// A login between the redirect to the provider and the callback. The browser holds it in a cookie; the gateway stores nothing.
import Runtime

public struct PendingLogin: Equatable, Sendable {
  public static let lifetimeSeconds: Int64 = 900

  public let state: String
  public let nonce: String
  /// RFC 7636 §4.1.
  public let verifier: String
  public let redirectURI: String
  public let returnAddress: String
  /// In seconds since 1970.
  public let started: Int64

  /// - Parameter generator: must be unpredictable.
  public init(redirectURI: String, returnAddress: String, now: Int64, using generator: inout some RandomNumberGenerator) {
    func draw(words: Int) -> String {
      var writer: ByteWriter = ByteWriter()
      for _ in 0..<words { writer.write(generator.next() as UInt64) }
      return Base64Text.urlString(writer.bytes)
    }
    (state, nonce, verifier) = (draw(words: 2), draw(words: 2), draw(words: 4))
    (self.redirectURI, self.returnAddress, started) = (redirectURI, returnAddress, now)
  }

  /// Nil if the login has expired.
  public init?(_ encoded: [UInt8], state: String, now: Int64) {
    let parts: [String] = encoded.split(separator: 0x0A).map { String(decoding: $0, as: UTF8.self) }
    guard parts.count == 5, let started = Int64(parts[4]), started > now - PendingLogin.lifetimeSeconds else { return nil }
    (self.state, nonce, verifier, redirectURI, returnAddress, self.started) = (state, parts[0], parts[1], parts[2], parts[3], started)
  }

  /// The state is not in it, because it is part of the encryption's context.
  public var encoded: [UInt8] { Array([nonce, verifier, redirectURI, returnAddress, String(started)].joined(separator: "\n").utf8) }
}
