// What the admin listener may use of memory and disk for bodies, and the parts of it that one call holds.
import Dispatch
import Runtime

/// 256 MiB of memory in all: `memory`, and a buffer of at most 320 KiB for each body of the two pools.
public struct TransferBudget: Sendable {
  /// Only authenticated requests use it. They wait less long than the 60 seconds after which AWS's clients give up.
  public let memory: MemoryBudget = MemoryBudget(capacity: 176 << 20, reserved: 16 << 20, timeout: .seconds(45))
  /// Bodies whose signature cannot be verified before they have arrived.
  public let unverifiedBodies: BodyPool = BodyPool(capacity: 512 << 20, bodiesMax: 128, evicts: true)
  public let verifiedBodies: BodyPool = BodyPool(capacity: 2 << 30, bodiesMax: 128, evicts: false)
  /// Writes and reads the files of request bodies for the workers.
  public let spoolQueue: DispatchQueue = DispatchQueue(label: "admin-spool")
  /// Reads the bodies of responses for the workers.
  public let downloadQueue: DispatchQueue = DispatchQueue(label: "admin-download")

  public init() {}
}

/// A request that has its share of the budget.
public struct AdmittedBody: Sendable {
  /// Empty for an upload, which stays on the disk.
  public let bytes: [UInt8]
  let memory: MemoryBudget.Lease
  private let disk: BodyPool.Ticket?

  public init(bytes: [UInt8], memory: MemoryBudget.Lease, disk: BodyPool.Ticket?) {
    (self.bytes, self.memory, self.disk) = (bytes, memory, disk)
  }
}

/// What the admin listener gives a call besides its request. The call holds its share of the budget even if its client has gone.
public struct CallTransfer: Sendable {
  let upload: (any ByteSource)?
  /// For temporary files.
  let folder: String
  private let admission: AdmittedBody

  public init(upload: (any ByteSource)?, folder: String, admission: AdmittedBody) {
    (self.upload, self.folder, self.admission) = (upload, folder, admission)
  }

  var memory: MemoryBudget.Lease { admission.memory }
}

/// A response body that is read while it is sent.
public struct Download: Sendable {
  /// A larger response of a management API goes through a temporary file.
  static let inMemoryBytesMax: Int = 512 << 10

  public let source: any ByteSource
  public let range: Range<Int>
  /// How much to read at a time.
  public let pieceBytes: Int
  /// Whether the call has had effects, so that its response must not be refused for lack of memory.
  public let isResult: Bool

  init(_ file: SpoolFile) { (source, range, pieceBytes, isResult) = (file, 0..<file.count, 256 << 10, true) }

  init(stored source: any ByteSource, range: Range<Int>) {
    (self.source, self.range, pieceBytes, isResult) = (source, range, BlobStore.pieceBytes, false)
  }

  public var memoryBytes: Int { MemoryBudget.baseBytes + min(pieceBytes, range.count) }
}
