// Converts an edited HTTP/1 response head into HTTP/2 fields.
import CNghttp2
import Runtime

extension HTTP2Fields {
  /// Fills `list` with the status and the end-to-end headers of `head`, whose names it lowers in place; returns their number.
  // SAFETY: the fields point into `head`, which libnghttp2 copies when they are submitted. At most `capacity` are written.
  static func fill(_ list: UnsafeMutablePointer<nghttp2_nv>, capacity: Int, from head: HeadText) -> Int {
    list[0] = field(":status", head.start + 9, 3)
    var count = 1
    head.forEachField { name, value in
      if count == capacity || name.equals(ignoringCase: "connection") || name.equals(ignoringCase: "transfer-encoding") { return }
      lower(Bytes(mutating: name.start), name.count)
      list[count] = field(Bytes(mutating: name.start), name.count, Bytes(mutating: value.start), value.count)
      count &+= 1
    }
    return count
  }
}
