// The test that a statement applies to each value of a request part.
import APIModel
import Proxy

enum TextMatcher {
  case bytes(ByteView, WAFStatement.Position)
  case size(WAFStatement.Comparison, Int)
  case pattern(RulePattern)
  case detector(Detector)
  case clues([Clue])
  case any([TextMatcher])

  func test(_ value: ValueList.Value, _ workspace: PatternWorkspace) -> Truth {
    switch self {
    case .bytes(let search, let position): Truth(position.holds(for: search, in: value.text))
    case .size(let comparison, let bytes): Truth(comparison.holds(value.text.count, bytes))
    case .pattern(let pattern): pattern.search(value.text, workspace)
    case .detector(let detector): Truth(detector.reports(value.text))
    case .clues(let clues): Truth.any(clues) { $0.test(value, workspace) }
    case .any(let parts): Truth.any(parts) { $0.test(value, workspace) }
    }
  }

  /// No shorter value matches.
  var bytesMin: Int {
    switch self {
    case .bytes(let search, _): search.count
    case .size(let comparison, let bytes): comparison == .greater || comparison == .greaterOrEqual ? bytes : 0
    case .pattern, .detector, .clues, .any: 0
    }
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
  func holds(_ size: Int, _ bound: Int) -> Bool {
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
