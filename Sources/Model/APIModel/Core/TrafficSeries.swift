// Owns what requests are counted by: an API, a stage of it, an operation of the stage, as the dimensions of CloudWatch have them. Pure.
import Runtime

/// Whose requests are counted together (API Gateway developer guide, "Amazon API Gateway dimensions and metrics").
public struct TrafficSeries: Hashable, Sendable {
  public enum Kind: UInt8, Sendable, CaseIterable {
    case rest = 1
    case http, webSocket
    /// A local Lambda function, whose name is `api`. Release 0.1.0 cannot read such a series.
    case function
  }

  public let kind: Kind
  /// `ApiName` of a REST API, `ApiId` of any other.
  public let api: String
  /// Nil: of all stages.
  public let stage: String?
  /// `GET /pets/{id}`, or the key of a route; nil: of all operations.
  public let operation: String?

  public init(kind: Kind, api: String, stage: String? = nil, operation: String? = nil) {
    self.kind = kind
    self.api = api
    self.stage = stage
    self.operation = stage == nil ? nil : operation
  }

  /// Itself, its stage and its API: everything that a request of it counts for.
  public var withWider: [TrafficSeries] {
    var all = [self]
    if operation != nil { all.append(TrafficSeries(kind: kind, api: api, stage: stage)) }
    if stage != nil { all.append(TrafficSeries(kind: kind, api: api)) }
    return all
  }

  /// The same on every node.
  public var number: UInt64 {
    var writer = ByteWriter(reserving: 64)
    encode(to: &writer)
    return writer.bytes.withUnsafeBytes { StableHash.hash($0) }
  }

  /// The most bytes of a part: as many as CloudWatch takes of a dimension.
  private static let partBytesMax = 1024

  public func encode(to writer: inout ByteWriter) {
    writer.write(kind.rawValue)
    writer.write(UInt8((stage == nil ? 0 : 1) | (operation == nil ? 0 : 2)))
    writer.write(string: api)
    if let stage { writer.write(string: stage) }
    if let operation { writer.write(string: operation) }
  }

  public init(from reader: inout ByteReader) throws(ByteReadError) {
    guard let kind = Kind(rawValue: try reader.readUInt8()) else { throw .notAllowed(at: reader.position) }
    let parts = try reader.readUInt8()
    let api = try reader.readString(limit: TrafficSeries.partBytesMax * 8)
    let stage = parts & 1 == 0 ? nil : try reader.readString(limit: TrafficSeries.partBytesMax * 8)
    let operation = parts & 2 == 0 ? nil : try reader.readString(limit: TrafficSeries.partBytesMax * 8)
    self.init(kind: kind, api: api, stage: stage, operation: operation)
  }
}

/// The histogram layouts of a series. Workers count in them, and the stored history depends on them.
extension HistogramLayout {
  /// Microseconds.
  public static let trafficLatency: HistogramLayout = HistogramLayout()
  public static let trafficBytes: HistogramLayout = HistogramLayout(highest: 1 << 40, significantDigits: 1)
}
