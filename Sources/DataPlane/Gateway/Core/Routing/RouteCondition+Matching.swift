// Tests a request against the conditions of a route entry or a routing rule.
import APIModel
import Proxy
import Runtime

/// The headers of a request.
protocol HeaderSource {
  func forEachField(_ visit: (_ name: ByteView, _ value: ByteView) -> Void)
}

extension RequestView: HeaderSource {}
extension HeadText: HeaderSource {}

extension RequestText: HeaderSource {
  func forEachField(_ visit: (_ name: ByteView, _ value: ByteView) -> Void) {
    for field in fields { field.name.withByteView { name in field.value.withByteView { visit(name, $0) } } }
  }
}

extension ValuePattern {
  func matches(_ value: ByteView) -> Bool {
    let slack = value.count - literal.count
    guard slack == 0 || slack > 0 && (isOpenAtStart || isOpenAtEnd) else { return false }
    return ((isOpenAtEnd ? 0 : slack)...(isOpenAtStart ? slack : 0)).contains { value.bytes[$0...].starts(with: literal) }
  }
}

extension RouteCondition {
  /// - Parameters:
  ///   - queryText: without its question mark.
  ///   - matches: compares one value.
  @inline(__always)
  func holds(query queryText: ByteView, _ head: some HeaderSource, matches: (ValuePattern, ByteView) -> Bool = { $0.matches($1) }) -> Bool {
    for test in headers {
      var isFound = false
      test.nameBytes.withView { wanted in
        head.forEachField { name, value in
          if name.count == wanted.count && name.hasPrefix(ignoringCase: wanted) && matches(test.pattern, value) { isFound = true }
        }
      }
      if !isFound { return false }
    }
    for test in cookies {
      var isFound: Bool = false
      head.forEachField { name, value in
        if name.equals(ignoringCase: "cookie"), let cookie = value.cookie(named: test.nameBytes), matches(test.pattern, cookie) {
          isFound = true
        }
      }
      if !isFound { return false }
    }
    return query.allSatisfy { RouteCondition.holds($0, in: queryText, matches) }
  }

  func holds(for request: RequestText) -> Bool {
    Array(request.query).withView { holds(query: $0, request) }
  }

  // SAFETY: decoding never makes a text longer, so `decoded` has room for any part of the query.
  private static func holds(_ test: Test, in query: ByteView, _ matches: (ValuePattern, ByteView) -> Bool) -> Bool {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: query.count + 1) { decoded in
      func decode(_ range: Range<Int>) -> ByteView {
        ByteView(decoded.baseAddress!, FormText(query.start + range.lowerBound, range.count).decode(to: decoded.baseAddress!))
      }
      var start = 0
      while start < query.count {
        let end = query.bytes[start...].firstIndex(of: UInt8(ascii: "&")) ?? query.count
        let equals = query.bytes[start..<end].firstIndex(of: UInt8(ascii: "=")) ?? end
        if decode(start..<equals).bytes.elementsEqual(test.nameBytes), matches(test.pattern, decode(min(equals + 1, end)..<end)) {
          return true
        }
        start = end + 1
      }
      return false
    }
  }
}
