// Copies uploads between nodes. A node always fetches: when the uploader asks it to, when it finds an upload missing, or when it needs one.
import Runtime

public final class UploadReplica: Sendable {
  private static let pieceTimeout: Duration = .seconds(30)

  let inventory: UploadInventory
  private let records: LocalRecords
  private let directory: ReplicaDirectory
  private let log: RecordLog
  /// When fetching last made progress or had nothing to do.
  private let progressTime: Locked<MonotonicTime> = Locked(Waiting.now)
  private let userPrefixes: Locked<[String]> = Locked([])

  init(_ inventory: UploadInventory, _ records: LocalRecords, _ directory: ReplicaDirectory, log: RecordLog) {
    (self.inventory, self.records, self.directory, self.log) = (inventory, records, directory, log)
  }

  public var totalBytes: Int { inventory.totalBytes }

  /// When a missing upload arrives, the observers are notified again of the records under this prefix that refer to it.
  public func notifyUsers(prefix: String) { userPrefixes.withLock { $0.append(prefix) } }

  /// For another node. Nil if the piece is not stored here.
  public func storedPiece(_ piece: CodePiece) throws -> [UInt8]? { try inventory.content(of: piece) }

  /// Fetches the piece if it is missing or damaged here. Nil if no running node has it.
  public func read(_ piece: CodePiece) throws -> [UInt8]? {
    var isDamaged: Bool = false
    do { if let content = try storedPiece(piece) { return content } } catch {
      log(.error, "cannot read a piece of an upload; fetching it from another node", "\(error)")
      isDamaged = true
    }
    guard let isStored = try? inventory.store(piece, replacing: isDamaged, { download(piece, from: sources).body }) else {
      return download(piece, from: sources).body
    }
    return isStored ? try storedPiece(piece) : nil
  }

  // MARK: uploading

  /// Stores an upload here and on the live nodes, and throws unless a majority of the voters has it. The manifest must be committed.
  public func distribute(_ manifest: UploadManifest, content: (CodePiece) throws -> [UInt8]) throws {
    let before: ReplicaSurvey = directory.survey
    let wasMissing: Bool = inventory.missing.contains(manifest.digest)
    // A node that is still fetching older uploads would slow this one down.
    var holders: [UInt64] = before.relatives.filter { $0.status.canVote || before.voters.contains($0.status.id) }.map(\.node.id)
    let request: [UInt8] = WireList.encode([before.own.member, before.own.cluster, before.own.appliedIndex])
    for piece in manifest.pieces {
      _ = try inventory.store(piece) { try content(piece) }
      let responses: [UInt64: RecordResponse] = directory.link.ask(
        holders, .hold, request + piece.description.utf8, timeout: UploadReplica.pieceTimeout)
      holders.removeAll { responses[$0] != .done([1]) }
    }
    if wasMissing { arrived([manifest.digest]) }
    let survey: ReplicaSurvey = directory.survey
    let replicas: [ReplicaID] = [survey.own.id] + before.peers.filter { holders.contains($0.node.id) }.map(\.status.id)
    let count: Int = survey.voters.count(where: replicas.contains)
    guard manifest.size == 0 || 2 * count > survey.voters.count else {
      throw RecordError.unavailable(
        "Only \(count) of \(survey.voters.count) voters could store the upload. Nothing was changed. Check their disks, and try again.")
    }
  }

  /// Handles an uploader's request. It waits for the manifest, so that an earlier deletion cannot remove the piece again.
  func hold(_ request: [UInt8]) -> Bool {
    guard let numbers = WireList.numbers(in: Array(request.prefix(24))), numbers.count == 3,
      let piece = CodePiece(String(decoding: request.dropFirst(24), as: UTF8.self)),
      case let own = directory.survey.own, own.cluster == numbers[1], !own.isFailing,
      Waiting.until(within: .seconds(3), every: .milliseconds(2), { records.status.appliedIndex >= numbers[2] })
    else { return false }
    return (try? inventory.store(piece) { download(piece, from: [numbers[0]]).body }) == true
  }

  // MARK: catching up

  func fetchMissing(isCancelled: () -> Bool) {
    var fetched: [SHA256Digest] = []
    defer { arrived(fetched) }
    if inventory.missingCount == 0 || !records.isReplicated { return progressTime.withLock { $0 = Waiting.now } }
    for digest in inventory.dueToFetch {
      var last: RecordResponse = .failed
      let isWhole: Bool? = try? (records.manifest(digest)?.pieces ?? []).allSatisfy { piece in
        guard !isCancelled() else { return false }
        return try inventory.store(piece) {
          last = download(piece, from: sources)
          if last.body != nil { noteProgress(with: digest) }
          return last.body
        }
      }
      guard let isWhole, !isCancelled() else { return }
      let isStuck: Bool = Waiting.now - progressTime.withLock { $0 } > UploadReplica.pieceTimeout * 2
      if isWhole { fetched.append(digest) } else if last == .unsupported || isStuck { inventory.postpone(digest) }
    }
  }

  private func noteProgress(with digest: SHA256Digest) {
    progressTime.withLock { $0 = Waiting.now }
    if inventory.unavailable.contains(digest) { inventory.resumeAll() }
  }

  private func arrived(_ digests: [SHA256Digest]) {
    let users: [String] = userPrefixes.withLock { $0 }.flatMap { UploadManifest.users(of: digests, prefix: $0, in: records) }
    if !users.isEmpty { records.observers.notifyAndWait(users) }
    inventory.review(digests.map(UploadManifest.key))
  }

  /// In random order, to spread the load. The leader comes last, because its heartbeats share the link.
  private var sources: [UInt64] {
    let survey: ReplicaSurvey = directory.survey
    let (nodes, leader): ([UInt64], UInt64?) = (survey.membership.peers.map(\.id).shuffled(), survey.leader?.member)
    return nodes.filter { $0 != leader } + nodes.filter { $0 == leader }
  }

  /// `unsupported` if every node has responded that it lacks the piece.
  private func download(_ piece: CodePiece, from nodes: [UInt64]) -> RecordResponse {
    guard let size = try? records.manifest(piece.digest)?.size else { return .unsupported }
    var result: RecordResponse = .unsupported
    let timeout: Duration = UploadReplica.pieceTimeout
    for node in nodes {
      switch Waiting.result(within: timeout, { directory.link.fetch(piece, from: node, timeout: timeout, completion: $0) }) {
      case .done(let content)?:
        if content.count == min(CodePiece.bytesMax, size - piece.offset) { return .done(content) }
        log(.warning, "another node sent a piece of an upload with the wrong size", piece.description)
      case .unsupported?: break
      case .failed?, nil: result = .failed
      }
    }
    return result
  }
}
