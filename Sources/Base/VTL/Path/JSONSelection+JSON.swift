// What a JSONPath has found, as JSON.

extension JSONSelection {
  /// A string has its quotes. Where there is nothing, it is `null`.
  public var json: [UInt8] {
    var printer: ValuePrinter = ValuePrinter(bytesMax: .max)
    // A document's values are within the limits of its reader, so printing cannot exceed one.
    try? printer.appendJSON(value ?? .null, slashes: false)
    return printer.output
  }
}
