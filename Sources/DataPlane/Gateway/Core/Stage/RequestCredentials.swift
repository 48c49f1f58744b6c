// The credentials that a request carries, for logs and captures to mask. Mappings and templates may put them under any name.
import Runtime

enum RequestCredentials {
  /// Each also percent-encoded.
  static func values(in request: Invocation) -> [[UInt8]] {
    let identifying: [ArraySlice<UInt8>] = (request.operation?.identityReaders ?? []).flatMap { $0.credentials(in: request) }
    let named: [ArraySlice<UInt8>] = request.text.fields.filter { SecretName.matches(String(decoding: $0.name, as: UTF8.self)) }.map(
      \.value)
    let values: [ArraySlice<UInt8>] = (identifying + named).flatMap { $0.split { " ;,".utf8.contains($0) } }
    // A shorter value would also match unrelated text.
    return values.filter { $0.count >= 8 }.prefix(32).flatMap { [Array($0), Array(PercentEncoding.encoded($0).utf8)] }
  }
}

extension OperationPlan {
  var identityReaders: [IdentityReader] { access.authorizers.compactMap { ($0 as? any CredentialPlan)?.reader } }
}
