// Compares two statements for one request. A result of false means "not known".
import APIModel
import Runtime

final class StatementLogic {
  private let ipSets: [String: [AddressRange]]
  /// Comparing all pairs is quadratic, so each web ACL gets a fixed amount of work.
  private var stepsLeft: Int = 200_000

  init(ipSets: [String: [AddressRange]]) { self.ipSets = ipSets }

  var isExhausted: Bool { stepsLeft <= 0 }

  /// Whether `wide` matches every request that `narrow` matches.
  func implies(_ narrow: WAFStatement, _ wide: WAFStatement) -> Bool {
    guard spend(1) else { return false }
    switch (narrow, wide) {
    case (_, .rate): return false
    case (.rate(_, let scope?), _): return implies(scope, wide)
    case (.or(let parts), _): return parts.allSatisfy { implies($0, wide) }
    case (_, .and(let parts)): return parts.allSatisfy { implies(narrow, $0) }
    case (.and(let parts), _) where parts.contains(where: { implies($0, wide) }): return true
    case (_, .or(let parts)): return parts.contains { implies(narrow, $0) }
    case (_, .not(let other)): return excludes(narrow, other)
    case (.byteMatch(let one, let text, let position), .byteMatch(let other, let part, let place)):
      return one == other && (position == .exactly || position == place || place == .contains) && has(text, part, at: place)
    case (.size(let one, let first, let bytes), .size(let other, let second, let bound)):
      return one == other && sizes(near: bytes, bound).allSatisfy { !first.holds($0, bytes) || second.holds($0, bound) }
    case (.geo(let few, nil), .geo(let many, nil)): return Set(few).isSubset(of: many)
    case (.ipSet(let one, nil), .ipSet(let other, nil)) where one != other:
      guard let few = ipSets[one], let many = ipSets[other], spend(few.count * many.count) else { return false }
      return few.allSatisfy { range in many.contains { $0.prefixBits <= range.prefixBits && overlap($0, range) } }
    case _: return narrow == wide
    }
  }

  /// Whether no request matches two of them.
  func contradict(_ parts: [WAFStatement]) -> Bool {
    parts.indices.contains { index in !isExhausted && parts[..<index].contains { excludes($0, parts[index]) } }
  }

  private func excludes(_ left: WAFStatement, _ right: WAFStatement) -> Bool {
    guard spend(1) else { return false }
    switch (left, right) {
    case (.not(let inner), let other), (let other, .not(let inner)):
      return implies(other, inner)
    case (.and(let parts), let other), (let other, .and(let parts)): return parts.contains { excludes($0, other) }
    case (.or(let parts), let other), (let other, .or(let parts)): return parts.allSatisfy { excludes($0, other) }
    case (.byteMatch(let one, let first, let position), .byteMatch(let other, let second, let place)):
      guard one == other, hasOneValue(one.field), position != .containsWord, place != .containsWord else { return false }
      if position == .exactly { return !has(first, second, at: place) }
      if place == .exactly { return !has(second, first, at: position) }
      return position == place && place != .contains && !has(first, second, at: place) && !has(second, first, at: place)
    case (.size(let one, let first, let bytes), .size(let other, let second, let bound)):
      guard one == other, hasOneValue(one.field) else { return false }
      return !sizes(near: bytes, bound).contains { first.holds($0, bytes) && second.holds($0, bound) }
    case (.geo(let one, nil), .geo(let other, nil)): return Set(one).isDisjoint(with: other)
    case (.asn(let one, nil), .asn(let other, nil)): return Set(one).isDisjoint(with: other)
    case (.ipSet(let one, nil), .ipSet(let other, nil)):
      guard let first = ipSets[one], let second = ipSets[other], spend(first.count * second.count) else { return false }
      return !first.contains { range in second.contains { overlap($0, range) } }
    case _: return false
    }
  }

  private func spend(_ steps: Int) -> Bool {
    guard steps <= stepsLeft else { return false }
    stepsLeft -= steps
    return true
  }

  private func overlap(_ one: AddressRange, _ other: AddressRange) -> Bool {
    one.first.isIPv4 == other.first.isIPv4 && (one.contains(other.first) || other.contains(one.first))
  }

  /// Two comparisons change their results only at these sizes.
  private func sizes(near one: Int, _ other: Int) -> [Int] { [0, one, one + 1, other, other + 1] }

  private func hasOneValue(_ field: WAFField) -> Bool {
    let fields: [WAFField] = [.method, .uriPath, .queryString, .singleHeader("host"), .body(.inspect), .body(.noMatch)]
    return fields.contains(field)
  }

  private func has(_ text: [UInt8], _ part: [UInt8], at position: WAFStatement.Position) -> Bool {
    switch position {
    case .exactly, .containsWord: text == part
    case .startsWith: text.starts(with: part)
    case .endsWith: text.suffix(part.count).elementsEqual(part)
    case .contains: text.firstRange(of: part) != nil
    }
  }
}
