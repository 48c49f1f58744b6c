// Writes the target of a rewrite or a redirect for one request.
import APIModel
import Proxy
import Runtime

extension PathTemplate {
  /// Whether the target for a path that has no `.` or `..` segment would have one.
  func makesDotSegment(path: ByteView) -> Bool {
    guard mayMakeDotSegment else { return false }
    let target = expanded(path: path, query: ByteView(path.start, 0)).prefix { !"?#".utf8.contains($0) }
    return target.withUnsafeBufferPointer(PercentEncoding.hasDotSegment)
  }

  /// The most bytes that `write` produces.
  @inline(__always)
  static func bytesMax(code: ByteView, parameterCount: Int, path: ByteView, query: ByteView) -> Int {
    code.count &+ 3 &* parameterCount &* path.count &+ query.count
  }

  /// The target for a request.
  /// - Parameter query: with its question mark, or empty.
  func expanded(path: ByteView, query: ByteView) -> [UInt8] {
    code.withView { code in
      let capacity = PathTemplate.bytesMax(code: code, parameterCount: parameterCount, path: path, query: query)
      return [UInt8](unsafeUninitializedCapacity: capacity) { $1 = PathTemplate.write(code, path: path, query: query, to: $0.baseAddress!) }
    }
  }

  // SAFETY: `out` has room for `bytesMax(code:parameterCount:path:query:)`.
  static func write(_ code: ByteView, path: ByteView, query: ByteView, to out: UnsafeMutablePointer<UInt8>) -> Int {
    var (count, isInQuery, isQueryWritten): (Int, Bool, Bool) = (0, false, query.count == 0)
    func writeQuery() {
      if isQueryWritten || isInQuery && query.count == 1 { return }
      (out + count).update(from: query.start, count: query.count)
      if isInQuery { out[count] = UInt8(ascii: "&") }
      (count, isQueryWritten) = (count &+ query.count, true)
    }
    for index in 0..<code.count {
      let byte = code.start[index]
      if byte >= parameterBit {
        var value = parameter(byte, in: path)
        // A target that starts with two slashes would name a host.
        while count == 1 && value.count > 0 && value.start[0] == UInt8(ascii: "/") { value = ByteView(value.start + 1, value.count &- 1) }
        count &+= escape(value, isInQuery: isInQuery, to: out + count)
      } else if count != 1 || byte != UInt8(ascii: "/") {
        if byte == UInt8(ascii: "#") { writeQuery() }
        if byte == UInt8(ascii: "?") { isInQuery = true }
        out[count] = byte
        count &+= 1
      }
    }
    writeQuery()
    return count
  }

  /// The value of a parameter in a path that has matched the route.
  @inline(__always)
  static func parameter(_ code: UInt8, in path: ByteView) -> ByteView {
    var first = 0
    while first < path.count && path.start[first] == UInt8(ascii: "/") { first &+= 1 }
    var skipped = code & (greedyBit &- 1)
    while skipped > 0 && first < path.count {
      if path.start[first] == UInt8(ascii: "/") { skipped &-= 1 }
      first &+= 1
    }
    var end = code & greedyBit != 0 ? path.count : first
    while end < path.count && path.start[end] != UInt8(ascii: "/") { end &+= 1 }
    return ByteView(path.start + first, end &- first)
  }

  @inline(__always)
  private static func escape(_ value: ByteView, isInQuery: Bool, to out: UnsafeMutablePointer<UInt8>) -> Int {
    var count = 0
    for index in 0..<value.count {
      let byte = value.start[index]
      let isSafe: Bool =
        switch byte {
        case UInt8(ascii: "%"):
          index &+ 2 < value.count && PercentEncoding.digit(value.start[index &+ 1]) != nil
            && PercentEncoding.digit(value.start[index &+ 2]) != nil
        case UInt8(ascii: "\\"), UInt8(ascii: "#"): false
        case UInt8(ascii: "&"), UInt8(ascii: "="), UInt8(ascii: "+"), UInt8(ascii: ";"): !isInQuery
        default: byte > 0x20 && byte < 0x7F
        }
      out[count] = isSafe ? byte : UInt8(ascii: "%")
      if !isSafe {
        let digits = StaticString("0123456789ABCDEF").utf8Start
        (out[count &+ 1], out[count &+ 2]) = (digits[Int(byte >> 4)], digits[Int(byte & 15)])
      }
      count &+= isSafe ? 1 : 3
    }
    return count
  }
}

extension [UInt8] {
  // SAFETY: the view is valid during the call only.
  @inline(__always)
  func withView<Result>(_ body: (ByteView) -> Result) -> Result {
    withUnsafeBufferPointer { body(ByteView($0.baseAddress ?? StaticString("").utf8Start, $0.count)) }
  }
}
