// The stored progress of one function's rollout. It exists until the operation on its stack ends.
import APIModel
import Runtime

struct RolloutRecord: JSONRecord {
  enum HookStatus: String, JSONMemberValue {
    case succeeded = "Succeeded"
    case failed = "Failed"
  }

  static let prefix: String = "rollout/"

  /// CodeDeploy's deployment id.
  var id: String = ""
  var stack: String = ""
  var function: String = ""
  var oldVersion: String = ""
  var newVersion: String = ""
  /// An index into the steps of the `DeploymentPreference`.
  var step: Int = 0
  /// When the step began, in milliseconds since 1970. Nil until it has.
  var began: Int64?
  /// The id with which the step's hook reports.
  var hookID: String?
  var hookStatus: HookStatus?
  var hasHookReturned: Bool?
  /// Whether it is too late to stop the rollout.
  var isClosed: Bool = false
  /// Why the rollout has to be rolled back.
  var failure: String?
  /// The new version's calls, by the id of each node's counter.
  var counts: [String: CallCount] = [:]
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("id", &id)
    map("stack", &stack)
    map("function", &function)
    map("from", &oldVersion)
    map("to", &newVersion)
    map("step", &step)
    map("began", &began)
    map("hook_id", &hookID)
    map("hook_status", &hookStatus)
    map("hook_returned", &hasHookReturned)
    map("closed", &isClosed)
    map("failure", &failure)
    map("counts", &counts)
  }
}

extension CallCount: JSONMemberValue {
  static func decoded(from json: JSONValue) -> CallCount? { CallCount(json: json) }
}

extension RolloutRecord {
  init(stack: String, function: String, from old: String, to new: String) {
    self.init(json: [:])
    id = "d-" + ControlCall.randomID(9).uppercased()
    self.stack = stack
    self.function = function
    oldVersion = old
    newVersion = new
  }

  static func prefix(ofStack name: String) -> String { "\(prefix)\(name)/" }

  var key: String { RolloutRecord.prefix(ofStack: stack) + function }

  /// The first reason stays.
  mutating func fail(_ reason: String) { failure = failure ?? reason }

  mutating func beginStep(atMilliseconds now: Int64, hookID: String? = nil) {
    began = now
    self.hookID = hookID
  }

  mutating func endStep() {
    step += 1
    began = nil
    hookID = nil
    hookStatus = nil
    hasHookReturned = nil
  }

  /// Changes the record as it is stored now, and returns the result.
  @discardableResult
  func change(in store: RecordStore, _ edit: (inout RolloutRecord) throws -> Void) throws -> RolloutRecord {
    try store.change(key) { transaction in
      guard var record = try transaction.read(key).map(RolloutRecord.init(json:)), record.id == id else {
        throw ControlError(400, "DeploymentAlreadyCompletedException", "The deployment \(id) has ended.")
      }
      try edit(&record)
      transaction.write(key, record.json)
      return record
    }
  }
}
