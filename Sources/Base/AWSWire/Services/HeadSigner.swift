// Signs HTTP/1 request heads with Signature Version 4 on a worker's hot path. `SignatureV4` is the general form, for any request.
import COpenSSL
import Proxy
import Runtime

/// Reuses the derived key, the HMAC context and its buffers from call to call. Confined to one thread.
///
/// SAFETY: the OpenSSL context is owned by this object. Ranges index the head that they were found in.
final class HeadSigner {
  private let region: String
  private let service: String
  private let isS3: Bool
  private let hasher: SHA256Hasher = SHA256Hasher()
  private let mac: OpaquePointer
  private var text: TextBuffer = TextBuffer()
  private var head: TextBuffer = TextBuffer()
  private var names: TextBuffer = TextBuffer(capacity: 256)
  private var fields: [(name: Range<Int>, value: Range<Int>)] = []
  /// What the key in `mac` was derived from.
  private var keySource: (credentials: AWSCredentials, date: Substring)?
  /// The texts that are the same for all requests of one second.
  private var dateLines: [UInt8] = []
  private var stringToSignPrefix: [UInt8] = []
  private var authorizationPrefix: [UInt8] = []
  private(set) var second: UInt64?

  init(region: String, service: String) {
    (self.region, self.service, isS3) = (region, service, service == "s3")
    let algorithm: OpaquePointer? = EVP_MAC_fetch(nil, "HMAC", nil)
    defer { EVP_MAC_free(algorithm) }
    mac = EVP_MAC_CTX_new(algorithm)
  }

  deinit { EVP_MAC_CTX_free(mac) }

  /// Sets the credentials and the time for the following calls of `sign`.
  func prepare(_ credentials: AWSCredentials, at now: WallTime) {
    let time: String = SignatureV4.text(now)
    let scope: String = "\(time.prefix(8))/\(region)/\(service)/aws4_request"
    if keySource?.credentials != credentials || keySource?.date != time.prefix(8) {
      var key: [UInt8] = Array("AWS4\(credentials.secret)".utf8)
      for part in scope.split(separator: "/") { key = hasher.authenticate(Array(part.utf8), key: key).bytes }
      var digest: [CChar] = Array("SHA256".utf8CString)
      let result: Int32 = digest.withUnsafeMutableBufferPointer { digest in
        "digest".withCString {
          EVP_MAC_init(mac, key, key.count, [OSSL_PARAM_construct_utf8_string($0, digest.baseAddress, 0), OSSL_PARAM()])
        }
      }
      precondition(result == 1, "OpenSSL refused an HMAC key")
      keySource = (credentials, time.prefix(8))
    }
    dateLines = Array(("X-Amz-Date: \(time)\r\n" + (credentials.sessionToken.map { "X-Amz-Security-Token: \($0)\r\n" } ?? "")).utf8)
    stringToSignPrefix = Array("AWS4-HMAC-SHA256\n\(time)\n\(scope)\n".utf8)
    authorizationPrefix = Array("Authorization: AWS4-HMAC-SHA256 Credential=\(credentials.keyID)/\(scope), SignedHeaders=".utf8)
    second = now.secondsSinceEpoch
  }

  /// Returns the head with the date and the signature. `Host`, `Content-Type` and all `X-Amz-*` fields are signed.
  ///
  /// - Parameters:
  ///   - unsigned: ends with its blank line. Its path and query are encoded canonically, and the query is sorted.
  ///   - body: nil if it is not known yet, which only S3 accepts.
  func sign(_ unsigned: [UInt8], body: ArraySlice<UInt8>?) -> [UInt8] {
    let payload: SHA256Digest? = body.map { $0.withUnsafeBytes { hasher.digest($0) } }
    head.removeAll()
    head.append(unsigned.dropLast(2))
    head.append(dateLines)
    if isS3 {
      head.append("X-Amz-Content-SHA256: ")
      head.append(payload: payload)
      head.append("\r\n")
    }
    text.removeAll()
    let lines = UnsafeBufferPointer<UInt8>(start: head.start, count: head.count)
    let lineEnd: Int = lines.firstIndex(of: 0x0D) ?? 0
    appendCanonicalTarget(UnsafeBufferPointer(rebasing: lines[..<lineEnd]))
    appendCanonicalFields(lines, from: lineEnd + 2)
    text.append(payload: payload)
    let canonical: SHA256Digest = hasher.digest(UnsafeRawBufferPointer(start: text.start, count: text.count))
    text.removeAll()
    text.append(stringToSignPrefix)
    text.append(payload: canonical)
    head.append(authorizationPrefix)
    head.append(UnsafeBufferPointer(start: names.start, count: names.count))
    head.append(", Signature=")
    head.append(payload: authenticateText())
    head.append("\r\n\r\n")
    return head.bytes
  }

  private func authenticateText() -> SHA256Digest {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: SHA256Digest.byteCount) { out in
      // Without a key, the context starts again with the one that it has.
      let isDone: Bool =
        EVP_MAC_init(mac, nil, 0, nil) == 1 && EVP_MAC_update(mac, text.start, text.count) == 1
        && EVP_MAC_final(mac, out.baseAddress, nil, out.count) == 1
      precondition(isDone, "OpenSSL failed to compute an HMAC")
      return SHA256Digest(UnsafeRawPointer(out.baseAddress!))
    }
  }

  /// S3 signs the path as it is sent. Other services sign it without repeated slashes and encoded once more.
  private func appendCanonicalTarget(_ line: UnsafeBufferPointer<UInt8>) {
    var (isInPath, hasQuery, previous): (Bool, Bool, UInt8) = (false, false, 0)
    for byte in line.dropLast(" HTTP/1.1".utf8.count) {
      defer { previous = byte }
      switch byte {
      case 0x20, UInt8(ascii: "?"):
        (isInPath, hasQuery) = (byte == 0x20, byte != 0x20)
        text.append(0x0A)
      case UInt8(ascii: "%") where isInPath && !isS3: text.append("%25")
      case UInt8(ascii: "/") where isInPath && !isS3 && previous == byte: break
      default: text.append(byte)
      }
    }
    text.append(hasQuery ? "\n" : "\n\n")
  }

  private func appendCanonicalFields(_ lines: UnsafeBufferPointer<UInt8>, from first: Int) {
    findSignedFields(lines, from: first)
    names.removeAll()
    for (index, field) in fields.enumerated() {
      if index > 0, lines[fields[index - 1].name].elementsEqual(lines[field.name], by: { ASCII.lowercased($0) == ASCII.lowercased($1) }) {
        text.append(UInt8(ascii: ","))
      } else {
        if index > 0 {
          text.append(0x0A)
          names.append(UInt8(ascii: ";"))
        }
        let name: UnsafeMutablePointer<UInt8> = names.claim(field.name.count)
        for (offset, byte) in lines[field.name].enumerated() { name[offset] = ASCII.lowercased(byte) }
        text.append(UnsafeBufferPointer(start: name, count: field.name.count))
        text.append(UInt8(ascii: ":"))
      }
      // A run of blanks counts once, and not at all at either end.
      var (start, isFirstWord): (Int, Bool) = (field.value.lowerBound, true)
      while start < field.value.upperBound {
        let end: Int = lines[start..<field.value.upperBound].firstIndex { $0 <= 0x20 } ?? field.value.upperBound
        if end > start {
          if !isFirstWord { text.append(0x20) }
          text.append(UnsafeBufferPointer(rebasing: lines[start..<end]))
          isFirstWord = false
        }
        start = end + 1
      }
    }
    text.append("\n\n")
    text.append(UnsafeBufferPointer(start: names.start, count: names.count))
    text.append(0x0A)
  }

  /// Fills `fields` in the order of their lower-case names. Fields of one name keep their order.
  private func findSignedFields(_ lines: UnsafeBufferPointer<UInt8>, from first: Int) {
    fields.removeAll(keepingCapacity: true)
    var start: Int = first
    while start < lines.count, let colon = lines[start...].firstIndex(of: UInt8(ascii: ":")), let end = lines[colon...].firstIndex(of: 0x0D)
    {
      defer { start = end + 2 }
      let name = UnsafeBufferPointer<UInt8>(rebasing: lines[start..<colon])
      guard
        name.begins(with: "x-amz-") || name.count == 4 && name.begins(with: "host") || name.count == 12 && name.begins(with: "content-type")
      else { continue }
      var place: Int = fields.count
      while place > 0, name.lexicographicallyPrecedes(lines[fields[place - 1].name], by: { ASCII.lowercased($0) < ASCII.lowercased($1) }) {
        place -= 1
      }
      fields.insert((start..<colon, (colon + 1)..<end), at: place)
    }
  }
}

extension UnsafeBufferPointer<UInt8> {
  // SAFETY: the comparison reads no more than the shorter of the two lengths.
  fileprivate func begins(with prefix: StaticString) -> Bool {
    count >= prefix.utf8CodeUnitCount
      && ASCII.equalsIgnoringCase(UnsafeBufferPointer(rebasing: self[..<prefix.utf8CodeUnitCount]), prefix.utf8Start)
  }
}

extension TextBuffer {
  /// A digest in hexadecimal, or the word for a payload that is not signed.
  // SAFETY: two digits are written for each byte, into the room that was claimed for them.
  fileprivate mutating func append(payload digest: SHA256Digest?) {
    guard let digest else { return append("UNSIGNED-PAYLOAD") }
    let (out, digits): (UnsafeMutablePointer<UInt8>, StaticString) = (claim(2 * SHA256Digest.byteCount), "0123456789abcdef")
    for (index, byte) in digest.bytes.enumerated() {
      out[2 * index] = digits.utf8Start[Int(byte >> 4)]
      out[2 * index + 1] = digits.utf8Start[Int(byte & 15)]
    }
  }
}
