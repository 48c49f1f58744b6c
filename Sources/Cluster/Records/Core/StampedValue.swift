// A record's value as it is stored: who wrote it and when, and then its content.
import Runtime

/// Only for operators. Changes are ordered by the log, not by their stamps.
public struct RecordStamp: Hashable, Sendable {
  /// Since 1970.
  public var milliseconds: UInt64
  public var nodeName: String

  public var time: WallTime { WallTime(nanoseconds: milliseconds &* 1_000_000) }
}

public struct StampedValue: Equatable, Sendable {
  public static let contentBytesMax: Int = 16 << 20

  public let stamp: RecordStamp
  public let content: [UInt8]
}

extension StampedValue: BinaryFormat {
  func encode(into writer: inout ByteWriter) {
    writer.writeVarint(stamp.milliseconds)
    writer.write(string: stamp.nodeName)
    writer.write(bytes: content)
  }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    stamp = RecordStamp(milliseconds: try reader.readVarint(), nodeName: try reader.readString(limit: 1_024))
    content = Array(try reader.readBytes(reader.remaining))
  }
}

extension RecordView {
  func stampedValue(_ key: RecordKey) throws -> StampedValue? { try record(key).map { try StampedValue.decode($0.value) } }
}
