// Names the false `Condition` of skipped resources, and the options that decide it.
import APIModel
import Builds
import CloudFormation
import Foundation
import Runtime

struct FalseConditions {
  let options: ProjectOptions
  /// The logical ids of the resources whose condition is not false.
  let existing: Set<String>

  /// Splits a list of skipped resources into a finding for each false condition, and one for the rest.
  func split(_ finding: TemplateFinding) -> [TemplateFinding] {
    let parts: [String] = finding.message.components(separatedBy: ": ")
    guard finding.listsSkippedResources, parts.count == 2 else { return [finding] }
    var ids: [String] = parts[1].components(separatedBy: ", ")
    if case .unusedResources(let all) = finding.topic { ids = all }
    guard !existing.isSuperset(of: ids), let root = try? options.document(finding.file).root else { return [finding] }
    let groups: [String: [String]] = Dictionary(grouping: ids) { id in
      guard !existing.contains(id), nesting(of: id) == nesting(of: ids[0]) else { return "" }
      return root[at: "Resources"][at: String(id.dropFirst(nesting(of: id).count))][at: "Condition"].stringValue ?? ""
    }
    return groups.sorted { $0.key < $1.key }.map { condition, members -> TemplateFinding in
      let list: String = members.map { Shown.text($0) }.joined(separator: ", ")
      var result = TemplateFinding(finding.kind, file: finding.file, position: finding.position, message: "\(parts[0]): \(list)")
      if condition.isEmpty {
        result.topic = finding.topic == .disabledResources ? .disabledResources : .unusedResources(members)
        return result
      }
      let flags: String = inputs(of: condition, in: root, nesting: nesting(of: ids[0])).joined(separator: " or ")
      result.message = "\(parts[0].prefix { $0 != "," }), because the condition \(Shown.text(condition)) is false: \(list)"
      if !flags.isEmpty { result.message += "; change that with \(flags)" }
      return result
    }
  }

  /// `Child.` for `Child.Table`.
  private func nesting(of id: String) -> String { id.lastIndex(of: ".").map { String(id[...$0]) } ?? "" }

  private func inputs(of condition: String, in root: JSONValue, nesting: String) -> [String] {
    var words: Set<String> = []
    var pending: [String] = [condition]
    while let name = pending.popLast() {
      let found: [String] = root[at: "Conditions"][at: name].text().components(separatedBy: CharacterSet(charactersIn: "\"{}"))
      pending += found.filter { words.insert($0).inserted }
    }
    let parameters: [String] = root[at: "Parameters"].members.map(\.name).filter { words.contains($0) }
    return (words.contains("AWS::Region") ? ["--region"] : []) + parameters.map { "--parameter \(Shown.text(nesting + $0))=..." }
  }
}
