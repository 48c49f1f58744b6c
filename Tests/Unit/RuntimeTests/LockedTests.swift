// Closures behind a lock must not grow with each access.
import CEpoll
import Testing

@testable import Runtime

@Suite struct LockedTests {
  private typealias Callback = @Sendable () -> Int32
  private struct Holder { let callback: Callback }

  @Test func readingACallbackLeavesItsCallAsDeepAsBefore() {
    let shared = LockedCallback<Callback>()
    shared.set {
      var frames = [UnsafeMutableRawPointer?](repeating: nil, count: 4096)
      return backtrace(&frames, 4096)
    }
    let depths = (0..<1000).map { _ in shared.function?() }
    #expect(depths[0] != nil && depths[0] == depths[999])
  }

  @Test func aCallbackIsTakenOnce() {
    let shared = LockedCallback<Callback>()
    shared.set { 7 }
    #expect([shared.take()?(), shared.take()?()] == [7, nil])
  }

  @Test func closuresInOptionalsAndTuplesAreFound() {
    let refused: [Any.Type] = [Callback.self, Callback?.self, Callback??.self, (Int, Callback).self, (a: Bool, b: (Int, Callback?))?.self]
    let accepted: [Any.Type] = [Void.self, Int?.self, (Int, String).self, [Callback].self, Holder?.self, (any Error)?.self, AnyObject.self]
    #expect(refused.allSatisfy(BareClosure.isIn))
    #expect(!accepted.contains(where: BareClosure.isIn))
  }

  @Test func lockedRefusesABareClosure() async {
    await #expect(processExitsWith: .failure) { _ = Locked<(@Sendable () -> Void)?>(nil) }
  }
}
