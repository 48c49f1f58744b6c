// Reads the JSON of a call that carries a zip file in Base64, without holding the zip file in memory.
import Glibc
import Runtime

/// The body's one long string is decoded into a temporary file, and a random placeholder stands for it in `body`.
struct CodeRequest {
  let body: JSONValue
  private let placeholder: String
  private let file: SpoolFile?

  init(_ call: ControlCall) throws { try self.init(call.body, makeFile: call.makeSpoolFile) }

  init(_ text: any ByteSource, makeFile: () throws -> SpoolFile) throws {
    var scanner = LongStringScanner()
    try text.forEachPiece { try scanner.scan($0, makeFile: makeFile) }
    (placeholder, file) = (scanner.placeholder, scanner.file)
    body = try ControlCall.jsonObject(scanner.text, limits: JSONLimits(valuesMax: 1 << 15))
  }

  /// - Parameter source: the part of `body` that has `ZipFile`, or `S3Bucket` and `S3Key`.
  func zip(_ source: JSONValue, in store: RecordStore) throws -> UploadedZip {
    let location: CodeLocation = CodeLocation(json: source)
    guard let file else { return try UploadedZip(location, in: store) }
    guard location.zipFile == placeholder else { throw LongStringScanner.tooLong }
    return try UploadedZip(file)
  }
}

/// Copies JSON text, except for its long string and repeated white space. The JSON parser checks the copy.
private struct LongStringScanner {
  private enum Position {
    case outside
    /// `start` is the offset of the string's content in `text`.
    case inString(start: Int, isEscaped: Bool)
    case inLongString
  }

  private static let shortBytesMax: Int = 128 << 10
  private static let textBytesMax: Int = 1 << 20
  /// How much Base64 is decoded at a time.
  private static let stepBytes: Int = 256 << 10
  private static let quote: UInt8 = UInt8(ascii: "\"")
  private static let backslash: UInt8 = UInt8(ascii: "\\")
  static let tooLong: ControlError = FunctionSettings.invalid(
    "Apart from its ZipFile, the request has at most 1 MiB, and each of its strings at most 128 KiB.")

  let placeholder: String = ControlCall.randomID(32)
  private(set) var text: [UInt8] = []
  private(set) var file: SpoolFile?
  private var position: Position = .outside
  /// Of the long string: what has not been unescaped yet, and then the digits that have not been decoded yet.
  private var escaped: [UInt8] = []
  private var digits: [UInt8] = []

  mutating func scan(_ piece: [UInt8], makeFile: () throws -> SpoolFile) throws {
    var at: Int = 0
    while at < piece.count {
      let byte: UInt8 = piece[at]
      switch position {
      case .outside:
        if !LongStringScanner.isSpace(byte) || text.last.map(LongStringScanner.isSpace) != true { text.append(byte) }
        if byte == LongStringScanner.quote { position = .inString(start: text.count, isEscaped: false) }
        guard text.count <= LongStringScanner.textBytesMax else { throw LongStringScanner.tooLong }
        at += 1
      case .inString(let start, _) where text.count - start > LongStringScanner.shortBytesMax:
        guard file == nil else { throw LongStringScanner.tooLong }
        (file, escaped, position) = (try makeFile(), Array(text[start...]), .inLongString)
        text.replaceSubrange(start..., with: placeholder.utf8)
      case .inString(let start, let isEscaped):
        text.append(byte)
        let isEnd: Bool = byte == LongStringScanner.quote && !isEscaped
        position = isEnd ? .outside : .inString(start: start, isEscaped: byte == LongStringScanner.backslash && !isEscaped)
        at += 1
      case .inLongString:
        // Base64 has no quote, so an escaped one may end the string too: it fails either way.
        let step: ArraySlice<UInt8> = piece[at...].prefix(LongStringScanner.stepBytes)
        let end: Int? = LongStringScanner.index(of: LongStringScanner.quote, in: step)
        escaped += step[..<(end ?? step.endIndex)]
        try decode(isLast: end != nil)
        at = end.map { $0 + 1 } ?? step.endIndex
        if end != nil {
          text.append(LongStringScanner.quote)
          position = .outside
        }
      }
    }
  }

  /// Some clients escape `/`, `+` or `=`. An escape and the padding may each be cut by the end of a piece.
  private mutating func decode(isLast: Bool) throws {
    let invalid: ControlError = FunctionSettings.invalid("A string of more than 128 KiB must be the ZipFile, in Base64.")
    let whole: Int = isLast ? escaped.count : escaped.suffix(5).lastIndex(of: LongStringScanner.backslash) ?? escaped.count
    if LongStringScanner.index(of: LongStringScanner.backslash, in: escaped[..<whole]) == nil {
      digits += escaped[..<whole]
    } else {
      var quoted: [UInt8] = [LongStringScanner.quote]
      quoted += escaped[..<whole]
      quoted.append(LongStringScanner.quote)
      guard let plain = (try? JSONValue.parse(quoted))?.stringValue else { throw invalid }
      digits += plain.utf8
    }
    escaped.removeFirst(whole)
    // The last group waits, because only it may have padding.
    let ready: ArraySlice<UInt8> = digits.prefix(isLast ? digits.count : max(digits.count - 1, 0) / 4 * 4)
    guard isLast || ready.last != UInt8(ascii: "="), let bytes = Base64Text.decode(ready) else { throw invalid }
    try file?.append(bytes)
    digits = Array(digits[ready.endIndex...])
  }

  private static func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09 }

  private static func index(of byte: UInt8, in bytes: ArraySlice<UInt8>) -> Int? {
    bytes.withUnsafeBytes { buffer -> Int? in
      guard let start = buffer.baseAddress, let found = memchr(start, Int32(byte), buffer.count) else { return nil }
      return bytes.startIndex + start.distance(to: UnsafeRawPointer(found))
    }
  }
}
