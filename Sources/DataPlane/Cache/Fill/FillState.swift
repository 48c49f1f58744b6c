// What a fill is at one moment, as a value: pieces of a body, and how far everybody has come who takes them. Fill keeps it behind its lock.

/// The state of a fill.
struct FillState: Sendable {
  struct Listener: Sendable {
    var id: UInt64
    /// Pieces.
    var taken = 0
    /// All that it has, where that ends within a piece.
    var ahead: BodyPrefix?
    /// It has to go on from elsewhere, behind this.
    var dismissed: BodyPrefix?
    /// And need not come back: nothing is held for it.
    var isGone = false
    var told: @Sendable () -> Void
  }

  var head: Fill.Head?
  /// From the piece numbered `dropped` on.
  var pieces: [FillPiece] = []
  var dropped = 0
  /// Of the whole body so far.
  var bytes = 0
  /// Bytes of `pieces`.
  var held = 0
  var keepsAll = true
  /// What comes is being stored, and `disk` has the body so far.
  var isStoring = false
  var disk: DiskFill?
  /// How much of the body can be read there.
  var stored = 0
  /// How much that was when it was last looked at, and how often it has been the same.
  private var looks = (stored: 0, idle: 0)
  /// Bytes taken from `FillMemory`.
  var charged = 0
  var isOverdrawn = false
  var isExpired = false
  var isComplete = false
  var isBroken = false
  var refusal: FillRefusal?
  var fault: UInt8 = 0
  var status = 0
  /// Of a body that is not held whole, while several take it or it is being stored: what `dropped` pieces are, and what each of `pieces`
  /// makes of it.
  var start: BodyPrefix?
  var marks: [BodyPrefix] = []
  var listeners: [Listener] = []
  var nextListener: UInt64 = 1
  var room: (@Sendable () -> Void)?

  /// Whether somebody takes what comes, or is going to when it has caught up.
  var isWatched: Bool { listeners.contains { $0.dismissed == nil } || isAwaited }
  /// Whether somebody reads what it lacks from disk.
  private var isAwaited: Bool { stored > 0 && listeners.contains { $0.dismissed != nil && !$0.isGone } }

  /// Bytes that wait for the slowest: a follower, who is dismissed where others wait for it, or the disk.
  var heldMax: Int { isStoring ? FillState.unwrittenMax : FillState.waitingMax }
  static let waitingMax = 256 << 10
  private static let unwrittenMax = 4 << 20

  mutating func add(_ piece: FillPiece) {
    pieces.append(piece)
    mark(piece)
    bytes += piece.bytes.count
    held += piece.bytes.count
  }

  private mutating func mark(_ piece: FillPiece) {
    guard var mark = marks.last ?? start else { return }
    piece.bytes.withUnsafeBytes { mark.extend($0) }
    marks.append(mark)
  }

  /// Says of each piece what it makes of the body, from now on.
  mutating func beginMarks() {
    if start != nil { return }
    start = BodyPrefix()
    for piece in pieces { mark(piece) }
  }

  /// Lets go of what nobody needs any more; returns who waits for room, when there is some again.
  mutating func trim() -> (@Sendable () -> Void)? {
    guard !keepsAll else { return nil }
    while let first = pieces.first {
      let isTaken = listeners.allSatisfy { $0.dismissed == nil ? $0.taken > dropped : $0.isGone || stored == 0 }
      if bytes - held + first.bytes.count <= stored {
        // Who is behind finds it on disk.
        guard isTaken || held > (isComplete ? FillState.waitingMax : heldMax / 2) else { break }
        for i in listeners.indices where listeners[i].dismissed == nil && listeners[i].taken <= dropped { dismiss(i) }
      } else if isStoring || !isTaken {
        break
      }
      held -= first.bytes.count
      pieces.removeFirst()
      dropped += 1
      if start != nil { start = marks.removeFirst() }
    }
    if held > heldMax / 2 { return nil }
    defer { room = nil }
    return room
  }

  /// - Precondition: `start` is known.
  mutating func dismiss(_ i: Int) {
    let ahead = listeners[i].taken - dropped
    // Who has not begun has nothing.
    listeners[i].dismissed = listeners[i].ahead ?? (ahead < 0 ? BodyPrefix() : ahead == 0 ? start : marks[ahead - 1])
  }

  /// Lets go of those for whom others, and the leader, wait.
  /// - Returns: whom to tell.
  mutating func dismissSlowest() -> [@Sendable () -> Void] {
    if isStoring { return leaveIdleDisk() }
    let end = dropped + pieces.count
    // Once the leader waits, it does so until half of what is held has been taken.
    guard start != nil, room != nil, listeners.contains(where: { $0.dismissed == nil && $0.taken == end }) else { return [] }
    var told: [@Sendable () -> Void] = []
    for i in listeners.indices {
      let taken = pieces[..<max(0, listeners[i].taken - dropped)].reduce(0) { $0 + $1.bytes.count }
      if listeners[i].dismissed == nil {
        if held - taken < heldMax / 2 { continue }
        dismiss(i)
        told.append(listeners[i].told)
      }
      listeners[i].isGone = true
    }
    return told
  }

  /// A disk that writes nothing from look to look keeps nobody waiting for ever.
  private mutating func leaveIdleDisk() -> [@Sendable () -> Void] {
    guard room != nil else { return [] }
    looks = stored == looks.stored ? (stored, looks.idle + 1) : (stored, 0)
    if looks.idle < FillState.idleLooksMax { return [] }
    isStoring = false
    return listeners.map(\.told)
  }
  private static let idleLooksMax = 10

  /// A dismissed listener has come further elsewhere.
  /// - Returns: the piece at which it goes on, and how many bytes of that it has; nil where that piece is gone.
  mutating func rejoin(_ i: Int, at taken: BodyPrefix) -> (piece: Int, skipped: Int)? {
    guard let start, taken.count >= start.count else { return nil }
    var (piece, from) = (dropped, start.count)
    for each in pieces {
      if from + each.bytes.count > taken.count { break }
      from += each.bytes.count
      piece += 1
    }
    listeners[i].taken = piece
    listeners[i].ahead = taken
    listeners[i].dismissed = nil
    listeners[i].isGone = false
    return (piece, taken.count - from)
  }
}
