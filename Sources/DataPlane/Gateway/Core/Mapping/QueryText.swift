// Owns a query string as parameters and back (WHATWG URL, "application/x-www-form-urlencoded parsing", which the service follows: "+" is
// a blank). Order and duplicates stay.
import Runtime

public enum QueryText {
  /// A request with more is refused.
  public static let parametersMax = 1024

  /// The parameters of a query string, decoded.
  ///
  /// - Parameters:
  ///   - query: what stands behind the "?".
  ///   - max: the most parameters to read.
  ///   - splitsAtSemicolons: a semicolon separates parameters too, as in a REST API (API Gateway developer guide, "Known issues").
  /// - Returns: nil where there are more.
  public static func parameters(_ query: ArraySlice<UInt8>, max: Int = parametersMax, splitsAtSemicolons: Bool = false) -> [MessageField]? {
    var parameters: [MessageField] = []
    var start = query.startIndex
    while start < query.endIndex {
      let end = query[start...].firstIndex { $0 == UInt8(ascii: "&") || splitsAtSemicolons && $0 == UInt8(ascii: ";") } ?? query.endIndex
      if end > start {
        if parameters.count == max { return nil }
        let equals = query[start..<end].firstIndex(of: UInt8(ascii: "=")) ?? end
        let value = equals < end ? PercentEncoding.decoded(query[(equals + 1)..<end], plusIsBlank: true) : []
        parameters.append(MessageField(name: PercentEncoding.decoded(query[start..<equals], plusIsBlank: true), value: value))
      }
      start = end < query.endIndex ? end + 1 : end
    }
    return parameters
  }

  /// The query string of decoded parameters: all but unreserved characters (RFC 3986 section 2.3) encoded.
  public static func write(_ parameters: [MessageField]) -> [UInt8] {
    var text: [UInt8] = []
    for parameter in parameters {
      if !text.isEmpty { text.append(UInt8(ascii: "&")) }
      for byte in parameter.name { PercentEncoding.append(byte, to: &text, isSafe: PercentEncoding.isUnreserved(byte)) }
      text.append(UInt8(ascii: "="))
      for byte in parameter.value { PercentEncoding.append(byte, to: &text, isSafe: PercentEncoding.isUnreserved(byte)) }
    }
    return text
  }

  /// The query of the request to a REST API's backend: HTTP_PROXY passes the client's on and appends what is mapped (recorded), HTTP sends
  /// what is mapped.
  public static func request(_ kind: IntegrationKind, client: [MessageField], mapped: [MessageField]) -> [MessageField] {
    kind.isProxy ? client + mapped : mapped
  }
}
