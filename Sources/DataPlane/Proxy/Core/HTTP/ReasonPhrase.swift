// Reason phrases, for responses that are made here.

/// The phrase for a status (RFC 9110 §15); empty where there is none.
public enum ReasonPhrase {
  private static let phrases: [Int: String] = [
    100: "Continue", 101: "Switching Protocols", 200: "OK", 201: "Created", 202: "Accepted", 203: "Non-Authoritative Information",
    204: "No Content", 205: "Reset Content", 206: "Partial Content", 300: "Multiple Choices", 301: "Moved Permanently", 302: "Found",
    303: "See Other", 304: "Not Modified", 307: "Temporary Redirect", 308: "Permanent Redirect", 400: "Bad Request",
    401: "Unauthorized", 402: "Payment Required", 403: "Forbidden", 404: "Not Found", 405: "Method Not Allowed",
    406: "Not Acceptable", 408: "Request Timeout", 409: "Conflict", 410: "Gone", 411: "Length Required", 412: "Precondition Failed",
    413: "Content Too Large", 414: "URI Too Long", 415: "Unsupported Media Type", 416: "Range Not Satisfiable",
    417: "Expectation Failed", 418: "I'm a teapot", 421: "Misdirected Request", 422: "Unprocessable Content", 425: "Too Early",
    426: "Upgrade Required", 428: "Precondition Required", 429: "Too Many Requests", 431: "Request Header Fields Too Large",
    500: "Internal Server Error", 501: "Not Implemented", 502: "Bad Gateway", 503: "Service Unavailable", 504: "Gateway Timeout",
    505: "HTTP Version Not Supported",
  ]

  public static func of(_ status: Int) -> String { phrases[status] ?? "" }

  // SAFETY: written once by the initialiser, only read afterwards; never freed.
  nonisolated(unsafe) private static let texts: UnsafeMutablePointer<ByteView> = {
    let table = UnsafeMutablePointer<ByteView>.allocate(capacity: 1000)
    table.initialize(repeating: ByteView(StaticString("").utf8Start, 0), count: 1000)
    for (status, phrase) in phrases {
      let text = Array(phrase.utf8)
      let p = UnsafeMutablePointer<UInt8>.allocate(capacity: text.count)
      p.initialize(from: text, count: text.count)
      table[status] = ByteView(p, text.count)
    }
    return table
  }()

  /// As `of`, for the request path.
  public static func bytes(_ status: Int) -> ByteView { texts[(0..<1000).contains(status) ? status : 0] }
}
