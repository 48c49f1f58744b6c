// Reads a TOML file, such as samconfig.toml, into a JSON value.
import Foundation
import Functions
import Runtime

/// Numbers, flags and dates become text. Arrays of tables are refused.
struct TOMLReader {
  private static let depthMax: Int = 16
  private static let bytesMax: Int = 128 << 10

  private let text: [UInt8]
  private var rest: ArraySlice<UInt8>

  /// - Throws: `LINE: REASON`.
  static func read(_ text: String) throws(FunctionError) -> JSONValue {
    let bytes: [UInt8] = Array(String(text.map { $0 == "\r\n" || $0 == "\r" ? "\n" : $0 }).utf8)
    var reader: TOMLReader = TOMLReader(text: bytes, rest: bytes[...])
    guard bytes.count <= bytesMax else { throw reader.error("the file is larger than \(bytesMax >> 10) KiB") }
    return try reader.document()
  }

  private mutating func document() throws(FunctionError) -> JSONValue {
    var (root, table): (JSONValue, [String]) = ([:], [])
    while true {
      skipSpace(lines: true)
      if rest.isEmpty { return root }
      if take("[") {
        table = try key(until: "]")
      } else {
        let path: [String] = table + (try key(until: "="))
        root = TOMLReader.setting(path[...], to: try value(depth: 0), in: root)
      }
      skipSpace(lines: false)
      guard rest.isEmpty || take("\n") else { throw error("expected the end of the line") }
    }
  }

  private static func setting(_ path: ArraySlice<String>, to value: JSONValue, in table: JSONValue) -> JSONValue {
    guard let name = path.first else { return value }
    return table.setting(name, setting(path.dropFirst(), to: value, in: table[name] ?? [:]))
  }

  private mutating func key(until end: String) throws(FunctionError) -> [String] {
    var path: [String] = []
    repeat {
      skipSpace(lines: false)
      guard path.count < TOMLReader.depthMax, let part = try string() ?? word(until: " \t\n.=[]#") else { throw error("expected a key") }
      path.append(part)
      skipSpace(lines: false)
    } while take(".")
    guard take(end) else { throw error("expected `\(end)`") }
    return path
  }

  private mutating func value(depth: Int) throws(FunctionError) -> JSONValue {
    guard depth < TOMLReader.depthMax else { throw error("values are nested more than \(TOMLReader.depthMax) levels deep") }
    skipSpace(lines: false)
    guard let end = take("[") ? "]" : take("{") ? "}" : nil else {
      guard let text = try string() ?? word(until: ",]}\n#") else { throw error("expected a value") }
      return .string(text)
    }
    var (items, table): ([JSONValue], JSONValue) = ([], [:])
    repeat {
      skipSpace(lines: true)
      if rest.starts(with: end.utf8) { break }
      if end == "]" {
        items.append(try value(depth: depth + 1))
      } else {
        let path: [String] = try key(until: "=")
        table = TOMLReader.setting(path[...], to: try value(depth: depth + 1), in: table)
      }
      skipSpace(lines: true)
    } while take(",")
    guard take(end) else { throw error("expected `\(end)`") }
    return end == "]" ? .array(items) : table
  }

  private mutating func string() throws(FunctionError) -> String? {
    guard let quote = ["\"\"\"", "'''", "\"", "'"].first(where: { take($0) }) else { return nil }
    let isLong: Bool = quote.count == 3
    if isLong { _ = take("\n") }
    var bytes: [UInt8] = []
    // The content of a long string may end in a quote.
    while (isLong && rest.starts(with: (quote + quote.prefix(1)).utf8)) || !take(quote) {
      guard let byte = rest.first, isLong || byte != 0x0A else { throw error("the string has no closing quote") }
      rest.removeFirst()
      bytes += byte == UInt8(ascii: "\\") && quote.hasPrefix("\"") ? Array(try escape().utf8) : [byte]
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  private mutating func escape() throws(FunctionError) -> String {
    let simple: [String: String] = ["n": "\n", "t": "\t", "r": "\r", "b": "\u{8}", "f": "\u{C}", "\"": "\"", "\\": "\\"]
    if let found = simple.first(where: { take($0.key) }) { return found.value }
    if case let space = rest.prefix(while: { $0 <= 0x20 }), space.contains(0x0A) {
      rest.removeFirst(space.count)
      return ""
    }
    let digits: Int = take("u") ? 4 : take("U") ? 8 : 0
    guard let code = UInt32(String(decoding: rest.prefix(digits), as: UTF8.self), radix: 16), let scalar = Unicode.Scalar(code) else {
      throw error("this escape is not valid; write a backslash as \\\\")
    }
    rest = rest.dropFirst(digits)
    return String(scalar)
  }

  private mutating func word(until ends: String) -> String? {
    let bytes: ArraySlice<UInt8> = rest.prefix { !ends.utf8.contains($0) }
    rest.removeFirst(bytes.count)
    return bytes.isEmpty ? nil : String(decoding: bytes, as: UTF8.self).trimmingCharacters(in: .whitespaces)
  }

  private mutating func skipSpace(lines: Bool) {
    repeat {
      rest = rest.drop { $0 == 0x20 || $0 == 0x09 }
      if take("#") { rest = rest.drop { $0 != 0x0A } }
    } while lines && take("\n")
  }

  private mutating func take(_ token: String) -> Bool {
    guard rest.starts(with: token.utf8) else { return false }
    rest.removeFirst(token.utf8.count)
    return true
  }

  private func error(_ reason: String) -> FunctionError { FunctionError("\(text[..<rest.startIndex].count { $0 == 0x0A } + 1): \(reason)") }
}
