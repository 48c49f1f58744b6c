// Joins a CDK stack that adds routes to an API with the stack that creates the API.
import Foundation
import Runtime

/// An API is read from one template. Apart, the routes would lack its stage, authorizers and parent resources.
enum StackMerger {
  private static let sections: [String] = ["Parameters", "Conditions", "Mappings", "Resources", "Outputs"]

  /// - Returns: the templates that are left.
  static func merge(_ files: [String], in folder: String) throws -> [String] {
    var left: [String] = files
    for part in files {
      let template: JSONValue = try BuildFiles.document("\(folder)/\(part)")
      let apis: [String] = template[at: "Resources"].members.compactMap { resource in
        guard resource.value[at: "Type"].stringValue?.hasPrefix("AWS::ApiGateway") == true else { return nil }
        return ["RestApiId", "ApiId"].compactMap { resource.value[at: "Properties"][at: $0][at: "Fn::ImportValue"].stringValue }.first
      }
      for owner in left where owner != part && !apis.isEmpty {
        let main: JSONValue = try BuildFiles.document("\(folder)/\(owner)")
        guard exports(of: main).keys.contains(where: apis.contains), !collide(main, template) else { continue }
        let whole: JSONValue = joining(sections, of: template, to: main)
        try BuildFiles.write(inlining(exports(of: whole), in: whole).text(.pretty), to: "\(folder)/\(owner)")
        let lists: [String] = [owner, part].map { "\(folder)/\($0.dropLast("template.json".count))assets.json" }
        if lists.allSatisfy(BuildFiles.exists) {
          try BuildFiles.write(
            joining(["files"], of: BuildFiles.document(lists[1]), to: BuildFiles.document(lists[0])).text(), to: lists[0])
        }
        left = left[0] == part ? [owner] + left.dropFirst().filter { $0 != owner } : left.filter { $0 != part }
        break
      }
    }
    return left
  }

  private static func exports(of template: JSONValue) -> [String: JSONValue] {
    var values: [String: JSONValue] = [:]
    for output in template[at: "Outputs"].members.map(\.value) {
      if let name = output[at: "Export"][at: "Name"].stringValue { values[name] = output[at: "Value"] }
    }
    return values
  }

  /// Whether both use a name for different things. Two tables can be declared alike, but roles hold no data.
  private static func collide(_ main: JSONValue, _ part: JSONValue) -> Bool {
    sections.contains { section in
      part[at: section].members.contains { member in
        let other: JSONValue = main[at: section][at: member.name]
        guard other != .null, other[at: "Type"].stringValue?.hasPrefix("AWS::IAM::") != true else { return false }
        return section == "Outputs" ? member.value[at: "Export"] != .null : section == "Resources" || other != member.value
      }
    }
  }

  private static func joining(_ names: [String], of part: JSONValue, to main: JSONValue) -> JSONValue {
    names.reduce(main) { whole, name in
      let added: [JSONMember] = part[at: name].members.filter { main[at: name][at: $0.name] == .null }
      return added.isEmpty ? whole : whole.setting(name, .object(main[at: name].members + added))
    }
  }

  private static func inlining(_ exports: [String: JSONValue], in value: JSONValue) -> JSONValue {
    if let name = value[at: "Fn::ImportValue"].stringValue, let exported = exports[name] { return exported }
    switch value {
    case .array(let items): return .array(items.map { inlining(exports, in: $0) })
    case .object(let members): return .object(members.map { JSONMember($0.name, inlining(exports, in: $0.value)) })
    case .null, .bool, .number, .string: return value
    }
  }
}
