// The functions that cannot run because this node's disk is full. They are prepared again until they can.
import Dispatch
import Functions
import Glibc
import Runtime

final class UnpackRetries: Sendable {
  private static let interval: DispatchTimeInterval = .seconds(5)

  /// The number of failures, by the function's name.
  private let failures: Locked<[String: Int]> = Locked([:])

  /// Nil if no function is waiting for space.
  var problem: String? { failures.withLock { $0.keys.min() }.map { "the disk has no space for the code of the function \($0)" } }

  /// - Parameter prepare: runs on `queue`, and reports another failure here.
  func note(_ error: UnavailableFunction, of name: String, on queue: DispatchQueue, prepare: @escaping @Sendable () -> Void) {
    guard [ENOSPC, EDQUOT].contains(where: { error.description.contains(String(cString: strerror($0))) }) else { return }
    let count: Int = failures.withLock { failures in
      failures[name, default: 0] += 1
      return failures[name, default: 0]
    }
    queue.asyncAfter(deadline: .now() + UnpackRetries.interval) { [self] in
      guard failures.withLock({ $0[name] }) == count else { return }
      prepare()
      failures.withLock { if $0[name] == count { $0[name] = nil } }
    }
  }
}
