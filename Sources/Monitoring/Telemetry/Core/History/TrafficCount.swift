// Owns what one series has counted in some time, and how counts become one. Pure.
import Runtime

/// Counts of requests. Those of different times or nodes add up.
public struct TrafficCount: Hashable, Sendable {
  public var requests: UInt64 = 0
  public var clientErrors: UInt64 = 0
  public var serverErrors: UInt64 = 0
  public var cacheHits: UInt64 = 0
  public var cacheMisses: UInt64 = 0
  /// Microseconds, in cells of `HistogramLayout.trafficLatency`.
  public var latency = Distribution()
  public var integrationLatency = Distribution()
  /// In cells of `HistogramLayout.trafficBytes`.
  public var bytes = Distribution()

  public init() {}

  public mutating func add(_ other: TrafficCount) {
    requests &+= other.requests
    clientErrors &+= other.clientErrors
    serverErrors &+= other.serverErrors
    cacheHits &+= other.cacheHits
    cacheMisses &+= other.cacheMisses
    latency.add(other.latency)
    integrationLatency.add(other.integrationLatency)
    bytes.add(other.bytes)
  }

  /// What has been counted since an earlier look at the same counters, which only grow.
  public func since(_ earlier: TrafficCount) -> TrafficCount {
    var result = self
    result.requests &-= earlier.requests
    result.clientErrors &-= earlier.clientErrors
    result.serverErrors &-= earlier.serverErrors
    result.cacheHits &-= earlier.cacheHits
    result.cacheMisses &-= earlier.cacheMisses
    result.latency = latency.since(earlier.latency)
    result.integrationLatency = integrationLatency.since(earlier.integrationLatency)
    result.bytes = bytes.since(earlier.bytes)
    return result
  }

  // MARK: bytes

  public func encode(to writer: inout ByteWriter) {
    for count in [requests, clientErrors, serverErrors, cacheHits, cacheMisses] { writer.writeVarint(count) }
    latency.encode(to: &writer)
    integrationLatency.encode(to: &writer)
    bytes.encode(to: &writer)
  }

  public init(from reader: inout ByteReader) throws(ByteReadError) {
    requests = try reader.readVarint()
    clientErrors = try reader.readVarint()
    serverErrors = try reader.readVarint()
    cacheHits = try reader.readVarint()
    cacheMisses = try reader.readVarint()
    latency = try Distribution(from: &reader)
    integrationLatency = try Distribution(from: &reader)
    bytes = try Distribution(from: &reader)
  }
}
