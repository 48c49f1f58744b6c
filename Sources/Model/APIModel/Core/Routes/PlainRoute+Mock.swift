// Checks the fixed response of a mock route.

extension PlainRoute.Mock {
  public static let bodyBytesMax: Int = 1 << 20

  /// Every reason why the response cannot be sent.
  public var faults: [String] {
    var faults: [String] = []
    if status < 200 || status > 599 { faults.append("the status of a response is 200 to 599, not \(status)") }
    if body.utf8.count > Self.bodyBytesMax {
      faults.append("the body has \(body.utf8.count) bytes; at most \(Self.bodyBytesMax) are allowed")
    }
    // RFC 9110 sections 15.3.5, 15.3.6 and 15.4.5: these responses have no content.
    if !body.isEmpty && (status == 204 || status == 205 || status == 304) {
      faults.append("a response with status \(status) has no body (RFC 9110 section 15)")
    }
    return faults + headers.compactMap { Self.fieldFault($0.name, $0.value) }
  }

  /// What is wrong with a response field, if anything (RFC 9110 section 5; framing belongs to the engine).
  private static func fieldFault(_ field: String, _ value: String) -> String? {
    if !MappingAction.isToken(field) {
      return "\"\(field)\" is not a header name (RFC 9110 section 5.6.2: letters, digits and !#$%&'*+-.^_`|~)"
    }
    if HeaderChanges.ownFields.contains(field.lowercased()) {
      return "\"\(field)\" belongs to the connection; the gateway writes it itself"
    }
    if value.utf8.contains(where: { ($0 < 0x20 && $0 != 0x09) || $0 == 0x7F }) {
      return "the value of \"\(field)\" contains a control character"
    }
    let edges = [value.utf8.first, value.utf8.last]
    if edges.contains(0x20) || edges.contains(0x09) { return "the value of \"\(field)\" begins or ends with white space" }
    return nil
  }
}
