// An error in the text of a definition or a template, which may be an exceeded limit.

public protocol DocumentError: Error {
  /// A sentence that names the limit which the text exceeds; nil for any other error.
  var exceededLimit: String? { get }
}
