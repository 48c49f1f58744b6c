// Decides from a function's result which records of a batch have failed.
import APIModel
import AWSWire
import Runtime

enum BatchOutcome: Equatable {
  case succeeded
  case failed
  /// The indices of the records that the function has reported. There is at least one.
  case partlyFailed(Set<Int>)

  /// A report that cannot be understood fails the whole batch, so that no record is lost.
  init(_ result: FunctionResult, of records: [SourceRecord], reportsItemFailures: Bool) {
    self = result.isFunctionError ? .failed : .succeeded
    guard self == .succeeded, reportsItemFailures, !result.payload.isEmpty else { return }
    self = .failed
    guard let response = (try? JSONValue.parse(result.payload, surrogates: .replace))?.unlessEmpty,
      response.isNull || response.objectValue != nil, let items = response[at: "batchItemFailures"].or([]).arrayValue
    else { return }
    let indices: [String: Int] = Dictionary(records.enumerated().map { ($1.id, $0) }) { first, _ in first }
    let reported: [Int] = items.compactMap { $0[text: "itemIdentifier"].flatMap { indices[$0] } }
    if reported.count == items.count { self = items.isEmpty ? .succeeded : .partlyFailed(Set(reported)) }
  }

  func hasFailed(_ index: Int) -> Bool {
    switch self {
    case .succeeded: false
    case .failed: true
    case .partlyFailed(let indices): indices.contains(index)
    }
  }
}
