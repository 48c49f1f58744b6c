// Searches the text of a Node.js lock file, whatever its format.
import Foundation

/// The text has no white space, except for one space between two words.
struct LockText {
  /// Enough for a version that follows a hash and a URL.
  private static let contextBytesMax: Int = 768

  let text: String

  init(_ original: String) {
    var bytes: [UInt8] = []
    var followsSpace: Bool = false
    for byte in original.utf8 {
      if byte > 0x20 {
        if followsSpace, LockText.isInWord(byte), bytes.last.map(LockText.isInWord) == true { bytes.append(0x20) }
        bytes.append(byte)
      }
      followsSpace = byte <= 0x20
    }
    text = String(decoding: bytes, as: UTF8.self)
  }

  func contains(_ words: String) -> Bool { text.withCString { strstr($0, LockText(words).text) != nil } }

  /// The text that follows each mention of a package. `leaf` is not mentioned by `tea-leaf` or `@scope/leaf`.
  func texts(after name: String) -> [String] {
    guard !name.isEmpty else { return [] }
    return text.withCString { start in
      let bytes: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: start, count: text.utf8.count)
      var texts: [String] = []
      var offset: Int = 0
      while offset < bytes.count, let found = strstr(start + offset, name) {
        let position: Int = UnsafePointer(found) - start
        offset = min(position + name.utf8.count, bytes.count)
        guard name.hasPrefix("@") || LockText.startsName(after: bytes[..<position]) else { continue }
        texts.append(String(decoding: bytes[offset...].prefix(LockText.contextBytesMax), as: UTF8.self))
      }
      return texts
    }
  }

  /// Whether a text starts with this whole version. `1.0.10` and `1.0.1-rc` do not start with `1.0.1`, but `1.0.1.tgz` does.
  static func starts(_ text: Substring, withVersion version: String) -> Bool {
    guard text.hasPrefix(version) else { return false }
    let rest: Substring = text.dropFirst(version.count)
    return rest.hasPrefix(".tgz") || rest.first.map { !$0.isLetter && !$0.isNumber && !".-".contains($0) } ?? true
  }

  private static func startsName(after before: Slice<UnsafeRawBufferPointer>) -> Bool {
    guard before.last == UInt8(ascii: "/") else { return before.last.map { !isInName($0) } ?? true }
    // An archive's name, as in `@scope/leaf/-/leaf-1.0.0.tgz`, lacks the scope.
    guard !before.suffix(3).elementsEqual("/-/".utf8) else { return false }
    return before.dropLast().suffix(contextBytesMax).last { !isInName($0) } != UInt8(ascii: "@")
  }

  private static func isInWord(_ byte: UInt8) -> Bool { isInName(byte) || byte == UInt8(ascii: "/") }

  /// pnpm writes `@scope+name` in the keys of packages that have peers.
  private static func isInName(_ byte: UInt8) -> Bool {
    isalnum(Int32(byte)) != 0 || byte == UInt8(ascii: "-") || byte == UInt8(ascii: ".") || byte == UInt8(ascii: "_")
      || byte == UInt8(ascii: "+")
  }
}
