// The result of a statement, in three-valued logic.

/// `unknown` means that a pattern reached its match limit. It passes through logical statements and labels, and then satisfies every
/// action except Allow.
enum Truth {
  case no
  case unknown
  case yes

  init(_ holds: Bool) { self = holds ? .yes : .no }

  var negated: Truth { self == .unknown ? self : Truth(self == .no) }

  func and(_ other: Truth) -> Truth { self == .yes || other == .no ? other : self }

  @inline(__always)
  static func all<Parts: Sequence>(_ parts: Parts, _ test: (Parts.Element) -> Truth) -> Truth {
    var result: Truth = .yes
    for part in parts {
      result = result.and(test(part))
      if result == .no { break }
    }
    return result
  }

  @inline(__always)
  static func any<Parts: Sequence>(_ parts: Parts, _ test: (Parts.Element) -> Truth) -> Truth { all(parts) { test($0).negated }.negated }
}
