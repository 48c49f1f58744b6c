// The replicated settings of a log group. A group without a record exists as long as a node has events of it.
import APIModel
import ControlPlane
import Logs
import Runtime

struct LogGroupRecord: Sendable {
  static let prefix: String = "loggroup/"
  static let countMax: Int = 10_000
  static let tagsMax: Int = 50
  static let dayMilliseconds: UInt64 = 86_400_000
  /// How long a deletion is remembered for nodes that were down.
  static let deletionMilliseconds: UInt64 = 30 * dayMilliseconds

  /// Has `logGroupName`, `creationTime` unless the group is deleted, and perhaps `retentionInDays`, `tags` and `deletionTime`.
  var json: JSONValue

  var name: String { json[text: "logGroupName"] ?? "" }
  var exists: Bool { json["creationTime"] != nil }
  var deletionTime: UInt64? { json["deletionTime"]?.intValue.map { UInt64(clamping: $0) } }

  static func key(_ name: String) -> String { RecordKey.logGroup(name) }

  static func read(_ name: String, in records: some RecordReader) throws -> LogGroupRecord {
    LogGroupRecord(json: try records.read(key(name)) ?? ["logGroupName": .string(name)])
  }

  static func all(in records: some RecordReader) throws -> [LogGroupRecord] { try records.readAll(prefix: prefix).map(LogGroupRecord.init) }

  /// Adds what a stack's template declares. A retention that was set through the API has precedence.
  func completed(by declared: StackLogGroups) -> LogGroupRecord {
    guard let group = declared.groups[name] else { return self }
    var defaults: JSONValue = ["creationTime": 0]
    if let days = group.retentionDays { defaults[at: "retentionInDays"] = JSONValue(days) }
    return LogGroupRecord(json: defaults.merging(json))
  }

  /// The time before which events have expired.
  func retainedFrom(now: UInt64) -> UInt64 {
    json["retentionInDays"]?.intValue.map { now - min(now, UInt64(clamping: $0) * LogGroupRecord.dayMilliseconds) } ?? 0
  }

  func isObsolete(_ block: LogStreamSummary, now: UInt64) -> Bool {
    deletionTime.map { block.created <= $0 } == true || (block.times?.upperBound ?? block.created) < retainedFrom(now: now)
  }
}
