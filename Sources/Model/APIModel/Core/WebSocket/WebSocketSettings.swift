// The limits and extensions of a WebSocket API's connections.

/// The defaults are AWS's (API Gateway developer guide, "Quotas for configuring and running a WebSocket API").
public struct WebSocketSettings: Hashable, Sendable {
  public var allowsBinary: Bool = false
  /// Whether permessage-deflate (RFC 7692) is accepted.
  public var allowsCompression: Bool = false
  public var messageBytesMax: Int = 128 << 10
  public var frameBytesMax: Int = 32 << 10
  /// 0 for no limit.
  public var idleNanoseconds: UInt64 = 600_000_000_000
  /// 0 for no limit.
  public var lifetimeNanoseconds: UInt64 = 7_200_000_000_000
  /// A connection with more unsent bytes than this is closed by the next message for it.
  public var queueBytesMax: Int = 1 << 20

  public init() {}
}
