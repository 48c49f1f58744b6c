// The second stage of a declared API that has the logical id of SAM's implicit one.
import Runtime

/// SAM overwrites such an API, so its clients call `Prod` or `$default`. Overwriting it here would remove its authorizers.
public enum SAMImplicitStage {
  /// After the API's logical id, it names the value that turns the stage on.
  public static let setting: String = ".ImplicitStage"
  /// By logical id.
  private static let names: [String: String] = ["ServerlessRestApi": "Prod", "ServerlessHttpApi": "$default"]

  public static func applies(to entry: StackOutline.Entry) -> Bool {
    guard let name = names[entry.logicalID.parts(separatedBy: ".").last ?? ""] else { return false }
    return (entry.properties["StageName"]?.stringValue ?? name) != name
  }

  /// - Parameter draft: of an API that has events.
  static func add(to draft: APIDraft, in stack: Stack) {
    let api: Resource = draft.resource
    guard api.localID == (draft.kind == .rest ? "ServerlessRestApi" : "ServerlessHttpApi"), api.written["Implicit"].isNull,
      let name = names[api.localID], let declared = draft.stages.first
    else { return }
    let difference: String =
      "its properties apply here, but at AWS, SAM ignores them because of this logical id and serves the stage \(name)"
    // These name one stage, so a second one would bypass them.
    let hasPolicy: Bool = !draft.document.root["x-amazon-apigateway-policy"].isNull
    let hasFirewall: Bool = draft.kind == .rest && stack.allResources.contains { $0.type.hasSuffix("::WebACLAssociation") }
    guard declared.name != name, stack.expansion[given: api.id + setting] == "true", !hasPolicy, !hasFirewall else {
      return api.warn(difference + "; for the same result, remove this resource and the events' references to it")
    }
    draft.stages.append(APIDraft.Stage(name: name, properties: declared.properties))
    api.warn(difference + "; both stages are served, each with its own throttles; to serve only one, set StageName to \(name)")
  }
}
