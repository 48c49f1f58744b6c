// ControlPlane decodes JSON into types. A misspelled string key compiles and reads as empty, so their number may only fall.
import Foundation
import Testing

/// Counts subscripts and accessors with a literal key, outside decoders and encoders. A call's URL parameters do not count.
enum KeyedAccess {
  /// Lower it when the count falls. For a new member, add a property to a `JSONRecord`.
  static let countMax: Int = 330

  static func count(in sources: [SourceText]) throws -> Int {
    let access = try NSRegularExpression(
      pattern: #"\[(at|text): "|(?<=[\w)\]?])((?<!request)(?<!query)\["|\.(string|isTrue|integer)\(")"#)
    let coder = try NSRegularExpression(pattern: #"( init\??\((json|xml):.*| var json: JSONValue | func decoded\(from.*)\{$"#)
    var count = 0
    var endOfCoder: String?
    for line in sources.flatMap(\.lines) where !line.code.allSatisfy(\.isWhitespace) {
      let whole = NSRange(location: 0, length: line.raw.utf16.count)
      if endOfCoder != nil {
        if line.raw == endOfCoder { endOfCoder = nil }
      } else if coder.firstMatch(in: line.raw, range: whole) != nil {
        endOfCoder = String(line.raw.prefix { $0 == " " }) + "}"
      } else {
        count += access.numberOfMatches(in: line.raw, range: whole)
      }
    }
    return count
  }
}

@Suite struct KeyedAccessTests {
  @Test func theControlPlaneGetsNoMoreStringKeys() throws {
    let count = try KeyedAccess.count(in: Tree.files.filter { $0.isSource && $0.room == "ControlPlane" }.map(\.source))
    #expect((1...KeyedAccess.countMax).contains(count), "Decode the JSON into a type; see JSONRecord.")
  }

  @Test func decodersLiteralsAndParametersDoNotCount() throws {
    let text = """
        init(json: JSONValue) {
          name = json.string("a")
        }
      let counted = stage[at: "a"][text: "b"] ?? stage["c"]?.string("d")
      let others: JSONValue = ["a": .string("b"), "c": request["d"]]
      """
    #expect(try KeyedAccess.count(in: [SourceText(text)]) == 4)
  }
}
