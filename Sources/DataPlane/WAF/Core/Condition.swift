// A compiled statement.
import APIModel
import Proxy

enum Condition {
  case text(TextTest)
  indirect case address(AddressTest, Forwarded?)
  indirect case label(LabelKey)
  indirect case rate(Rate)
  case all([Condition])
  case any([Condition])
  indirect case not(Condition)

  final class TextTest {
    let source: Int
    let matcher: TextMatcher
    /// Only values with one of these traits are tested. 0 tests all.
    let traits: UInt64
    /// For the log record of a detector's match.
    let report: (condition: String, location: String)?

    init(_ source: Int, _ matcher: TextMatcher, traits: UInt64 = 0, report: (condition: String, location: String)? = nil) {
      (self.source, self.matcher, self.traits, self.report) = (source, matcher, traits, report)
    }
  }

  enum AddressTest {
    case set(AddressSet)
    case countries([ByteView], GeoDatabase)
    case systems(Set<UInt32>, GeoDatabase)
  }

  /// A header with the client's address.
  struct Forwarded {
    let source: Int
    let position: WAFStatement.ForwardedPosition
    let fallbackMatches: Bool
  }

  struct LabelKey {
    /// A key that is not fully qualified has a colon in front.
    let key: ByteView
    /// The namespace of the rule's web ACL or rule group. Nil for a fully qualified key.
    let context: ByteView?
    let isNamespace: Bool

    func matches(_ label: ByteView) -> Bool {
      guard let context else { return isNamespace ? label.starts(with: key) : label.isEqual(to: key) }
      return label.starts(with: context) && (isNamespace ? label.find(key) != nil : label.ends(with: key))
    }
  }

  struct Rate {
    enum Key {
      case address(Forwarded?)
      case system(Forwarded?, GeoDatabase)
      case text(source: Int)
      case labels(LabelKey)
    }

    /// In `WebACLProgram.rateLimits`.
    let index: Int
    /// The same on every node, and for every compilation of the rule.
    let seed: UInt64
    let keys: [Key]
    let scopeDown: Condition?
  }
}
