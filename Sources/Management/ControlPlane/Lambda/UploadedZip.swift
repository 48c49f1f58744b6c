// The zip file of a function or a layer, before it is stored.
import Runtime

struct UploadedZip {
  static let unreadable: ControlError = FunctionSettings.invalid(
    "Could not unzip uploaded file. Please check your file, then try to upload again.")

  let bytes: any ByteSource
  let digest: SHA256Digest

  init(_ bytes: any ByteSource) throws {
    guard bytes.count >= 2, try bytes.read(0..<2).elementsEqual("PK".utf8) else { throw UploadedZip.unreadable }
    (self.bytes, digest) = (bytes, try bytes.digest())
  }

  /// - Parameter source: has `ZipFile`, or `S3Bucket` and `S3Key`.
  init(_ source: JSONValue, in store: RecordStore) throws {
    if let text = source[text: "ZipFile"] {
      try self.init(MemoryBytes(Base64Text.decode(text) ?? []))
      return
    }
    guard let bucket = source[text: "S3Bucket"], let key = source[text: "S3Key"] else {
      throw FunctionSettings.invalid("Give the code as ZipFile, or as S3Bucket and S3Key. Container images are not run here.")
    }
    let version: String? = source[at: "S3ObjectVersion"].unlessEmpty.stringValue
    guard let blob = try StoredObject(bucket: bucket, key: key).read(version: version, in: store)?[text: "blob"] else {
      let code: String = version == nil ? "NoSuchKey" : "NoSuchVersion"
      throw FunctionSettings.invalid("Error occurred while GetObject. S3 Error Code: \(code). Upload \(bucket)/\(key) to this endpoint.")
    }
    try self.init(BlobStore(store).open(blob))
  }

  /// The members of a version that describe its code.
  var members: JSONValue {
    ["blob": .string(digest.description), "CodeSha256": .string(Base64Text.string(digest.bytes)), "CodeSize": JSONValue(bytes.count)]
  }

  func store(in store: RecordStore) throws { _ = try BlobStore(store).put(bytes) }
}
