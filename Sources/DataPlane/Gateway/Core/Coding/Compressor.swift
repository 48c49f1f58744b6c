// Owns the compression of one response, piece by piece, so that what a backend sends slowly arrives as it comes.
import CBrotli
import CZlib

/// A body on its way into a content coding.
// SAFETY: `stream` and `encoder` are initialised by `init`, used by one thread and ended by `deinit`. zlib keeps a pointer to its stream,
// which therefore lives in memory of its own. Both read the input and write the output only during a call, within the counts given.
public final class Compressor {
  private let stream: UnsafeMutablePointer<z_stream>?
  private let encoder: OpaquePointer?
  private static let chunkBytes = 16 << 10

  /// The middle of both scales: most of the gain for a fraction of the work.
  private static let zlibLevel: Int32 = 5
  private static let brotliQuality: UInt32 = 4

  /// - Returns: nil where there is no memory for it.
  public init?(_ coding: ContentCoding) {
    if coding == .brotli {
      stream = nil
      encoder = BrotliEncoderCreateInstance(nil, nil, nil)
      guard let encoder else { return nil }
      BrotliEncoderSetParameter(encoder, BROTLI_PARAM_QUALITY, Compressor.brotliQuality)
      return
    }
    encoder = nil
    let memory = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
    memory.initialize(to: z_stream())
    // 15 bits of window; 16 more ask for gzip's frame. "deflate" is zlib's format (RFC 9110 section 8.4.1.2).
    guard tg_deflate_init(memory, Compressor.zlibLevel, coding == .gzip ? 31 : 15) == Z_OK else {
      memory.deallocate()
      stream = nil
      return nil
    }
    stream = memory
  }

  deinit {
    if let stream {
      deflateEnd(stream)
      stream.deallocate()
    }
    if let encoder { BrotliEncoderDestroyInstance(encoder) }
  }

  /// The next bytes in the coding. All that was given can be read from what was returned so far.
  public func add(_ bytes: UnsafeRawBufferPointer) -> [UInt8] { bytes.isEmpty ? [] : run(bytes, isLast: false) }

  /// The end of the body, with the last bytes.
  public func finish(_ bytes: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0)) -> [UInt8] { run(bytes, isLast: true) }

  private func run(_ bytes: UnsafeRawBufferPointer, isLast: Bool) -> [UInt8] {
    stream.map { deflate($0, bytes, isLast) } ?? encoder.map { brotli($0, bytes, isLast) } ?? []
  }

  private func deflate(_ stream: UnsafeMutablePointer<z_stream>, _ bytes: UnsafeRawBufferPointer, _ isLast: Bool) -> [UInt8] {
    var output: [UInt8] = []
    stream.pointee.next_in = UnsafeMutablePointer(mutating: bytes.baseAddress?.assumingMemoryBound(to: UInt8.self))
    stream.pointee.avail_in = UInt32(bytes.count)
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Compressor.chunkBytes) { chunk in
      repeat {
        stream.pointee.next_out = chunk.baseAddress
        stream.pointee.avail_out = UInt32(chunk.count)
        CZlib.deflate(stream, isLast ? Z_FINISH : Z_SYNC_FLUSH)
        output.append(contentsOf: chunk.prefix(chunk.count - Int(stream.pointee.avail_out)))
      } while stream.pointee.avail_out == 0
    }
    return output
  }

  private func brotli(_ encoder: OpaquePointer, _ bytes: UnsafeRawBufferPointer, _ isLast: Bool) -> [UInt8] {
    var output: [UInt8] = []
    var input = bytes.baseAddress?.assumingMemoryBound(to: UInt8.self)
    var left = bytes.count
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Compressor.chunkBytes) { chunk in
      repeat {
        var next = chunk.baseAddress
        var room = chunk.count
        let operation = isLast ? BROTLI_OPERATION_FINISH : BROTLI_OPERATION_FLUSH
        guard BrotliEncoderCompressStream(encoder, operation, &left, &input, &room, &next, nil) != 0 else { return }
        output.append(contentsOf: chunk.prefix(chunk.count - room))
      } while left > 0 || BrotliEncoderHasMoreOutput(encoder) != 0
    }
    return output
  }
}
