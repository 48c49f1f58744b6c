// The body of a `TIDEGATE-CHANGE` request on the peer link: one byte for the kind, then the items.
import Gossip
import Runtime

public enum ChangeMessage: Sendable, Equatable {
  case keys([RegisterEntry])
  case quota(QuotaFact)

  var bytes: [UInt8] {
    switch self {
    case .keys(let entries): return [1] + KeyJournal.encode(entries)
    case .quota(let fact):
      var writer = ByteWriter()
      fact.encode(into: &writer)
      return [2] + writer.bytes
    }
  }

  /// Nil for a damaged body or an unknown kind.
  public init?(_ bytes: [UInt8]) {
    let content = Array(bytes.dropFirst())
    if bytes.first == 1, let entries = KeyJournal.decode(content) {
      self = .keys(entries)
      return
    }
    // SAFETY: the array outlives the call; the fact holds only numbers.
    let fact: QuotaFact? = content.withUnsafeBytes { content in
      var reader = ByteReader(content)
      return try? QuotaFact(from: &reader)
    }
    guard bytes.first == 2, let fact else { return nil }
    self = .quota(fact)
  }
}
