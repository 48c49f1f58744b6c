// What the calls on stacks read from a template without expanding it.
import APIModel
import Runtime

struct TemplateSections {
  struct Parameter {
    let type: String?
    let defaultValue: String?
    let description: String?
    let noEcho: String?

    init(json: JSONValue) {
      type = json[text: "Type"]
      defaultValue = json[at: "Default"].scalarText
      description = json[text: "Description"]
      noEcho = json[at: "NoEcho"].scalarText
    }

    var isSecret: Bool { noEcho?.lowercased() == "true" }
  }

  struct Resource {
    let type: String
    let nestedTemplate: String?

    init(json: JSONValue) {
      type = json.string("Type")
      nestedTemplate = json[at: "Properties"][text: "Location"] ?? json[at: "Properties"][text: "TemplateURL"]
    }
  }

  let description: String?
  let hasTransform: Bool
  let hasResources: Bool
  let resources: JSONValue
  let outputs: JSONValue
  private let declared: [JSONMember]

  init(json: JSONValue) {
    description = json[text: "Description"]
    hasTransform = json["Transform"] != nil
    hasResources = json["Resources"] != nil
    resources = json[at: "Resources"]
    outputs = json[at: "Outputs"]
    declared = json[at: "Parameters"].members
  }

  var parameters: [(name: String, parameter: Parameter)] { declared.map { ($0.name, Parameter(json: $0.value)) } }
}
