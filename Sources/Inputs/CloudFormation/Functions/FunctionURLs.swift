// Reads the function URLs of a stack, with the permissions that admit their callers.
import APIModel
import Runtime

/// An `AWS::Lambda::Url`, or the `FunctionUrlConfig` of a SAM function.
public struct StackFunctionURL: Sendable {
  public static let type: String = "AWS::Lambda::Url"

  public let logicalID: String
  /// The ARN of the function or of its alias.
  public let function: String
  /// `AuthType`, `InvokeMode` and `Cors`.
  public let settings: JSONValue
  public let statements: [JSONValue]

  /// Names an entry of `AllowOrigins` that no browser sends.
  public static func warning(aboutCORS cors: JSONValue) -> String? {
    let idle: String? = cors[at: "AllowOrigins"].strings.first {
      $0 != "*" && $0 != "null" && (!$0.includes("://") || AllowedOrigins.hasMisplacedWildcard($0))
    }
    return idle.map { "\"\(Shown.text($0))\" in Cors.AllowOrigins allows no origin; write * or one such as https://example.com" }
  }
}

extension StackDefinition.API {
  public var isFunctionURL: Bool { document.root[FunctionURL.documentKey] != nil }
}

struct FunctionURLs {
  private(set) var urls: [StackFunctionURL] = []
  /// What serves them for a file. The Lambda API serves those of an uploaded template.
  private(set) var apis: [StackDefinition.API] = []

  /// The functions that the URLs call, in the form of an API's document.
  var mentions: [Node] { urls.map { ["uri": Node($0.function)] } }

  init(_ stack: Stack, roles: StackRoles) {
    let resources: [Resource] = stack.take(StackFunctionURL.type)
    if resources.isEmpty { return }
    let statements: [String: [JSONValue]] = FunctionURLs.statements(in: stack, roles: roles)
    var owners: [String: String] = [:]
    for resource in resources {
      guard stack.expansion[given: resource.id] != "ignore" else {
        resource.warn("the function URL is not served, as `values` says")
        continue
      }
      guard let function = FunctionURLs.target(of: resource) else {
        resource.fail("TargetFunctionArn must name a function or an alias, and Qualifier an alias")
        continue
      }
      if let other = owners.updateValue(resource.id, forKey: function), resource.doubts.isEmpty {
        resource.fail("\(Shown.text(other)) is already the URL of this function or alias")
      }
      add(resource, function: function, statements: statements[FunctionURL.qualifiedName(of: function)] ?? [])
    }
  }

  /// Adds the resources that SAM generates for `FunctionUrlConfig`.
  static func addGeneratedResources(to template: Template) {
    for (id, function) in template.resources.entries where function.type == "AWS::Serverless::Function" {
      guard !function.properties["FunctionUrlConfig"].isNull, !function.existence.isFalse else { continue }
      let given: Node = function["FunctionUrlConfig"]
      if given.isNull { continue }
      func add(_ suffix: String, _ type: String, _ properties: Node) {
        guard template.resources[id + suffix] == nil else {
          return function.fail("its URL needs the logical id \(Shown.text(id))\(suffix)")
        }
        var entry: Node = ["Type": Node(type), "Properties": properties]
        for name in ["Condition", "DeletionPolicy", "UpdateReplacePolicy"] { entry[name] = function.written[name] }
        (entry.origin, entry.doubts) = (given.origin, given.ownDoubts)
        template.add(id + suffix, entry)
      }
      let target: Node = ["Fn::GetAtt": [Node(id), function["AutoPublishAlias"].isNull ? "Arn" : "Alias"]]
      var (url, permission): (Node, Node) = (given, Node(FunctionPermission.publicURL, at: given.origin))
      (url["TargetFunctionArn"], permission["FunctionName"]) = (target, target)
      add("Url", StackFunctionURL.type, url)
      if given["AuthType"].text == "NONE" { add("UrlPublicPermissions", "AWS::Lambda::Permission", permission) }
    }
  }

  /// `Ref` and `Fn::GetAtt` of a URL.
  static func attribute(_ name: String?, of url: Resource) -> Node? {
    if name == "FunctionUrl" { return Node("https://\(url.physicalID).lambda-url.\(url.expansion.region).on.aws/") }
    return name == nil || name == "FunctionArn" ? target(of: url).map { Node($0) } : nil
  }

  /// The ARN of the function or alias. Nil if the properties name none.
  private static func target(of url: Resource) -> String? {
    guard let text = url["TargetFunctionArn"].text, url["Qualifier"].isNull || url["Qualifier"].text != nil else { return nil }
    if MissingValue.occurs(in: text) { return text }
    let parts: [String] = FunctionURL.qualifiedName(of: text).parts(separatedBy: ":")
    let aliases: [String] = (Array(parts.dropFirst()) + [url["Qualifier"].text ?? ""]).filter { !$0.isEmpty }.distinct
    guard parts.first?.isEmpty == false, aliases.count <= 1, !aliases.contains(where: { $0 == "$LATEST" || Int($0) != nil }) else {
      return nil
    }
    let own: String = "arn:\(url.expansion.partition):lambda:\(url.expansion.region):\(url.expansion.account)"
    return ([text.hasPrefix("arn:") ? text.parts(separatedBy: ":function:")[0] : own, "function", parts[0]] + aliases).joined(
      separator: ":")
  }

  /// By `NAME` or `NAME:ALIAS`. A permission with an unresolved value grants nothing.
  private static func statements(in stack: Stack, roles: StackRoles) -> [String: [JSONValue]] {
    var statements: [String: [JSONValue]] = [:]
    let known: [String] = PropertyTable.shared.sections["Lambda::Permission"]?.names ?? []
    for permission in stack.take("AWS::Lambda::Permission") where FunctionURL.concernsURL(action: permission["Action"].text ?? "") {
      let properties: Node = roles.resolved(Node(members: permission.properties.members.map { ($0.name, permission[$0.name]) }))
      if let unknown = properties.members.first(where: { !known.contains($0.name) }) {
        permission.fail(at: unknown.value, "\(Shown.text(unknown.name)) is not a known property, and ignoring it could leave a URL open")
      } else if let name = (properties.unresolved + permission.doubts).first {
        permission.warn("it grants nothing: \(stack.expansion.explanation(of: name))")
      } else {
        let (function, id): (String, String) = (properties["FunctionName"].text ?? "", permission.id.replacingAll(".", with: "-"))
        do throws(FunctionURL.Invalid) {
          let statement: JSONValue = try FunctionPermission.statement(id: id, properties.json, resource: function)
          statements[FunctionURL.qualifiedName(of: function), default: []].append(statement)
        } catch { permission.fail(error.message) }
      }
    }
    return statements
  }

  private mutating func add(_ resource: Resource, function: String, statements: [JSONValue]) {
    let given: Node = resource.select("AuthType", "InvokeMode", "Cors")
    var missing: [String] = (resource.doubts + given.unresolved + MissingValue.names(in: function)).distinct
    do throws(FunctionURL.Invalid) {
      if missing.isEmpty, try !FunctionURL(function: function, settings: given.json).requiresIAM,
        !statements.contains(where: { $0["Principal"] == "*" })
      {
        resource.warn("the URL responds with 403 until an AWS::Lambda::Permission allows \(FunctionURL.action) for the principal *")
      }
    } catch { missing = [resource.mistake(error.message)] }
    resource.expansion.demand(missing)
    if missing.isEmpty, let warning = StackFunctionURL.warning(aboutCORS: given["Cors"].json) { resource.warn(at: given["Cors"], warning) }
    let settings: JSONValue = missing.isEmpty ? given.json : ["AuthType": "AWS_IAM"]
    urls.append(StackFunctionURL(logicalID: resource.id, function: function, settings: settings, statements: statements))
    if resource.expansion.inputs.isUploaded { return }
    let root: JSONValue = FunctionURL.document(function: function, settings: settings, statements: statements, missing: missing)
    let source: DefinitionDocument = resource.origin?.document ?? resource.expansion.source
    apis.append(
      StackDefinition.API(
        logicalID: resource.id, name: FunctionURL.apiName(of: function), id: resource.physicalID, kind: .http,
        document: Origin.document(from: Node(root, at: resource.origin), source: source), stages: [StageProperties(name: "$default")],
        basePath: .ignore))
  }
}
