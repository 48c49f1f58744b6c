// Where a statement's values come from. Rules with the same source share its values, which are computed at most once for a request.
import APIModel
import Proxy

/// Numbers are the indexes of other sources.
enum ValueSource {
  case method
  case path
  case query
  case fragment(fallbackMatches: Bool)
  /// Without a name, the values of all arguments.
  case arguments(of: Int, name: ByteView?)
  case header(ByteView)
  case headers(NameFilter, WAFField.Scope, WAFField.Oversize)
  case cookies(NameFilter, WAFField.Scope, WAFField.Oversize)
  case headerOrder(WAFField.Oversize)
  case body(WAFField.Oversize)
  case json(of: Int, pointers: [[ByteView]], WAFField.Scope, invalid: WAFField.InvalidJSON?)
  case fingerprint(isJA4: Bool, fallbackMatches: Bool)
  case transformed(Int, WAFTransformation)
  case preParsed(Int, WAFPreParseTransformation)
  /// For the SQL injection and XSS statements.
  case pieces(of: Int)
  /// For managed rules: the values that have one of the traits, or all for nil.
  case decoded(DecodedPart, wanted: UInt64?)

  struct NameFilter {
    let names: [ByteView]
    let excludes: Bool
  }
}

/// A part of the request that managed rules inspect. The raw value is its location in a log record.
enum DecodedPart: String {
  case path = "URI"
  case query = "ALL_QUERY_ARGS"
  case body = "BODY"
  case cookies = "COOKIE"
  case headers = "HEADER"
}
