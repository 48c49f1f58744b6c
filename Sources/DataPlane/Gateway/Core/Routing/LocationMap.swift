// Maps the `Location` of an upstream's response back through the rewrites that lead to that upstream.
import APIModel
import Proxy
import Runtime

/// A rewrite in reverse: from a path of the upstream to the path at which clients reach it.
struct ReverseRewrite: Sendable {
  private let key: RouteKey
  /// The segments of the rewrite's path, as `PathTemplate.code` has them.
  private let pattern: [ArraySlice<UInt8>]
  private static let slash: UInt8 = UInt8(ascii: "/")

  /// - Returns: nil if the rewrite cannot be reversed: a segment has two parameters, or text follows a greedy one.
  init?(_ rewrite: PathTemplate, of key: RouteKey) {
    let path = rewrite.code.prefix { $0 != UInt8(ascii: "?") }
    self.key = key
    pattern = path.dropFirst().split(separator: ReverseRewrite.slash, omittingEmptySubsequences: false)
    let isAmbiguous = pattern.contains { $0.count { $0 >= PathTemplate.parameterBit } > 1 }
    if key.isDefault || isAmbiguous || path.dropLast().contains(where: ReverseRewrite.isGreedy) { return nil }
  }

  private static func isGreedy(_ code: UInt8) -> Bool { code >= PathTemplate.parameterBit | PathTemplate.greedyBit }

  /// - Parameters:
  ///   - request: the client's path, which supplies parameters that the rewrite drops; nil if it matched another route.
  ///   - allowsMore: whether the path may continue below the rewrite's.
  func map(_ path: ArraySlice<UInt8>, request: ByteView?, allowsMore: Bool) -> [UInt8]? {
    var (rest, values): (ArraySlice<UInt8>, [Int: ArraySlice<UInt8>]) = (path, [:])
    for part in pattern {
      guard rest.popFirst() == ReverseRewrite.slash else { return nil }
      let segment = part.last.map(ReverseRewrite.isGreedy) == true ? rest : rest.prefix { $0 != ReverseRewrite.slash }
      rest = rest.dropFirst(segment.count)
      guard let marker = part.firstIndex(where: { $0 >= PathTemplate.parameterBit }) else {
        if segment != part { return nil }
        continue
      }
      let (prefix, suffix) = (part[..<marker], part[(marker + 1)...])
      let value = segment.dropFirst(prefix.count).dropLast(suffix.count)
      guard segment.starts(with: prefix), segment.suffix(suffix.count) == suffix else { return nil }
      guard !value.isEmpty || ReverseRewrite.isGreedy(part[marker]) else { return nil }
      values[Int(part[marker] & (PathTemplate.greedyBit - 1))] = value
    }
    guard rest.isEmpty || allowsMore else { return nil }
    var mapped: [UInt8] = []
    for (index, segment) in key.segments.enumerated() {
      mapped.append(ReverseRewrite.slash)
      if case .literal(let text) = segment {
        mapped += text.utf8
      } else if let value = values[index] {
        mapped += value
      } else {
        guard let request else { return nil }
        let isGreedy = key.isGreedy && index == key.segments.count - 1
        let code = PathTemplate.parameterBit | (isGreedy ? PathTemplate.greedyBit : 0) | UInt8(index)
        mapped += PathTemplate.parameter(code, in: request).bytes
      }
    }
    // Browsers read a second slash or backslash as the start of a host.
    return [ReverseRewrite.slash] + (mapped + rest).drop { $0 == ReverseRewrite.slash || $0 == UInt8(ascii: "\\") }
  }
}

struct LocationMap: Sendable {
  let own: ReverseRewrite?
  /// The API's rewrites to the same upstream.
  let others: [ReverseRewrite]
  /// In lower case: the names under which the upstream may know itself.
  let upstreamAuthorities: Set<String>

  /// - Returns: nil if the location is on another host or outside the rewritten paths.
  func map(_ location: [UInt8], path requestPath: ByteView, authority: ByteView) -> [UInt8]? {
    var (origin, rest): (ArraySlice<UInt8>, ArraySlice<UInt8>) = ([], location[...])
    let start = location.prefix(8).map(ASCII.lowercased)
    if let scheme = ["http://", "https://", "//"].first(where: { start.starts(with: $0.utf8) }) {
      let host = rest.dropFirst(scheme.utf8.count).prefix { !"/?#".utf8.contains($0) }
      let name = String(decoding: host, as: UTF8.self).lowercased()
      if name == authority.text.lowercased() {
        origin = location[..<host.endIndex]
      } else if !upstreamAuthorities.contains(name) {
        return nil
      }
      rest = location[host.endIndex...]
    }
    let path = rest.prefix { !"?#".utf8.contains($0) }
    let mapped =
      own?.map(path, request: requestPath, allowsMore: false)
      ?? others.lazy.compactMap { $0.map(path, request: nil, allowsMore: false) }.first
      ?? own?.map(path, request: requestPath, allowsMore: true)
    return mapped.map { Array(origin) + $0 + rest[path.endIndex...] }
  }
}
