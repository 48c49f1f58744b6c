// Describes the messages of a batch that a function has failed, for the terminal, the log and the web page.
import APIModel
import AWSWire
import Runtime

public struct MessageFailure: Sendable {
  private static let namedMax: Int = 10

  /// Of the function's call.
  public let requestID: String
  /// It has nothing that the function or the sender wrote.
  public let summary: String
  /// The summary with the function's error.
  public let detail: String

  /// Nil if no message has failed.
  init?(_ outcome: BatchOutcome, of batch: [SourceRecord], result: FunctionResult, queue: String) {
    let cause: String
    switch outcome {
    case .succeeded: return nil
    case .partlyFailed: cause = "reported in batchItemFailures"
    case .failed: cause = result.isFunctionError ? "function error" : "the response is not a valid batchItemFailures report"
    }
    let failed: [SourceRecord] = batch.indices.filter(outcome.hasFailed).map { batch[$0] }
    let names: [String] = failed.prefix(MessageFailure.namedMax).map { message in
      let receives: Int? = message.json[at: "attributes"][text: "ApproximateReceiveCount"].flatMap { Int($0) }
      return Shown.text(message.id) + (receives.map { " (attempt \($0))" } ?? "")
    }
    let head: String = "\(failed.count) of \(batch.count) messages from queue \(Shown.text(queue)) failed: \(cause)"
    let tail: String = "; left in the queue: \(names.joined(separator: ", "))\(names.count < failed.count ? ", …" : "")"
    let error: String = result.isFunctionError ? ": \(Shown.text(InvocationRecord.errorMessage(in: result.payload)))" : ""
    requestID = result.requestID
    summary = head + tail
    detail = head + error + tail
  }
}
