// A client's connection after a protocol upgrade, handed over to the application. It holds no exchange, snapshot or buffer while idle.
import CEpoll
import Glibc
import Runtime

/// Subclass it to speak a protocol on the connection. Everything runs on the worker's thread.
///
/// SAFETY: `connection` is cleared when the engine closes the descriptor, and is checked again after every call into the subclass.
open class UpgradedConnection {
  public let worker: Worker
  private var connection: ConnectionRef?
  private var ending: Ending = .none

  /// Below the engine's own limit, at which it would send without calling `flushed`.
  private static let gatheredBytesMax: Int = 4_096

  private enum Ending: UInt8 { case none, halfClose, close }

  public init(worker: Worker) { self.worker = worker }

  // MARK: Events

  /// Takes bytes from the client and returns how many it used. The rest is offered again after `resumeInput`.
  open func received(_ bytes: UnsafeBufferPointer<UInt8>) -> Int { bytes.count }
  /// While false, the socket is not read. Call `resumeInput` when it becomes true.
  open var wantsInput: Bool { true }
  /// All queued output has reached the kernel. The deadline must be set again, because queued output has its own.
  open func flushed() {}
  /// The deadline has passed. While output is queued, that is the node's body timeout instead of the one that was set.
  open func timedOut() { abort() }
  /// The worker drains, or the connection's listener is gone. The connection should end within the given time.
  open func drain(withinNanoseconds: UInt64) { abort() }
  /// The descriptor is closed. Nothing follows.
  open func closed() {}

  // MARK: Commands

  /// Output that the kernel has not taken yet.
  public final var queuedBytes: Int { connection?.pointee.output.count ?? 0 }
  /// False once a write has failed.
  public final var isConnected: Bool { connection.map { !$0.pointee.isBroken } ?? false }

  /// Responds to a held HTTP/1.1 request, ends its exchange and takes its connection.
  ///
  /// - Parameter head: the whole response head, with its blank line.
  /// - Returns: false if the client has gone.
  public final func takeOver(_ reply: LocalReply, head: [UInt8]) -> Bool {
    guard let x = reply.exchange, x.pointee.downstreamID == 0, let c = x.pointee.downstream, c.pointee.role == .downstream else {
      return false
    }
    (x.pointee.status, x.pointee.responseHeadSent, x.pointee.responseIsComplete) = (101, true, true)
    worker.abandon(x)
    worker.sendGathered(c)
    worker.recall(c)
    (connection, c.pointee.wire, c.pointee.upgraded) = (c, .tunnel, .passRetained(self))
    head.withUnsafeBufferPointer(send)
    resumeInput()
    return true
  }

  /// The time left if the connection was taken over during a drain.
  public final var drainNanoseconds: UInt64? {
    if worker.isDraining { return worker.drainDeadline > worker.now ? worker.drainDeadline - worker.now : 0 }
    return connection?.pointee.isDismissed == true ? 0 : nil
  }

  /// On a busy worker, small pieces wait for the end of the loop's turn, so that those for one connection share a system call.
  public final func send(_ bytes: UnsafeBufferPointer<UInt8>) {
    guard let c = connection, let start = bytes.baseAddress, !c.pointee.isBroken, ending == .none else { return }
    if c.pointee.isGathering, c.pointee.output.count + bytes.count > UpgradedConnection.gatheredBytesMax {
      worker.endGathering(c)
    } else if worker.lastBatch >= Worker.busyBatch, c.pointee.output.isEmpty, bytes.count <= UpgradedConnection.gatheredBytesMax / 4 {
      worker.gather(c)
    }
    worker.write(c, Bytes(mutating: start), bytes.count)
  }

  /// - Parameter nanoseconds: from now; 0 for none.
  public final func setDeadline(_ nanoseconds: UInt64) { if let c = connection { worker.setDeadline(c, nanoseconds) } }

  public final func resumeInput() {
    guard let c = connection else { return }
    c.pointee.readPending = true
    worker.enqueueReady(c)
  }

  /// Ends the connection once queued output is sent.
  ///
  /// - Parameter lingering: keeps reading until the client closes, because closing with unread input resets the connection.
  public final func finish(lingering: Bool) {
    ending = lingering ? .halfClose : .close
    if queuedBytes == 0 { completeEnding() }
  }

  /// Closes at once, and drops the output that the kernel does not take.
  public final func abort() {
    guard let c = connection else { return }
    worker.sendGathered(c)
    worker.closeDownstream(c)
  }

  // MARK: The engine's side

  final func readable() {
    for _ in 0..<Worker.readsPerTurn {
      guard let c = connection else { return }
      if !wantsInput { return c.pointee.isBroken ? abort() : () }
      if !c.pointee.input.isEmpty {
        var held: ByteQueue = c.pointee.input
        c.pointee.input = ByteQueue()
        offer(held.start, held.count)
        held.release(worker.pool)
        continue
      }
      let count: Int = worker.read(c, worker.receive, Worker.receiveBytes)
      if count == ReadResult.again { return }
      if count <= 0 { return abort() }
      let isDrained: Bool = c.pointee.drained && !c.pointee.sawEnd
      offer(worker.receive, count)
      if isDrained { return }
    }
    resumeInput()
  }

  private func offer(_ start: Bytes, _ count: Int) {
    let used: Int = received(UnsafeBufferPointer(start: start, count: count))
    if used < count { connection?.pointee.input.append(start + used, count - used, worker.pool) }
  }

  final func writable() {
    completeEnding()
    if connection != nil { flushed() }
  }

  private func completeEnding() {
    guard let c = connection, ending != .none else { return }
    if ending == .close { return abort() }
    if c.pointee.tls == nil { shutdown(c.pointee.fd, Int32(SHUT_WR)) }
  }

  /// Called with the reference that the engine held.
  static func release(_ reference: Unmanaged<UpgradedConnection>) {
    let upgraded: UpgradedConnection = reference.takeRetainedValue()
    upgraded.connection = nil
    upgraded.closed()
  }
}
