// The password hashes of an htpasswd file.
import COpenSSL
import CPasswords
import Runtime

public enum PasswordHash {
  /// One check takes about a second at these limits.
  private static let bcryptCostMax: Int = 14
  private static let roundsMax: Int = 1_000_000
  private static let sha1Bytes: Int = 20

  /// Why a hash cannot be used. Nil if it can.
  public static func refusal(of hash: String) -> String? {
    guard tg_has_apr_util() || ["{SSHA}", "{PLAIN}"].contains(where: hash.hasPrefix) else {
      return "needs APR-util, which Tidegate's wheel lacks; use an image or the Debian package"
    }
    let parts: [Substring] = hash.split(separator: "$")
    if ["$2a$", "$2b$", "$2y$"].contains(where: hash.hasPrefix), parts.count == 3, let cost = Int(parts[1]) {
      return cost <= bcryptCostMax ? nil : "has a bcrypt cost above \(bcryptCostMax)"
    }
    if ["$5$rounds=", "$6$rounds="].contains(where: hash.hasPrefix) {
      return (Int(parts[1].dropFirst(7)) ?? .max) <= roundsMax ? nil : "has more than \(roundsMax) rounds"
    }
    let isDES: Bool = hash.utf8.count == 13 && hash.allSatisfy { $0.isLetter || $0.isNumber || $0 == "." || $0 == "/" }
    let schemes: [String] = ["$apr1$", "$1$", "$5$", "$6$", "$y$j9T$", "{SHA}", "{SSHA}", "{PLAIN}"]
    return isDES || schemes.contains(where: hash.hasPrefix) ? nil : "is not a supported password hash; create it with `htpasswd -B`"
  }

  /// This is slow by design, so never call it on a worker.
  public static func matches(_ password: [UInt8], hash: String) -> Bool {
    if hash.hasPrefix("{PLAIN}") { return areEqual(password, Array(hash.utf8.dropFirst(7))) }
    if hash.hasPrefix("{SSHA}") {
      guard let stored = Base64Text.decode(hash.dropFirst(6)) else { return false }
      let salted: [UInt8] = password + stored.dropFirst(sha1Bytes)
      var digest = [UInt8](repeating: 0, count: sha1Bytes)
      return EVP_Digest(salted, salted.count, &digest, nil, EVP_sha1(), nil) == 1 && areEqual(digest, Array(stored.prefix(sha1Bytes)))
    }
    let text: [CChar] = password.map { CChar(truncatingIfNeeded: $0) } + [0]
    return tg_has_apr_util() && !password.contains(0) && apr_password_validate(text, hash) == 0
  }

  private static func areEqual(_ left: [UInt8], _ right: [UInt8]) -> Bool {
    left.count == right.count && CRYPTO_memcmp(left, right, left.count) == 0
  }
}
