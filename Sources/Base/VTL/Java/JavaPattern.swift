// Owns: regular expressions in Java's grammar for who matches whole texts without a template, such as the choice among integration
// responses.

/// A compiled expression.
public final class JavaPattern: Sendable {
  public let text: String
  private let regex: JavaRegex

  /// - Throws: why the text is no expression.
  public init(_ pattern: String) throws(JavaPatternError) {
    text = pattern
    do throws(JavaRegex.SyntaxError) {
      regex = try JavaRegex(Array(pattern.utf8)[...], stepsMax: JavaRegex.stepsMaxStandard)
    } catch { throw JavaPatternError(reason: error.reason) }
  }

  /// As Java's `matches()`; false where that would take more steps than are allowed.
  public func matches(_ text: ArraySlice<UInt8>) -> Bool {
    var steps = TemplateLimits().stepsMax
    return (try? regex.match(in: JavaRegex.Subject(text), from: 0, whole: true, steps: &steps)) != nil
  }
}

/// Why a text is no regular expression.
public struct JavaPatternError: Error, Equatable, Sendable, CustomStringConvertible {
  public let reason: String

  public var description: String { reason }
}
