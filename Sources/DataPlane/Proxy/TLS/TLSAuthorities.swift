// Certificate authorities from PEM text, and the names that a server's certificate must have.
import COpenSSL

public enum TLSAuthorities {
  /// - Throws: unless the text has at least one certificate, and no malformed one.
  public static func check(pem: String) throws(TLSFault) { try forEach(in: pem) { _ in } }

  // SAFETY: the BIO reads the text only during the call, and `use` borrows each `X509`.
  static func forEach(in pem: String, _ use: (OpaquePointer) -> Void) throws(TLSFault) {
    ERR_clear_error()
    var count: Int = 0
    pem.withCString { text in
      guard let source = BIO_new_mem_buf(text, -1) else { return }
      defer { BIO_free(source) }
      while let certificate = PEM_read_bio_X509(source, nil, { _, _, _, _ in 0 }, nil) {
        use(certificate)
        X509_free(certificate)
        count += 1
      }
    }
    guard count > 0, ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE else {
      throw .queued(.configuration, "cannot read certificate \(count + 1) of the CA bundle")
    }
    ERR_clear_error()
  }
}

/// Subject alternative names, of which a certificate must have one.
public struct TLSAcceptedNames: Sendable {
  private let hosts: [String]
  private let uris: [String]

  /// Nil if there is no name.
  public init?(hosts: [String], uris: [String]) {
    if hosts.isEmpty && uris.isEmpty { return nil }
    (self.hosts, self.uris) = (hosts, uris)
  }

  // SAFETY: the names belong to `list`, which is freed after their last use.
  func match(_ certificate: OpaquePointer) -> Bool {
    let flags: UInt32 = UInt32(X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT)
    // For OpenSSL, a leading dot stands for any subdomain.
    let patterns: [String] = hosts.map { $0.hasPrefix("*.") ? String($0.dropFirst()) : $0 }
    if patterns.contains(where: { X509_check_host(certificate, $0, $0.utf8.count, flags, nil) == 1 }) { return true }
    guard let list = OpaquePointer(X509_get_ext_d2i(certificate, NID_subject_alt_name, nil, nil)) else { return false }
    defer { GENERAL_NAMES_free(list) }
    return (0..<tg_general_name_count(list)).contains { index in
      guard let name = tg_general_name_at(list, index)?.pointee, name.type == GEN_URI, let uri = name.d.uniformResourceIdentifier else {
        return false
      }
      let bytes: UnsafeBufferPointer<UInt8> = UnsafeBufferPointer(start: ASN1_STRING_get0_data(uri), count: Int(ASN1_STRING_length(uri)))
      return uris.contains { $0.utf8.elementsEqual(bytes) }
    }
  }
}
