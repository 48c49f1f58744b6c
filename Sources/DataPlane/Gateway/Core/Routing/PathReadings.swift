// The paths that a backend may take a request's path for. Servers and frameworks normalize paths in different ways, and a protection has
// to hold for each of them.
import Proxy
import Runtime

/// Enumerates every combination of the usual normalizations. It allocates nothing for paths of up to 1 KiB.
///
/// SAFETY: no normalization makes a path longer or empty, so each result fits into a buffer as long as its input.
enum PathReadings {
  typealias Path = UnsafeBufferPointer<UInt8>

  enum Outcome {
    case notFound, found
    /// The readings together are longer than `bytesMax`. The request must be refused.
    case tooMany
  }

  /// In the order in which servers apply them.
  private enum Normalization: Int {
    /// Servlet containers drop `;name=value` from each segment before they decode.
    case dropParameters
    /// CGI and WSGI servers decode `%2F` too.
    case decode
    /// A second proxy or a framework decodes the result again.
    case decodeAgain
    /// IIS and WHATWG URL parsers take `\` for `/`.
    case convertBackslashes
    /// Whatever parses the decoded path again finds parameters, a query or a fragment in it.
    case dropSuffixes
    /// Merges slashes and removes dot segments (RFC 3986 §5.2.4).
    case resolve
    case dropTrailingSlashes
  }

  /// A path of up to 1 KiB never reaches it.
  static let bytesMax: Int = 128 << 10
  private static var slash: UInt8 { UInt8(ascii: "/") }
  private static var dot: UInt8 { UInt8(ascii: ".") }

  /// False if the path is its only reading.
  @inline(__always)
  static func mayDiffer(_ path: Path) -> Bool {
    var previous: UInt8 = 0
    for byte in path {
      switch byte {
      case UInt8(ascii: "%"), UInt8(ascii: ";"), UInt8(ascii: "\\"), UInt8(ascii: "#"): return true
      case UInt8(ascii: "/"), UInt8(ascii: "."): if previous == slash { return true }
      default: break
      }
      previous = byte
    }
    return previous == slash && path.count > 1
  }

  /// Visits the path and its readings until `isWanted` returns true.
  ///
  /// - Parameter isWanted: gets a reading, which is valid during the call, and whether a `..` segment has led to it.
  static func search(_ path: Path, for isWanted: (Path, _ hasParent: Bool) -> Bool) -> Outcome {
    guard path.first == slash, mayDiffer(path) else { return isWanted(path, false) ? .found : .notFound }
    var budget: Int = bytesMax
    let isFound: Bool = visit(path, from: 0, hasParent: false, &budget, isWanted)
    return budget < 0 ? .tooMany : isFound ? .found : .notFound
  }

  /// Whether a reading has neither split nor dropped a segment of the path.
  static func keepsSegments(of path: Path, in reading: Path) -> Bool {
    segmentCount(reading) == segmentCount(path) && reading.count(where: { $0 == slash }) <= path.count(where: { $0 == slash })
  }

  /// Empty segments are not counted.
  static func segmentCount(_ path: Path) -> Int { path.indices.dropFirst().count(where: { path[$0] != slash && path[$0 - 1] == slash }) }

  /// The method as frameworks read it that convert it to upper case.
  static func uppercased(method: ByteView) -> ByteView {
    guard method.bytes.contains(where: { $0 >= UInt8(ascii: "a") }) else { return method }
    func named(_ lower: StaticString, _ upper: StaticString) -> ByteView? { method.equals(ignoringCase: lower) ? ByteView(upper) : nil }
    if let safe = named("get", "GET") ?? named("head", "HEAD") ?? named("options", "OPTIONS") { return safe }
    if let writing = named("post", "POST") ?? named("put", "PUT") ?? named("patch", "PATCH") { return writing }
    return named("delete", "DELETE") ?? method
  }

  private static func visit(_ path: Path, from first: Int, hasParent: Bool, _ budget: inout Int, _ isWanted: (Path, Bool) -> Bool) -> Bool {
    budget -= path.count
    if budget < 0 || isWanted(path, hasParent) { return true }
    return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: path.count) { out in
      var next: Int = first
      while let step = Normalization(rawValue: next) {
        let followsPrevious: Bool = next == first
        next += 1
        if step == .decodeAgain && !followsPrevious { continue }
        var climbs: Bool = hasParent
        let reading: Path = Path(rebasing: out[..<apply(step, to: path, out, hasParent: &climbs)])
        if !reading.elementsEqual(path), visit(reading, from: next, hasParent: climbs, &budget, isWanted) { return true }
      }
      return false
    }
  }

  /// - Returns: the number of bytes written.
  private static func apply(_ step: Normalization, to path: Path, _ out: UnsafeMutableBufferPointer<UInt8>, hasParent: inout Bool) -> Int {
    switch step {
    case .dropParameters: return dropParameters(path, out)
    case .decode, .decodeAgain: return decode(path, out)
    case .convertBackslashes:
      for index in path.indices { out[index] = path[index] == UInt8(ascii: "\\") ? slash : path[index] }
      return path.count
    case .dropSuffixes:
      let end: Int = path.firstIndex { $0 == UInt8(ascii: "?") || $0 == UInt8(ascii: "#") || $0 == 0 } ?? path.count
      return dropParameters(Path(rebasing: path[..<end]), out)
    case .resolve: return resolve(path, out, hasParent: &hasParent)
    case .dropTrailingSlashes: return out.initialize(fromContentsOf: path[...(path.lastIndex { $0 != slash } ?? 0)])
    }
  }

  private static func dropParameters(_ path: Path, _ out: UnsafeMutableBufferPointer<UInt8>) -> Int {
    var (count, isParameter): (Int, Bool) = (0, false)
    for byte in path {
      isParameter = byte != slash && (isParameter || byte == UInt8(ascii: ";"))
      if isParameter { continue }
      out[count] = byte
      count += 1
    }
    return count
  }

  private static func decode(_ path: Path, _ out: UnsafeMutableBufferPointer<UInt8>) -> Int {
    var (count, index): (Int, Int) = (0, 0)
    while index < path.count {
      out[count] = path[index]
      if path[index] == UInt8(ascii: "%"), index + 2 < path.count, let high = PercentEncoding.digit(path[index + 1]),
        let low = PercentEncoding.digit(path[index + 2])
      {
        out[count] = high << 4 | low
        index += 2
      }
      (count, index) = (count + 1, index + 1)
    }
    return count
  }

  private static func resolve(_ path: Path, _ out: UnsafeMutableBufferPointer<UInt8>, hasParent: inout Bool) -> Int {
    var (count, start): (Int, Int) = (0, 0)
    while start < path.count {
      let end: Int = path[(start + 1)...].firstIndex(of: slash) ?? path.count
      let segment: Slice<Path> = path[(start + 1)..<end]
      if segment.count > 2 || segment.contains(where: { $0 != dot }) {
        count = out[count...].initialize(fromContentsOf: path[start..<end])
      } else {
        if segment.count == 2 { (count, hasParent) = (out[..<count].lastIndex(of: slash) ?? 0, true) }
        if end == path.count {
          out[count] = slash
          count += 1
        }
      }
      start = end
    }
    return count
  }
}
