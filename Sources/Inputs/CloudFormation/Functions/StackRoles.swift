// Collects the execution roles of a stack's functions from SAM's `Policies` and from `AWS::IAM::*` resources.
import APIModel
import Runtime

struct StackRoles {
  private let expansion: Expansion
  /// The roles that the template declares, by the text that their `Ref` or their ARN evaluates to.
  private var declared: [String: Resource] = [:]
  /// `AWS::IAM::ManagedPolicy` by the text that its `Ref` evaluates to.
  private var managed: [String: Resource] = [:]
  /// The policies that attach themselves to roles, by the text with which they name the role.
  private var attached: [String: [Resource]] = [:]
  /// The ARNs that stand for the markers `Role.Arn`.
  private var arns: [String: String] = [:]

  init(_ stack: Stack) {
    expansion = stack.expansion
    for resource in stack.allResources where !resource.existence.isFalse {
      switch resource.type {
      case "AWS::IAM::Role":
        for text in references(to: resource.id) + names(of: resource) { declared[text] = resource }
        arns[resource.id + ".Arn"] = arn(ofRole: name(of: resource))
      case "AWS::IAM::Policy", "AWS::IAM::ManagedPolicy", "AWS::IAM::RolePolicy":
        for text in references(to: resource.id) + [MissingValue.marker(resource.id + ".PolicyArn")] { managed[text] = resource }
        for role in (resource["Roles"].items + resource["RoleName"].items).compactMap(\.text) {
          attached[role, default: []].append(resource)
        }
      case "AWS::Serverless::Function": arns[resource.id + "Role.Arn"] = arn(ofRole: generatedName(resource.id + "Role"))
      case _: break
      }
    }
    reportForeignPolicies(stack)
  }

  /// A policy has no effect on a role outside its stack. That is refused for a denial. A grant may be meant for a role at AWS.
  private func reportForeignPolicies(_ stack: Stack) {
    if attached.isEmpty { return }
    var own: Set<String> = Set(declared.keys)
    for resource in stack.allResources {
      if resource.type.hasPrefix("AWS::Serverless::") { own.formUnion(references(to: resource.id + "Role")) }
      // In a file, a function brings its stack's policies to any role that it runs as.
      guard resource.isFunction, !expansion.inputs.isUploaded, let arn = resource["Role"].knownText else { continue }
      own.insert(arn.parts(separatedBy: "/").last ?? arn)
    }
    for role in attached.keys.sorted() where !own.contains(role) {
      for policy in attached[role] ?? [] where expansion.charge(policy["PolicyDocument"].weight, at: policy.origin) {
        guard let part = relevantPart(of: resolved(policy["PolicyDocument"]), for: policy) else { continue }
        let reason: String = "the policy has no effect on \(Shown.text(role)), a role outside this stack; move it to the role's stack"
        let denies: Bool = part["Statement"].items.contains { $0["Effect"].text != "Allow" }
        guard denies, expansion[given: policy.id] == nil else {
          policy.warn(reason)
          continue
        }
        if expansion.inputs.isUploaded {
          policy.fail("\(reason), or do without it with the stack tag existing:\(Shown.text(policy.id))=ignore")
        } else {
          expansion.reportUnsupported(policy.id, at: policy.origin, "\(Shown.text(policy.id)): \(reason)")
        }
      }
    }
  }

  /// The document with the ARNs of this stack's roles filled into its resource policy.
  func resolvingPolicy(in document: Node) -> Node {
    let key: String = "x-amazon-apigateway-policy"
    guard !document[key].isNull else { return document }
    var result: Node = document
    result[key] = resolved(document[key])
    return result
  }

  /// The role of a function, and the unresolved names that keep the function from running.
  func role(of function: Resource) -> (role: ExecutionRole, unresolved: [String]) {
    let given: String? = function["Role"].text
    var documents: [Node] = []
    var names: [String] = []
    var references: [String]
    var role: ExecutionRole
    if let given, let resource = declared[given] {
      role = ExecutionRole(name: name(of: resource))
      role.arn = arnAtAWS(resource.id)
      references = self.references(to: resource.id) + self.names(of: resource)
      documents = resource["Policies"].items.map { $0["PolicyDocument"] }
      names = resource["ManagedPolicyArns"].items.compactMap(\.text)
      resource.isUsed = true
      warnOfBoundary(resource)
    } else if let arn = function["Role"].knownText {
      role = ExecutionRole(name: arn.parts(separatedBy: "/").last ?? arn)
      role.arn = arn.hasPrefix("arn:") ? arn : nil
      references = [role.name]
    } else {
      role = ExecutionRole(name: generatedName(function.id + "Role"))
      role.arn = arnAtAWS(function.id + "Role")
      references = self.references(to: function.id + "Role")
      // SAM's policy templates, such as DynamoDBCrudPolicy, grant nothing that the gateway checks.
      let policies: [Node] = given == nil ? function["Policies"].items : []
      (documents, names) = (policies.filter { !$0["Statement"].isNull }, policies.compactMap(\.string))
      warnOfBoundary(function)
    }
    for policy in references.distinct.flatMap({ attached[$0] ?? [] }) + names.compactMap({ managed[$0] }) {
      policy.isUsed = true
      var document: Node = policy["PolicyDocument"]
      document.doubts += policy.existence.doubts
      documents.append(document)
    }
    role.managedPolicies = names.filter { managed[$0] == nil && !MissingValue.occurs(in: $0) }.compactMap {
      $0.parts(separatedBy: "/").last
    }
    var unresolved: [String] = []
    for document in documents where expansion.charge(document.weight, at: document.origin) {
      guard let policy = relevantPart(of: resolved(document), for: function) else { continue }
      if let (path, message) = expansion.inputs.checkPolicy(policy.json) {
        let place: Node = path.reduce(policy) { node, step in
          let child: Node = Int(step).flatMap { node.isList && node.items.indices.contains($0) ? node.items[$0] : nil } ?? node[step]
          return child.origin == nil ? node : child
        }
        unresolved.append(function.mistake(at: place, "a policy of its role: \(message)"))
      }
      role.documents.append(policy.json.text())
    }
    return (role, unresolved)
  }

  /// The statements that can concern `execute-api`, or nil if there are none. What is unresolved never grants and always denies.
  private func relevantPart(of written: Node, for function: Resource) -> Node? {
    let document: Node = written.knownText.flatMap { try? JSONValue.parse($0) }.map { Node($0, at: written.origin) } ?? written
    let statements: [Node] = document["Statement"].items.compactMap { statement in
      let actions: [String] = statement["Action"].items.compactMap(\.text).map { $0.lowercased() }
      let isRelevant: Bool = actions.contains { $0.hasPrefix("execute-api:") || $0.prefix { $0 != ":" }.contains("*") }
      // A denial whose actions are not known may be about anything.
      let isVague: Bool = statement["Effect"].text == "Deny" && (actions.isEmpty || !statement["Action"].unresolved.isEmpty)
      guard isRelevant || isVague || !statement["NotAction"].isNull else { return urlPart(of: statement, actions, doubts: document.doubts) }
      guard let name = (statement.unresolved + document.doubts).first else { return statement }
      let isDenial: Bool = statement["Effect"].text != "Allow"
      function.warn(
        at: statement, "a statement of its role \(isDenial ? "denies all API calls" : "grants nothing"): \(expansion.explanation(of: name))"
      )
      return isDenial ? ["Effect": "Deny", "Action": "*", "Resource": "*"] : nil
    }
    return statements.isEmpty
      ? nil : Node(members: [("Version", document["Version"]), ("Statement", Node(statements, at: document.origin))], at: document.origin)
  }

  /// The same for a statement that can concern only function URLs.
  private func urlPart(of statement: Node, _ actions: [String], doubts: [String]) -> Node? {
    guard actions.contains(where: { FunctionURL.concernsURL(action: $0) || $0.hasPrefix("lambda:") && $0.contains(where: "*?".contains) })
    else { return nil }
    if statement.unresolved.isEmpty && doubts.isEmpty { return statement }
    return statement["Effect"].text == "Allow" ? nil : ["Effect": "Deny", "Action": statement["Action"], "Resource": "*"]
  }

  private func warnOfBoundary(_ resource: Resource) {
    guard !resource["PermissionsBoundary"].isNull else { return }
    resource.warn(at: resource["PermissionsBoundary"], "the permissions boundary is not applied; the role's policies decide alone")
  }

  /// With the ARNs of this stack's roles filled in.
  func resolved(_ policy: Node) -> Node { policy.mapStrings { text, _ in text.replacingSpans("<missing:", ">") { arns[$0] } } }

  private func references(to id: String) -> [String] { [id, id + ".Arn"].map { expansion[given: $0] ?? MissingValue.marker($0) } }

  /// The roles of an uploaded template are created on the gateway, and perhaps in its companion too.
  private func arnAtAWS(_ id: String) -> String? {
    expansion.inputs.isUploaded && companionName(id) == nil ? nil : expansion[given: id + ".Arn"] ?? expansion.inputs.roleARNs[id]
  }

  private func name(of role: Resource) -> String { companionName(role.id) ?? role["RoleName"].knownText ?? generatedName(role.id) }

  /// A policy may repeat the `RoleName` that a companion has replaced.
  private func names(of role: Resource) -> [String] { [name(of: role), role["RoleName"].knownText].compactMap { $0 } }

  private func companionName(_ id: String) -> String? { expansion.inputs.companionRoles == nil ? nil : expansion[given: id] }

  private func generatedName(_ id: String) -> String {
    companionName(id) ?? "\(expansion.inputs.stackName)-\(id)\(expansion[given: id + ".NameSuffix"] ?? "")"
  }

  private func arn(ofRole name: String) -> String { "arn:aws:iam::\(expansion.account):role/\(name)" }
}
