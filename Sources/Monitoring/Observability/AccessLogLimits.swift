// The limits of the queue between the workers and the access log's writer.

enum AccessLogLimits {
  /// A worker's lines that wait for the writer; a power of two.
  static let ringBytes = 4 << 20
  /// So many waiting bytes call the writer, before its time comes. Each call takes the processor from somebody: four times as many cost a
  /// request half a microsecond more.
  static let callBytes = 1 << 20
  /// Milliseconds after which the writer looks by itself.
  static let intervalMilliseconds: Int32 = 200
}
