// Reads a TOML 1.0 file, such as samconfig.toml or a lock file, with toml++.
import CTOML
import Foundation
import Functions
import Runtime

public enum TOMLFile {
  private static let bytesMax: Int = 16 << 20
  /// The library recurses once for each part of a dotted key, without a limit of its own.
  private static let dotsPerLineMax: Int = 1_000

  /// The members of a table are sorted by name. Dates and times become strings.
  /// - Throws: `FILE:LINE:COLUMN: REASON`.
  public static func read(_ path: String) throws(FunctionError) -> JSONValue {
    let file: String = BuildFiles.shown(path)
    guard var text = BuildFiles.text(path) else { throw FunctionError("\(file): cannot read it") }
    guard text.utf8.count <= bytesMax else { throw FunctionError("\(file): the file is larger than \(bytesMax >> 20) MiB") }
    // TOML has no lines that end with CR alone, but release 0.3.0 read them.
    if !text.utf8.contains(0x0A) { text = text.replacingOccurrences(of: "\r", with: "\n") }
    try checkDots(in: text, file: file)
    var isValid: Bool = false
    guard let output = tg_toml_to_json(text, text.utf8.count, &isValid) else { throw FunctionError("\(file): out of memory") }
    defer { free(output) }
    let result: String = String(cString: output)
    guard isValid else { throw FunctionError("\(file):\(result)") }
    do throws(JSONError) {
      return try JSONValue.parse(Array(result.utf8), limits: JSONLimits(bytesMax: 8 * bytesMax, valuesMax: bytesMax))
    } catch { throw FunctionError("\(file): \(error.reason)") }
  }

  private static func checkDots(in text: String, file: String) throws(FunctionError) {
    var line: Int = 1
    var dots: Int = 0
    for byte in text.utf8 {
      if byte == 0x0A {
        line += 1
        dots = 0
      } else if byte == 0x2E {
        dots += 1
        if dots > dotsPerLineMax { throw FunctionError("\(file):\(line): the line has more than \(dotsPerLineMax) dots") }
      }
    }
  }
}
