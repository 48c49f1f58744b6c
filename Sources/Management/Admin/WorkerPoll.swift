// Queries all workers without blocking. Each replies through its mailbox, and the poll ends with the last reply or at the deadline.
import Proxy
import Runtime

public enum WorkerPoll {
  /// Nanoseconds after which a worker that has not answered is left out: it hangs, or the node is far too busy.
  public static let patience: UInt64 = 1_000_000_000

  /// Asks `workers` for their reports. Call on the thread of `asker`, which may be one of them.
  /// - Parameter completion: called once, on the thread of `asker`, with the reports that came, in the order of `workers`.
  public static func reports(
    of workers: [Worker], on asker: Worker, within nanoseconds: UInt64 = patience,
    _ completion: @escaping @Sendable ([WorkerReport]) -> Void
  ) {
    ask(workers, on: asker, within: nanoseconds, { $0.report() }, completion)
  }

  /// As `reports`, for any question.
  /// - Parameter question: called on the thread of each worker.
  public static func ask<Answer: Sendable>(
    _ workers: [Worker], on asker: Worker, within nanoseconds: UInt64 = patience, _ question: @escaping @Sendable (Worker) -> Answer,
    _ completion: @escaping @Sendable ([Answer]) -> Void
  ) {
    let answers = Answers<Answer>(count: workers.count)
    let finish: @Sendable () -> Void = {
      if let all = answers.take() { completion(all) }
    }
    if workers.isEmpty { return finish() }
    let alarm = asker.after(nanoseconds, finish)
    for (i, worker) in workers.enumerated() {
      worker.post { [unowned asker] worker in
        guard answers.put(question(worker), at: i) else { return }
        asker.post { asker in
          asker.cancel(alarm: alarm)
          finish()
        }
      }
    }
  }

  /// The answers so far; whoever takes them first ends the poll.
  private final class Answers<Answer: Sendable>: Sendable {
    private struct State {
      var answers: [Answer?]
      var missing: Int
      var isTaken = false
    }

    private let state: Locked<State>

    init(count: Int) { state = Locked(State(answers: Array(repeating: nil, count: count), missing: count)) }

    /// - Returns: true with the last one.
    func put(_ answer: Answer, at place: Int) -> Bool {
      state.withLock { state in
        state.answers[place] = answer
        state.missing -= 1
        return state.missing == 0
      }
    }

    func take() -> [Answer]? {
      state.withLock { state in
        if state.isTaken { return nil }
        state.isTaken = true
        return state.answers.compactMap { $0 }
      }
    }
  }
}
