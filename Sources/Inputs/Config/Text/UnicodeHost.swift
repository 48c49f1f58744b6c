// Converts an internationalized host name to the ASCII form that DNS, TLS and HTTP carry (IDNA 2008, with the mapping of UTS #46).
import CIDN2
import Runtime

public enum UnicodeHost {
  /// `*.bücher.example` becomes `*.xn--bcher-kva.example`. ASCII text is returned as it is.
  ///
  /// SAFETY: libidn2 allocates a NUL-terminated result, which is copied before it is freed. Its error texts are static.
  public static func ascii(_ host: String) throws(Quantities.Refusal) -> String {
    if host.utf8.allSatisfy({ $0 < 0x80 }) || host.utf8.contains(0) { return host }
    let wildcard: String = host.hasPrefix("*.") ? "*." : ""
    var converted: UnsafeMutablePointer<UInt8>?
    defer { idn2_free(converted) }
    let flags: Int32 = Int32(IDN2_NFC_INPUT.rawValue | IDN2_NONTRANSITIONAL.rawValue)
    let status: Int32 = idn2_lookup_u8(String(host.dropFirst(wildcard.count)), &converted, flags)
    guard status == IDN2_OK.rawValue, let name = converted else {
      throw .init("`\(Shown.text(host))` is not a valid internationalized host name: \(String(cString: idn2_strerror(status)))")
    }
    return wildcard + String(cString: name)
  }
}
