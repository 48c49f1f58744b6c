// A trigger of an uploaded function as it is stored. Every node puts these records into its catalog.
import APIModel
import Runtime

/// Unlike `FunctionTrigger`, it can be read whatever its kind and settings are.
public struct TriggerRecord {
  public static let prefix: String = "trigger/"
  static let countMax: Int = 2_000

  let id: String
  let function: String
  let qualifier: String?
  let isEnabled: Bool
  let mapping: JSONValue
  let notification: JSONValue
  let asyncSettings: JSONValue
  let sourceARN: String?
  let startingPosition: String?
  /// Null for a trigger of the configuration.
  let modified: JSONValue
  let details: JSONValue
  let tags: JSONValue

  init(json: JSONValue) {
    id = json.string("id")
    function = json.string("function")
    qualifier = json[text: "qualifier"]
    isEnabled = json.isTrue("enabled")
    mapping = json[at: "mapping"]
    notification = json[at: "notification"]
    asyncSettings = json[at: "async"]
    sourceARN = json[at: "mapping"][text: "EventSourceArn"]
    startingPosition = json[at: "mapping"][text: "StartingPosition"]
    modified = json[at: "modified"]
    details = json[at: "details"]
    tags = json[at: "details"][at: "Tags"]
  }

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
    let old: TriggerRecord = TriggerRecord(json: stored ?? [:])
    let modified: JSONValue = stored.flatMap(FunctionTrigger.init(json:)) == trigger ? old.modified : JSONValue(call.time.secondsSinceEpoch)
    return trigger.json.merging(["modified": modified, "details": old.details.merging(details)])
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
