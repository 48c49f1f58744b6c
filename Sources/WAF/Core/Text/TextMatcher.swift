// The test that a statement applies to each value of a request part.
import APIModel
import CInjection
import Proxy

enum TextMatcher {
  case bytes(ByteView, WAFStatement.Position)
  case size(WAFStatement.Comparison, Int)
  case pattern(RulePattern)
  case sqlInjection
  case xss
  case any([TextMatcher])
  case all([TextMatcher])

  func test(_ text: ByteView, _ workspace: PatternWorkspace) -> Truth {
    switch self {
    case .bytes(let search, let position): Truth(position.holds(for: search, in: text))
    case .size(let comparison, let bytes): Truth(comparison.holds(text.count, bytes))
    case .pattern(let pattern): pattern.search(text, workspace)
    case .sqlInjection: Truth(TextMatcher.isSQLInjection(text))
    case .xss: Truth(libinjection_xss(TextMatcher.characters(text), text.count) != 0)
    case .any(let parts): Truth.any(parts) { $0.test(text, workspace) }
    case .all(let parts): Truth.all(parts) { $0.test(text, workspace) }
    }
  }

  // SAFETY: libinjection reads `count` bytes and writes a fingerprint of at most 8.
  private static func characters(_ text: ByteView) -> UnsafePointer<CChar> {
    UnsafeRawPointer(text.start).assumingMemoryBound(to: CChar.self)
  }

  private static func isSQLInjection(_ text: ByteView) -> Bool {
    withUnsafeTemporaryAllocation(of: CChar.self, capacity: 16) { libinjection_sqli(characters(text), text.count, $0.baseAddress) != 0 }
  }
}

extension WAFStatement.Position {
  fileprivate func holds(for search: ByteView, in text: ByteView) -> Bool {
    switch self {
    case .exactly: return text.isEqual(to: search)
    case .startsWith: return text.starts(with: search)
    case .endsWith: return text.ends(with: search)
    case .contains: return text.find(search) != nil
    case .containsWord:
      var next: Int = 0
      while next < text.count, let offset = text.from(next).find(search) {
        let start: Int = next + offset
        if !text[start - 1].isWordByte && !text[start + search.count].isWordByte { return true }
        next = start + 1
        while text[next - 1].isWordByte { next += 1 }
      }
      return false
    }
  }
}

extension WAFStatement.Comparison {
  fileprivate func holds(_ size: Int, _ bound: Int) -> Bool {
    switch self {
    case .equal: size == bound
    case .notEqual: size != bound
    case .lessOrEqual: size <= bound
    case .less: size < bound
    case .greaterOrEqual: size >= bound
    case .greater: size > bound
    }
  }
}
