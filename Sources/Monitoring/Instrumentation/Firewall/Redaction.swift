// What a web ACL's data protection and logging configuration hide. Unlike at AWS, common credentials are always hidden.
import APIModel
import Proxy
import Runtime

struct Redaction {
  static let text: String = "REDACTED"
  private static let credentials: Set<String> = ["authorization", "proxy-authorization", "x-api-key", "x-amz-security-token"]

  private var protections: [WAFDataProtection]
  private let fields: [WAFField]
  private let arn: String

  init(_ acl: WebACL, _ logging: WAFLogging? = nil) { (protections, fields, arn) = (acl.dataProtections, logging?.redacted ?? [], acl.arn) }

  var forRateKeys: Redaction {
    var result: Redaction = self
    result.protections.removeAll(where: \.excludesRateDetails)
    return result
  }

  func value(_ text: String, of field: WAFField) -> String { fields.contains(field) ? Redaction.text : text }

  /// - Parameter name: in lower case.
  func header(_ name: String, _ text: String) -> String {
    if fields.contains(.singleHeader(name)) { return Redaction.text }
    if let hidden = protected(text, .singleHeader, name) { return hidden }
    if name == "cookie" { return pairs(in: text, separator: ";", cookie) }
    return Redaction.credentials.contains(name) ? Redaction.text : text
  }

  func cookie(_ name: String, _ text: String) -> String { protected(text, .singleCookie, name.lowercased()) ?? Redaction.text }

  func query(_ text: String) -> String {
    text.isEmpty ? "" : value(protected(text, .queryString, "") ?? pairs(in: text, separator: "&", argument), of: .queryString)
  }

  func argument(_ name: String, _ text: String) -> String {
    value(protected(text, .singleQueryArgument, name) ?? protected(text, .queryString, "") ?? text, of: .queryString)
  }

  /// A match names the kind of its part, but not the header or argument. So it is hidden if any part of that kind is.
  func hidesMatch(at location: String) -> Bool {
    let kinds: [WAFDataProtection.Field] = protections.filter { !$0.excludesMatchDetails }.map(\.field)
    if location.contains("BODY") { return kinds.contains(.body) }
    if location.contains("QUERY") {
      return fields.contains(.queryString) || kinds.contains(.queryString) || kinds.contains(.singleQueryArgument)
    }
    return location.contains("URI") ? fields.contains(.uriPath) : true
  }

  private func protected(_ text: String, _ field: WAFDataProtection.Field, _ name: String) -> String? {
    guard let rule = protections.first(where: { $0.field == field && ($0.keys.isEmpty || name.isEmpty || $0.keys.contains(name)) }) else {
      return nil
    }
    return rule.hashes ? SHA256Hasher().digest(arn + text).description : Redaction.text
  }

  private func pairs(in text: String, separator: Character, _ shown: (_ name: String, _ value: String) -> String) -> String {
    text.split(separator: separator, omittingEmptySubsequences: false).map { pair in
      guard let sign = pair.firstIndex(of: "=") else { return String(pair) }
      let name: ArraySlice<UInt8> = PercentEncoding.decoded(ArraySlice(pair[..<sign].drop { $0 == " " }.utf8), plusIsBlank: true)
      return pair[...sign] + shown(String(decoding: name, as: UTF8.self).lowercased(), String(pair[sign...].dropFirst()))
    }.joined(separator: String(separator))
  }
}
