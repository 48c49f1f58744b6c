// Writes signing requests and self-signed certificates, and checks the chain that an authority returns.
import COpenSSL
import Proxy
import Runtime

/// Names are host names, optionally behind `*.`. The configuration has checked them.
///
/// SAFETY: every OpenSSL object is freed in the function that creates it, and borrowed strings are copied before that.
public enum X509Documents {
  private static let selfSignedSeconds: Int = 365 * 86_400
  private static let chainBytesMax: Int = 24 * 1_024

  /// A self-signed certificate and its key as PEM, for a listener that has no certificate yet.
  public static func temporaryCertificate(for name: String) throws(ACMEError) -> String { try selfSigned(name, extensions: []) }

  /// A self-signed certificate for 127.0.0.1 and its key as PEM. It outlasts the process that holds the key.
  public static func loopbackCertificate() throws(ACMEError) -> String {
    try selfSigned("127.0.0.1", type: "IP", seconds: 20 * selfSignedSeconds, extensions: [("basicConstraints", "CA:FALSE")])
  }

  /// A self-signed certificate and its key as PEM, for the admin listeners at these IP addresses.
  public static func adminCertificate(addresses: [String]) throws(ACMEError) -> String {
    try selfSigned(
      Set(addresses).sorted().joined(separator: ",IP:"), type: "IP", commonName: "Tidegate admin", seconds: 10 * selfSignedSeconds,
      extensions: [("basicConstraints", "CA:FALSE"), ("extendedKeyUsage", "serverAuth")])
  }

  /// A self-signed certificate and its key as PEM, which a stage presents to its backends.
  /// Each has its own subject, so that a backend can trust two of them during a rotation.
  public static func clientCertificate(id: String, seconds: Int) throws(ACMEError) -> String {
    try selfSigned(
      "urn:tidegate:client-certificate:\(id)", type: "URI", commonName: "Tidegate client \(id)", seconds: seconds,
      extensions: [("basicConstraints", "CA:FALSE"), ("extendedKeyUsage", "clientAuth")])
  }

  /// An authority's certificate and key as PEM. It can sign only for these domains and the names below them (RFC 5280 §4.2.1.10).
  public static func authority(for domains: [String]) throws(ACMEError) -> String {
    try selfSigned(
      domains.joined(separator: ",DNS:"), commonName: "Tidegate local authority",
      extensions: [
        ("basicConstraints", "critical,CA:TRUE,pathlen:0"), ("keyUsage", "critical,keyCertSign"), ("subjectKeyIdentifier", "01"),
        ("nameConstraints", "critical," + domains.map { "permitted;DNS:\($0)" }.joined(separator: ",")),
      ])
  }

  /// The certificate and key, as PEM, that meet a TLS-ALPN-01 challenge (RFC 8737 §3).
  public static func certificate(for challenge: Challenge) throws(ACMEError) -> String {
    let digest: String = SHA256Hasher().digest(challenge.keyAuthorization).description
    return try selfSigned(challenge.domain, extensions: [("1.3.6.1.5.5.7.1.31", "critical,DER:0420\(digest)")])
  }

  /// A PKCS #10 request in DER. It has no common name, which could hold only 64 characters.
  static func signingRequest(for name: String, key: PrivateKey) throws(ACMEError) -> [UInt8] {
    let request: OpaquePointer? = X509_REQ_new()
    defer { X509_REQ_free(request) }
    var extensions: OpaquePointer?
    let names: OpaquePointer? = X509V3_EXT_nconf(nil, nil, "subjectAltName", "critical,DNS:\(name)")
    defer { X509_EXTENSION_free(names) }
    X509v3_add_ext(&extensions, names, -1)
    defer { OPENSSL_sk_pop_free(extensions) { X509_EXTENSION_free(OpaquePointer($0)) } }
    guard names != nil, X509_REQ_add_extensions(request, extensions) == 1, X509_REQ_set_pubkey(request, key.raw) == 1,
      X509_REQ_sign(request, key.raw, EVP_sha256()) > 0
    else { throw ACMEError("OpenSSL cannot make a signing request for \(name)") }
    return MemoryBIO.bytes { i2d_X509_REQ_bio($0, request) }
  }

  /// Refuses a chain that could not serve `name` with `key`, so that it never replaces a working one.
  static func issued(chain text: String, name: String, key: PrivateKey, now: Int64) throws(ACMEError) -> CertificateRecord.Issued {
    guard text.utf8.count <= chainBytesMax else { throw ACMEError("the authority's chain is longer than \(chainBytesMax) bytes") }
    let chain: [OpaquePointer] = MemoryBIO.read(text) { bio in Array(AnyIterator { PEM_read_bio_X509(bio, nil, nil, nil) }) }
    defer { for certificate in chain { X509_free(certificate) } }
    let host: String = name.hasPrefix("*.") ? "any-label\(name.dropFirst())" : name
    guard let leaf = chain.first, X509_check_private_key(leaf, key.raw) == 1, X509_check_host(leaf, host, 0, 0, nil) == 1,
      let notBefore = seconds(X509_get0_notBefore(leaf)), let notAfter = seconds(X509_get0_notAfter(leaf))
    else { throw ACMEError("the authority's response is no certificate for \(name) and the requested key") }
    guard notAfter > now else { throw ACMEError("the authority's certificate has already expired; check this node's clock") }
    let pem: String = chain.map { certificate in MemoryBIO.text { PEM_write_bio_X509($0, certificate) } }.joined() + key.pem
    do { _ = try TLSServerContext(TLSServerOptions(certificates: [TLSCertificateFiles(name: name, pem: pem)])) } catch {
      throw ACMEError(error.message)
    }
    return CertificateRecord.Issued(pem: pem, notBefore: notBefore, notAfter: notAfter, receivedAt: now, renewalID: renewalID(leaf))
  }

  private static func renewalID(_ certificate: OpaquePointer) -> String? {
    guard let authority = X509_get0_authority_key_id(certificate), let serial = X509_get0_serialNumber(certificate) else { return nil }
    let digits: [UInt8] = bytes(serial)
    // The content of the DER integer, which has a leading zero if its first bit is set.
    return Base64Text.urlString(bytes(authority)) + "." + Base64Text.urlString((digits.first ?? 0x80 >= 0x80 ? [0] : []) + digits)
  }

  private static func bytes(_ string: UnsafePointer<ASN1_STRING>) -> [UInt8] {
    Array(UnsafeBufferPointer(start: ASN1_STRING_get0_data(string), count: Int(ASN1_STRING_length(string))))
  }

  private static func seconds(_ time: UnsafePointer<ASN1_TIME>?) -> Int64? {
    var parts = tm()
    return time != nil && ASN1_TIME_to_tm(time, &parts) == 1 ? Int64(timegm(&parts)) : nil
  }

  private static func selfSigned(
    _ name: String, type: String = "DNS", commonName: String = "Tidegate temporary certificate", seconds: Int = selfSignedSeconds,
    extensions: [(String, String)]
  ) throws(ACMEError) -> String {
    let key = try PrivateKey()
    let certificate: OpaquePointer? = X509_new()
    defer { X509_free(certificate) }
    let subject: OpaquePointer? = X509_get_subject_name(certificate)
    X509_set_version(certificate, 2)
    ASN1_INTEGER_set(X509_get_serialNumber(certificate), Int.random(in: 1 ... .max))
    X509_gmtime_adj(X509_getm_notBefore(certificate), -3_600)
    X509_gmtime_adj(X509_getm_notAfter(certificate), seconds)
    var isComplete: Bool =
      X509_NAME_add_entry_by_txt(subject, "CN", V_ASN1_UTF8STRING, commonName, -1, -1, 0) == 1
      && X509_set_issuer_name(certificate, subject) == 1 && X509_set_pubkey(certificate, key.raw) == 1
    for (type, value) in [("subjectAltName", "\(type):\(name)")] + extensions {
      let entry: OpaquePointer? = X509V3_EXT_nconf(nil, nil, type, value)
      defer { X509_EXTENSION_free(entry) }
      isComplete = isComplete && entry != nil && X509_add_ext(certificate, entry, -1) == 1
    }
    guard isComplete, X509_sign(certificate, key.raw, EVP_sha256()) > 0 else {
      throw ACMEError("OpenSSL cannot make a certificate for \(name)")
    }
    return MemoryBIO.text { PEM_write_bio_X509($0, certificate) } + key.pem
  }
}

extension Challenge {
  /// The value of the TXT record for a DNS-01 challenge (RFC 8555 §8.4).
  public var recordValue: String { Base64Text.urlString(SHA256Hasher().digest(keyAuthorization).bytes) }
}
