// Owns: how a request appears in the access log: one JSON object a line, written straight into bytes. Where the values come from is
// AccessLogLane's, where the bytes go is AccessLogWriter's.
import Gateway
import Proxy
import Runtime

/// Bounds of the access log.
enum AccessLogLimits {
  /// Bytes of each text as the client sent it; what is longer is cut and ends in an ellipsis.
  static let methodBytesMax = 32
  static let hostBytesMax = 255
  static let pathBytesMax = 2048
  static let queryBytesMax = 2048
  static let routeBytesMax = 512
  static let keyBytesMax = 64
  static let connectErrorBytesMax: Int = 160
  /// The longest line: an escaped byte takes six (`\u0001`); names, numbers and addresses stay below 1 KiB.
  static let lineBytesMax =
    1024 + 6 * (methodBytesMax + hostBytesMax + pathBytesMax + queryBytesMax + routeBytesMax + keyBytesMax + connectErrorBytesMax)
  /// A worker's lines that wait for the writer; a power of two.
  static let ringBytes = 4 << 20
  /// So many waiting bytes call the writer, before its time comes. Each call takes the processor from somebody: four times as many cost a
  /// request half a microsecond more.
  static let callBytes = 1 << 20
  /// Milliseconds after which the writer looks by itself.
  static let intervalMilliseconds: Int32 = 200
}

/// One request's account, as views of bytes that somebody else holds.
struct AccessRecord {
  /// When its head had come.
  var time: WallTime
  var requestID: (UInt64, UInt64)
  var traceID: (UInt64, UInt64)
  var client: SocketAddress
  var method: ByteView
  var host: ByteView
  var path: ByteView
  /// With its question mark; nil where queries are not logged.
  var query: ByteView?
  var route: ByteView
  /// What the API key that it came with is called; empty for none.
  var apiKey = ByteView(StaticString("").utf8Start, 0)
  var protocolText: StaticString
  /// 0 when no response was begun.
  var status: Int
  var bytesIn: Int
  var bytesOut: Int
  var durationMicroseconds: UInt64
  var upstream: SocketAddress?
  var upstreamMicroseconds: UInt64?
  var retries: Int
  var fault: StaticString?
  /// A stage has answered, whose client knows the request by another id.
  var isOfStage = false
  /// Why the last attempt got no connection to the upstream.
  var connectFailure: ConnectFailure?

  /// Writes the line with its newline.
  /// - Parameters:
  ///   - out: room for `AccessLogLimits.lineBytesMax` bytes.
  ///   - date: of the lines before it.
  /// - Returns: bytes written.
  func write(to out: Bytes, date: inout RFC3339Writer) -> Int {
    var line = LineCursor(out: out)
    line.put("{\"time\":\"")
    date.write(time, to: out + line.count)
    line.count &+= CivilTime.rfc3339Bytes
    line.put("\",\"request_id\":\"")
    let named = line.count
    line.put(hex: requestID)
    if isOfStage {
      line.put("\",\"extended_request_id\":\"")
      RequestOrigin.putExtendedID(of: requestID, UnsafeMutableBufferPointer(start: out + line.count, count: 16))
      line.count &+= 16
    }
    line.put("\",\"trace_id\":\"")
    // A trace that began here has the request's, while nobody traces it.
    if traceID == requestID { line.repeat(32, from: named) } else { line.put(hex: traceID) }
    line.put("\",\"client\":\"")
    line.count &+= client.writeHost(to: out + line.count)
    line.put("\",\"method\":")
    line.put(quoted: method, AccessLogLimits.methodBytesMax)
    line.put(",\"host\":")
    line.put(quoted: host, AccessLogLimits.hostBytesMax)
    line.put(",\"path\":")
    line.put(quoted: path, AccessLogLimits.pathBytesMax)
    if let query {
      line.put(",\"query\":")
      line.put(quoted: query, AccessLogLimits.queryBytesMax)
    }
    line.put(",\"route\":")
    line.put(quoted: route, AccessLogLimits.routeBytesMax)
    if apiKey.count > 0 {
      line.put(",\"api_key\":")
      line.put(quoted: apiKey, AccessLogLimits.keyBytesMax)
    }
    line.put(",\"protocol\":\"")
    line.put(protocolText)
    line.put("\",\"status\":")
    writeNumbers(&line)
    if let connectFailure { line.put(connectError: connectFailure) }
    line.put("}\n")
    return line.count
  }

  private func writeNumbers(_ line: inout LineCursor) {
    line.put(decimal: UInt64(status))
    line.put(",\"bytes_in\":")
    line.put(decimal: UInt64(bytesIn))
    line.put(",\"bytes_out\":")
    line.put(decimal: UInt64(bytesOut))
    line.put(",\"duration_us\":")
    line.put(decimal: durationMicroseconds)
    if let upstream {
      line.put(",\"upstream\":\"")
      line.count &+= upstream.write(to: line.out + line.count)
      line.put("\"")
    } else {
      line.put(",\"upstream\":null")
    }
    line.put(",\"upstream_us\":")
    if let upstreamMicroseconds { line.put(decimal: upstreamMicroseconds) } else { line.put("null") }
    line.put(",\"retries\":")
    line.put(decimal: UInt64(retries))
    if let fault {
      line.put(",\"fault\":\"")
      line.put(fault)
      line.put("\"")
    } else {
      line.put(",\"fault\":null")
    }
  }
}

/// Writes at a growing position; the caller has made sure of the room.
private struct LineCursor {
  let out: Bytes
  var count = 0

  @inline(__always)
  mutating func put(_ text: StaticString) {
    (out + count).update(from: text.utf8Start, count: text.utf8CodeUnitCount)
    count &+= text.utf8CodeUnitCount
  }

  mutating func put(decimal value: UInt64) { count &+= DecimalText.write(value, to: out + count) }

  @inline(never)
  mutating func put(connectError: ConnectFailure) {
    put(",\"connect_error\":")
    var text = connectError.description
    // SAFETY: a description is never empty, and its bytes are copied within the closure.
    text.withUTF8 { put(quoted: ByteView($0.baseAddress!, $0.count), AccessLogLimits.connectErrorBytesMax) }
  }

  /// Writes bytes again that stand in the line.
  @inline(__always)
  mutating func `repeat`(_ n: Int, from start: Int) {
    (out + count).update(from: out + start, count: n)
    count &+= n
  }

  mutating func put(hex value: (UInt64, UInt64)) {
    writeHex(value, to: out + count)
    count &+= 32
  }

  /// A JSON string. Printable ASCII, which is what requests are made of, is copied while it is looked at; the rest is left to Runtime's
  /// writer, which allocates.
  mutating func put(quoted text: ByteView, _ bytesMax: Int) {
    let n = text.count < bytesMax ? text.count : bytesMax
    let start = count
    out[count] = 0x22
    count &+= 1
    var i = 0
    while i &+ 8 <= n {
      let word = UnsafeRawPointer(text.start + i).loadUnaligned(as: UInt64.self)
      if LineCursor.hasSpecial(word) { break }
      UnsafeMutableRawPointer(out + count + i).storeBytes(of: word, as: UInt64.self)
      i &+= 8
    }
    while i < n {
      let c = text.start[i]
      if c < 0x20 || c > 0x7e || c == 0x22 || c == 0x5c { break }
      out[count &+ i] = c
      i &+= 1
    }
    if i == n {
      count &+= n
    } else {
      count = start
      putEscaped(text.start, n)
    }
    if n < text.count { put("…") }
    out[count] = 0x22
    count &+= 1
  }

  /// Whether one of eight bytes may not stand in a JSON string as it is, or is no ASCII (S. E. Anderson, "Bit Twiddling Hacks": "Determine
  /// if a word has a zero byte", "… a byte less than n"). May say so of a byte behind one that may not.
  @inline(__always)
  private static func hasSpecial(_ word: UInt64) -> Bool {
    let ones: UInt64 = 0x0101_0101_0101_0101
    let high = ones &* 0x80
    func zeros(_ x: UInt64) -> UInt64 { (x &- ones) & ~x }
    let isLow = (word &- ones &* 0x20) & ~word
    return (word | isLow | zeros(word ^ ones &* 0x22) | zeros(word ^ ones &* 0x5c) | zeros(word ^ ones &* 0x7f)) & high != 0
  }

  /// All but the closing quote.
  @inline(never)
  private mutating func putEscaped(_ start: UnsafePointer<UInt8>, _ n: Int) {
    var writer = JSONWriter()
    writer.write(quoted: UnsafeRawBufferPointer(start: start, count: n))
    writer.bytes.withUnsafeBufferPointer { bytes in
      // SAFETY: a writer that wrote a string is not empty.
      (out + count).update(from: bytes.baseAddress!, count: bytes.count - 1)
      count &+= bytes.count - 1
    }
  }
}
