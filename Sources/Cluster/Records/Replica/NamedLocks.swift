// One mutex for each name that is in use.
import Dispatch
import Runtime

public final class NamedLocks: Sendable {
  private let locks: Locked<[String: (semaphore: DispatchSemaphore, users: Int)]> = Locked([:])

  public init() {}

  public func withLock<Result>(_ name: String, _ body: () throws -> Result) rethrows -> Result {
    let semaphore: DispatchSemaphore = locks.withLock { locks in
      let semaphore: DispatchSemaphore = locks[name]?.semaphore ?? DispatchSemaphore(value: 1)
      locks[name] = (semaphore, (locks[name]?.users ?? 0) + 1)
      return semaphore
    }
    semaphore.wait()
    defer {
      locks.withLock { locks in
        semaphore.signal()
        locks[name]?.users -= 1
        if locks[name]?.users == 0 { locks[name] = nil }
      }
    }
    return try body()
  }
}
