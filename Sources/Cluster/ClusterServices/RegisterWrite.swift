// Owns how this node writes into the register that the nodes of a cluster share, for whoever has something in it. A node that stands alone
// makes the same entries by itself.
import Dispatch
import Gossip
import Runtime

/// An entry on its way into the register, for whom a thread waits.
///
/// SAFETY: (@unchecked Sendable) written before the semaphore is signalled, read after it was waited for.
public final class RegisterWrite: @unchecked Sendable {
  private var result: WriteResult?
  private let written = DispatchSemaphore(value: 0)

  private init() {}

  /// Writes a name, or deletes it with nil, unless somebody else was faster. Waits; not for the loop's own thread.
  /// - Parameters:
  ///   - loop: nil where the node is in no cluster.
  ///   - current: what there is, as far as this node knows.
  ///   - last: a stamp that new ones have to be above.
  public static func write(
    _ name: [UInt8], _ value: [UInt8]?, over current: RegisterEntry?, by loop: GossipLoop?, after last: HybridStamp
  ) throws(WriteRefusal) -> RegisterEntry {
    guard let loop else {
      var clock = HybridClock(notBefore: last)
      let stamp = clock.stamp(now: SystemTime().wall().nanoseconds)
      return RegisterEntry(name: name, value: value, version: WriteVersion(stamp, by: MemberID(0)), over: current)
    }
    let write = RegisterWrite()
    loop.post { write.end($0.write(name, value, if: current.map { .version($0.version) } ?? .absent)) }
    return try write.wait().get()
  }

  /// Writes several names, whatever they hold, and stops at the first refusal. Waits; not for the loop's own thread.
  public static func overwrite(
    _ writes: [(name: [UInt8], value: [UInt8]?)], by loop: GossipLoop?, after last: HybridStamp
  ) -> (entries: [RegisterEntry], refusal: WriteRefusal?) {
    guard let loop else {
      var clock = HybridClock(notBefore: last)
      let now = SystemTime().wall().nanoseconds
      return (
        writes.map { RegisterEntry(name: $0.name, value: $0.value, version: WriteVersion(clock.stamp(now: now), by: MemberID(0))) }, nil
      )
    }
    let result = Locked<(entries: [RegisterEntry], refusal: WriteRefusal?)>(([], nil))
    let done = DispatchSemaphore(value: 0)
    loop.post { loop in
      result.withLock { result in
        do throws(WriteRefusal) {
          for (name, value) in writes { result.entries.append(try loop.write(name, value).get()) }
        } catch { result.refusal = error }
      }
      done.signal()
    }
    done.wait()
    return result.withLock { $0 }
  }

  private func end(_ result: WriteResult) {
    self.result = result
    written.signal()
  }

  private func wait() -> WriteResult {
    written.wait()
    return result!
  }
}
