// The stored progress of one function's rollout. It exists until the operation on its stack ends.
import APIModel
import Runtime

struct RolloutRecord {
  static let prefix: String = "rollout/"

  private(set) var json: JSONValue

  init(json: JSONValue) { self.json = json }

  init(stack: String, function: String, from old: String, to new: String) {
    let id: String = "d-" + ControlCall.randomID(9).uppercased()
    json = ["id": .string(id), "stack": .string(stack), "function": .string(function), "from": .string(old), "to": .string(new)]
  }

  static func prefix(ofStack name: String) -> String { "\(prefix)\(name)/" }

  /// CodeDeploy's deployment id.
  var id: String { json.string("id") }
  var function: String { json.string("function") }
  var key: String { RolloutRecord.prefix(ofStack: json.string("stack")) + function }
  var oldVersion: String { json.string("from") }
  var newVersion: String { json.string("to") }
  /// An index into the steps of the `DeploymentPreference`.
  var step: Int { Int(json["step"]?.intValue ?? 0) }
  /// When the step began, in milliseconds since 1970. Nil until it has.
  var began: Int64? { json["began"]?.intValue }
  /// The id with which the step's hook reports.
  var hookID: String? { json[text: "hook_id"] }

  /// `Succeeded` or `Failed`.
  var hookStatus: String? {
    get { json[text: "hook_status"] }
    set { json[text: "hook_status"] = newValue }
  }

  var hasHookReturned: Bool {
    get { json.isTrue("hook_returned") }
    set { json[at: "hook_returned"] = .bool(newValue) }
  }

  /// Whether it is too late to stop the rollout.
  var isClosed: Bool {
    get { json.isTrue("closed") }
    set { json[at: "closed"] = .bool(newValue) }
  }

  /// Why the rollout has to be rolled back. The first reason stays.
  var failure: String? {
    get { json[text: "failure"] }
    set { json[text: "failure"] = failure ?? newValue }
  }

  /// The new version's calls, by the id of each node's counter.
  var counts: [String: CallCount] {
    get { Dictionary(json[at: "counts"].members.map { ($0.name, CallCount(json: $0.value)) }) { $1 } }
    set { json[at: "counts"] = .object(newValue.sorted { $0.key < $1.key }.map { JSONMember($0.key, $0.value.json) }) }
  }

  mutating func beginStep(atMilliseconds now: Int64, hookID: String? = nil) {
    (json[at: "began"], json[text: "hook_id"]) = (JSONValue(now), hookID)
  }

  mutating func endStep() {
    json = json.omitting(["began", "hook_id", "hook_status", "hook_returned"]).merging(["step": JSONValue(step + 1)])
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
