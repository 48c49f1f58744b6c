// Translates the functions of a `serverless.yml`, with their layers, their roles and the resources that their events create.
import Runtime

struct ServerlessFunctions {
  private static let sharedRole: String = "IamRoleLambdaExecution"
  /// The options of `custom.esbuild` and `build.esbuild` that are passed on.
  private static let bundlerOptions: [String] = [
    "minify", "sourcemap", "target", "format", "external", "exclude", "packages", "loader", "banner", "mainFields", "keepNames", "tsconfig",
    "alias", "define", "inject",
  ]

  let service: ServerlessService

  private var expansion: Expansion { service.expansion }
  private var provider: Node { service.provider }
  private var custom: Node { service.root["custom"] }

  func add(events: [ServerlessService.Event]) {
    for (name, layer) in service.root["layers"].members {
      let content: Node = layer["package"]["artifact"].or(layer["path"])
      let properties: Node = ["Content": content, "LayerName": layer["name"].or(Node(name))]
      service.add(ServerlessNames.normalized(name) + "LambdaLayer", "Lambda::LayerVersion", at: layer, properties)
    }
    var statements: [Node] = provider["iam"]["role"]["statements"].or(provider["iamRoleStatements"]).items
    if events.contains(where: { $0.type == "websocket" }) {
      let connections: Node = Node("arn:\(expansion.partition):execute-api:*:*:*/@connections/*")
      statements.append(["Effect": "Allow", "Action": "execute-api:ManageConnections", "Resource": connections])
    }
    for (name, function) in service.functions.entries where function.isMap && !expansion.isRefused {
      add(name, function, role: role(of: name, function, shared: statements))
    }
    for event in events where !["http", "httpApi", "websocket"].contains(event.type) { addSource(of: event) }
    let followsAll: Bool = service.functions.entries.allSatisfy { isBundled($0.value) || onlyAddsToPython($0.value) }
    let packages: [Node] = [service.root["package"]] + service.functions.entries.map { $0.value["package"] }
    for settings in packages where settings.isMap { _ = service.keys.check(settings, as: .packaging) }
    if let patterns = packages.map({ $0["patterns"].or($0["exclude"]).or($0["include"]) }).first(where: { !$0.isNull }), !followsAll {
      let effect: String = "so other functions can read files of the service that a deployment leaves out"
      expansion.warn(at: patterns.origin, "the patterns of `package` exclude files only from Node.js bundles and Go programs, \(effect)")
    }
  }

  private func onlyAddsToPython(_ function: Node) -> Bool {
    let isPython: Bool = function["runtime"].or(provider["runtime"]).text?.hasPrefix("python") == true
    let hasExcludeList: Bool = !service.root["package"]["exclude"].or(function["package"]["exclude"]).isNull
    let onlyIncludes: Bool = !hasExcludeList && patterns(of: function).allSatisfy { $0.knownText?.hasPrefix("!") == false }
    return isPython && onlyIncludes && function["module"].isNull
  }

  private func isBundled(_ function: Node) -> Bool {
    let runtime: String = function["runtime"].or(provider["runtime"]).text ?? "nodejs"
    guard runtime.hasPrefix("nodejs") else { return patternsApplyToGo(function, runtime: runtime) }
    if service.plugins.bundles || service.root["build"]["esbuild"].isMap { return true }
    let module: String = (function["handler"].text ?? "").parts(separatedBy: ".").dropLast().joined(separator: ".")
    func exists(_ suffix: String) -> Bool { expansion.inputs.exists(Expansion.path(module + suffix, besides: expansion.source.file)) }
    return [".ts", ".mts", ".cts", ".tsx"].contains(where: exists) && ![".js", ".mjs", ".cjs"].contains(where: exists)
  }

  /// A prebuilt program may run from the whole folder, and a list that only excludes adds no file to a compiled one.
  private func patternsApplyToGo(_ function: Node, runtime: String) -> Bool {
    func exists(_ name: String) -> Bool { expansion.inputs.exists(Expansion.path(name, besides: expansion.source.file)) }
    let isGo: Bool = runtime == "go1.x" || runtime.hasPrefix("provided") && exists("go.mod")
    let isPrebuilt: Bool = exists("bootstrap") || function["handler"].text.map(exists) == true
    return isGo && !isPrebuilt && patterns(of: function).contains { $0.text?.hasPrefix("!") == false }
  }

  private func add(_ name: String, _ function: Node, role: Node) {
    func setting(_ key: String) -> Node { function[key].or(provider[key]) }
    let id: String = ServerlessSummary.logicalID(ofFunction: name)
    // The plug-ins for Go and Rust have runtime names of their own.
    let runtime: Node = ["go", "rust"].contains(setting("runtime").text) ? "provided.al2023" : setting("runtime").or("nodejs20.x")
    let artifact: Node = function["package"]["artifact"].or(service.root["package"]["artifact"])
    // The packages of that layer are installed for the function itself.
    let layers: [Node] = setting("layers").items.filter { $0["Ref"].text != "PythonRequirementsLambdaLayer" }
    var properties: Node = [
      "FunctionName": function["name"].or(Node("\(service.name)-\(service.stage)-\(name)")), "Handler": function["handler"],
      "Runtime": runtime, "Code": artifact.or(function["module"]).or(Node(".", at: function.origin)), "Role": role, "Layers": Node(layers),
      "MemorySize": setting("memorySize").or("1024"), "Timeout": setting("timeout").or("6"),
      "ReservedConcurrentExecutions": function["reservedConcurrency"], "Environment": ["Variables": environment(of: function)],
    ]
    let image: ServerlessImage? = function["image"].isNull ? nil : ServerlessImage(image: function["image"], provider: provider)
    image?.apply(to: &properties)
    if !function["capacityProvider"].isNull {
      let calls: Node = function["capacityProvider"].isMap ? function["capacityProvider"]["maxConcurrency"] : .null
      let instances: Node = ["CapacityProviderArn": "unused", "PerExecutionEnvironmentMaxConcurrency": calls]
      properties["CapacityProviderConfig"] = ["LambdaManagedInstancesCapacityProviderConfig": instances]
    }
    if function["snapStart"].text == "true" { properties["SnapStart"] = ["ApplyOn": "PublishedVersions"] }
    if !function["onError"].isNull { properties["DeadLetterConfig"] = ["TargetArn": function["onError"]] }
    properties["EphemeralStorage"]["Size"] = function["ephemeralStorageSize"]
    for key in ["logFormat", "applicationLogLevel", "systemLogLevel"] {
      properties["LoggingConfig"][ServerlessNames.capitalized(key)] = function["logs"][key].or(provider["logs"]["lambda"][key])
    }
    let metadata: Node = artifact.isNull ? build(function, runtime: runtime.text ?? "") : .null
    service.add(id, "Lambda::Function", at: function, properties, metadata: image?.metadata ?? metadata)
    ServerlessDestinations(service: service).add(name, function, reference: ["Ref": Node(id)])
    ServerlessURL(service: service, url: function["url"]).add(to: id)
    for key in ["condition", "provisionedConcurrency"] where !function[key].isNull {
      expansion.warn(at: function[key].origin, "`\(key)` of the function \(Shown.text(name)) has no effect here")
    }
  }

  private func environment(of function: Node) -> Node {
    var all: OrderedMap<Node> = OrderedMap()
    let (include, exclude): (Node, Node) = (custom["dotenv"]["include"], custom["dotenv"]["exclude"])
    for (name, _) in service.plugins.has("dotenv-plugin") ? service.variables.dotEnv.entries : [] {
      // Lambda reserves the names of AWS's credentials, and a `.env` file often has them for the deployment.
      guard !["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_PROFILE"].contains(name),
        include.isList ? include.items.contains(where: { $0.text == name }) : !exclude.items.contains(where: { $0.text == name })
      else { continue }
      all.set(name, Node(service.variables.environment(name) ?? ""))
    }
    let sections: [Node] = [provider["environment"], function["environment"]]
    for (name, value) in sections.flatMap(\.members) { all.set(name, value) }
    var variables: Node = Node(members: all.entries)
    variables.doubts = sections.filter { !$0.isMap && $0.text != "" }.flatMap { service.keys.check($0, as: .empty) }
    return variables
  }

  private func patterns(of function: Node) -> [Node] {
    [service.root["package"], function["package"]].flatMap { $0["include"].items + $0["patterns"].items }
  }

  /// What a pattern such as `../common/**` or serverless-package-external adds to the service. A function with a `module` gets neither.
  private func externalFiles(of function: Node) -> Node {
    let hasPlugin: Bool = service.plugins.has("package-external")
    let linked: [Node] = hasPlugin ? custom["packageExternal"]["external"].items.compactMap(\.knownText).map { Node($0) } : []
    let hasOtherSettings: Bool = hasPlugin && (linked.isEmpty || custom["packageExternal"].members.count > 1)
    func isOutside(_ pattern: String) -> Bool { pattern.parts(separatedBy: "/").first { $0 != "." } == ".." }
    let texts: [String] = patterns(of: function).compactMap(\.knownText).filter { isOutside($0) || $0.hasPrefix("!") }
    guard function["module"].isNull, hasPlugin || texts.contains(where: isOutside) else { return .null }
    return ["Linked": Node(linked), "Patterns": Node(texts.map { Node($0) }), "HasOtherSettings": hasOtherSettings ? "true" : .null]
  }

  /// What the plug-ins would build, as the `Metadata` that the builders read.
  private func build(_ function: Node, runtime: String) -> Node {
    if runtime.hasPrefix("python") {
      let isWSGI: Bool = service.plugins.has("wsgi") && ["wsgi_handler.handler", "wsgi.handler"].contains(function["handler"].text)
      let application: Node = custom["wsgi"]["app"]
      if isWSGI, application.knownText == nil {
        service.reject(application.or(function["handler"]), "serverless-wsgi needs `custom.wsgi.app`")
      }
      let inModule: Node = function["module"].text.flatMap { application.text?.after($0 + "/") }.map { Node($0) } ?? application
      let usesPipenv: Bool = service.plugins.has("python-requirements") && custom["pythonRequirements"]["usePipenv"].flag != false
      let preferred: Node = usesPipenv ? "Pipfile" : .null
      let properties: Node = [
        "WSGIApplication": isWSGI ? inModule : .null, "TextMimeTypes": custom["wsgi"]["textMimeTypes"],
        "RequirementsFile": custom["pythonRequirements"]["fileName"], "PackageFolders": Node(custom["pythonRequirements"]["vendor"].items),
        "PreferredManifest": preferred, "ZipsPackages": custom["pythonRequirements"]["zip"],
        "HasWSGIAdapter": service.plugins.has("wsgi") && !isWSGI ? "true" : .null, "ExternalFiles": externalFiles(of: function),
      ]
      return ["BuildMethod": isWSGI || service.plugins.has("python-requirements") ? Node(runtime) : .null, "BuildProperties": properties]
    }
    let options: Node = service.root["build"]["esbuild"].isMap ? service.root["build"]["esbuild"] : custom["esbuild"]
    var patterns: [Node] = self.patterns(of: function)
    if service.root["useDotenv"].flag == true, !patterns.isEmpty {
      // These files hold the secrets of every stage, so only a pattern that names them selects them.
      patterns += [Node("!.env*")] + patterns.filter { $0.text?.includes(".env") == true }
    }
    if runtime == "go1.x" || runtime.hasPrefix("provided"), !patterns.isEmpty {
      let handlers: [Node] = service.functions.entries.map { $0.value["handler"] }
      return ["BuildProperties": ["PackagePatterns": Node(patterns), "ServiceHandlers": Node(handlers)]]
    }
    guard runtime.hasPrefix("nodejs") else { return .null }
    // A TypeScript handler is bundled without a plug-in too.
    guard service.plugins.bundles || service.root["build"]["esbuild"].isMap else {
      return patterns.isEmpty ? .null : ["BuildProperties": ["PackagePatterns": Node(patterns)]]
    }
    for key in ["plugins", "config", "configFile"] where !options[key].isNull {
      expansion.warn(at: options[key].origin, "esbuild's `\(key)` is a program, which is not run")
    }
    var properties: Node = Node(members: ServerlessFunctions.bundlerOptions.map { (ServerlessNames.capitalized($0), options[$0]) })
    if !patterns.isEmpty { properties["PackagePatterns"] = Node(patterns) }
    for (name, folder) in custom["bundle"]["aliases"].items.flatMap(\.members) {
      properties["Alias"][name] = Node("./" + (folder.text ?? ""))
    }
    if options["sourcemap"].isMap { properties["Sourcemap"] = options["sourcemap"]["type"] }
    // These ship `node_modules` beside the compiled code.
    if service.plugins.has("plugin-typescript") || !ProtectionSigns.isOff(custom["webpack"]["includeModules"])
      || options["bundle"].flag == false
    {
      properties["Packages"] = "external"
    }
    return ["BuildMethod": "esbuild", "BuildProperties": properties]
  }

  private func role(of name: String, _ function: Node, shared: [Node]) -> Node {
    let settings: Node = provider["iam"]["role"]
    let given: Node = function["role"].or(settings.isMap && Evaluator.call(in: settings) == nil ? .null : settings).or(provider["role"])
    if !given.isNull { return given.text?.isWord() == true ? ["Fn::GetAtt": [given, "Arn"]] : given }
    let isOwn: Bool = !function["iamRoleStatements"].isNull
    let inherits: Bool = function["iamRoleStatementsInherit"].or(custom["serverless-iam-roles-per-function"]["defaultInherit"]).flag == true
    let statements: [Node] = (isOwn && !inherits ? [] : shared) + function["iamRoleStatements"].items
    let id: String = (isOwn ? ServerlessNames.normalized(name) : "") + ServerlessFunctions.sharedRole
    let usualName: Node = Node("\(service.name)-\(service.stage)-\(isOwn ? name + "-" : "")\(expansion.region)-lambdaRole")
    service.add(
      id, "IAM::Role", at: provider,
      [
        "RoleName": (isOwn ? function["iamRoleStatementsName"] : settings["name"]).or(usualName),
        "Policies": [["PolicyName": "lambda", "PolicyDocument": ["Version": "2012-10-17", "Statement": Node(statements)]]],
        "ManagedPolicyArns": isOwn ? .null : settings["managedPolicies"].or(provider["iamManagedPolicies"]),
        "PermissionsBoundary": settings["permissionsBoundary"].or(provider["rolePermissionsBoundary"]),
      ])
    return ["Fn::GetAtt": [Node(id), "Arn"]]
  }

  /// Some events create their bucket, topic, bus or user pool, which the code and other resources then use.
  private func addSource(of event: ServerlessService.Event) {
    let settings: Node = event.settings
    let given: Node = settings["bucket"].or(settings["topicName"]).or(settings["pool"]).or(settings["eventBus"]).or(settings)
    let triggers: Node = Node(members: settings["trigger"].text.map { [($0, service.arn(ofFunction: event.function))] } ?? [])
    var created: Node = .null
    if let name = given.knownText, !name.hasPrefix("arn:"), name != "default", settings["arn"].isNull, settings["existing"].flag != true {
      let id: String = ServerlessNames.alphanumeric(name)
      switch event.type {
      case "s3":
        var properties: Node = Node(members: provider["s3"][name].members.map { (ServerlessNames.capitalized($0.name), $0.value) })
        (properties["BucketName"], properties["Name"]) = (properties["Name"].or(properties["BucketName"]).or(given), .null)
        created = service.add("S3Bucket" + id, "S3::Bucket", at: settings, properties)
      case "sns":
        created = service.add("SNSTopic" + id, "SNS::Topic", at: settings, ["TopicName": given, "DisplayName": settings["displayName"]])
      case "eventBridge":
        created = service.add(ServerlessNames.normalized(name) + "EventBridgeEventBus", "Events::EventBus", at: settings, ["Name": given])
      case "cognitoUserPool":
        service.add("CognitoUserPool" + id, "Cognito::UserPool", at: settings, ["UserPoolName": given, "LambdaConfig": triggers])
        return
      default: break
      }
    }
    if ServerlessSources(service: service, event: event).add(created: created) { return }
    // An `existing` pool is often among the file's own resources. `tidegate dev` creates it, and then drops the warning.
    let pool: String? = event.type == "cognitoUserPool" ? given.knownText.flatMap(declaredPool) : nil
    if let pool { service.add(pool, "Cognito::UserPool", at: settings, ["LambdaConfig": triggers]) }
    let advice: String =
      event.type.isWord(allowing: "_-")
      ? "Tidegate has no such trigger; use `tidegate invoke`" : "put a colon and a space after its type, as in `httpApi: GET /orders`"
    expansion.warn(
      at: settings.origin, "the `\(Shown.text(event.type))` event of \(Shown.text(event.function)) is skipped; \(advice)",
      topic: pool.map { .unusedResources([$0]) })
  }

  /// - Returns: its logical id.
  private func declaredPool(named name: String) -> String? {
    let resources: [Node.Member] = service.root["resources"].items.flatMap { $0["Resources"].members }
    guard expansion.charge(resources.count * 8, at: nil) else { return nil }
    return resources.first { $0.value["Properties"]["UserPoolName"].text == name }?.name
  }
}
