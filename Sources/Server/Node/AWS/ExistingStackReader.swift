// Reads the parameters and resources of an existing CloudFormation stack, and the other values that a template lacks.
import AWSWire
import CloudFormation
import ControlPlane
import Runtime

/// It only reads, with the node's credentials. Every call blocks.
struct ExistingStackReader {
  typealias Failure = ServiceCaller.Failure

  /// Short, because a starting node waits for it before it uses the stored values.
  private static let timeout: Duration = .seconds(5)
  private static let stacksMax: Int = 200
  /// The gateway serves these itself, so the copies at AWS must not supply values.
  private static let servedTypes: [String] = ["AWS::ApiGateway", "AWS::Lambda::"]

  private(set) var result: ExistingStack = ExistingStack()
  private(set) var warnings: [String] = []
  private let directory: ServiceDirectory
  private let region: String
  private let stored: ExistingStack?
  private var resources: [String: PhysicalResource] = [:]
  /// Those of a nested stack have names such as `Child.Outputs.Name`.
  private var outputs: [String: String] = [:]
  private var exports: [String: String]?
  private var tried: Set<String> = []

  /// Longer without stored values, because a failure then refuses the stack.
  private var retryWindow: Duration { stored == nil ? .seconds(15) : ExistingStackReader.timeout }

  /// - Parameter stored: the previous result. It supplies what a service refuses now.
  init(_ name: String, region: String, directory: ServiceDirectory, stored: ExistingStack?) throws(Failure) {
    (self.region, self.directory, self.stored) = (region, directory, stored)
    var pending: [(reference: String, prefix: String)] = [(name, "")]
    for _ in 0..<ExistingStackReader.stacksMax {
      guard let (reference, prefix) = pending.popLast() else { break }
      pending += try read(reference, prefix: prefix)
    }
    guard pending.isEmpty else { throw Failure("it has more than \(ExistingStackReader.stacksMax) nested stacks") }
  }

  /// - Returns: the nested stacks.
  private mutating func read(_ reference: String, prefix: String) throws(Failure) -> [(reference: String, prefix: String)] {
    let client: CloudFormationClient = try formation()
    guard let stack = try client.stack(reference) else {
      throw Failure("\(client.caller.url) has no stack \(Shown.text(reference)) in \(region), which is `execute_api.region`")
    }
    guard !stack.hasFailedCreation, !["CREATE_IN_PROGRESS", "REVIEW_IN_PROGRESS", "DELETE_IN_PROGRESS"].contains(stack.status) else {
      throw Failure("\(Shown.text(stack.name)) is \(Shown.text(stack.status))")
    }
    // The outer template computes the parameters of a nested one, and may pass it a function of this gateway.
    if prefix.isEmpty {
      (result.id, result.values) = (stack.id, stack.parameters.filter { $0.value != "****" })
      result.hiddenParameters = stack.parameters.filter { $0.value == "****" }.keys.sorted()
      (result.values["AWS::StackName"], result.values["AWS::StackId"]) = (stack.name, stack.id)
    }
    for (name, value) in stack.resolvedParameters where !value.isEmpty && value != "****" { result.values[prefix + name] = value }
    for (name, value) in stack.outputs { outputs["\(prefix)Outputs.\(name)"] = value }
    var nested: [(reference: String, prefix: String)] = []
    for (name, found) in try client.resources(of: stack) where !ExistingStackReader.servedTypes.contains(where: found.type.hasPrefix) {
      let id: String = prefix + name
      resources[id] = PhysicalResource(type: found.type, id: found.id, at: .init(ofARN: stack.id))
      if DataResourceKind(found.type) != nil { result.values[id] = found.id }
      if found.type == "AWS::CloudFormation::Stack" { nested.append((found.id, id + ".")) }
      if found.type == "AWS::IAM::Role" { result.roles[id] = try arn(ofRole: found.id, logicalID: id) }
    }
    return nested
  }

  /// Looks up the values that an expansion lacked.
  /// - Returns: whether any was found.
  mutating func supply(_ stack: ExpandedStack) throws(Failure) -> Bool {
    let definition: StackDefinition = stack.definition
    let demanded: Set<String> = Set(definition.findings.compactMap { if case .missing(let name, _) = $0.kind { name } else { nil } })
    let (functionRoles, count): (Set<String>, Int) = (Set(definition.functions.compactMap(\.definition.role?.arn)), result.values.count)
    for name in definition.missingNames where !tried.contains(name) {
      // In a resource policy, a function's role must stay the role on this gateway.
      if let arn = result.roles[name] ?? result.roles[split(name).id], functionRoles.contains(arn), !demanded.contains(name) { continue }
      tried.insert(name)
      let output: String? = stack.outputNames[name].flatMap { outputs["Outputs." + $0] }
      do throws(Failure) {
        let found: String? = try value(name)
        result.values[name] = found ?? (resources[String(name.prefix { $0 != "." })] == nil ? nil : output)
      } catch {
        if error.isTransient { throw error }
        result.values[name] = stored?.values[name]
        if stored?.secretNames.contains(name) == true { result.secretNames.insert(name) }
        warnings.append("cannot look up \(Shown.text(name)): \(error)" + (result.values[name] == nil ? "" : "; using the stored value"))
      }
    }
    return result.values.count > count
  }

  private func split(_ name: String) -> (id: String, attribute: String) {
    name.lastIndex(of: ".").map { (String(name[..<$0]), String(name[$0...].dropFirst())) } ?? (name, "")
  }

  private mutating func value(_ name: String) throws(Failure) -> String? {
    if let known = resources[name]?.id ?? outputs[name] { return known }
    for prefix in ["ssm:", "ssm-secure:"] where name.hasPrefix(prefix) { return try parameter(String(name.dropFirst(prefix.count)), name) }
    if name.hasPrefix("secretsmanager:") { return try secret(name) }
    let (id, attribute): (String, String) = split(name)
    guard let resource = resources[id] else {
      // The names of exports have no dots.
      if exports == nil, attribute.isEmpty { exports = try formation().exports() }
      return exports?[name]
    }
    switch (resource.type, attribute) {
    case ("IAM::Role", "Arn"): return result.roles[id]
    case ("SSM::Parameter", "Value"): return try parameter(resource.id, name)
    case ("DynamoDB::Table", "StreamArn"):
      return try call("dynamodb", "DescribeTable", ["TableName": .string(resource.id)])[at: "Table"][text: "LatestStreamArn"]
    case _: return resource[attribute]
    }
  }

  private mutating func parameter(_ path: String, _ name: String) throws(Failure) -> String? {
    let found: JSONValue = try call("ssm", "GetParameter", ["Name": .string(path), "WithDecryption": true])[at: "Parameter"]
    if found[text: "Type"] == "SecureString" { result.secretNames.insert(name) }
    return found[text: "Value"]
  }

  /// - Parameter name: `secretsmanager:ID:SecretString:KEY:STAGE:VERSION`. The id may be an ARN, and what follows it is optional.
  private mutating func secret(_ name: String) throws(Failure) -> String? {
    let parts: [String] = name.split(separator: ":", omittingEmptySubsequences: false).dropFirst().map(String.init)
    let length: Int = parts.first == "arn" ? 7 : 1
    let options: [String?] = parts.dropFirst(length + 1).map { $0.isEmpty ? nil : $0 } + [nil, nil, nil]
    var request: JSONValue = ["SecretId": .string(parts.prefix(length).joined(separator: ":"))]
    (request[text: "VersionStage"], request[text: "VersionId"]) = (options[1], options[2])
    let text: String? = try call("secretsmanager", "GetSecretValue", request)[text: "SecretString"]
    result.secretNames.insert(name)
    guard let text, let key = options[0] else { return text }
    guard let member = (try? JSONValue.parse(text))?[key] else { throw Failure("the secret has no key \(Shown.text(key))") }
    return member.stringValue ?? member.text()
  }

  /// Only IAM knows the path of a role. Most roles have none, so the permission to ask is optional.
  private mutating func arn(ofRole name: String, logicalID: String) throws(Failure) -> String {
    let location: PhysicalResource.Location = .init(ofARN: result.id)
    let guess: String = "arn:\(location.partition):iam::\(location.account):role/\(name)"
    if let stored, stored.id == result.id, !stored.guessesRoles, let known = stored.roles[logicalID], known.hasSuffix("/" + name) {
      return known
    }
    if result.guessesRoles { return guess }
    var request: ServiceCaller.Request = .query(action: "GetRole", version: "2010-05-08", [("RoleName", name)])
    request.timeout = ExistingStackReader.timeout
    request.retryWindow = retryWindow
    do throws(Failure) {
      let response: ResponseElement? = ResponseElement.parse(try caller("iam").sendAndWait(request).body)
      if let arn = response?["GetRoleResult"]?["Role"]?["Arn"]?.text { return arn }
    } catch { if error.isTransient { throw error } }
    result.guessesRoles = true
    return guess
  }

  private func call(_ service: String, _ action: String, _ body: JSONValue) throws(Failure) -> JSONValue {
    guard let wire = ServiceDescription(named: service).json else { preconditionFailure("\(service) has no JSON protocol") }
    var request: ServiceCaller.Request = ServiceCaller.Request(
      fields: [("Content-Type", wire.contentType), ("X-Amz-Target", "\(wire.targetPrefix).\(action)")], body: body.serialized(),
      timeout: ExistingStackReader.timeout)
    request.retryWindow = retryWindow
    let response: [UInt8] = try caller(service).sendAndWait(request).body
    guard let json = try? JSONValue.parse(response) else { throw Failure("the response to \(action) is not JSON") }
    return json
  }

  private func formation() throws(Failure) -> CloudFormationClient {
    CloudFormationClient(try caller("cloudformation"), timeout: ExistingStackReader.timeout, retryWindow: retryWindow)
  }

  private func caller(_ service: String) throws(Failure) -> ServiceCaller {
    do { return try directory.caller(of: service, region: region, role: nil) } catch { throw Failure(error.description) }
  }
}
