// Gives the log collector the settings of log groups from the record store.
import APIModel
import ControlPlane
import Logs
import Runtime

public struct StoredLogGroups: LogGroupSettings {
  private let records: RecordStore

  public init(_ records: RecordStore) { self.records = records }

  public func observe(_ onChange: @escaping @Sendable () -> Void) {
    records.observe(prefixes: [LogGroupRecord.prefix]) { _, done in
      onChange()
      done()
    }
  }

  public func obsolescenceTest(now: UInt64, declared: StackLogGroups) throws -> (LogStreamSummary) -> Bool {
    var rules: [String: LogGroupRecord] = Dictionary(try LogGroupRecord.all(in: records).map { ($0.name, $0) }) { $1 }
    for name in declared.groups.keys { rules[name] = try LogGroupRecord.read(name, in: records).completed(by: declared) }
    return { rules[$0.group]?.isObsolete($0, now: now) ?? false }
  }

  public func accessLogGroup(api: String, stage: String) -> String? {
    let arn: String? = (try? records.read(RecordKey.stage(api, stage)))?[at: "accessLogSettings"][text: "destinationArn"]
    return arn.flatMap(LogGroupDefinition.name(inARN:))
  }
}
