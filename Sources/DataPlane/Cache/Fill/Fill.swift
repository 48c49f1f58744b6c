// One fetch from the origin and all who wait for it: the leader puts head and body in as they come, followers take them out, each at its
// own pace and on its own thread. What may be stored, and who may use it, is decided by those who call; here it is only handed over.
import Runtime
import Synchronization

/// How a fill ended without a response that others may use.
public enum FillRefusal: UInt8, Sendable, Equatable {
  /// The response is for its own request alone: everybody asks for themselves.
  case notShared
  /// There was no response; `Fill.fault` says why.
  case failed
  /// What was stored had to be looked at again and proved good: look it up anew.
  case renewed
}

/// What a follower finds.
public enum FillProgress: Sendable {
  case waiting
  case refused(FillRefusal)
  /// The head is there, and pieces of body from the follower's place on; with `isComplete` they are the last.
  case body([FillPiece], isComplete: Bool)
  /// The response broke off behind its head.
  case broken
  /// It was too slow for the others, and the body is too large to wait for it: it has taken so much.
  case dismissed(BodyPrefix)
}

/// Bytes that the fills of a node hold for clients, all together: those who do not read cost no more than this.
public final class FillMemory: Sendable {
  private let bytesMax: Int
  private let bytes = Atomic<Int>(0)

  public init(bytesMax: Int) { self.bytesMax = bytesMax }

  /// - Returns: whether there is room.
  func take(_ count: Int) -> Bool {
    if bytes.add(count, ordering: .relaxed).newValue <= bytesMax { return true }
    giveBack(count)
    return false
  }

  func giveBack(_ count: Int) { bytes.subtract(count, ordering: .relaxed) }
}

/// Bytes of a body, shared by all who send them.
public final class FillPiece: Sendable {
  public let bytes: [UInt8]
  public init(_ bytes: [UInt8]) { self.bytes = bytes }
}

/// A response on its way in.
public final class Fill: Sendable {
  /// What is known of the response once its head has come.
  public struct Head: Sendable {
    public var status: Int
    /// Status line and field lines, without framing and without the blank line.
    public var text: [UInt8]
    public var terms: CacheTerms
    /// The length of the body, where the origin says it.
    public var length: Int?
    /// What the response varies by, and the leader's values of it.
    public var variance: Variance
    public var variant: [UInt8]
    /// What was stored proved good: the body is the stored one's.
    public var isRenewed: Bool
    /// It is going to be stored.
    public var isKept: Bool

    public init(
      status: Int, text: [UInt8], terms: CacheTerms, length: Int?, variance: Variance, variant: [UInt8], isRenewed: Bool = false,
      isKept: Bool = true
    ) {
      self.status = status
      self.text = text
      self.terms = terms
      self.length = length
      self.variance = variance
      self.variant = variant
      self.isRenewed = isRenewed
      self.isKept = isKept
    }
  }

  /// Bytes of each that are no matter of `FillMemory`: small responses are kept however many clients do not read.
  static let freeBytes = 64 << 10

  public let key: [UInt8]
  /// The key without its variant.
  public let primary: [UInt8]
  private let state = Locked(FillState())

  private let memory: FillMemory?

  public init(key: [UInt8], primary: [UInt8], memory: FillMemory? = nil) {
    self.key = key
    self.primary = primary
    self.memory = memory
  }

  deinit { memory?.giveBack(state.withLock { $0.charged }) }

  // MARK: the leader

  /// The head has come, of a response that others may use.
  public func begin(_ head: Head) { change { $0.head = head } }

  /// The next bytes of the body; their sum so far.
  public func append(_ bytes: UnsafeRawBufferPointer) -> Int {
    let piece = FillPiece(Array(bytes))
    return change {
      $0.add(piece)
      if $0.keepsAll && $0.bytes > Fill.freeBytes, let memory {
        if memory.take(piece.bytes.count) { $0.charged += piece.bytes.count } else { $0.isOverdrawn = true }
      }
      return $0.bytes
    }
  }

  /// The body is whole.
  public func complete() { change { $0.isComplete = true } }

  /// The response broke off behind its head.
  public func breakOff() { change { $0.isBroken = true } }

  /// Nothing comes that others may use.
  /// - Parameters:
  ///   - fault: of `.failed`, in the words of who calls.
  ///   - status: of `.failed`, what the origin said; 0 where it said nothing.
  public func refuse(_ refusal: FillRefusal, fault: UInt8 = 0, status: Int = 0) {
    change {
      $0.refusal = refusal
      $0.status = status
      $0.fault = fault
    }
  }

  /// The body is larger than what is stored: what all followers have is let go.
  /// - Parameter mayBeHandedBack: even a follower that is alone may have to go on elsewhere.
  public func stopKeeping(mayBeHandedBack: Bool = false) {
    change { state in
      state.keepsAll = false
      state.isStoring = false
      if mayBeHandedBack || state.listeners.count > 1 { state.beginMarks() }
    }
  }

  /// From here on the body is stored as it comes, and held no longer than that takes: who is further behind reads it from disk.
  /// - Parameter disk: has the body so far.
  public func store(on disk: DiskFill?) {
    change { state in
      state.keepsAll = false
      state.isStoring = true
      state.disk = disk
      state.beginMarks()
    }
    disk?.whenWritten { [weak self] in self?.noteStored($0) }
  }

  /// So many bytes of the body can be read on disk. From any thread.
  func noteStored(_ bytes: Int) {
    let room = state.withLock { state -> (@Sendable () -> Void)? in
      state.stored = max(state.stored, bytes)
      return trim(&state)
    }
    room?()
  }

  /// Lets go of followers for whom others, and the leader, wait; and of a disk that stands still.
  /// - Returns: whether the leader has to wait still.
  public func dismissSlowest() -> Bool {
    let (told, room, isCrowded) = state.withLock { state -> ([@Sendable () -> Void], (@Sendable () -> Void)?, Bool) in
      let told = state.dismissSlowest()
      return (told, trim(&state), state.room != nil)
    }
    for each in told { each() }
    room?()
    return isCrowded
  }

  /// Its source is lost, and another may have the rest: all who take it go on from there.
  public func handBack() {
    change { state in
      guard state.start != nil else { return state.isBroken = true }
      for i in state.listeners.indices where state.listeners[i].dismissed == nil { state.dismiss(i) }
    }
  }

  /// What it brings was overtaken: its followers get it, and it is not stored.
  func expire() { state.withLock { $0.isExpired = true } }
  public var isExpired: Bool { state.withLock { $0.isExpired } }

  /// Whether the leader has to wait for followers; `told` is called once, on any thread, when it need not any more.
  public func isCrowded(_ told: @escaping @Sendable () -> Void) -> Bool {
    state.withLock { state in
      guard !state.keepsAll, state.held >= state.heldMax, state.isStoring || state.isWatched else { return false }
      state.room = told
      return true
    }
  }

  public var isComplete: Bool { state.withLock { $0.isComplete } }
  public var isRefused: Bool { state.withLock { $0.refusal != nil } }

  // MARK: followers

  public var head: Head? { state.withLock { $0.head } }
  public var status: Int { state.withLock { $0.status } }
  public var fault: UInt8 { state.withLock { $0.fault } }
  /// Whether all clients together leave no room to keep it.
  public var isOverdrawn: Bool { state.withLock { $0.isOverdrawn } }
  /// Where the body was, or is being, stored as it comes, and can be read meanwhile.
  public var disk: DiskFill? { state.withLock { $0.disk } }
  public var isStoredAsItComes: Bool { state.withLock { $0.isStoring } }
  /// Whether `pieces` are all there were.
  public var keepsAll: Bool { state.withLock { $0.keepsAll } }
  public var pieces: [FillPiece] { state.withLock { $0.pieces } }

  /// What there is for a listener that has taken so many pieces.
  public func progress(behind taken: Int, _ listener: UInt64) -> FillProgress {
    state.withLock { state in
      if let refusal = state.refusal { return .refused(refusal) }
      if state.head == nil { return .waiting }
      if let taken = state.listeners.first(where: { $0.id == listener })?.dismissed { return .dismissed(taken) }
      if state.isBroken { return .broken }
      if taken < state.dropped {
        // Who comes when the beginning is gone can be served from disk alone.
        guard state.isStoring, let i = state.listeners.firstIndex(where: { $0.id == listener }) else { return .refused(.notShared) }
        state.dismiss(i)
        return .dismissed(BodyPrefix())
      }
      return .body(Array(state.pieces[min(taken - state.dropped, state.pieces.count)...]), isComplete: state.isComplete)
    }
  }

  /// A listener is about to take the pieces up to this count: each is claimed before it goes out, so that whoever is dismissed has what the
  /// fill believes it to have, and nothing more.
  /// - Returns: whether it may.
  public func claim(through taken: Int, _ listener: UInt64) -> Bool {
    let (may, room) = state.withLock { state -> (Bool, (@Sendable () -> Void)?) in
      guard let i = state.listeners.firstIndex(where: { $0.id == listener }), state.listeners[i].dismissed == nil else {
        return (false, nil)
      }
      state.listeners[i].taken = taken
      state.listeners[i].ahead = nil
      return (true, trim(&state))
    }
    room?()
    return may
  }

  /// A dismissed listener has come further elsewhere, and would go on here.
  /// - Parameter taken: all that it has.
  /// - Returns: the piece at which it goes on, and how many bytes of that it has; nil where that is gone.
  public func rejoin(_ listener: UInt64, at taken: BodyPrefix) -> (piece: Int, skipped: Int)? {
    state.withLock { state in
      state.listeners.firstIndex { $0.id == listener }.flatMap { state.rejoin($0, at: taken) }
    }
  }

  /// Whether anybody waits for what comes.
  public var isWatched: Bool { state.withLock { $0.isWatched } }

  /// Calls `told` with each change, on the leader's thread, until `leave`; it has to return at once.
  public func listen(_ told: @escaping @Sendable () -> Void) -> UInt64 {
    state.withLock { state in
      let id = state.nextListener
      state.nextListener += 1
      // One that comes behind the decision not to hold all of it can be left behind too.
      if !state.keepsAll && state.dropped == 0 { state.beginMarks() }
      state.listeners.append(FillState.Listener(id: id, told: told))
      return id
    }
  }

  public func leave(_ listener: UInt64) {
    let room = state.withLock { state -> (@Sendable () -> Void)? in
      state.listeners.removeAll { $0.id == listener }
      return trim(&state)
    }
    room?()
  }

  /// Lets go of what all have, and of the room that it took.
  private func trim(_ state: inout FillState) -> (@Sendable () -> Void)? {
    let room = state.trim()
    if !state.keepsAll, state.charged > state.held {
      memory?.giveBack(state.charged - state.held)
      state.charged = state.held
    }
    return room
  }

  private func change<Result: Sendable>(_ body: (inout FillState) -> Result) -> Result {
    let (result, room, listeners) = state.withLock { state in
      let result = body(&state)
      return (result, trim(&state), state.listeners.map(\.told))
    }
    for told in listeners { told() }
    room?()
    return result
  }
}
