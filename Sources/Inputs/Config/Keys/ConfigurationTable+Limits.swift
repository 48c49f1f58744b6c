// The configuration keys of `limits`, which cap the resources that one client may use.

extension ConfigurationTable {
  public static let limits = SectionTable(
    name: "limits", doc: "Size limits and timeouts for client requests and connections.",
    keys: [
      .init("target", .size(zero: nil), "10KiB", "Maximum length of the request target; longer ones get 414."),
      .init(
        "header_bytes", .size(zero: nil), "64KiB", "Maximum total size of a request's headers, at most 256 KiB; larger requests get 431."),
      .init("header_count", .integer(1...256), "128", "Maximum number of request headers; requests with more get 431."),
      .init("body", .size(zero: "no limit, bodies are streamed"), "0", "Maximum request body size; larger bodies get 413."),
      .init(
        "head_timeout", .duration(zero: nil), "10s",
        "Maximum time from a request's first byte to the end of its headers; slower requests get 408."),
      .init(
        "body_timeout", .duration(zero: nil), "30s",
        "Maximum pause while a client sends a body (it gets 408) or reads a response (the connection is closed)."),
      .init(
        "half_close_timeout", .duration(zero: "no limit"), "2s",
        "Maximum pause in a response after an HTTP/1 client has closed its sending side. After that, the request is cancelled."),
      .init("idle_timeout", .duration(zero: nil), "75s", "How long a connection stays open between requests."),
      .init(
        "tunnel_timeout", .duration(zero: nil), "1h",
        "Idle timeout of an upgraded connection (no data in either direction), and of a gRPC stream before its response starts."),
      .init(
        "connections", .integer(1...10_000_000), "65536",
        "Maximum client connections per worker. Further connections wait until one closes."),
      .init("http2", .section(http2Limits), "{}", "Limits for HTTP/2 connections."),
    ])

  static let http2Limits = SectionTable(
    name: "limits.http2", doc: "Limits for each HTTP/2 client connection.",
    keys: [
      .init("max_streams", .integer(1...10_000), "128", "Maximum concurrent streams (SETTINGS_MAX_CONCURRENT_STREAMS)."),
      .init(
        "control_frames", .integer(10...1_000_000), "400",
        "Maximum RST_STREAM, PING, SETTINGS, PRIORITY and empty frames per second; more cause GOAWAY (ENHANCE_YOUR_CALM). A PING, or "
          + "a reset of a stream that has a response, does not count if it follows a response frame."),
      .init(
        "stream_buffer", .size(zero: nil), "128KiB",
        "Data buffered per stream for a slow reader before the sender is paused; 16 KiB to 1 GiB."),
    ])
}
