// AWS WAF's text transformations (AWS WAF developer guide, "Using text transformations").
import APIModel
import COpenSSL  // tidy: allow heart-import: only the MD5 and SHA-256 digests, which are pure functions
import Proxy
import Runtime

extension WAFTransformation {
  func apply(to text: ByteView, in arena: TextArena) -> ByteView {
    arena.text(bytesMax: (self == .utf8ToUnicode ? 3 : 1) * text.count + SHA256Digest.byteCount) { write(text, to: &$0) }
  }

  private func write(_ text: ByteView, to out: inout TextOutput) {
    switch self {
    case .lowercase: for byte in text.buffer { out.put(ASCII.lowercased(byte)) }
    case .uppercase: for byte in text.buffer { out.put(byte.isLetter ? byte & 0xDF : byte) }
    case .removeNulls: for byte in text.buffer where byte != 0 { out.put(byte) }
    case .replaceNulls: for byte in text.buffer { out.put(byte == 0 ? 0x20 : byte) }
    case .removeWhitespace: for byte in text.buffer where !byte.isWhiteSpace { out.put(byte) }
    case .compressWhiteSpace: for byte in text.buffer { if byte.isWhiteSpace { out.putOneSpace() } else { out.put(byte) } }
    case .trim: out.put(text.trimmed)
    case .trimLeft: out.put(text.trimmedStart)
    case .trimRight: out.put(text.trimmedEnd)
    case .cmdLine: out.put(commandLine: text)
    case .cmdLineUnix, .cmdLineWin: out.put(shellCommand: text, isWindows: self == .cmdLineWin)
    case .normalizePath, .normalizePathWin: out.put(path: text, isWindows: self == .normalizePathWin)
    case .base64Decode, .base64DecodeExt: out.put(base64: text, skipsInvalid: self == .base64DecodeExt)
    case .md5: out.put(digestOf: text, EVP_md5())
    case .sha256: out.put(digestOf: text, EVP_sha256())
    case .urlDecode: out.put(text, replacing: Escapes.url)
    case .urlDecodeUni: out.put(text, replacing: Escapes.unicodeURL)
    case .htmlEntityDecode: out.put(text, replacing: Escapes.html)
    case .hexDecode: out.put(text, replacing: Escapes.hex)
    case .sqlHexDecode: out.put(text, replacing: Escapes.sqlHex)
    case .cssDecode: out.put(text, replacing: Escapes.css)
    case .escapeSeqDecode: out.put(text, replacing: Escapes.ansiC)
    case .jsDecode: out.put(text, replacing: Escapes.javaScript)
    case .jsDecodeExt: out.put(text, replacing: Escapes.javaScriptKeepingPaths)
    case .utf8ToUnicode: out.put(text, replacing: Escapes.multibyte)
    case .replaceComments: out.put(text, replacing: Escapes.comment)
    case .removeCommentsChar: out.put(text, replacing: Escapes.commentMarker)
    }
  }
}

extension TextOutput {
  /// - Parameter escape: if its text starts with an escape, it writes the replacement and returns the escape's length.
  @inline(__always)
  mutating func put(_ text: ByteView, replacing escape: (ByteView, inout TextOutput) -> Int?) {
    var at: Int = 0
    while at < text.count {
      let length: Int? = escape(ByteView(text.start + at, text.count &- at), &self)
      if length == nil { put(text[at]) }
      at &+= length ?? 1
    }
  }

  fileprivate mutating func putOneSpace() { if last != " " { put(0x20) } }

  fileprivate mutating func put(commandLine text: ByteView) {
    for byte in text.buffer {
      switch byte {
      case "\\", "\"", "'", "^": break
      case ",", ";", " ", "\t", "\r", "\n": putOneSpace()
      case "/", "(":
        if last == " " { count -= 1 }
        put(byte)
      default: put(ASCII.lowercased(byte))
      }
    }
  }

  fileprivate mutating func put(shellCommand text: ByteView, isWindows: Bool) {
    put(text) { rest, out in
      switch rest[0] {
      case "\"", "'": break
      case "^" where isWindows: return rest.has("\r\n", at: 1) ? 3 : rest[1] == "\n" ? 2 : 1
      case "`" where isWindows: break
      case "\\": if isWindows && out.last != "\\" { return nil }
      case let byte where ASCII.isBlank(byte): if out.count > 0 { out.putOneSpace() }
      case let byte: out.put(ASCII.lowercased(byte))
      }
      return 1
    }
    if last == " " { count -= 1 }
  }

  /// A relative path keeps its leading `..` segments.
  fileprivate mutating func put(path text: ByteView, isWindows: Bool) {
    func isSlash(_ at: Int) -> Bool { text[at] == "/" || isWindows && text[at] == "\\" }
    if isSlash(0) { put(0x2F) }
    var (at, depth): (Int, Int) = (0, 0)
    while at < text.count {
      var end: Int = at
      while end < text.count && !isSlash(end) { end += 1 }
      let segment: ByteView = text.upTo(end).from(at)
      let isParent: Bool = segment.equals(ignoringCase: "..")
      at = end + 1
      if isParent && depth > 0 {
        repeat { count -= 1 } while count > 0 && last != "/"
        depth -= 1
      } else if segment.count > 0 && !segment.equals(ignoringCase: ".") && !(isParent && isSlash(0)) {
        put(segment)
        put(0x2F)
        if !isParent { depth += 1 }
      }
    }
    if count > 1 && !isSlash(text.count - 1) { count -= 1 }
  }

  fileprivate mutating func put(base64 text: ByteView, skipsInvalid: Bool) {
    var (bits, bitCount): (Int, Int) = (0, 0)
    for byte in text.buffer {
      let value: UInt8
      switch byte {
      case "+": value = 62
      case "/": value = 63
      case _ where byte.isDigit: value = byte + 4
      case _ where byte.isLetter: value = byte < 0x61 ? byte - 0x41 : byte - 0x47
      case _ where skipsInvalid: continue
      default: return
      }
      (bits, bitCount) = (bits << 6 | Int(value), bitCount + 6)
      guard bitCount >= 8 else { continue }
      bitCount -= 8
      put(UInt8(truncatingIfNeeded: bits >> bitCount))
    }
  }

  fileprivate mutating func put(digestOf text: ByteView, _ algorithm: OpaquePointer?) {
    var length: UInt32 = 0
    if EVP_Digest(text.start, text.count, start, &length, algorithm, nil) != 1 { ERR_clear_error() }
    count = Int(length)
  }
}
