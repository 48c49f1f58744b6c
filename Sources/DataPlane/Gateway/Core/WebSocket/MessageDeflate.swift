// The permessage-deflate extension of WebSocket (RFC 7692).
import CZlib
import Runtime

/// What a handshake has agreed on. Neither side keeps a compression context between messages, so an idle connection costs no memory.
public enum DeflateAgreement: Equatable, Sendable {
  case full
  /// The client limits our window. All such clients get the smallest one, so that a broadcast is compressed at most twice.
  case limited(windowBits: Int)

  /// The first acceptable offer in the value of `Sec-WebSocket-Extensions` (§5).
  public init?(offers: String) {
    let found: DeflateAgreement? = offers.lowercased().split(separator: ",").lazy.compactMap(DeflateAgreement.accepting).first
    guard let found else { return nil }
    self = found
  }

  private static func accepting(_ offer: Substring) -> DeflateAgreement? {
    let parts: [Substring] = offer.filter { $0 != " " && $0 != "\t" && $0 != "\"" }.split(separator: ";")
    guard parts.first == "permessage-deflate" else { return nil }
    var agreement: DeflateAgreement = .full
    var seen: Set<Substring> = []
    for part in parts.dropFirst() {
      let pair: [Substring] = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      let bits: Int? = pair.count == 2 ? Int(pair[1]).flatMap { (8...15).contains($0) ? $0 : nil } : nil
      guard seen.insert(pair[0]).inserted, pair.count == 1 || bits != nil else { return nil }
      switch (pair[0], bits) {
      case ("server_no_context_takeover", nil), ("client_no_context_takeover", nil), ("client_max_window_bits", _): break
      case ("server_max_window_bits", let bits?): agreement = .limited(windowBits: bits)
      default: return nil
      }
    }
    return agreement
  }

  /// The value of `Sec-WebSocket-Extensions` in the response.
  var header: String {
    let base: String = "permessage-deflate; server_no_context_takeover; client_no_context_takeover"
    guard case .limited(let bits) = self else { return base }
    return base + "; server_max_window_bits=\(bits)"
  }
}

/// Compresses and decompresses whole messages. One serves all connections of a worker.
///
/// SAFETY: zlib keeps pointers to the streams, which have memory of their own. It uses input and output only during a call.
public final class MessageDeflate {
  public enum Failure: Error { case malformed, tooLarge }

  private let deflater: UnsafeMutablePointer<z_stream> = .allocate(capacity: 1)
  private let smallDeflater: UnsafeMutablePointer<z_stream> = .allocate(capacity: 1)
  private let inflater: UnsafeMutablePointer<z_stream> = .allocate(capacity: 1)

  /// The end of a flushed block, which senders leave out (§7.2.1).
  private static let tail: [UInt8] = [0, 0, 0xFF, 0xFF]

  public init() {
    deflater.initialize(to: z_stream())
    smallDeflater.initialize(to: z_stream())
    inflater.initialize(to: z_stream())
    // With 9 bits zlib looks back at most 250 bytes, so its output also fits a window of 8 bits.
    precondition(tg_deflate_init(smallDeflater, 1, -9) == Z_OK, "zlib is out of memory")
    precondition(tg_deflate_init(deflater, 1, -15) == Z_OK && tg_inflate_init(inflater, -15) == Z_OK, "zlib is out of memory")
  }

  deinit {
    deflateEnd(deflater)
    deflateEnd(smallDeflater)
    inflateEnd(inflater)
    smallDeflater.deallocate()
    deflater.deallocate()
    inflater.deallocate()
  }

  /// Compresses even a message that does not get smaller, because some clients mishandle a mix of both kinds.
  public func compressed(_ message: [UInt8], isWindowLimited: Bool) -> [UInt8] {
    let stream: UnsafeMutablePointer<z_stream> = isWindowLimited ? smallDeflater : deflater
    deflateReset(stream)
    // zlib's bound does not include the flush.
    let capacity: Int = Int(deflateBound(stream, uLong(message.count))) + 16
    return [UInt8](unsafeUninitializedCapacity: capacity) { buffer, count in
      message.withUnsafeBufferPointer { input in
        (stream.pointee.next_in, stream.pointee.avail_in) = (UnsafeMutablePointer(mutating: input.baseAddress), UInt32(input.count))
        (stream.pointee.next_out, stream.pointee.avail_out) = (buffer.baseAddress, UInt32(capacity))
        precondition(deflate(stream, Z_SYNC_FLUSH) == Z_OK && stream.pointee.avail_out > 0, "zlib has exceeded its bound")
        count = capacity - Int(stream.pointee.avail_out) - MessageDeflate.tail.count
      }
    }
  }

  public func decompressed(_ message: [UInt8], bytesMax: Int) throws(Failure) -> [UInt8] {
    inflateReset(inflater)
    var output: [UInt8] = []
    var result: Int32 = Z_OK
    (message + MessageDeflate.tail).withUnsafeBufferPointer { input in
      (inflater.pointee.next_in, inflater.pointee.avail_in) = (UnsafeMutablePointer(mutating: input.baseAddress), UInt32(input.count))
      withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 32 << 10) { chunk in
        repeat {
          (inflater.pointee.next_out, inflater.pointee.avail_out) = (chunk.baseAddress, UInt32(chunk.count))
          result = inflate(inflater, Z_SYNC_FLUSH)
          output.append(contentsOf: chunk.prefix(chunk.count - Int(inflater.pointee.avail_out)))
          // §7.2.3.4: more blocks may follow a final one.
          if result == Z_STREAM_END, inflater.pointee.avail_in > MessageDeflate.tail.count { result = inflateResetKeep(inflater) }
        } while result == Z_OK && output.count <= bytesMax && (inflater.pointee.avail_in > 0 || inflater.pointee.avail_out == 0)
      }
    }
    if output.count > bytesMax { throw .tooLarge }
    guard result == Z_OK || result == Z_STREAM_END || result == Z_BUF_ERROR else { throw .malformed }
    return output
  }
}
