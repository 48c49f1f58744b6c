// Gives a stage the web ACL that another stack of the configuration associates with it, so that the stage's revision carries the rules.
import APIModel
import CloudFormation
import Config
import Runtime

struct StackAssociations {
  /// By the index of the stack that declares the association.
  private var errors: [Int: [String]] = [:]
  private(set) var warnings: [String] = []

  /// - Parameter isTolerant: an association with a stage that is not served is only a warning.
  init(applyingTo stacks: inout [Result<ExpandedStack, DefinitionFileFault>], isTolerant: Bool) {
    for case (let index, .success(let stack)) in stacks.enumerated() {
      for association in stack.definition.firewall.foreignAssociations {
        let target: String = Shown.text("\(association.apiID)/\(association.stage)")
        let subject: String = "\(stack.settings.template): \(Shown.text(association.logicalID)) attaches a web ACL to \(target)"
        let waiver: String = "give that API a `web_acl` and add `values: { \"\(association.logicalID)\": ignore }` to this stack"
        // A node starts with the stored APIs of a stack that it cannot read. It would then deploy the other stage without its web ACL.
        guard stack.definition.apis.isEmpty || isTolerant else {
          errors[index, default: []].append(
            "\(subject), which is not in this stack; move the association to a template without an API, or \(waiver)")
          continue
        }
        let stages: [Stage] = StackAssociations.stages(of: stacks)
        guard let stage = stages.first(where: { $0.name == "\(association.apiID)/\(association.stage)" }),
          case .success(var owner) = stacks[stage.stack]
        else {
          let known: String = stages.isEmpty ? "" : " (there are: \(stages.prefix(10).map { Shown.text($0.name) }.joined(separator: ", ")))"
          let message: String = "\(subject), but no stack has that stage\(known); correct the id, or \(waiver)"
          if isTolerant { warnings.append(message) } else { errors[index, default: []].append(message) }
          continue
        }
        guard exchange(&owner.definition.apis[stage.api].stages[stage.index].webACL, with: association.webACL) == nil else {
          errors[index, default: []].append("\(subject), which has one already; remove one of the associations")
          continue
        }
        stacks[stage.stack] = .success(owner)
      }
    }
  }

  func check(stack index: Int) throws(CompileFault) {
    if let faults = errors[index] { throw CompileFault(faults: faults) }
  }

  /// `API/STAGE`, and the indices that lead to it.
  private typealias Stage = (name: String, stack: Int, api: Int, index: Int)

  private static func stages(of stacks: [Result<ExpandedStack, DefinitionFileFault>]) -> [Stage] {
    var result: [Stage] = []
    for case (let stackIndex, .success(let stack)) in stacks.enumerated() {
      for (apiIndex, api) in stack.definition.apis.enumerated() {
        for (index, stage) in api.stages.enumerated() { result.append(("\(api.id)/\(stage.name)", stackIndex, apiIndex, index)) }
      }
    }
    return result
  }
}
