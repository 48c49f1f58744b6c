// Owns the way of a request head through the engine's parser for those who have it as a text and no connection.
import Runtime

extension Fault: Error {}

/// What the parser makes of a request head, as values.
public struct RequestReading: Sendable {
  /// Without the query; "/" for an empty one.
  public let path: [UInt8]
  /// Without its question mark.
  public let query: [UInt8]
  /// Of the target, else of Host; with its port.
  public let authority: [UInt8]

  /// - Parameter head: HTTP/1 text with its blank line.
  /// - Throws: the fault by which the engine would answer.
  public init(_ head: [UInt8], _ limits: HeadLimits = HeadLimits()) throws(Fault) {
    var parsed = MessageHead()
    defer { parsed.deallocate() }
    let head = head.withUnsafeBufferPointer { HeadRepair.encodingQuery($0)?.head } ?? head
    var bytes = head
    let (verdict, parts) = bytes.withUnsafeMutableBufferPointer { buffer -> (Int, [[UInt8]]) in
      guard let start = buffer.baseAddress else { return (0, []) }
      // SAFETY: the parser stays within the bytes that it is given, and its offsets are good while they stay where they are.
      let verdict = parsed.parseRequest(start, buffer.count, limits)
      guard verdict > 0 else { return (verdict, []) }
      let question = parsed.path + parsed.pathCount
      let ranges = [
        parsed.path..<question, min(question + 1, question + parsed.queryCount)..<(question + parsed.queryCount),
        parsed.authority..<(parsed.authority + parsed.authorityCount),
      ]
      return (verdict, ranges.map { Array(buffer[$0]) })
    }
    if let fault = HeadFault(rawValue: verdict) { throw Fault(fault) }
    guard verdict == head.count else { throw .malformed }
    if parsed.method == .connect { throw .connectRefused }
    path = parts[0].isEmpty ? [UInt8(ascii: "/")] : parts[0]
    (query, authority) = (parts[1], parts[2])
  }
}
