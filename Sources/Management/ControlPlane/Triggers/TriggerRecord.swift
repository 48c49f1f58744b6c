// A trigger of an uploaded function as it is stored. Every node puts these records into its catalog.
import APIModel
import Runtime

public enum TriggerRecord {
  public static let prefix: String = "trigger/"
  static let countMax: Int = 2_000

  static func key(_ id: String) -> String { prefix + id }

  static func read(_ id: String, in reader: any RecordReader) throws -> FunctionTrigger? {
    try reader.read(key(id)).flatMap(FunctionTrigger.init(json:))
  }

  /// - Parameter stored: the present record. Its `details`, such as tags, stay.
  /// - Parameter details: what a management API shows besides the trigger.
  static func json(_ trigger: FunctionTrigger, over stored: JSONValue?, details: JSONValue = [:], _ call: ControlCall) throws -> JSONValue {
    guard stored != nil || call.store.count(prefix: prefix) < countMax else {
      throw ControlError.limitExceeded("There are at most \(countMax) mappings, schedules and other triggers.")
    }
    let old: JSONValue = stored ?? [:]
    let modified: JSONValue = FunctionTrigger(json: old) == trigger ? old[at: "modified"] : JSONValue(call.time.secondsSinceEpoch)
    return trigger.json.merging(["modified": modified, "details": old[at: "details"].merging(details)])
  }

  /// The node reads a source with the permissions of the key that deployed the function. No key with fewer may choose the source.
  static func requireAuthor(_ deployer: Deployer, of function: FunctionRecord?, named name: String) throws {
    let use: GrantUse = GrantUse(.awsCredentials)
    guard function?.author?.keyID != deployer.keyID, !deployer.allows(use) else { return }
    throw deployer.refusal(to: "change the sources or destinations of \(Shown.text(name)), which it has not deployed", needs: [use])
  }

  static func write(_ trigger: FunctionTrigger, details: JSONValue = [:], in transaction: RecordTransaction, _ call: ControlCall) throws {
    transaction.write(key(trigger.id), try json(trigger, over: transaction.read(key(trigger.id)), details: details, call))
  }
}
