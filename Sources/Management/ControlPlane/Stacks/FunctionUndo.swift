// Undoes a stack's changes to a function part by part. A rollout takes long, and what others change meanwhile must stay, such as a
// revoked permission.
import APIModel
import Runtime

enum FunctionUndo {
  /// In the `old` of an `UndoStep`: the parts that the operation has changed.
  private static let member: String = "_changed"
  /// Each entry of these is a part. So is every other member of the record.
  private static let tables: Set<String> = ["versions", "aliases", "policies", "provisioned", "urls"]

  /// Adds a change to the step, which `transaction` must have.
  static func note(_ step: UndoStep, new: JSONValue, stack: String, in transaction: RecordTransaction) throws {
    guard var stored = try transaction.read(step.key(inStack: stack), as: UndoStep.Stored.self) else { return }
    let known: Set<String> = Set(stored.old[at: member].strings)
    let all: Set<String> = known.union(differences(step.old, new).map { $0.joined(separator: " ") })
    stored.old[at: member] = JSONValue(strings: all.sorted())
    if all != known { transaction.write(step.key(inStack: stack), stored.json) }
  }

  static func restore(_ old: JSONValue, over current: JSONValue?) -> JSONValue {
    var result: JSONValue = old.omitting([member])
    guard let current, old[member] != nil else { return result }
    // The number of a version is never used again.
    let own: Set<String> = Set(old[at: member].strings).subtracting(["published"])
    for path in differences(result, current) where !own.contains(path.joined(separator: " ")) {
      if path.count == 1 {
        result[at: path[0]] = current[at: path[0]]
      } else {
        result[at: path[0]][at: path[1]] = current[at: path[0]][at: path[1]]
      }
    }
    var record: FunctionRecord = FunctionRecord(json: result)
    for number in record.aliasedVersions where record.versions[number] == nil {
      record.versions[number] = FunctionRecord(json: current).versions[number] ?? FunctionRecord(json: old).versions[number]
    }
    func rank(_ number: String) -> Int { Int(number) ?? 0 }
    record.versions = NamedValues(record.versions.sorted { rank($0.name) < rank($1.name) }.map { ($0.name, $0.value) })
    return record.json
  }

  private static func differences(_ left: JSONValue, _ right: JSONValue) -> [[String]] {
    func names(_ left: JSONValue, _ right: JSONValue) -> [String] {
      let sides: [[String: JSONValue]] = [left, right].map { side in Dictionary(side.members.map { ($0.name, $0.value) }) { $1 } }
      return Set(sides[0].keys).union(sides[1].keys).filter { sides[0][$0] != sides[1][$0] }.sorted()
    }
    return names(left, right).flatMap { name in
      tables.contains(name) ? names(left[at: name], right[at: name]).map { [name, $0] } : [[name]]
    }
  }
}
