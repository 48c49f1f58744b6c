// The part of a request that a WAF statement inspects, and how it is transformed first.

public struct WAFInspection: Hashable, Sendable {
  public var field: WAFField
  /// In the order of their priorities, without NONE.
  public var transformations: [WAFTransformation]
  /// Applied to the query string before it is split into arguments. In the same order, without NONE.
  public var preParse: [WAFPreParseTransformation]

  public init(field: WAFField, transformations: [WAFTransformation] = [], preParse: [WAFPreParseTransformation] = []) {
    (self.field, self.transformations, self.preParse) = (field, transformations, preParse)
  }
}

/// Names of headers and query arguments are in lower case.
public enum WAFField: Hashable, Sendable {
  case method
  case uriPath
  case queryString
  case allQueryArguments
  case singleQueryArgument(String)
  case singleHeader(String)
  case headers(Selection, Scope, Oversize)
  case cookies(Selection, Scope, Oversize)
  case headerOrder(Oversize)
  case body(Oversize)
  /// The paths are JSON pointers; nil selects everything. Without `invalid`, a body is inspected up to its first error.
  case jsonBody(paths: [String]?, Scope, invalid: InvalidJSON?, Oversize)
  case ja3(fallbackMatches: Bool)
  case ja4(fallbackMatches: Bool)
  case uriFragment(fallbackMatches: Bool)

  public enum Selection: Hashable, Sendable {
    case all
    case included([String])
    case excluded([String])
  }

  public enum Scope: String, CaseIterable, Sendable {
    case all = "ALL"
    case key = "KEY"
    case value = "VALUE"
  }

  public enum Oversize: String, CaseIterable, Sendable {
    case inspect = "CONTINUE"
    case match = "MATCH"
    case noMatch = "NO_MATCH"
  }

  public enum InvalidJSON: String, CaseIterable, Sendable {
    case match = "MATCH"
    case noMatch = "NO_MATCH"
    case evaluateAsString = "EVALUATE_AS_STRING"
  }
}

public enum WAFTransformation: String, CaseIterable, Sendable {
  case compressWhiteSpace = "COMPRESS_WHITE_SPACE"
  case htmlEntityDecode = "HTML_ENTITY_DECODE"
  case lowercase = "LOWERCASE"
  case cmdLine = "CMD_LINE"
  case urlDecode = "URL_DECODE"
  case base64Decode = "BASE64_DECODE"
  case hexDecode = "HEX_DECODE"
  case md5 = "MD5"
  case replaceComments = "REPLACE_COMMENTS"
  case escapeSeqDecode = "ESCAPE_SEQ_DECODE"
  case sqlHexDecode = "SQL_HEX_DECODE"
  case cssDecode = "CSS_DECODE"
  case jsDecode = "JS_DECODE"
  case normalizePath = "NORMALIZE_PATH"
  case normalizePathWin = "NORMALIZE_PATH_WIN"
  case removeNulls = "REMOVE_NULLS"
  case replaceNulls = "REPLACE_NULLS"
  case base64DecodeExt = "BASE64_DECODE_EXT"
  case urlDecodeUni = "URL_DECODE_UNI"
  case utf8ToUnicode = "UTF8_TO_UNICODE"
  case removeWhitespace = "REMOVE_WHITESPACE"
  case trim = "TRIM"
  case trimLeft = "TRIM_LEFT"
  case trimRight = "TRIM_RIGHT"
  case removeCommentsChar = "REMOVE_COMMENTS_CHAR"
  case uppercase = "UPPERCASE"
  case cmdLineWin = "CMD_LINE_WIN"
  case cmdLineUnix = "CMD_LINE_UNIX"
  case jsDecodeExt = "JS_DECODE_EXT"
  case sha256 = "SHA256"
}

public enum WAFPreParseTransformation: String, CaseIterable, Sendable {
  case urlDecode = "URL_DECODE"
  case urlDecodeUni = "URL_DECODE_UNI"
  case combineDuplicateQueryArgsByComma = "COMBINE_DUPLICATE_QUERY_ARGS_BY_COMMA"
  case replaceSemicolonsWithAmpersands = "REPLACE_SEMICOLONS_WITH_AMPERSANDS"
}
