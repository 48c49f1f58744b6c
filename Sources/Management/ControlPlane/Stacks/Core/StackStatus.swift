// The states of a stack, the transitions between them, and what an attempt does in each.

enum StackStatus: String, CaseIterable, JSONMemberValue {
  case reviewInProgress = "REVIEW_IN_PROGRESS"
  case createInProgress = "CREATE_IN_PROGRESS"
  case createComplete = "CREATE_COMPLETE"
  case createFailed = "CREATE_FAILED"
  case rollbackInProgress = "ROLLBACK_IN_PROGRESS"
  case rollbackComplete = "ROLLBACK_COMPLETE"
  case rollbackFailed = "ROLLBACK_FAILED"
  case updateInProgress = "UPDATE_IN_PROGRESS"
  case updateComplete = "UPDATE_COMPLETE"
  case updateFailed = "UPDATE_FAILED"
  case updateRollbackInProgress = "UPDATE_ROLLBACK_IN_PROGRESS"
  case updateRollbackComplete = "UPDATE_ROLLBACK_COMPLETE"
  case updateRollbackFailed = "UPDATE_ROLLBACK_FAILED"
  case deleteInProgress = "DELETE_IN_PROGRESS"
  case deleteComplete = "DELETE_COMPLETE"
  case deleteFailed = "DELETE_FAILED"

  enum Event: CaseIterable {
    /// A call begins an operation.
    case deploy, delete
    /// The outcome of a deployment, a rollback or a deletion.
    case succeed, fail
    /// The operation stops halfway, without a rollback.
    case abandon
  }

  enum Work {
    case deploy, cleanUp, rollBack, delete
    /// After too many attempts.
    case beginRollback, abandon
  }

  /// Of one phase. Only attempts that could be stored count, so an operation outlasts any time without a leader.
  static let attemptsMax: Int = 12

  var isBusy: Bool { after(.succeed) != nil }
  /// Whether an operation has stopped halfway, so that the record does not tell what is deployed.
  var hasFailed: Bool { [.createFailed, .rollbackFailed, .updateFailed, .updateRollbackFailed, .deleteFailed].contains(self) }

  /// Nil if the event is not allowed in this state.
  func after(_ event: Event) -> StackStatus? {
    let next: [Event: StackStatus] =
      switch self {
      case .reviewInProgress: [.deploy: .createInProgress, .delete: .deleteInProgress]
      case .createInProgress: [.succeed: .createComplete, .fail: .rollbackInProgress, .abandon: .createFailed]
      case .rollbackInProgress: [.succeed: .rollbackComplete, .fail: .rollbackFailed, .abandon: .createFailed]
      case .updateInProgress: [.succeed: .updateComplete, .fail: .updateRollbackInProgress, .abandon: .updateFailed]
      case .updateRollbackInProgress: [.succeed: .updateRollbackComplete, .fail: .updateRollbackFailed, .abandon: .updateFailed]
      case .deleteInProgress: [.succeed: .deleteComplete, .fail: .deleteFailed, .abandon: .deleteFailed]
      case .createComplete, .createFailed, .updateComplete, .updateFailed, .updateRollbackComplete, .updateRollbackFailed:
        [.deploy: .updateInProgress, .delete: .deleteInProgress]
      case .rollbackComplete, .rollbackFailed, .deleteFailed: [.delete: .deleteInProgress]
      case .deleteComplete: [:]
      }
    return next[event]
  }

  /// - Parameters:
  ///   - attempt: counted from 1 in each phase.
  ///   - isCommitted: whether the new template has been stored. After that, a deployment is never rolled back.
  func work(attempt: Int, isCommitted: Bool) -> Work {
    let isDeploying: Bool = self == .createInProgress || self == .updateInProgress
    guard attempt <= StackStatus.attemptsMax, isBusy else { return isDeploying && !isCommitted ? .beginRollback : .abandon }
    if isDeploying { return isCommitted ? .cleanUp : .deploy }
    return self == .deleteInProgress ? .delete : .rollBack
  }
}

/// What an event reports about one resource of a stack.
enum ResourceStatus: String, JSONMemberValue {
  case createInProgress = "CREATE_IN_PROGRESS"
  case createComplete = "CREATE_COMPLETE"
  case createFailed = "CREATE_FAILED"
  case updateInProgress = "UPDATE_IN_PROGRESS"
  case updateComplete = "UPDATE_COMPLETE"
  case updateFailed = "UPDATE_FAILED"
  case updateRollbackInProgress = "UPDATE_ROLLBACK_IN_PROGRESS"
  case updateRollbackComplete = "UPDATE_ROLLBACK_COMPLETE"
  case deleteComplete = "DELETE_COMPLETE"
  case deleteFailed = "DELETE_FAILED"
  case deleteSkipped = "DELETE_SKIPPED"
  case importComplete = "IMPORT_COMPLETE"
}
