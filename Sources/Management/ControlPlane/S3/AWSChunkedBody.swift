// Removes the framing of S3's `aws-chunked` content encoding. The trailer, which holds a checksum, is ignored.

enum AWSChunkedBody {
  private static let lineBytesMax: Int = 4_096
  private static let malformed: ControlError = ControlError(400, "IncompleteBody", "The aws-chunked body is malformed.")

  static func isUsed(by call: ControlCall) -> Bool { call.header("x-amz-content-sha256")?.hasPrefix("STREAMING-") == true }

  static func declaredLength(of call: ControlCall) -> Int? { call.header("x-amz-decoded-content-length").flatMap { Int($0) } }

  /// By how much the body may exceed the limit for content. Content that is declared too large gets nothing, and is refused unread.
  static func framingBytesMax(of call: ControlCall) -> Int {
    isUsed(by: call) && declaredLength(of: call) ?? 0 <= ControlOperation.uploadBytesMax ? 2 << 20 : 0
  }

  /// Passes the content to `take`, piece by piece.
  static func decode(_ body: any ByteSource, _ take: ([UInt8]) throws -> Void) throws {
    var line: [UInt8] = []
    // What is left of the current chunk, and of the line break behind it.
    var (contentLeft, breakLeft, isDone): (Int, Int, Bool) = (0, 0, false)
    try body.forEachPiece { piece in
      var (rest, content): (ArraySlice<UInt8>, [UInt8]) = (piece[...], [])
      while !isDone, let byte = rest.first {
        if contentLeft > 0 {
          let count: Int = min(contentLeft, rest.count)
          content += rest.prefix(count)
          (rest, contentLeft) = (rest.dropFirst(count), contentLeft - count)
          continue
        }
        rest = rest.dropFirst()
        if breakLeft > 0 {
          guard byte == UInt8(ascii: breakLeft == 2 ? "\r" : "\n") else { throw malformed }
          breakLeft -= 1
        } else if byte != UInt8(ascii: "\n") {
          line.append(byte)
          guard line.count <= lineBytesMax else { throw malformed }
        } else {
          let digits: ArraySlice<UInt8> = line.prefix { $0 != UInt8(ascii: ";") && $0 != UInt8(ascii: "\r") }
          guard let count = Int(String(decoding: digits, as: UTF8.self), radix: 16), count >= 0 else { throw malformed }
          (contentLeft, breakLeft, isDone, line) = (count, 2, count == 0, [])
        }
      }
      try take(content)
    }
    guard isDone else { throw malformed }
  }
}
