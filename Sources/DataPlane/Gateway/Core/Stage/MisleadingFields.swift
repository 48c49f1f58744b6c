// Request fields by which frameworks take a request for another one: for another path, method, host or scheme. Where no key holds
// them, a client would choose what others get (James Kettle, "Practical Web Cache Poisoning", 2018).
import Cache
import Runtime

enum MisleadingFields {
  private static let names: Set<[UInt8]> = Set(
    [
      "x-original-url", "x-original-uri", "x-rewrite-url", "x-http-method", "x-http-method-override", "x-method-override", "base-url",
      "request-uri", "x-http-destinationurl", "x-forwarded-scheme", "x-forwarded-protocol", "x-forwarded-ssl", "x-forwarded-prefix",
      "x-forwarded-path", "x-forwarded-uri", "x-forwarded-server", "x-forwarded-base-url", "x-host", "x-original-host", "x-url-scheme",
      "front-end-https", "x-http-host-override",
    ].map { Array($0.utf8) })

  /// The engine takes these out of what it forwards; a stage passes them on, as AWS does.
  private static let forwarded = Set(["forwarded", "x-forwarded-host", "x-forwarded-port", "x-forwarded-proto"].map { Array($0.utf8) })

  /// Whether a stage passes on a field of this name as one.
  static func includes(_ name: ArraySlice<UInt8>) -> Bool { includes(name.map(ASCII.lowercased), passesForwarded: true) }

  /// To origins in the way of CGI an underscore is a hyphen (RFC 3875 §4.1.18); the engine takes no such spelling out.
  private static func includes(_ lower: [UInt8], passesForwarded: Bool) -> Bool {
    let read = lower.map { $0 == UInt8(ascii: "_") ? UInt8(ascii: "-") : $0 }
    return names.contains(read) || forwarded.contains(read) && (passesForwarded || read != lower)
  }

  /// Whether a request has one.
  /// - Parameters:
  ///   - keyed: fields that belong to the key, in lower case: they choose for nobody else.
  ///   - passesForwarded: what the client says of earlier hops reaches the origin.
  static func are(in request: HeadFields, keyed: [String], passesForwarded: Bool = false) -> Bool {
    (0..<request.count).contains { i in
      let name = request.name(i)
      // They begin with x, f, b and r.
      let first = (name.first ?? 0) | 0x20
      guard first == 0x78 || first == 0x66 || first == 0x62 || first == 0x72 else { return false }
      let lower = name.map(ASCII.lowercased)
      return includes(lower, passesForwarded: passesForwarded) && !keyed.contains { $0.utf8.elementsEqual(lower) }
    }
  }
}
