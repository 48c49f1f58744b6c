// Spreads independent pieces of blocking work over the processors.
import Dispatch

extension Array where Element: Sendable {
  /// Like `map`, with `transform` running on several threads. It blocks, so a worker must not call it.
  public func concurrentMap<Result: Sendable>(_ transform: @Sendable (Element) -> Result) -> [Result] {
    if count < 2 { return map(transform) }
    let results: Locked<[Result?]> = Locked([Result?](repeating: nil, count: count))
    DispatchQueue.concurrentPerform(iterations: count) { index in
      let result: Result = transform(self[index])
      results.withLock { $0[index] = .some(result) }
    }
    return results.withLock { $0 }.compactMap { $0 }
  }
}
