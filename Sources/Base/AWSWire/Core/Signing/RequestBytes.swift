// The parts of a request that a signature covers, as views into the buffer that holds the request.
import Runtime

/// SAFETY: the views are valid only while their owner keeps the request's bytes in place. Nothing stores a value of this type.
public struct RequestBytes {
  public typealias Bytes = UnsafeBufferPointer<UInt8>
  public typealias Field = (name: Bytes, value: Bytes)

  public var method: Bytes
  /// As sent, without the query.
  public var path: Bytes
  /// As sent, without the question mark.
  public var query: Bytes
  public var fields: UnsafeBufferPointer<Field>
  public var body: Bytes
  /// If set, it stands for `body`.
  var bodyDigest: SHA256Digest?

  public init(method: Bytes, path: Bytes, query: Bytes, fields: UnsafeBufferPointer<Field>, body: Bytes) {
    (self.method, self.path, self.query, self.fields, self.body) = (method, path, query, fields, body)
  }

  /// The first field of that name, which is given in lower case.
  public func field(_ name: StaticString) -> Bytes? { fields.first { RequestBytes.isName($0.name, name.bytes) }?.value }

  @inline(__always)
  static func isName(_ given: Bytes, _ lowered: Bytes) -> Bool {
    given.count == lowered.count && given.elementsEqual(lowered) { ($0 &- 0x41 < 26 ? $0 | 0x20 : $0) == $1 }
  }
}

extension StaticString {
  var bytes: RequestBytes.Bytes { RequestBytes.Bytes(start: utf8Start, count: utf8CodeUnitCount) }
}

extension SignedRequest {
  /// Lends the request as bytes for the duration of `use`.
  public func withBytes<Result, Failure: Error>(_ use: (RequestBytes) throws(Failure) -> Result) throws(Failure) -> Result {
    let storage: PinnedBytes = PinnedBytes()
    defer { withExtendedLifetime(storage) {} }
    let views: [RequestBytes.Field] = fields.map { (storage.add($0.name.utf8), storage.add($0.value.utf8)) }
    let outcome: Swift.Result<Result, Failure> = views.withUnsafeBufferPointer { views in
      body.withUnsafeBufferPointer { body in
        var bytes: RequestBytes = RequestBytes(
          method: storage.add(method.utf8), path: storage.add(path.utf8), query: storage.add(query.utf8), fields: views, body: body)
        bytes.bodyDigest = bodyDigest
        return Swift.Result { () throws(Failure) in try use(bytes) }
      }
    }
    return try outcome.get()
  }
}

/// Copies of bytes at fixed addresses.
///
/// SAFETY: each view that `add` returns is valid as long as this object lives.
final class PinnedBytes {
  private var blocks: [UnsafeMutableBufferPointer<UInt8>] = []

  deinit { for block in blocks { block.deallocate() } }

  func add(_ bytes: some Collection<UInt8>) -> RequestBytes.Bytes {
    let block: UnsafeMutableBufferPointer<UInt8> = .allocate(capacity: bytes.count)
    _ = block.initialize(fromContentsOf: bytes)
    blocks.append(block)
    return RequestBytes.Bytes(block)
  }
}
