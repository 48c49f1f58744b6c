// The pool of threads for blocking work.
import Dispatch
import Events
import Testing

@Suite struct ThreadPoolTests {
  @Test func queuedAndLaterJobsRunAfterThePoolIsClosed() {
    let pool = ThreadPool(threadsMax: 1, stackBytes: 1 << 20)
    let gate = DispatchSemaphore(value: 0)
    let done = DispatchSemaphore(value: 0)
    pool.run { gate.wait() }
    pool.run { done.signal() }
    pool.close()
    gate.signal()
    for _ in 0..<20 {
      #expect(done.wait(timeout: .now() + 600) == .success)
      pool.run { done.signal() }
    }
  }
}
