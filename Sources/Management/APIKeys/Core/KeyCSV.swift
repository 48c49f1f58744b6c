// Reads API keys in AWS's import format (API Gateway developer guide, "API Gateway API key file format"), which is CSV (RFC 4180) with a
// header row. Error messages never quote a cell, because any cell of a malformed file may be a key.
import Admin
import Config
import ControlPlane
import Runtime

public struct KeyCSV {
  static let nameBytesMax: Int = 240
  private static let columnsMax: Int = 256
  private static let separators: [UInt8] = Array(",;\t".utf8)
  private static let quote: UInt8 = UInt8(ascii: "\"")
  private static let apostrophe: UInt8 = UInt8(ascii: "'")

  private let bytes: [UInt8]
  private let separator: UInt8
  private var position: Int = 0
  private var line: Int = 1

  /// - Parameter storesDescriptions: whether the caller uses the column `Description`. If not, it is reported as ignored.
  public static func read(_ file: [UInt8], storesDescriptions: Bool) throws(KeyRefusal) -> (rows: [ImportedKey], warnings: [String]) {
    let bytes: [UInt8]
    do throws(YAMLFault) { bytes = try SourceText.utf8(file) } catch { throw KeyRefusal(400, "The file \(error.reason).").at(line: 1) }
    var (reader, header): (KeyCSV, KeyColumns) = try readHeader(bytes)
    var rows: [ImportedKey] = []
    var filled: Set<Int> = []
    while let (line, cells) = try reader.record(listColumn: header[.plans]) {
      guard rows.count < KeyBook.keysMax else { throw KeyRefusal(413, "A file holds at most \(KeyBook.keysMax) keys.").at(line: line) }
      guard cells.dropFirst(header.count).allSatisfy(\.isEmpty) else {
        throw KeyRefusal(400, "The row has more cells than the header; put quotes around a cell that contains the separator.").at(
          line: line)
      }
      func cell(_ column: KeyColumns.Column) -> String { header[column].flatMap { $0 < cells.count ? cells[$0] : nil } ?? "" }
      var next: ImportedKey = try row(line, name: cell(.name), value: cell(.key), enabled: cell(.enabled).lowercased(), plans: cell(.plans))
      next.description = cell(.description)
      rows.append(next)
      for index in cells.indices where !cells[index].isEmpty { filled.insert(index) }
    }
    return (rows, header.warning(filled: filled, storesDescriptions: storesDescriptions).map { [$0] } ?? [])
  }

  /// The separator is the first one with which the header row names the required columns.
  private static func readHeader(_ bytes: [UInt8]) throws(KeyRefusal) -> (KeyCSV, KeyColumns) {
    for separator in separators {
      var reader = KeyCSV(bytes: bytes, separator: separator)
      // Excel reads and writes a first line that names the separator.
      if bytes.starts(with: Array("sep=".utf8) + [separator]) { _ = try? reader.record(listColumn: nil) }
      guard let (line, cells) = try? reader.record(listColumn: nil), let header = KeyColumns(cells) else { continue }
      if let repeated = header.repeated { throw KeyRefusal(400, "Two columns are named \(Shown.text(repeated)).").at(line: line) }
      return (reader, header)
    }
    throw KeyRefusal(400, "The first row must name the columns, `Name` and `Key` among them, separated by commas, semicolons or tabs.")
      .at(line: 1)
  }

  private static func row(_ line: Int, name: String, value: String, enabled: String, plans: String) throws(KeyRefusal) -> ImportedKey {
    func refusal(_ message: String) -> KeyRefusal { KeyRefusal(400, message).at(line: line) }
    guard name.utf8.count <= nameBytesMax, name.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7F }) else {
      throw refusal("`Name` has at most \(nameBytesMax) bytes and no control characters.")
    }
    guard (20...128).contains(value.utf8.count), value.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
      throw refusal("`Key` is 20 to 128 visible ASCII characters.")
    }
    guard ["", "true", "false"].contains(enabled) else { throw refusal("`Enabled` is true or false.") }
    var names: [String] = []
    for plan in plans.utf8.split(whereSeparator: separators.contains).map({ String(decoding: trimmed($0), as: UTF8.self) }) {
      if !plan.isEmpty && !names.contains(plan) { names.append(plan) }
      guard names.count <= KeyChange.plansMax else { throw refusal("A key has at most \(KeyChange.plansMax) usage plans.") }
    }
    return ImportedKey(line: line, name: name, value: value, isEnabled: enabled != "false", plans: names)
  }

  private static func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 }
  private func endsCell(_ byte: UInt8) -> Bool { byte == separator || byte == 0x0A || byte == 0x0D }

  private static func trimmed<Bytes: BidirectionalCollection<UInt8>>(_ bytes: Bytes) -> Bytes.SubSequence {
    var rest = bytes.drop(while: isBlank)
    while let last = rest.last, isBlank(last) { rest = rest.dropLast() }
    return rest
  }

  /// The next record that is not empty, or nil at the end.
  /// - Parameter listColumn: the column in which single quotes also enclose a cell.
  private mutating func record(listColumn: Int?) throws(KeyRefusal) -> (line: Int, cells: [String])? {
    while position < bytes.count {
      if bytes[position] == 0x0A {
        (position, line) = (position + 1, line + 1)
        continue
      }
      let first = line
      var cells = [try cell(allowsApostrophes: listColumn == 0)]
      while position < bytes.count && bytes[position] == separator {
        guard cells.count < KeyCSV.columnsMax else {
          throw KeyRefusal(400, "A row has at most \(KeyCSV.columnsMax) cells.").at(line: first)
        }
        position += 1
        cells.append(try cell(allowsApostrophes: listColumn == cells.count))
      }
      position += bytes[position...].starts(with: [0x0D, 0x0A]) ? 2 : 1
      line += 1
      if !cells.allSatisfy(\.isEmpty) { return (first, cells) }
    }
    return nil
  }

  /// Reads up to the next separator or line end outside quotes.
  private mutating func cell(allowsApostrophes: Bool) throws(KeyRefusal) -> String {
    let first = line
    skipBlanks()
    let content: ArraySlice<UInt8>
    if position < bytes.count, bytes[position] == KeyCSV.quote || allowsApostrophes && bytes[position] == KeyCSV.apostrophe {
      content = try quoted()[...]
      skipBlanks()
      guard position == bytes.count || endsCell(bytes[position]) else {
        throw KeyRefusal(400, "Text follows a closing quote; write a quote inside a cell twice.").at(line: line)
      }
    } else {
      let start = position
      while position < bytes.count && !endsCell(bytes[position]) { position += 1 }
      content = KeyCSV.trimmed(bytes[start..<position])
    }
    guard let text = String(validating: content, as: UTF8.self) else { throw KeyRefusal(400, "The text is not UTF-8.").at(line: first) }
    return text
  }

  private mutating func quoted() throws(KeyRefusal) -> [UInt8] {
    let (mark, first) = (bytes[position], line)
    var content: [UInt8] = []
    position += 1
    while position < bytes.count {
      let byte = bytes[position]
      position += 1
      if byte == mark {
        guard position < bytes.count, bytes[position] == mark else { return content }
        position += 1
      }
      if byte == 0x0A { line += 1 }
      content.append(byte)
    }
    throw KeyRefusal(400, "A quote is not closed.").at(line: first)
  }

  private mutating func skipBlanks() {
    while position < bytes.count && KeyCSV.isBlank(bytes[position]) && bytes[position] != separator { position += 1 }
  }
}
