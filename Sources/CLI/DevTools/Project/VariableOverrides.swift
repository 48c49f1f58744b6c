// The file of `--env-vars`, in the format of `sam local`.
import Builds
import CloudFormation
import Functions
import Runtime

/// As with the SAM CLI, the file replaces only variables that the template declares.
struct VariableOverrides {
  private let file: String
  /// By `Parameters`, or by a function's logical id or name.
  private var sections: [String: [String: String]] = [:]
  private var used: Set<String> = []

  init(file: String?) throws(FunctionError) {
    self.file = file ?? ""
    guard let file else { return }
    let form: String = #"write {"Parameters": {"NAME": "VALUE"}, "FUNCTION": {"NAME": "VALUE"}}"#
    guard let members = try BuildFiles.document(file).objectValue else { throw FunctionError("\(file): is not a JSON object; \(form)") }
    for section in members {
      guard let variables = section.value.objectValue, variables.allSatisfy({ $0.value.objectValue == nil && $0.value.arrayValue == nil })
      else { throw FunctionError("\(file): \(Shown.text(section.name)) must map names to texts; \(form)") }
      for variable in variables {
        sections[section.name, default: [:]][variable.name] =
          variable.value.isNull ? "" : variable.value.stringValue ?? variable.value.text()
      }
    }
  }

  mutating func variables(of function: StackInventory.Entry) -> [String: String] {
    let path: [String] = function.logicalID.split(separator: ".").map(String.init)
    var result: [String: String] = [:]
    for section in ["Parameters", path.joined(separator: "/"), function.functionName ?? "", path.last ?? ""] {
      for declared in function.properties.objectValue ?? [] {
        guard let value = sections[section]?[declared.name] else { continue }
        result[declared.name] = value
        used.insert("\(section).\(declared.name)")
      }
    }
    return result
  }

  /// Call it after `variables(of:)` has seen all functions.
  var warnings: [String] {
    let unused: [String] = sections.flatMap { section in section.value.keys.map { "\(section.key).\($0)" } }.filter { !used.contains($0) }
    let list: String = unused.sorted().prefix(20).map { Shown.text($0) }.joined(separator: ", ")
    return unused.isEmpty ? [] : ["\(file): ignored, because the template declares no such variable: \(list); --env adds a variable"]
  }
}
