// What the engine knows of a request that has ended. The default access log consists of it, and any format can name its fields.
import Proxy
import Runtime

/// One request's account, as views of bytes that the exchange holds.
public struct AccessRecord {
  /// A member of the default line, and a variable under `$context.tidegate`.
  enum Field: String, CaseIterable, Sendable {
    case time
    case requestID = "request_id"
    case extendedRequestID = "extended_request_id"
    case traceID = "trace_id"
    case client, method, host, path, query, route
    case apiKey = "api_key"
    case protocolName = "protocol"
    case status
    case bytesIn = "bytes_in"
    case bytesOut = "bytes_out"
    case duration = "duration_us"
    case upstream
    case upstreamDuration = "upstream_us"
    case retries, fault
    case connectError = "connect_error"
    case tlsGroup = "tls_group"

    /// Whether the default line leaves it out when it has no value. Others are `null` then.
    var isOptional: Bool { self == .extendedRequestID || self == .query || self == .apiKey || self == .connectError || self == .tlsGroup }
  }

  /// The most bytes of a path or a query. Longer texts are cut and end in an ellipsis.
  public static let pathBytesMax: Int = 2048

  /// When its head had come.
  public var time: WallTime
  public var requestID: (UInt64, UInt64)
  public var traceID: (UInt64, UInt64)
  public var client: SocketAddress
  public var method: ByteView
  public var host: ByteView
  public var path: ByteView
  /// With its question mark; nil if queries are not logged.
  public var query: ByteView?
  public var route: ByteView
  /// The name of its API key; empty for none.
  public var apiKey: ByteView = ByteView("")
  public var protocolText: StaticString
  /// 0 if no response was begun.
  public var status: Int
  public var bytesIn: Int
  public var bytesOut: Int
  public var durationMicroseconds: UInt64
  public var upstream: SocketAddress?
  public var upstreamMicroseconds: UInt64?
  public var retries: Int
  public var fault: StaticString?
  /// Whether a stage has responded, whose client knows the request by another id.
  public var isOfStage: Bool = false
  /// Why the last attempt got no connection to the upstream.
  public var connectFailure: ConnectFailure?
  public var tlsGroup: TLSGroup?

  @inline(__always)
  func has(_ field: Field) -> Bool {
    switch field {
    case .extendedRequestID: isOfStage
    case .query: query != nil
    case .apiKey: apiKey.count > 0
    case .upstream: upstream != nil
    case .upstreamDuration: upstreamMicroseconds != nil
    case .fault: fault != nil
    case .connectError: connectFailure != nil
    case .tlsGroup: tlsGroup != nil
    case .time, .requestID, .traceID, .client, .method, .host, .path, .route, .protocolName, .status, .bytesIn, .bytesOut, .duration,
      .retries:
      true
    }
  }

  /// Writes a field that `has` a value.
  ///
  /// - Parameter date: remembers the second of the line before.
  // SAFETY: each value is written into room of its own fixed or maximum size.
  @inline(__always)
  func write(_ field: Field, in syntax: AccessLogFormat.Syntax, to line: inout TextBuffer, date: inout RFC3339Writer) {
    switch field {
    case .time: line.append(fixed: CivilTime.rfc3339Bytes, in: syntax) { date.write(time, to: $0) }
    case .requestID: line.append(fixed: 32, in: syntax) { writeHex(requestID, to: $0) }
    case .traceID: line.append(fixed: 32, in: syntax) { writeHex(traceID, to: $0) }
    case .extendedRequestID:
      line.append(formatted: RequestOrigin.extendedIDBytes, in: syntax) { out in
        RequestOrigin.putExtendedID(of: requestID, UnsafeMutableBufferPointer(start: out, count: RequestOrigin.extendedIDBytes))
        return RequestOrigin.extendedIDBytes
      }
    case .client: line.append(formatted: SocketAddress.textBytesMax, in: syntax) { client.writeHost(to: $0) }
    case .upstream: line.append(formatted: SocketAddress.textBytesMax, in: syntax) { upstream?.write(to: $0) ?? 0 }
    case .method: line.append(logged: method, bytesMax: 32, in: syntax)
    case .host: line.append(logged: host, bytesMax: 255, in: syntax)
    case .path: line.append(logged: path, bytesMax: AccessRecord.pathBytesMax, in: syntax)
    case .query: line.append(logged: query ?? ByteView(""), bytesMax: AccessRecord.pathBytesMax, in: syntax)
    case .route: line.append(logged: route, bytesMax: 512, in: syntax)
    case .apiKey: line.append(logged: apiKey, bytesMax: 64, in: syntax)
    case .protocolName: line.append(logged: ByteView(protocolText), bytesMax: .max, in: syntax)
    case .fault: line.append(logged: ByteView(fault ?? ""), bytesMax: .max, in: syntax)
    case .tlsGroup: line.append(logged: ByteView(tlsGroup?.name ?? ""), bytesMax: .max, in: syntax)
    case .connectError:
      Array((connectFailure?.description ?? "").utf8)[...].withByteView { line.append(logged: $0, bytesMax: 160, in: syntax) }
    case .status: line.append(decimal: UInt64(status))
    case .bytesIn: line.append(decimal: UInt64(bytesIn))
    case .bytesOut: line.append(decimal: UInt64(bytesOut))
    case .duration: line.append(decimal: durationMicroseconds)
    case .upstreamDuration: line.append(decimal: upstreamMicroseconds ?? 0)
    case .retries: line.append(decimal: UInt64(retries))
    }
  }
}

extension AccessRecord {
  /// - Parameters:
  ///   - time: when the exchange began.
  ///   - apiKey: the name of its API key; empty for none.
  @inline(__always)
  public init(_ exchange: ExchangeRef, time: WallTime, route: ByteView, apiKey: ByteView, includesQuery: Bool) {
    self.init(
      time: time, requestID: exchange.pointee.requestID, traceID: exchange.traceID, client: exchange.clientAddress,
      method: exchange.methodName, host: exchange.authority, path: exchange.path, query: includesQuery ? exchange.query : nil, route: route,
      apiKey: apiKey, protocolText: exchange.protocolText, status: Int(exchange.pointee.status), bytesIn: exchange.pointee.bytesReceived,
      bytesOut: exchange.pointee.bytesSent, durationMicroseconds: (exchange.pointee.ended &- exchange.pointee.started) / 1000,
      upstream: exchange.upstreamAddress, upstreamMicroseconds: exchange.firstByteElapsed.map { $0 / 1000 },
      retries: max(Int(exchange.pointee.attempts) - 1, 0), fault: exchange.pointee.fault?.label ?? (exchange.isComplete ? nil : "aborted"),
      isOfStage: exchange.pointee.isSelfNamed, connectFailure: exchange.pointee.connectFailure, tlsGroup: exchange.tlsGroup)
  }
}
