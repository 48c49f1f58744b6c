// The part of a listing that one page needs. Each source of items reads only this part, and `KeyedPage` makes the page of them.
import Runtime

public struct PageWindow {
  /// The key of the previous page's last item. Empty for the first page.
  public var last: String
  /// One more than the page has, which shows whether another page follows.
  public let count: Int

  /// An invalid token or size is left to the page, which refuses it.
  public init(token: String?, size: Int?) {
    last = String(decoding: token.flatMap(PageWindow.key(in:)) ?? [], as: UTF8.self)
    count = min(max(size ?? .max, 1), Int.max - 1) + 1
  }

  static func key(in token: String) -> [UInt8]? { token.hasPrefix("k_") ? Base64Text.decodeURL(token.dropFirst(2)) : nil }

  /// `last` for the items whose keys are `prefix` and a name. Nil if all of them were on earlier pages.
  func last(under prefix: String) -> String? {
    if last.utf8.starts(with: prefix.utf8) { return String(decoding: last.utf8.dropFirst(prefix.utf8.count), as: UTF8.self) }
    return SortedStrings.precedes(last, prefix) ? "" : nil
  }
}
