// Numbers the value sources of a web ACL, so that equal request parts and chains of transformations are computed once.
import APIModel
import Proxy

struct SourceTable {
  private enum Key: Hashable {
    case inspection(WAFInspection)
    case pieces(Int)
    case decoded(DecodedPart)
  }

  let constants: TextArena = TextArena(blockBytes: 2048)
  private(set) var sources: [ValueSource] = []
  private(set) var usesFingerprints: Bool = false
  private var indexes: [Key: Int] = [:]

  func constant(_ text: some StringProtocol) -> ByteView { constants.copy(text.utf8) }

  mutating func index(_ field: WAFField, _ transformations: [WAFTransformation] = []) -> Int {
    index(WAFInspection(field: field, transformations: transformations))
  }

  mutating func index(_ inspection: WAFInspection) -> Int {
    if let known = indexes[.inspection(inspection)] { return known }
    var shorter: WAFInspection = inspection
    let source: ValueSource = shorter.transformations.popLast().map { .transformed(index(shorter), $0) } ?? untransformed(inspection)
    return add(source, as: .inspection(inspection))
  }

  mutating func index(piecesOf inspection: WAFInspection) -> Int {
    let whole: Int = index(inspection)
    return indexes[.pieces(whole)] ?? add(.pieces(of: whole), as: .pieces(whole))
  }

  /// - Parameter traits: those that the rule needs; 0 if it tests all values.
  mutating func index(decoded part: DecodedPart, traits: UInt64) -> Int {
    let index: Int = indexes[.decoded(part)] ?? add(.decoded(part, wanted: 0), as: .decoded(part))
    if case .decoded(_, let wanted?) = sources[index] { sources[index] = .decoded(part, wanted: traits == 0 ? nil : wanted | traits) }
    return index
  }

  private mutating func add(_ source: ValueSource, as key: Key) -> Int {
    indexes[key] = sources.count
    sources.append(source)
    return sources.count - 1
  }

  private mutating func untransformed(_ inspection: WAFInspection) -> ValueSource {
    var query: WAFInspection = WAFInspection(field: .queryString, preParse: inspection.preParse)
    switch inspection.field {
    case .method: return .method
    case .uriPath: return .path
    case .queryString: return query.preParse.popLast().map { .preParsed(index(query), $0) } ?? .query
    case .allQueryArguments: return .arguments(of: index(query), name: nil)
    case .singleQueryArgument(let name): return .arguments(of: index(query), name: constant(name))
    case .singleHeader(let name): return .header(constant(name))
    case .headers(let selection, let scope, let oversize): return .headers(filter(selection), scope, oversize)
    case .cookies(let selection, let scope, let oversize): return .cookies(filter(selection), scope, oversize)
    case .headerOrder(let oversize): return .headerOrder(oversize)
    case .body(let oversize): return .body(oversize)
    case .jsonBody(let paths, let scope, let invalid, let oversize):
      return .json(of: index(.body(oversize)), pointers: (paths ?? [""]).map(segments), scope, invalid: invalid)
    case .uriFragment(let fallback): return .fragment(fallbackMatches: fallback)
    case .ja3(let fallback), .ja4(let fallback):
      usesFingerprints = true
      return .fingerprint(isJA4: inspection.field == .ja4(fallbackMatches: fallback), fallbackMatches: fallback)
    }
  }

  /// RFC 6901 §4.
  private func segments(of pointer: String) -> [ByteView] {
    pointer.split(separator: "/", omittingEmptySubsequences: false).dropFirst().map {
      constant($0.replacing("~1", with: "/").replacing("~0", with: "~"))
    }
  }

  private func filter(_ selection: WAFField.Selection) -> ValueSource.NameFilter {
    switch selection {
    case .all: ValueSource.NameFilter(names: [], excludes: true)
    case .included(let names): ValueSource.NameFilter(names: names.map { constant($0) }, excludes: false)
    case .excluded(let names): ValueSource.NameFilter(names: names.map { constant($0) }, excludes: true)
    }
  }
}
