// Uploads stay out of the log. A small record describes each one, and its content is stored and transferred in pieces.
import Runtime

/// A part of an upload or of an archive of function code. Only the last one is shorter than `bytesMax`.
public struct CodePiece: Hashable, Sendable, CustomStringConvertible {
  public static let bytesMax: Int = 4 << 20

  public let digest: SHA256Digest
  public let offset: Int

  public init(_ digest: SHA256Digest, offset: Int) { (self.digest, self.offset) = (digest, offset) }

  /// Parses `description`.
  public init?(_ text: String) {
    let parts: [Substring] = text.split(separator: "/")
    guard parts.count == 2, let digest = SHA256Digest(hex: String(parts[0])), let offset = UInt32(parts[1]) else { return nil }
    self.init(digest, offset: Int(offset))
  }

  public var description: String { "\(digest)/\(offset)" }
}

/// The record `blob/DIGEST`. Nodes keep the pieces of an upload for as long as it exists.
public struct UploadManifest: Equatable, Sendable {
  public static let prefix: String = "blob/"

  public let digest: SHA256Digest
  public let size: Int
  /// Set once a majority of the voters has all pieces. Only then may other records refer to the upload.
  public var isComplete: Bool = false
  /// When it was last stored or used, in seconds since 1970.
  public var storedTime: Int64 = 0
  /// Random, so that an uploader notices if the manifest was collected and created again.
  public let reservation: Int64

  public init(_ digest: SHA256Digest, size: Int) { (self.digest, self.size, reservation) = (digest, size, Int64.random(in: 1...1 << 50)) }

  public init?(key: String, _ content: [UInt8]?) {
    guard let digest = UploadManifest.digest(key: key), let content, let json = try? JSONValue.parse(content),
      let size = json["size"]?.intValue
    else { return nil }
    (self.digest, self.size, reservation) = (digest, Int(size), json["reservation"]?.intValue ?? 0)
    (isComplete, storedTime) = (json["complete"]?.boolValue == true, json["stored"]?.intValue ?? 0)
  }

  public static func key(_ digest: SHA256Digest) -> String { prefix + digest.description }
  static func digest(key: String) -> SHA256Digest? { SHA256Digest(hex: String(key.dropFirst(prefix.count))) }

  public var key: String { UploadManifest.key(digest) }
  public var pieces: [CodePiece] { stride(from: 0, to: size, by: CodePiece.bytesMax).map { CodePiece(digest, offset: $0) } }

  public var content: [UInt8] {
    let json: JSONValue = [
      "size": JSONValue(size), "complete": .bool(isComplete), "stored": JSONValue(storedTime), "reservation": JSONValue(reservation),
    ]
    return json.serialized()
  }

  /// The uploads that a JSON record refers to, each in a member called `blob`.
  public static func references(in content: [UInt8]?) -> Set<SHA256Digest> {
    var found: Set<SHA256Digest> = []
    func collect(_ value: JSONValue) {
      if let digest = value["blob"]?.stringValue.flatMap({ SHA256Digest(hex: $0) }) { found.insert(digest) }
      value.arrayValue?.forEach(collect)
      // Users choose the names in these members.
      for member in value.objectValue ?? [] where !["Variables", "Tags", "tags"].contains(member.name) { collect(member.value) }
    }
    let limits: JSONLimits = JSONLimits(depthMax: 256, bytesMax: .max, valuesMax: .max)
    if let content, let json = try? JSONValue.parse(content, limits: limits) { collect(json) }
    return found
  }

  /// How many complete uploads a stopped node lacks.
  public static func missingCount(records: any RecordDisk, uploads: any RecordDisk) throws -> Int {
    try UploadInventory(uploads, LocalRecords(records)).missingCount
  }

  /// The keys of the records that refer to one of the uploads.
  static func users(of digests: [SHA256Digest], prefix: String = "", in records: LocalRecords) -> [String] {
    guard !digests.isEmpty else { return [] }
    return records.summaries(prefix: prefix).map(\.key.description).filter {
      !references(in: try? records.value($0)?.content).isDisjoint(with: digests)
    }
  }
}

extension LocalRecords {
  public func manifest(_ digest: SHA256Digest) throws -> UploadManifest? {
    UploadManifest(key: UploadManifest.key(digest), try value(UploadManifest.key(digest))?.content)
  }
}
