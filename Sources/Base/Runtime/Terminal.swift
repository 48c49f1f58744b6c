// The standard output and standard error of commands. Text is escaped also in a pipe, which may end in a terminal.
import Glibc

public enum Terminal: Int32, Sendable {
  case output = 1
  case error = 2

  /// Writes without buffering, and returns false if that fails.
  @discardableResult
  public func write(_ text: String, isStyled: Bool = false) -> Bool { send(TerminalText.escaped(Array(text.utf8), isStyled: isStyled)) }

  /// Writes a result, such as a response's body. A file or pipe gets the exact bytes, unless they are JSON, whose value escapes keep.
  public func write(data: [UInt8]) {
    let needsEscapes: Bool = isatty(rawValue) == 1 || (try? JSONValue.parse(data)) != nil
    _ = send(needsEscapes ? TerminalText.escaped(data) : data)
  }

  private func send(_ bytes: [UInt8]) -> Bool {
    var rest: ArraySlice<UInt8> = bytes[...]
    while !rest.isEmpty {
      let count: Int = rest.withUnsafeBytes { Glibc.write(rawValue, $0.baseAddress, $0.count) }
      guard count >= 0 || errno == EINTR else { return false }
      rest = rest.dropFirst(max(count, 0))
    }
    return true
  }
}

/// Takes the place of the standard library's `print` in every file that imports this module.
public func print(_ items: Any..., separator: String = " ", terminator: String = "\n") {
  Swift.print(TerminalText.escaped(items.map { "\($0)" }.joined(separator: separator)), terminator: terminator)
}
