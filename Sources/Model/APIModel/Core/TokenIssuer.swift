// An issuer of JSON Web Tokens that an authorizer trusts, and what its tokens must contain.

public struct TokenIssuer: Hashable, Sendable {
  /// The exact value of the `iss` claim.
  public var url: String
  public var audiences: [String]
  public var claims: [ClaimRule]

  public init(url: String, audiences: [String] = [], claims: [ClaimRule] = []) {
    (self.url, self.audiences, self.claims) = (url, audiences, claims)
  }

  /// The issuer of a Cognito user pool. Nil unless the text is `arn:PARTITION:cognito-idp:REGION:ACCOUNT:userpool/ID` or a pool's id.
  public init?(userPool text: String) {
    let parts: [Substring] = text.split(separator: ":", omittingEmptySubsequences: false)
    let isARN: Bool = parts.count == 6 && parts[0] == "arn" && parts[2] == "cognito-idp" && parts[5].hasPrefix("userpool/")
    guard isARN || (parts.count == 1 && text.contains("_")) else { return nil }
    let id: Substring = isARN ? parts[5].dropFirst(9) : parts[0]
    let region: Substring = isARN ? parts[3] : id.prefix { $0 != "_" }
    func isWord(_ text: Substring, _ marks: String) -> Bool {
      !text.isEmpty && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || marks.contains($0)) }
    }
    guard isWord(id, "-_"), isWord(region, "-") else { return nil }
    let ending: String = region.hasPrefix("cn-") ? "com.cn" : region.hasPrefix("eusc-") ? "eu" : "com"
    self.init(url: "https://cognito-idp.\(region).amazonaws.\(ending)/\(id)")
  }
}

/// A condition on one claim.
public struct ClaimRule: Hashable, Sendable {
  public var name: String
  /// The claim, or an element of it, must equal one of these. If empty, any value is accepted.
  public var values: [String]
  /// If false, a token without the claim is accepted.
  public var isRequired: Bool
  /// AWS's format `SINGLE_STRING`: lists, numbers and Booleans are refused.
  public var isSingleString: Bool
  /// Splits a claim that is one string into its values.
  public var separator: String?

  public init(name: String, values: [String] = [], isRequired: Bool = true, isSingleString: Bool = false) {
    (self.name, self.values, self.isRequired, self.isSingleString) = (name, values, isRequired, isSingleString)
  }
}
