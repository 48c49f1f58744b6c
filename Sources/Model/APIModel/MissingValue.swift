// The marker that stands in a definition for a value that only the user can supply.

/// Marks values that a template or a document needs but that the user has not supplied.
///
/// Resolution does not stop at such a value. It leaves a marker in the text, so that routes can still be listed. Code that serves a
/// definition must refuse every route and function whose text contains a marker.
public enum MissingValue {
  private static let opening: [UInt8] = Array("<missing:".utf8)
  private static let closing: UInt8 = UInt8(ascii: ">")

  /// The text that replaces the value called `name`, for example `<missing:OrdersTable.Arn>`.
  public static func marker(_ name: String) -> String { "<missing:" + name.filter { $0 != ">" } + ">" }

  public static func occurs(in text: String) -> Bool { !names(in: text).isEmpty }

  /// The names of the markers in `text`, in order.
  public static func names(in text: String) -> [String] {
    var names: [String] = []
    var rest: Substring.UTF8View = text[...].utf8
    while let start = rest.firstIndex(of: opening[0]) {
      rest = rest[start...]
      guard rest.starts(with: opening) else {
        rest = rest.dropFirst()
        continue
      }
      rest = rest.dropFirst(opening.count)
      guard let end = rest.firstIndex(of: closing) else { break }
      names.append(String(decoding: rest[..<end], as: UTF8.self))
      rest = rest[end...]
    }
    return names
  }
}
