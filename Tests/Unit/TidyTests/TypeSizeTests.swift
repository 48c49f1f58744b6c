// The largest types may shrink but not grow. Moving code into another extension does not make a type smaller.
import Testing

/// Counts the lines of code in a type's declaration and in all its extensions.
enum TypeSize {
  /// When a type shrinks, lower its limit. Never raise one: put new behaviour into a type of its own.
  static let linesMax: [String: Int] = ["Worker": 4484, "Exchange": 104, "CacheService": 1007, "Invocation": 1198, "ServingProcess": 818]

  static func lines(of type: String, in source: SourceText) -> Int {
    var (count, isInside) = (0, false)
    for line in source.lines {
      if line.code.first?.isWhitespace == false, declares(type, line) { isInside = true }
      if isInside && !line.code.allSatisfy(\.isWhitespace) { count += 1 }
      // The formatter puts the closing brace of a top-level declaration in the first column, or on the line that opens it.
      if line.code.first?.isWhitespace == false && line.code.last(where: { !$0.isWhitespace }) == "}" { isInside = false }
    }
    return count
  }

  private static func declares(_ type: String, _ line: SourceText.Line) -> Bool {
    zip(line.words, line.words.dropFirst()).contains { keyword, name in
      ["class", "struct", "extension"].contains(keyword.text) && name.text == type && name.after != UInt8(ascii: ".")
    }
  }
}

extension TidyTreeTests {
  @Test(arguments: TypeSize.linesMax.keys.sorted()) func theLargestTypesDoNotGrow(_ type: String) throws {
    let limit = try #require(TypeSize.linesMax[type])
    let lines = Tree.files.filter(\.isSource).reduce(0) { $0 + TypeSize.lines(of: type, in: $1.source) }
    #expect(lines > 0, "\(type) was not found. Remove it from TypeSize.linesMax.")
    #expect(lines <= limit, "\(type) has \(lines) lines of code, \(limit) at most. Put the new behaviour into a type of its own.")
  }
}

@Suite struct TypeSizeTests {
  @Test func declarationsAndExtensionsCountWithoutCommentsAndBlankLines() {
    let text = """
      public final class Worker {
        // A comment.
        var a = 1

      }
      struct WorkerPool {
        var b = 2
      }
      extension Worker: Sendable {}
      extension Worker.Inner {
        var c: Int { 3 }
      }
      extension Worker {
        func d() {
        }
      }
      """
    #expect(TypeSize.lines(of: "Worker", in: SourceText(text)) == 8)
    #expect(TypeSize.lines(of: "WorkerPool", in: SourceText(text)) == 3)
  }
}
