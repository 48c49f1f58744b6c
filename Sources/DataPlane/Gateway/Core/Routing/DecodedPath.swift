// The form of a path that route groups match: `/%61dmin` is `/admin`.
import Proxy
import Runtime

enum DecodedPath {
  /// Decodes every escape but `%2F` and `%25`, so that the path keeps its segments and can be encoded again.
  ///
  /// - Parameter use: its argument is valid during the call. Nothing is allocated for a path of up to 1 KiB.
  // SAFETY: decoding never makes a path longer.
  @inline(__always)
  static func with<Result>(_ path: ByteView, _ use: (ByteView) -> Result) -> Result {
    guard path.bytes.contains(UInt8(ascii: "%")) else { return use(path) }
    return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: path.count) { use(decode(path, to: $0.baseAddress!)) }
  }

  // SAFETY: `out` is as long as the path.
  private static func decode(_ path: ByteView, to out: UnsafeMutablePointer<UInt8>) -> ByteView {
    var (count, index): (Int, Int) = (0, 0)
    while index < path.count {
      out[count] = path.start[index]
      if path.start[index] == UInt8(ascii: "%"), index + 2 < path.count, let high = PercentEncoding.digit(path.start[index + 1]),
        let low = PercentEncoding.digit(path.start[index + 2]), high != 2 || low != 15 && low != 5
      {
        out[count] = high << 4 | low
        index += 2
      }
      (count, index) = (count + 1, index + 1)
    }
    return ByteView(out, count)
  }
}
