// Every transition of a stack, and the work of every attempt.
import Testing

@testable import ControlPlane

struct StackStatusTests {
  /// A status, and what follows it after deploy, delete, succeed, fail and abandon.
  private static let table = """
    REVIEW_IN_PROGRESS          CREATE_IN_PROGRESS DELETE_IN_PROGRESS - - -
    CREATE_COMPLETE             UPDATE_IN_PROGRESS DELETE_IN_PROGRESS - - -
    CREATE_FAILED               UPDATE_IN_PROGRESS DELETE_IN_PROGRESS - - -
    UPDATE_COMPLETE             UPDATE_IN_PROGRESS DELETE_IN_PROGRESS - - -
    UPDATE_FAILED               UPDATE_IN_PROGRESS DELETE_IN_PROGRESS - - -
    UPDATE_ROLLBACK_COMPLETE    UPDATE_IN_PROGRESS DELETE_IN_PROGRESS - - -
    UPDATE_ROLLBACK_FAILED      UPDATE_IN_PROGRESS DELETE_IN_PROGRESS - - -
    ROLLBACK_COMPLETE           -                  DELETE_IN_PROGRESS - - -
    ROLLBACK_FAILED             -                  DELETE_IN_PROGRESS - - -
    DELETE_FAILED               -                  DELETE_IN_PROGRESS - - -
    DELETE_COMPLETE             -                  -                  - - -
    CREATE_IN_PROGRESS          - - CREATE_COMPLETE          ROLLBACK_IN_PROGRESS        CREATE_FAILED
    ROLLBACK_IN_PROGRESS        - - ROLLBACK_COMPLETE        ROLLBACK_FAILED             CREATE_FAILED
    UPDATE_IN_PROGRESS          - - UPDATE_COMPLETE          UPDATE_ROLLBACK_IN_PROGRESS UPDATE_FAILED
    UPDATE_ROLLBACK_IN_PROGRESS - - UPDATE_ROLLBACK_COMPLETE UPDATE_ROLLBACK_FAILED      UPDATE_FAILED
    DELETE_IN_PROGRESS          - - DELETE_COMPLETE          DELETE_FAILED               DELETE_FAILED
    """

  @Test(arguments: StackStatus.allCases) func eachEventLeadsWhereTheTableSays(_ status: StackStatus) {
    let rows = Self.table.split(separator: "\n").map { $0.split(separator: " ").map(String.init) }
    let found = [status.rawValue] + StackStatus.Event.allCases.map { status.after($0)?.rawValue ?? "-" }
    #expect(rows.first { $0[0] == status.rawValue } == found)
    #expect(status.hasFailed == status.rawValue.hasSuffix("_FAILED"))
  }

  @Test func onlyAnUncommittedDeploymentIsRolledBackAfterTheLastAttempt() {
    let rows: [(StackStatus, Bool, [StackStatus.Work])] = [
      (.createInProgress, false, [.deploy, .beginRollback]), (.updateInProgress, false, [.deploy, .beginRollback]),
      (.createInProgress, true, [.cleanUp, .abandon]), (.updateInProgress, true, [.cleanUp, .abandon]),
      (.rollbackInProgress, false, [.rollBack, .abandon]), (.updateRollbackInProgress, false, [.rollBack, .abandon]),
      (.deleteInProgress, false, [.delete, .abandon]), (.updateComplete, false, [.abandon, .abandon]),
    ]
    for (status, isCommitted, expected) in rows {
      #expect([12, 13].map { status.work(attempt: $0, isCommitted: isCommitted) } == expected)
    }
  }
}
