// Chooses the custom resources that load data into the local server, and runs them. A pool's users are created the same way.
import APIModel
import Builds
import CloudFormation
import Foundation
import Functions
import Runtime

/// Others could act outside this machine, so a function runs only if it is given a local table, bucket or user pool, and no other server.
struct CustomResources: Sendable {
  private struct Loader: Sendable {
    /// In the order in which they run.
    enum Kind: Comparable { case upload, user, call, function }

    let entry: StackInventory.Entry
    let kind: Kind
    /// The argument of `load` in Programs/server/custom_resources.py.
    let request: JSONValue

    var verb: String { CustomResources.poolActions[entry.type] == nil ? "Ran" : "Applied" }
  }

  /// By resource type. The local server's CloudFormation lacks these, so its API is called.
  private static let poolActions: [String: JSONValue] = [
    "AWS::Cognito::UserPoolUser": "adminCreateUser", "AWS::Cognito::UserPoolUserToGroupAttachment": "adminAddUserToGroup",
  ]
  private static let storeTypes: String = "::(Table|SimpleTable|GlobalTable|Bucket|UserPool)$"
  private static let writingActions: String =
    #"(?i)^((put|update|batchWrite|transactWrite)Items?|put(Object|Parameter|SecretValue)|admin\w+|createGroup)(Command)?$"#

  /// Those that run or have one of the `warnings`.
  private(set) var logicalIDs: Set<String> = []
  private(set) var warnings: [String] = []
  private var loaders: [Loader] = []
  private let server: LocalServer?
  /// Whether the user's shell or AWS config file leads a service to another server.
  private let hasOwnEndpoints: Bool

  var requests: [JSONValue] { loaders.map(\.request) }

  /// - Parameter values: the user's. A resource that has one does not run.
  /// - Parameter hasSetup: if so, none runs, because `--setup` may load the same data.
  init(_ reader: ProjectStacks, values: [String: String], hasSetup: Bool) {
    server = reader.aws?.target == .local && !hasSetup ? reader.aws?.server : nil
    hasOwnEndpoints = reader.aws?.assumesAnyRole != true
    for stack in reader.stacks {
      let entries: [StackInventory.Entry] = stack.inventory.resources.filter {
        $0.properties[at: "ServiceToken"] != .null || CustomResources.poolActions[$0.type] != nil
      }
      // The template's own warning covers all resources of a type, also those that run.
      var types: Set<String> = ["Custom::AWS", "Custom::CDKBucketDeployment", "Custom::S3Sync", "AWS::CloudFormation::CustomResource"]
      for entry in entries where server != nil && values[entry.logicalID] == nil {
        guard let loader = loader(for: entry, of: stack, among: reader.stacks) else { continue }
        loaders.append(loader)
        logicalIDs.insert(entry.logicalID)
        types.insert(entry.type)
        if loader.kind == .user { warnings += CustomResources.warningsAboutProperties(ofUser: entry) }
      }
      for entry in entries where types.contains(entry.type) && logicalIDs.insert(entry.logicalID).inserted {
        let subject: String = CustomResources.subject(entry)
        let isCustom: Bool = CustomResources.poolActions[entry.type] == nil
        let problem: String =
          isCustom ? "does not run; if it loads data, do that" : "lacks a value or a local pool; supply that, or create the resource"
        warnings.append("warning: \(subject) \(problem) with --setup")
      }
    }
  }

  /// It calls functions and waits for them, so it must not run on the main thread.
  func run(report: @escaping @Sendable (String) -> Void) {
    func failure(of loader: Loader) -> String? {
      let subject: String = CustomResources.subject(loader.entry)
      let notice: DispatchWorkItem = DispatchWorkItem {
        report("Waiting up to a minute for \(subject); to skip it, pass --value \(Shown.text(loader.entry.logicalID))=ignore")
      }
      DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(5), execute: notice)
      defer { notice.cancel() }
      do throws(FunctionError) {
        if try server?.call("load", loader.request)[at: "ran"] == true { report("\(loader.verb) \(subject)") }
        return nil
      } catch { return "warning: \(subject) failed: \(TerminalText.singleLine("\(error)")); correct that, or load its data with --setup" }
    }
    var postponed: [Loader] = []
    for loader in loaders.sorted(by: { $0.kind < $1.kind }) {
      guard let warning = failure(of: loader) else { continue }
      // A call may depend on a later one, as a password does on its user.
      if loader.kind == .call { postponed.append(loader) } else { report(warning) }
    }
    postponed.compactMap(failure).forEach(report)
  }

  /// The local server sends no invitation and runs no trigger for a declared user.
  private static func warningsAboutProperties(ofUser entry: StackInventory.Entry) -> [String] {
    let ignored: [JSONMember] = entry.properties.members.filter {
      let suppressesInvitation: Bool = $0.name == "MessageAction" && $0.value == "SUPPRESS"
      return !["UserPoolId", "Username", "UserAttributes"].contains($0.name) && !suppressesInvitation
    }
    let names: String = ignored.map { Shown.text($0.name) }.joined(separator: ", ")
    return ignored.isEmpty ? [] : ["warning: these properties of \(subject(entry)) have no effect here: \(names)"]
  }

  private static func subject(_ entry: StackInventory.Entry) -> String {
    "the \(poolActions[entry.type] == nil ? "custom" : "Cognito") resource \(Shown.text(entry.logicalID))"
  }

  private func loader(for entry: StackInventory.Entry, of stack: ProjectStack, among stacks: [ProjectStack]) -> Loader? {
    var local: LocalValues = LocalValues(stack)
    let given: JSONValue = entry.properties
    let properties: JSONValue = local.filling(given.setting("ServiceToken", .none).setting("SourceBucketNames", .none))
    guard entry.doubts.isEmpty, !MissingValue.occurs(in: properties.text()) else { return nil }
    let poolCall: JSONValue? = CustomResources.poolActions[entry.type].map {
      ["service": "cognito", "action": $0, "parameters": properties]
    }
    if poolCall != nil, !namesStore(properties[at: "UserPoolId"].text(), of: stacks) { return nil }
    let call: JSONValue = poolCall ?? (try? JSONValue.parse(properties[at: "Create"].stringValue ?? "")) ?? properties[at: "Create"]
    let action: String = call["action"]?.stringValue ?? ""
    let invoked: JSONValue = action.lowercased().hasPrefix("invoke") ? call[at: "parameters"][at: "FunctionName"] : .null
    let target: String = invoked.stringValue ?? given[at: entry.type == "Custom::Trigger" ? "HandlerArn" : "ServiceToken"].stringValue ?? ""
    let name: String = String(target.components(separatedBy: ":function:").last?.prefix { $0 != ":" } ?? "")
    let home: String = BuildFiles.parent(BuildFiles.absolute(stack.settings.template))
    let sources: [String] = properties[at: "SourceObjectKeys"].arrayValue?.compactMap(\.stringValue).map { asset($0, near: home) } ?? []
    var request: JSONValue = [
      "id": .string(entry.logicalID), "type": .string(entry.type), "stack": .string(stack.settings.name), "properties": properties,
      "call": action.isEmpty ? .null : call,
    ]
    let kind: Loader.Kind
    // The CDK's own function for uploads needs the bucket of its assets at AWS.
    let isUpload: Bool = entry.type == "Custom::CDKBucketDeployment"
    if !isUpload, let function = stacks.flatMap(\.inventory.resources).first(where: { $0.functionName == name }) {
      guard namesStore(properties.text() + function.properties.text(), of: stacks) else { return nil }
      let overrides: [JSONValue] = stacks.compactMap { try? JSONValue.parse($0.settings.values[function.logicalID + ".Environment"] ?? "") }
      guard !hasOwnEndpoints, !([properties, function.properties] + overrides).contains(where: namesOtherServer) else { return nil }
      request[at: "function"] = .string(name)
      kind = .function
    } else if action.range(of: CustomResources.writingActions, options: .regularExpression) != nil {
      kind = entry.type == "AWS::Cognito::UserPoolUser" ? .user : .call
    } else if !sources.isEmpty, sources.allSatisfy(BuildFiles.exists) {
      request[at: "properties"][at: "SourceObjectKeys"] = .array(sources.map(JSONValue.string))
      kind = .upload
    } else if given[at: "ServiceToken"] == "s3-sync", let folder = properties[text: "Folder"], given[at: "DestinationBucketName"] != .null {
      request[at: "properties"][at: "SourceObjectKeys"] = [.string(BuildFiles.absolute(folder))]
      kind = .upload
    } else {
      return nil
    }
    // The paths of the sources change with each synthesis.
    let identity: String = request.setting("properties", properties.setting("SourceObjectKeys", .none)).text()
    request[at: "record"] = .string("tidegate-" + String(StableHash.hash(identity), radix: 36))
    // A CDK application has run as the user and may name any folder, such as `../web/dist`. A plain template is only data.
    let project: String = BuildFiles.folders(from: home, upTo: BuildFiles.absolute(".")).last ?? home
    request[at: "root"] = .string(BuildFiles.isGenerated(home) ? "/" : project)
    return Loader(entry: entry, kind: kind, request: request)
  }

  /// The path of the object `HASH.zip` in an existing `cdk.out`, or else the key. The templates of a stage are in a subfolder.
  private func asset(_ key: String, near folder: String) -> String {
    let archives: [String] = [folder, BuildFiles.parent(folder)].map { "\($0)/asset.\(BuildFiles.name(key))" }
    return archives.flatMap { [String($0.dropLast(".zip".count)), $0] }.first { key.hasSuffix(".zip") && BuildFiles.exists($0) } ?? key
  }

  /// SAM's `Globals` give a table's name to every function, also to one that registers a webhook or migrates a database.
  private func namesOtherServer(_ settings: JSONValue) -> Bool {
    settings.members.contains { member in
      guard let text = member.value.stringValue, !text.hasPrefix("s3://"), let host = URL(string: text)?.host else { return false }
      if member.name.hasPrefix("AWS_ENDPOINT_URL"), member.name != "AWS_ENDPOINT_URL_LAMBDA" { return text != server?.plain.url }
      let isLocal: Bool = ["127.0.0.1", "localhost"].contains(host) || AWSTarget.isAtAWS(host)
      return !(isLocal && text.hasPrefix("http")) && !member.name.uppercased().contains("ORIGIN")
    }
  }

  private func namesStore(_ text: String, of stacks: [ProjectStack]) -> Bool {
    let words: Set<String> = Set(text.split { "\"\\/:".contains($0) }.map(String.init))
    return stacks.contains { stack in
      stack.inventory.resources.filter { $0.type.range(of: CustomResources.storeTypes, options: .regularExpression) != nil }
        .compactMap { stack.settings.values[$0.logicalID] }.contains(where: words.contains)
    }
  }
}
