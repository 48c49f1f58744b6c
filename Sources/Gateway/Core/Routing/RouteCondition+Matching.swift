// Tests a request against the conditions of a route entry or a routing rule.
import APIModel
import Proxy
import Runtime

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
  ///   - forEachField: visits the request's headers.
  @inline(__always)
  func holds(query queryText: ByteView, _ forEachField: ((_ name: ByteView, _ value: ByteView) -> Void) -> Void) -> Bool {
    for test in headers {
      var isFound = false
      test.nameBytes.withView { wanted in
        forEachField { name, value in
          if name.count == wanted.count && name.hasPrefix(ignoringCase: wanted) && test.pattern.matches(value) { isFound = true }
        }
      }
      if !isFound { return false }
    }
    return query.allSatisfy { RouteCondition.holds($0, in: queryText) }
  }

  func holds(for request: RequestText) -> Bool {
    Array(request.query).withView { query in
      holds(query: query) { visit in
        for field in request.fields { Array(field.name).withView { name in Array(field.value).withView { visit(name, $0) } } }
      }
    }
  }

  // SAFETY: decoding never makes a text longer, so `decoded` has room for any part of the query.
  private static func holds(_ test: Test, in query: ByteView) -> Bool {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: query.count + 1) { decoded in
      func decode(_ range: Range<Int>) -> ByteView {
        ByteView(decoded.baseAddress!, FormText(query.start + range.lowerBound, range.count).decode(to: decoded.baseAddress!))
      }
      var start = 0
      while start < query.count {
        let end = query.bytes[start...].firstIndex(of: UInt8(ascii: "&")) ?? query.count
        let equals = query.bytes[start..<end].firstIndex(of: UInt8(ascii: "=")) ?? end
        if decode(start..<equals).bytes.elementsEqual(test.nameBytes), test.pattern.matches(decode(min(equals + 1, end)..<end)) {
          return true
        }
        start = end + 1
      }
      return false
    }
  }
}
