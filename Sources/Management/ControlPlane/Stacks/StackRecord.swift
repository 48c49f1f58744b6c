// A stack as it is stored.
import APIModel
import Runtime

/// The members with capital letters are those of `DescribeStacks`.
struct StackRecord: JSONRecord {
  static let prefix: String = "stack/"
  /// Holds the `StackRequest` that was applied last, and the documents of its APIs.
  static let templatePrefix: String = "stack-template/"
  static let countMax: Int = 2_000
  private static let eventsMax: Int = 1_000
  /// An operation of release 0.2.0 cannot be continued. After this long without progress, its node is taken to have stopped.
  private static let stallSeconds: Int64 = 300

  var name: String = ""
  var id: String = ""
  var creationTime: String = ""
  var updateTime: String?
  /// A status that this build does not know counts as an update that stopped halfway.
  private(set) var status: StackStatus = .updateFailed
  var reason: String?
  var isProtected: Bool = false
  var outputs: [StackOutput]?
  /// What `Ref` and `Fn::GetAtt` give for things that exist.
  var values: [String: String] = [:]
  /// The ids that API Gateway has assigned, by logical id.
  var physicalIDs: [String: String] = [:]
  /// As text, so that the kinds of a later release stay.
  private var ownedTexts: [String] = []
  var resources: NamedValues<StackResource> = [:]
  /// After an operation that stopped halfway, the fingerprints do not tell what is deployed.
  var isUncertain: Bool?
  /// Nil unless the stack has a `StackOrder`.
  var steps: StackSteps?
  /// Release 0.2.0 did not store this and the next two.
  var retention: StackRetention?
  var imports: [String]?
  var storedExports: [String: String]?
  /// The exports as the template has them, with AWS's host names.
  var writtenExports: [String: String] = [:]
  /// The `NoEcho` values of the latest operation. The template's record is written only after a success.
  var secrets: [String] = []
  /// As `CompanionState.text`.
  var companion: String?
  /// Each is a `StackEvent`, the newest first. They are only listed.
  var events: [JSONValue] = []
  var lastEventMilliseconds: Int64?
  var progressSeconds: Int64 = 0
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("StackName", &name)
    map("StackId", &id)
    map("CreationTime", &creationTime)
    map("LastUpdatedTime", &updateTime)
    map("StackStatus", &status)
    map("StackStatusReason", &reason)
    map("EnableTerminationProtection", &isProtected)
    map("Outputs", &outputs)
    map("values", &values)
    map("ids", &physicalIDs)
    map("owned", &ownedTexts)
    map("resources", &resources)
    map("is_uncertain", &isUncertain)
    map("steps", &steps)
    map("retention", &retention)
    map("imports", &imports)
    map("exports", &storedExports)
    map("exports_written", &writtenExports)
    map("secrets", &secrets, omitEmpty: true)
    map("companion", &companion)
    map("events", &events)
    map("last_event", &lastEventMilliseconds)
    map("progress", &progressSeconds)
  }
}

extension StackRecord {
  init(name: String, _ call: ControlCall) throws {
    guard name.isResourceName(length: 128, punctuation: "-"), name.first?.isLetter == true else {
      throw ControlError.validation("A stack's name begins with a letter and has up to 128 letters, digits and hyphens.")
    }
    let id: String = "arn:aws:cloudformation:\(call.scope.region):\(call.scope.account):stack/\(name)/\(ControlCall.randomUUID())"
    self.init(json: [
      "StackName": .string(name), "StackId": .string(id), "CreationTime": .string(call.time.rfc3339),
      "StackStatus": StackStatus.reviewInProgress.json,
      "EnableTerminationProtection": false, "DisableRollback": false,
    ])
  }

  /// - Parameter reference: a stack's name or id.
  init?(_ reference: String, in reader: any RecordReader) throws {
    guard let stored = try reader.read(StackRecord.prefix + StackRecord.name(in: reference), as: StackRecord.self),
      !reference.hasPrefix("arn:") || stored.id == reference
    else { return nil }
    self.init(checkingProgressOf: stored)
  }

  /// A stack whose operation has stalled counts as failed.
  init(checkingProgressOf stored: StackRecord) {
    self = stored
    let hasStalled: Bool = steps == nil && progressSeconds + StackRecord.stallSeconds < SystemTime().wall().secondsSinceEpoch
    guard hasStalled, let failed = status.after(.abandon) else { return }
    status = failed
    reason = "The node that carried out the operation has stopped. Deploy or delete the stack again."
  }

  static func name(in reference: String) -> String {
    reference.hasPrefix("arn:") ? String(reference.split(separator: "/").dropFirst().first ?? "") : reference
  }

  /// What a stack can read from the others: their exports, and their outputs by `STACK.OUTPUT`.
  static func sharedValues(in store: RecordStore, besides name: String) throws -> (exports: [String: String], outputs: [String: String]) {
    let stacks: [StackRecord] = try store.readAll(prefix: prefix).map(StackRecord.init(json:))
    var exports: [String: String] = [:]
    var outputs: [String: String] = [:]
    for stack in stacks where stack.name != name && stack.status != .deleteInProgress {
      exports.merge(stack.exports) { $1 }
      for output in stack.outputs ?? [] { outputs["\(stack.name).\(output.name)"] = output.value }
    }
    return (exports, outputs)
  }

  /// Release 0.2.0 stored them only in the outputs.
  var exports: [String: String] {
    storedExports ?? Dictionary((outputs ?? []).compactMap { output in output.exportName.map { ($0, output.value) } }) { $1 }
  }

  var key: String { StackRecord.prefix + name }
  var isInReview: Bool { status == .reviewInProgress }
  var view: JSONValue { .object(json.members.filter { $0.name.first?.isUppercase == true }) }
  /// The members that name the stack in its events, resources and change sets.
  var identity: JSONValue { ["StackName": .string(name), "StackId": .string(id)] }
  var stateRefusal: ControlError { .validation("Stack:\(id) is in \(status.rawValue) state and can not be updated.") }

  /// What goes when the stack is deleted, in the order of creation.
  var owned: [OwnedResource] { ownedTexts.compactMap(OwnedResource.init) }

  /// With the API keys and usage plans that SAM generates, which the stack manages as parts of their API.
  var listedResources: NamedValues<StackResource> {
    var listed: NamedValues<StackResource> = resources
    let owned: Set<OwnedResource> = Set(owned)
    for (name, id) in physicalIDs.sorted(by: <) where resources[name] == nil {
      for kind in ["ApiKey", "UsagePlan"] where name.hasSuffix(kind) {
        guard owned.contains(OwnedResource(.gateway, "/\(kind.lowercased())s/\(id)")) else { continue }
        listed[name] = StackResource(json: [
          "LogicalResourceId": .string(name), "PhysicalResourceId": .string(id), "ResourceType": .string("AWS::ApiGateway::" + kind),
          "ResourceStatus": "CREATE_COMPLETE", "Timestamp": .string(updateTime ?? creationTime),
        ])
      }
    }
    return listed
  }

  var attempts: Int {
    get { steps?.attempts ?? 1 }
    set {
      steps = steps ?? StackSteps()
      steps?.attempts = newValue
    }
  }

  /// Whether the running operation has changed the API's routes.
  func hasEdited(api id: String) -> Bool { steps?.editedAPIs[id] == true }

  mutating func add(_ resource: OwnedResource) { if !ownedTexts.contains(resource.text) { ownedTexts.append(resource.text) } }

  mutating func remove(_ resource: OwnedResource) { ownedTexts.removeAll { [text = resource.text] in $0 == text } }

  /// - Parameter view: from `StackRequest.view`.
  mutating func show(_ view: JSONValue) { self = StackRecord(json: json.omitting(["Description"]).merging(view)) }

  /// An event that the status does not allow leaves it as it is.
  mutating func advance(_ event: StackStatus.Event, reason: String?) {
    status = status.after(event) ?? status
    self.reason = reason
    report(reason)
  }

  /// Adds an event about the stack itself.
  mutating func report(_ reason: String?) {
    _ = add(event: StackEvent(logicalID: name, physicalID: id, type: "AWS::CloudFormation::Stack", status: status.rawValue, reason: reason))
  }

  /// - Returns: the resource as the event describes it.
  @discardableResult
  mutating func addEvent(
    _ logicalID: String, type: String, physicalID: String, status: ResourceStatus, reason: String? = nil
  ) -> StackResource {
    var event: StackEvent = add(
      event: StackEvent(logicalID: logicalID, physicalID: physicalID, type: type, status: status.rawValue, reason: reason))
    event.id = nil
    return StackResource(json: event.json)
  }

  private mutating func add(event given: StackEvent) -> StackEvent {
    // Clients ask for the events after a time, so no two may have the same one.
    let now: WallTime = SystemTime().wall()
    let milliseconds: Int64 = max(Int64(now.nanoseconds / 1_000_000), (lastEventMilliseconds ?? 0) + 1)
    var event: StackEvent = given
    event.id = ControlCall.randomUUID()
    event.time = WallTime(nanoseconds: UInt64(milliseconds) * 1_000_000).rfc3339
    events = [event.json] + events.prefix(StackRecord.eventsMax - 1)
    lastEventMilliseconds = milliseconds
    progressSeconds = Int64(now.secondsSinceEpoch)
    return event
  }
}
