// Makes the AWS SDKs in a function trust one more certificate: that of the node's own HTTPS endpoints.

public struct TrustedCertificate {
  /// Where distributions keep the system's authorities. `AWS_CA_BUNDLE` replaces an SDK's own list, so the bundle must include them.
  private static let systemBundles: [String] = [
    "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/cert.pem",
  ]

  let pem: String
  /// A file of authorities that the function trusts in place of the system's.
  var ownBundle: String?

  public static func bundle(adding pem: String, to file: String? = nil) -> String {
    let files: [String] = (file.map { [$0] } ?? []) + systemBundles
    return (files.first { Files.mode($0) != nil }.map(Files.text) ?? "") + "\n" + pem
  }

  /// Writes the files into `folder`, shows them to the function and points its variables at them.
  func install(in folder: String, _ layout: inout FunctionLayout, _ environment: inout FunctionEnvironment) throws(FunctionError) {
    let bundle: String = TrustedCertificate.bundle(adding: pem, to: ownBundle)
    let bundleName: String = ownBundle.map { "authorities-\($0.hashValue.magnitude).pem" } ?? "authorities.pem"
    for (variable, name, text) in [("NODE_EXTRA_CA_CERTS", "gateway.pem", pem), ("AWS_CA_BUNDLE", bundleName, bundle)] {
      // A running function may be reading the file.
      guard Files.mode("\(folder)/\(name)") != nil || Files.write(text, to: "\(folder)/\(name)", mode: 0o644) else {
        throw FunctionError("cannot write \(folder)/\(name), which it needs to call @connections")
      }
      environment.defaults[variable] = layout.showBootstrap(name)
    }
  }
}
