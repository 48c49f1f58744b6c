// Creates the resources that triggers and variables name, and that no template of the project declares.
import APIModel
import Builds
import CloudFormation
import Config
import Runtime

struct UndeclaredResources {
  private static let countMax: Int = 200

  private let resources: LocalResources
  private var seen: Set<NamedResource> = []
  private(set) var outcomes: [LocalResources.Outcome] = []
  private(set) var warnings: [String] = []

  init(in resources: LocalResources) { self.resources = resources }

  static func isDeclared(_ named: NamedResource, in stacks: [ProjectStack]) -> Bool {
    stacks.contains { stack in
      stack.inventory.resources.contains { entry in
        guard DataResourceKind(entry.type)?.type == DataResourceKind(named.kind.rawValue)?.type else { return false }
        return DataResource(entry, stack: stack.settings.name, givenName: stack.settings.values[entry.logicalID])?.name == named.name
      }
    }
  }

  /// The local server finds a topic, a stream or a bus only in its own account and region.
  static func localized(_ value: JSONValue, region: String) -> JSONValue {
    switch value {
    case .array(let items): return .array(items.map { localized($0, region: region) })
    case .object(let members): return .object(members.map { JSONMember($0.name, localized($0.value, region: region)) })
    case .null, .bool, .number: return value
    case .string(let text):
      guard let arn = ResourceARN(text), let kind = NamedResource(address: text)?.kind, [.topic, .stream, .bus].contains(kind) else {
        return value
      }
      return .string("arn:\(arn.partition):\(arn.service):\(region):\(ExecuteAPISettings().account):\(arn.resource)")
    }
  }

  /// Creates a queue for each trigger whose bucket is outside its template, unless the user has named one, and points the bucket at it.
  mutating func connectBuckets(of stacks: inout [ProjectStack]) throws(DefinitionFileFault) {
    var configurations: [NamedResource: [JSONValue]] = [:]
    for (index, stack) in stacks.enumerated() where !stack.inventory.outsideNotifications.isEmpty {
      var local: LocalValues = LocalValues(stack, replacing: ["env:", "ssm:"])
      let needs: [String: String] = stack.needs
      for wanted in stack.inventory.outsideNotifications where needs[wanted.valueName] != nil {
        guard let name = local.filling(wanted.bucket).stringValue, let bucket = NamedResource(address: "s3://" + name),
          let arn = stacks[index].settings.values[wanted.valueName] ?? createQueue(wanted.queue, of: stack)
        else { continue }
        stacks[index].settings.values[wanted.valueName] = arn
        for event in wanted.events {
          // The server's program recognizes its own entries by this prefix.
          let id: String = "tidegate-\(configurations[bucket]?.count ?? 0)"
          let entry: JSONValue = ["Id": .string(id), "Event": event, "Queue": .string(arn), "Filter": wanted.filter]
          configurations[bucket, default: []].append(local.filling(entry))
        }
      }
      warnings += local.warnings(for: "triggers")
      try stacks[index].expand()
    }
    for name in resources.exchangeConnectedBuckets(configurations.keys.map(\.name).sorted()) {
      if let bucket = NamedResource(address: "s3://" + name), configurations[bucket] == nil { configurations[bucket] = [] }
    }
    for (bucket, entries) in configurations.sorted(by: { $0.key.name < $1.key.name }) {
      seen.insert(bucket)
      guard let outcome = apply(bucket, adding: ["NotificationConfiguration": ["QueueConfigurations": .array(entries)]]) else { continue }
      if outcome.warning != nil || !UndeclaredResources.isDeclared(bucket, in: stacks) { outcomes.append(outcome) }
    }
  }

  /// The name of a trigger's bucket, if that name is why `connectBuckets` supplies no queue.
  static func invalidBucket(ofQueue valueName: String, in stack: ProjectStack) -> String? {
    guard let name = stack.inventory.outsideNotifications.first(where: { $0.valueName == valueName })?.bucket.stringValue else {
      return nil
    }
    return MissingValue.names(in: name).isEmpty && NamedResource(address: "s3://" + name) == nil ? name : nil
  }

  /// - Returns: its ARN.
  private mutating func createQueue(_ id: String, of stack: ProjectStack) -> String? {
    let entry: StackInventory.Entry = StackInventory.Entry(logicalID: id, type: NamedResource.Kind.queue.rawValue, properties: [:])
    guard let outcome = DataResource(entry, stack: stack.settings.name).map({ resources.apply($0) }) else { return nil }
    outcomes.append(outcome)
    return outcome.attributes["Arn"]
  }

  /// Nil for a table.
  private func apply(_ named: NamedResource, adding properties: JSONValue = [:]) -> LocalResources.Outcome? {
    guard var entry = named.declaration else { return nil }
    entry.properties = entry.properties.merging(properties)
    guard var resource = DataResource(entry, stack: "", givenName: named.name) else { return nil }
    resource.keepsExisting = true
    return resources.apply(resource)
  }

  /// Those from which functions get events.
  mutating func createSources(of stacks: [ProjectStack]) {
    for stack in stacks {
      for trigger in stack.definition.triggers {
        let source: String = trigger.summary.source
        create(NamedResource(address: trigger.notification?.service == .s3 ? "s3://" + source : source), besides: stacks)
      }
      for entry in stack.inventory.resources { create(NamedResource(sourceOf: entry), besides: stacks) }
    }
  }

  mutating func createThoseInVariables(of stacks: [ProjectStack]) {
    for function in stacks.flatMap(\.definition.functions) {
      for (name, value) in function.definition.environment.sorted(by: <) {
        create(NamedResource(variable: name, value: value), besides: stacks)
      }
    }
  }

  private mutating func create(_ named: NamedResource?, besides stacks: [ProjectStack]) {
    guard let named, seen.insert(named).inserted, !UndeclaredResources.isDeclared(named, in: stacks) else { return }
    guard outcomes.count < UndeclaredResources.countMax else {
      return warnings.append("only \(UndeclaredResources.countMax) undeclared resources are created; declare the others with --resources")
    }
    if let outcome = apply(named) {
      outcomes.append(outcome)
    } else if resources.lookUp("dynamodb:" + named.name) == nil {
      let source: String = stacks.allSatisfy(\.tableNames.isEmpty) ? "the project shows its key" : "a README or script defines it"
      warnings.append(
        "no template creates the table \(named.name); the built-in server creates it on first use if \(source); "
          + "otherwise, if it is in DynamoDB, create it with your key in place of `id`: "
          + "--setup 'aws dynamodb create-table --table-name \(named.name) --billing-mode PAY_PER_REQUEST "
          + "--key-schema AttributeName=id,KeyType=HASH --attribute-definitions AttributeName=id,AttributeType=S'"
          + "; add a sort key to both lists, with KeyType=RANGE")
    }
  }
}
