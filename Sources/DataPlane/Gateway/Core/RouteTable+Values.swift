// Owns the match of a request as values, for those who are not in a hurry, and what can be said of a request that matches nothing.
import APIModel
import Runtime

extension RouteTable {
  /// A match with the path's parameters by name, percent-encoded as they were sent.
  struct Found {
    let key: RouteKey
    let payload: Int
    let parameters: [MessageField]
  }

  /// - Parameters:
  ///   - method: not empty.
  ///   - path: not empty.
  func find(_ method: ArraySlice<UInt8>, _ path: ArraySlice<UInt8>) -> Found? {
    method.withUnsafeBufferPointer { method in
      path.withUnsafeBufferPointer { text in
        withUnsafeTemporaryAllocation(of: PathCapture.self, capacity: max(capturesMax, 1)) { captures in
          // SAFETY: neither buffer is empty, and there is room for every capture; a capture lies within the path.
          let match = match(
            method: method.baseAddress!, methodCount: method.count, path: text.baseAddress!, pathCount: path.count,
            into: captures.baseAddress!)
          guard match.isFound else { return nil }
          let parameters = captures.prefix(Int(match.captureCount)).map { capture in
            let start = path.startIndex + Int(capture.offset)
            return MessageField(name: nameBytes[Int(capture.name)], value: path[start..<(start + Int(capture.count))])
          }
          return Found(key: keys[Int(match.route)], payload: Int(match.payload), parameters: parameters)
        }
      }
    }
  }

  /// The methods that a path has, as routes write them.
  func methods(of path: ArraySlice<UInt8>) -> [String] {
    let named = RouteMethod.allCases.filter { $0 != .any }.map(\.text)
    // No route can name this one.
    if let any = find(Array("*".utf8)[...], path), !any.key.isDefault { return ["ANY"] }
    return named.filter { method in find(Array(method.utf8)[...], path).map { !$0.key.isDefault } ?? false }
  }

  /// The route whose path is most like one that matches nothing; nil where none is like it.
  func nearest(to path: ArraySlice<UInt8>) -> RouteKey? {
    let parts = path.split(separator: UInt8(ascii: "/")).map { String(decoding: $0, as: UTF8.self) }
    var best: (key: RouteKey, distance: Int)?
    for key in keys where !key.isDefault && !key.segments.isEmpty {
      let distance = RouteTable.distance(key.segments, parts)
      if distance < (best?.distance ?? RouteTable.strange) { best = (key, distance) }
    }
    return best?.key
  }

  /// A part that is like none, and with it the path.
  private static let strange = 4

  /// What has to be changed of a path until the segments take it: a slip counts one, a part too few or too many two, another part four.
  private static func distance(_ segments: [RouteKey.Segment], _ parts: [String]) -> Int {
    var distance = 0
    for (segment, part) in zip(segments, parts) {
      switch segment {
      case .literal(let text) where text == part: break
      case .literal(let text): distance += NearMiss.nearest(to: part, among: [text]) == nil ? strange : 1
      case .parameter: break
      case .greedy: return distance
      }
    }
    return distance + 2 * abs(segments.count - parts.count)
  }
}
