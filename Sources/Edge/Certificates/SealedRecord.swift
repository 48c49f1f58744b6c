// A certificate record or an account key, and its encrypted form in the register.
import Gossip
import Proxy
import Runtime

struct SealedRecord: Sendable, Equatable {
  /// The part of a register value that is left for the record: the rest is the seal, a digest and the number of pieces.
  private static let pieceBytes: Int = RegisterEntry.valueBytesMax - SecretBox.overheadBytes - headerBytes
  private static let headerBytes: Int = 9
  static let piecePrefix: String = "record/"

  let id: String
  /// Of two versions, the one with the newer certificate wins, and then the one with the later revision.
  let issuedAt: Int64
  let revision: Int64
  /// Seconds since 1970 at which all nodes forget the record.
  let expiresAt: Int64
  let content: JSONValue

  static func id(directory: String, name: String) -> String { String(SHA256Hasher().digest("\(directory) \(name)").description.prefix(32)) }

  var json: JSONValue {
    [
      "id": .string(id), "issued_at": JSONValue(issuedAt), "revision": JSONValue(revision), "expires_at": JSONValue(expiresAt),
      "content": content,
    ]
  }

  /// The order is total, so that all nodes end with the same version.
  func supersedes(_ other: SealedRecord) -> Bool {
    (issuedAt, revision, content.text()) > (other.issuedAt, other.revision, other.content.text())
  }

  static func pieceName(_ id: String, _ index: Int) -> String { "\(piecePrefix)\(id)/\(index)" }

  /// Each piece is sealed by itself, so pieces that two nodes write for the same version are interchangeable.
  func pieces(_ box: SecretBox) -> [[UInt8]] {
    let bytes: [UInt8] = json.serialized()
    let starts: [Int] = Array(stride(from: 0, to: bytes.count, by: SealedRecord.pieceBytes))
    let header: [UInt8] = SHA256Hasher().digest(bytes).bytes.prefix(SealedRecord.headerBytes - 1) + [UInt8(clamping: starts.count)]
    return starts.enumerated().map { index, start in
      box.seal(header + bytes[start...].prefix(SealedRecord.pieceBytes), context: SealedRecord.pieceName(id, index))
    }
  }
}

extension SealedRecord {
  init?(json: JSONValue) {
    guard let id = json["id"]?.stringValue, let issuedAt = json["issued_at"]?.intValue, let revision = json["revision"]?.intValue,
      let expiresAt = json["expires_at"]?.intValue, let content = json["content"], id.utf8.count == 32, id.allSatisfy(\.isHexDigit)
    else { return nil }
    self.init(id: id, issuedAt: issuedAt, revision: revision, expiresAt: expiresAt, content: content)
  }

  /// Returns nil unless all pieces are there and belong to one version.
  init?(id: String, box: SecretBox, piece: (String) -> [UInt8]?) {
    func open(_ index: Int) -> [UInt8]? {
      let name: String = SealedRecord.pieceName(id, index)
      return piece(name).flatMap { box.open($0, context: name) }
    }
    guard let header = open(0)?.prefix(SealedRecord.headerBytes), let count = header.last else { return nil }
    var bytes: [UInt8] = []
    for index in 0..<Int(count) {
      guard let next = open(index), next.starts(with: header) else { return nil }
      bytes += next.dropFirst(header.count)
    }
    guard let json = try? JSONValue.parse(bytes) else { return nil }
    self.init(json: json)
  }
}
